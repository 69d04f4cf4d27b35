package plan

import (
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// ResultValue names a value to store as a message's result. Each of them is one that some stores confuse with another.
type ResultValue string

// The values.
const (
	NilBytes     ResultValue = ""
	EmptyBytes   ResultValue = "empty"
	ZeroBytes    ResultValue = "zero"
	NullBytes    ResultValue = "null"
	InvalidBytes ResultValue = "invalid" // no valid UTF-8, and a NUL byte
	ManyBytes    ResultValue = "many"    // just above 64 KiB, where some column types end

	LongNumber ResultValue = "long-number" // JSON that a float64 changes; only for [ResultValue.OfClaim]
)

// Results lists those for a ResultKeeper.
func Results() []ResultValue {
	return []ResultValue{NilBytes, EmptyBytes, ZeroBytes, NullBytes, InvalidBytes, ManyBytes}
}

const manyBytes = 64<<10 + 4

// Bytes returns the value itself.
func (v ResultValue) Bytes() []byte {
	switch v {
	case NilBytes:
		return nil
	case EmptyBytes:
		return []byte{}
	case ZeroBytes:
		return []byte("0")
	case LongNumber:
		return []byte(`{"id":9007199254740993}`)
	case NullBytes:
		return []byte("null")
	case InvalidBytes:
		return []byte("\xff\x00\xfe")
	case ManyBytes:
		return []byte(strings.Repeat("many\n", manyBytes/len("many\n")))
	}
	panic("plan: unknown result value " + string(v))
}

// OfClaim is Bytes for a store with its own functions. The usual result is JSON that names its claim and its message. Its fields are
// in the order of jsonb, and of the alphabet.
func (v ResultValue) OfClaim(key model.Key, claim int) []byte {
	switch v {
	case NilBytes:
		return fmt.Appendf(nil, `{"claim":%d,"message":"m%04x"}`, claim, uint16(crc32.ChecksumIEEE([]byte(key.String()))))
	case ManyBytes:
		return fmt.Appendf(nil, `{"claim":%d,"message":%q}`, claim, v.Bytes())
	}
	return v.Bytes()
}
