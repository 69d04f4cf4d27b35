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
		d.rest = nil
		d.failed = true
		return nil
	}
	taken, d.rest = d.rest[:n:n], d.rest[n:]
	return taken
}

// number reads a big-endian integer of this many bytes.
func (d *decoder) number(width uint64) (n uint64) {
	for _, b := range d.take(width) {
		n = n<<8 | uint64(b)
	}
	return n
}

// sized reads a length of this width, and that many bytes.
func (d *decoder) sized(width uint64) []byte { return d.take(d.number(width)) }

// appendShort appends a short string: a length of one byte, and at most 255 bytes.
func appendShort(to []byte, s string) []byte {
	s = s[:min(len(s), math.MaxUint8)]
	to = append(to, byte(len(s)))
	return append(to, s...)
}

// appendLong appends a long string: a length of four bytes, and the bytes.
func appendLong(to, b []byte) []byte {
	to = binary.BigEndian.AppendUint32(to, uint32(len(b)))
	return append(to, b...)
}

// table is a field table, or an array if its fields have no names.
type table []field

type field struct {
	name  string
	kind  byte
	value []byte
	inner table // in place of value, for a table or an array
}

// Some kinds of fields. widthOf knows the others.
const (
	textKind  = 'S'
	bytesKind = 'x'
	tableKind = 'F'
	arrayKind = 'A'
	boolKind  = 't'
	int8Kind  = 'b'
	int16Kind = 's'
	int32Kind = 'I'
	int64Kind = 'l'

	uint8Kind      = 'B'
	uint16Kind     = 'u'
	uint32Kind     = 'i'
	otherInt64Kind = 'L' // RabbitMQ reads it with a sign, too
)

func (d *decoder) table(named bool) (t table) {
	in := &decoder{rest: d.sized(4)}
	for len(in.rest) > 0 {
		var f field
		if named {
			f.name = string(in.sized(1))
		}
		f.kind = byte(in.number(1))
		switch f.kind {
		case tableKind, arrayKind:
			f.inner = in.table(f.kind == tableKind)
		case textKind, bytesKind:
			f.value = in.sized(4)
		default:
			f.value = in.take(widthOf(f.kind))
		}
		t = append(t, f)
	}
	if in.failed {
		d.failed = true
	}
	return t
}

// widthOf returns the size of a value of a fixed size. For an unknown kind it returns a size that makes the decoder fail.
func widthOf(kind byte) uint64 {
	switch kind {
	case 'V': // void
		return 0
	case boolKind, int8Kind, uint8Kind:
		return 1
	case int16Kind, uint16Kind:
		return 2
	case int32Kind, uint32Kind, 'f': // float32
		return 4
	case 'D': // decimal
		return 5
	case int64Kind, otherInt64Kind, 'd', 'T': // float64, timestamp
		return 8
	}
	return math.MaxUint64
}

func (t table) encode(named bool) (b []byte) {
	for _, f := range t {
		if named {
			b = appendShort(b, f.name)
		}
		b = append(b, f.kind)
		switch f.kind {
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
	class         []byte // the class id and the weight
	size          uint64 // of the body
	flags         uint16
	before, after []byte // the encoded properties before and after the headers
	headers       table
}

// The flags of the first three properties.
const (
	hasContentType = 1 << 15
	hasEncoding    = 1 << 14
	hasHeaders     = 1 << 13
)

func (d *decoder) properties() *properties {
	p := &properties{}
	p.class = d.take(4)
	p.size = d.number(8)
	p.flags = uint16(d.number(2))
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
	flags := p.flags &^ hasHeaders
	var headers []byte
	if len(p.headers) > 0 {
		flags |= hasHeaders
		headers = appendLong(nil, p.headers.encode(true))
	}
	head := binary.BigEndian.AppendUint64(p.class, p.size)
	head = binary.BigEndian.AppendUint16(head, flags)
	return slices.Concat(head, p.before, headers, p.after)
}
