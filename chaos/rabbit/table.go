package rabbit

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
)

// decoder reads the values of one frame. After a failure it returns zeros.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) take(n uint64) (taken []byte) {
	if n > uint64(len(d.rest)) {
		d.rest, d.failed = nil, true
		return nil
	}
	taken, d.rest = d.rest[:n:n], d.rest[n:]
	return taken
}

func (d *decoder) number(width uint64) (n uint64) {
	for _, b := range d.take(width) {
		n = n<<8 | uint64(b)
	}
	return n
}

// sized reads a length of this width, and that many bytes.
func (d *decoder) sized(width uint64) []byte { return d.take(d.number(width)) }

func appendShort(to []byte, s string) []byte {
	s = s[:min(len(s), math.MaxUint8)]
	return append(append(to, byte(len(s))), s...)
}

func appendLong(to, b []byte) []byte {
	return append(binary.BigEndian.AppendUint32(to, uint32(len(b))), b...)
}

// table is a field table, or an array if its fields have no names.
type table []field

type field struct {
	name  string
	kind  byte
	value []byte
	inner table
}

const textKind, bytesKind, tableKind, arrayKind = 'S', 'x', 'F', 'A'

func (d *decoder) table(named bool) (t table) {
	in := &decoder{rest: d.sized(4)}
	for len(in.rest) > 0 {
		var f field
		if named {
			f.name = string(in.sized(1))
		}
		switch f.kind = byte(in.number(1)); f.kind {
		case tableKind, arrayKind:
			f.inner = in.table(f.kind == tableKind)
		case textKind, bytesKind:
			f.value = in.sized(4)
		default:
			f.value = in.take(widthOf(f.kind))
		}
		t = append(t, f)
	}
	d.failed = d.failed || in.failed
	return t
}

func widthOf(kind byte) uint64 {
	switch kind {
	case 'V':
		return 0
	case 't', 'b', 'B':
		return 1
	case 's', 'u':
		return 2
	case 'I', 'i', 'f':
		return 4
	case 'D':
		return 5
	case 'l', 'L', 'd', 'T':
		return 8
	}
	return math.MaxUint64
}

func (t table) encode(named bool) (b []byte) {
	for _, f := range t {
		if named {
			b = appendShort(b, f.name)
		}
		switch b = append(b, f.kind); f.kind {
		case tableKind, arrayKind:
			b = appendLong(b, f.inner.encode(f.kind == tableKind))
		case textKind, bytesKind:
			b = appendLong(b, f.value)
		default:
			b = append(b, f.value...)
		}
	}
	return b
}

func (t table) index(name string) int {
	return slices.IndexFunc(t, func(f field) bool { return f.name == name })
}

// trim removes a prefix from all texts, such as the names in x-death.
func (t table) trim(prefix string) {
	for i := range t {
		t[i].value = bytes.TrimPrefix(t[i].value, []byte(prefix))
		t[i].inner.trim(prefix)
	}
}

// properties are those of a message. Only the headers are decoded.
type properties struct {
	class         []byte
	size          uint64
	flags         uint16
	before, after []byte
	headers       table
}

const hasContentType, hasEncoding, hasHeaders = 1 << 15, 1 << 14, 1 << 13

func (d *decoder) properties() *properties {
	p := &properties{class: d.take(4), size: d.number(8), flags: uint16(d.number(2))}
	for _, flag := range []uint16{hasContentType, hasEncoding} {
		if p.flags&flag != 0 {
			p.before = appendShort(p.before, string(d.sized(1)))
		}
	}
	if p.flags&hasHeaders != 0 {
		p.headers = d.table(true)
	}
	p.after = d.rest
	return p
}

func (p *properties) encode() []byte {
	flags, headers := p.flags&^hasHeaders, []byte(nil)
	if len(p.headers) > 0 {
		flags, headers = flags|hasHeaders, appendLong(nil, p.headers.encode(true))
	}
	return slices.Concat(binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(p.class, p.size), flags), p.before, headers, p.after)
}
