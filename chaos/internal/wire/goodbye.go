package wire

const (
	postgresTerminateMessage = "X\x00\x00\x00\x04"
	mysqlQuitPacket          = "\x01\x00\x00\x00\x01"
)

// IsGoodbye reports whether b is the message with which a client ends its session.
func (p Protocol) IsGoodbye(b []byte) bool {
	switch p {
	case Postgres:
		return string(b) == postgresTerminateMessage
	case MySQL:
		return string(b) == mysqlQuitPacket
	}
	return false
}

// Unlock returns a command that makes the server release a session's locks before it closes the connection. Only MySQL
// needs one, because it closes first and rolls back afterwards.
func (p Protocol) Unlock() []byte {
	if p != MySQL {
		return nil
	}
	return mysqlCommand(mysqlResetSession, "")
}
