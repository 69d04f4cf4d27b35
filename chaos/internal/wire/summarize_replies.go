package wire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// summary collects the results since the server last owed nothing. Of the user's data it keeps only NULL, booleans and
// integers of one digit.
type summary struct {
	results []string
	omitted int    // results after the first maxResults
	failure string // the last error
	rows    int    // of the current result
	value   string // of the last row, if that has one column with a small value

	raised bool // one of the errors is that of Fail

	last        Message // for whom the server's last message is
	replacement string  // what the client gets in place of that message
}

const maxResults = 16

const null = "NULL"

func (s *summary) reset() { *s = summary{results: s.results[:0]} }

func (s *summary) add(result string) {
	if len(s.results) < maxResults {
		s.results = append(s.results, result)
	} else {
		s.omitted++
	}
	s.rows = 0
	s.value = ""
}

func (s *summary) addRows() {
	if s.rows == 1 && s.value != "" {
		s.add("1 row: " + s.value)
	} else {
		s.add(countOf(s.rows, "row"))
	}
}

func (s *summary) fail(code, message string) {
	s.failure = strings.TrimSuffix("error "+code+": "+message, ": ")
	if strings.HasPrefix(message, injected) {
		s.raised = true
	}
}

// nextMessage forgets what was decided about the last message.
func (s *summary) nextMessage() {
	s.last = ForClient
	s.replacement = ""
}

func (s *summary) text() (text string, failed bool) {
	text = strings.Join(s.results, ", ")
	if s.omitted > 0 {
		text += fmt.Sprintf(" and %d more", s.omitted)
	}
	return oneLine(cmp.Or(s.failure, text, "OK")), s.failure != ""
}

func (c *postgresConversation) Summary() (string, bool) { return c.summary.text() }
func (c *mysqlConversation) Summary() (string, bool)    { return c.summary.text() }
func (c *redisConversation) Summary() (string, bool)    { return c.replies.summary.text() }
func (*unknownConversation) Summary() (string, bool)    { return "a reply", false }

func countOf(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

// maskQuoted masks everything from the first quote to the last, because servers do not escape the values in their errors.
func maskQuoted(message, quotes string) string {
	first, last := strings.IndexAny(message, quotes), strings.LastIndexAny(message, quotes)
	switch {
	case first < 0:
		return message
	case first == last || len(message) > maxBody/2: // the closing quote may be cut off
		return message[:first] + "?"
	}
	return message[:first] + "?" + message[last+1:]
}

func (s *summary) readPostgres(kind byte, body []byte) {
	s.nextMessage()
	switch kind {
	case 'N': // NoticeResponse
		s.readPostgresNotice(body)
	case 'D': // DataRow
		s.readPostgresRow(body)
	case 's': // PortalSuspended
		s.addRows()
	case 'C': // CommandComplete
		if bytes.HasPrefix(body, []byte("SELECT ")) {
			s.addRows()
		} else {
			s.add(commandTag(body))
		}
	case 'E': // ErrorResponse
		s.readPostgresError(body)
	}
}

// The fields of an error or a notice.
const (
	messageField  = 'M'
	routineField  = 'R'
	severityField = 'V'
)

// readPostgresNotice keeps the notices of log_lock_waits from the client.
func (s *summary) readPostgresNotice(body []byte) {
	text := postgresField(body, messageField)
	if postgresField(body, severityField) != "LOG" || !strings.HasPrefix(text, "process ") {
		return
	}
	s.last = ForProxy
	if strings.Contains(text, " still waiting for ") {
		s.last = LockWait
	}
}

// readPostgresRow reads a DataRow: the number of columns, then the size and the bytes of each.
func (s *summary) readPostgresRow(body []byte) {
	const firstValue = 2 + 4
	s.rows++
	switch {
	case s.rows > 1:
	case string(body) == "\x00\x01\xff\xff\xff\xff": // one column, whose length is -1
		s.value = null
	case len(body) > firstValue && binary.BigEndian.Uint16(body) == 1:
		s.value = smallPostgresValue(body[firstValue:])
	}
}

// readPostgresError records an error without the user's data.
func (s *summary) readPostgresError(body []byte) {
	const (
		raiseException = "P0001"
		syntaxError    = "42601"
		integrityClass = "23"
		accessClass    = "42" // syntax errors and access rule violations
	)
	code := strings.ToUpper(errorCode(body))
	message := postgresField(body, messageField)
	isRaised := postgresField(body, routineField) == "exec_stmt_raise"
	isInjected := message == injectedError || message == injectedConflict || message == injectedTimeout
	switch {
	case isRaised && !isInjected, code == raiseException:
		message = "" // the user's own text
	case strings.HasPrefix(code, integrityClass), strings.HasPrefix(code, accessClass) && code != syntaxError:
		// These errors quote only names.
	default:
		message = maskQuoted(message, `"'`)
	}
	s.fail(code, message)
}

// smallPostgresValue returns a boolean or an integer of one digit, in the text or the binary format, and otherwise "".
func smallPostgresValue(v []byte) string {
	switch last := v[len(v)-1]; {
	case string(v) == "t", string(v) == "\x01":
		return "true"
	case string(v) == "f", string(v) == "\x00":
		return "false"
	case len(v) == 1 && isDigit(last):
		return string(v)
	case len(v) <= 8 && len(bytes.TrimLeft(v, "\x00")) <= 1 && last < 10: // a big-endian integer
		return strconv.Itoa(int(last))
	}
	return ""
}

// postgresField returns a field of an error or a notice.
func postgresField(body []byte, name byte) string {
	for field := range bytes.SplitSeq(body, []byte{0}) {
		if len(field) > 0 && field[0] == name {
			return string(field[1:])
		}
	}
	return ""
}

func (s *summary) readMySQLRow(body []byte) {
	s.rows++
	if string(body) == "\xfb" || string(body) == "\x00\x04" { // one column, in the text and in the binary format
		s.value = null
		return
	}
	if len(body) == 2 && body[0] == 1 && isDigit(body[1]) { // the text format: a length and one digit
		s.value = string(body[1:])
		return
	}
	// In the binary format a header and the bitmap of NULLs come first. An integer is little-endian, of up to 8 bytes.
	value, isBinary := bytes.CutPrefix(body, []byte{0, 0})
	if !isBinary || len(value) == 0 || len(value) > 8 {
		return
	}
	if value[0] < 10 && len(bytes.TrimRight(value, "\x00")) <= 1 {
		s.value = strconv.Itoa(int(value[0]))
	}
}

func (s *summary) readMySQLError(code string, body []byte) {
	const header = len("\xff..#HY000") // a marker, two bytes of code, and the SQLSTATE
	const userDefined = "1644"         // a SIGNAL with the user's own text
	if code == userDefined || len(body) < header {
		s.fail(code, "")
		return
	}
	s.fail(code, maskQuoted(string(body[header:]), `"'`))
}

// readRedis reads the first line of a value. An array appears as its elements.
func (s *summary) readRedis(line []byte) {
	kind, rest := line[0], string(line[1:])
	switch {
	case kind == '-', kind == '!': // error, bulk error
		code, message, _ := strings.Cut(rest, " ")
		s.fail(strings.ToUpper(safeName(code)), maskQuoted(message, "\"'`"))
	case kind == '+' && (rest == "OK" || rest == "QUEUED"):
		s.add(rest)
	case kind == ':' && len(strings.TrimPrefix(rest, "-")) == 1: // an integer of one digit
		s.add(rest)
	case kind == ':', kind == ',', kind == '(': // integer, double, big number
		s.add("a number")
	case kind == '#':
		s.add(strconv.FormatBool(rest == "t"))
	case kind == '_', rest == "-1": // the null of RESP 3, and that of RESP 2
		s.add("nil")
	case kind == '+', kind == '$', kind == '=': // simple, bulk and verbatim string
		s.add("a value")
	case rest == "0": // an array, a map or the like without elements
		s.add("empty")
	}
}
