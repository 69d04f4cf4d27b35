package pgpool

import "encoding/binary"

// A message begins with its type and its length. The length counts itself, but not the type.
const (
	typeSize   = 1
	lengthSize = 4
	headerSize = typeSize + lengthSize
)

// The types of a client's messages.
const (
	msgBind      = 'B'
	msgClose     = 'C'
	msgDescribe  = 'D'
	msgExecute   = 'E'
	msgParse     = 'P'
	msgPassword  = 'p'
	msgQuery     = 'Q'
	msgSync      = 'S'
	msgTerminate = 'X'
)

// The types of a server's messages.
const (
	msgAuthentication   = 'R'
	msgBackendKeyData   = 'K'
	msgCopyBothResponse = 'W'
	msgCopyInResponse   = 'G'
	msgErrorResponse    = 'E'
	msgNoticeResponse   = 'N'
	msgParameterStatus  = 'S'
	msgReadyForQuery    = 'Z'
)

// noTransaction is the body of a ReadyForQuery outside a transaction.
const noTransaction = "I"

// cutMessage returns the first message of b, or nil if it is incomplete.
func cutMessage(b []byte) (message, rest []byte) {
	if len(b) < headerSize {
		return nil, b
	}
	size := max(headerSize, typeSize+int64(binary.BigEndian.Uint32(b[typeSize:])))
	if size > int64(len(b)) {
		return nil, b
	}
	return b[:size], b[size:]
}
