package plan

import "strings"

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
)

// Results lists all of them.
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
	case NullBytes:
		return []byte("null")
	case InvalidBytes:
		return []byte("\xff\x00\xfe")
	case ManyBytes:
		return []byte(strings.Repeat("many\n", manyBytes/len("many\n")))
	}
	panic("plan: unknown result value " + string(v))
}
