package wire

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// summary collects the results since the server last owed nothing. Of the user's data it keeps only booleans and
// integers of one digit.
type summary struct {
	results []string
	omitted int    // results after the first maxResults
	failure string // the last error
	rows    int    // of the current result
	value   string // of the last row, if that has one column with a small value

	raised bool // one of the errors is that of Fail

	last        Message
	replacement string // of the last message
}

const maxResults = 16

func (s *summary) reset() { *s = summary{results: s.results[:0]} }

func (s *summary) add(result string) {
	if len(s.results) < maxResults {
		s.results = append(s.results, result)
	} else {
		s.omitted++
	}
	s.rows, s.value = 0, ""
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
	s.raised = s.raised || strings.HasPrefix(message, injected)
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
	case 'N':
		if text := postgresField(body, 'M'); postgresField(body, 'V') == "LOG" && strings.HasPrefix(text, "process ") {
			if s.last = ForProxy; strings.Contains(text, " still waiting for ") {
				s.last = LockWait
			}
		}
	case 'D': // DataRow: the number of columns, then the size and the bytes of each
		if s.rows++; s.rows == 1 && len(body) > 6 && body[0] == 0 && body[1] == 1 {
			s.value = smallPostgresValue(body[6:])
		}
	case 'C', 's':
		if kind == 's' || bytes.HasPrefix(body, []byte("SELECT ")) {
			s.addRows()
		} else {
			s.add(commandTag(body))
		}
	case 'E':
		code, message := strings.ToUpper(errorCode(body)), postgresField(body, 'M')
		switch {
		case postgresField(body, 'R') == "exec_stmt_raise" && message != injectedError && message != injectedConflict, code == "P0001":
			message = "" // the user's own text
		case strings.HasPrefix(code, "23"), strings.HasPrefix(code, "42") && code != "42601": // these quote only names
		default:
			message = maskQuoted(message, `"'`)
		}
		s.fail(code, message)
	}
}

// smallPostgresValue reads the text or the binary format.
func smallPostgresValue(v []byte) string {
	switch last := v[len(v)-1]; {
	case string(v) == "t", string(v) == "\x01":
		return "true"
	case string(v) == "f", string(v) == "\x00":
		return "false"
	case len(v) == 1 && isDigit(last):
		return string(v)
	case len(v) <= 8 && len(bytes.TrimLeft(v, "\x00")) <= 1 && last < 10:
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
	switch {
	case len(body) == 2 && body[0] == 1 && isDigit(body[1]): // as text
		s.value = string(body[1:])
	case len(body) > 2 && len(body) <= 10 && body[0] == 0 && body[1] == 0 && body[2] < 10 && len(bytes.TrimRight(body, "\x00")) <= 3:
		s.value = strconv.Itoa(int(body[2]))
	}
}

func (s *summary) readMySQLError(code string, body []byte) {
	const header, userDefined = len("\xff..#HY000"), "1644"
	if code == userDefined || len(body) < header {
		s.fail(code, "")
		return
	}
	s.fail(code, maskQuoted(string(body[header:]), `"'`))
}

// readRedis reads the first line of a value. An array appears as its elements.
func (s *summary) readRedis(line []byte) {
	switch kind, rest := line[0], string(line[1:]); {
	case kind == '-', kind == '!':
		code, message, _ := strings.Cut(rest, " ")
		s.fail(strings.ToUpper(safeName(code)), maskQuoted(message, "\"'`"))
	case kind == '+' && (rest == "OK" || rest == "QUEUED"), kind == ':' && len(strings.TrimPrefix(rest, "-")) == 1:
		s.add(rest)
	case kind == ':', kind == ',', kind == '(':
		s.add("a number")
	case kind == '#':
		s.add(strconv.FormatBool(rest == "t"))
	case kind == '_', rest == "-1":
		s.add("nil")
	case kind == '+', kind == '$', kind == '=':
		s.add("a value")
	case rest == "0":
		s.add("empty")
	}
}
