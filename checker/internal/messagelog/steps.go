package messagelog

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/effectonce/effectonce/checker/wording"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/sqltext"
)

// Step is an event of a log, with what became of its write. Package tell adds its text and its marks, on which no verdict rests.
type Step struct {
	deliverylog.Event // of a loop: a delivery has the offset of its message, too
	Text              string
	IsEffect          bool // an effect that really happened
	IsWrong           bool // the commit that lost the message
	// IsEvidence says that the verdict rests on this statement or failed effect. Only the story of a violation sets it.
	IsEvidence bool
	// IsCheck says that the kit only delivered the message once more, and that nothing happened.
	IsCheck bool
	// Via names the connection and the transaction of a statement, such as "c2 tx1". Each worker counts its own connections.
	Via string
	// Remark says what became of a write: "kept" or "rolled back", and maybe why.
	Remark string
	// Folds is set if the event stands for further rounds of so many events before it. It has the time of the last one.
	Folds int

	Fate    deliverylog.Writes // what became of its write in the end
	Outside int                // the transaction that the delivery had open on another connection
}

// Steps returns a step for each event of a log.
func Steps(l *deliverylog.Log) []Step {
	steps := make([]Step, len(l.Events))
	for i, e := range l.Events {
		steps[i].Event = e
	}
	followTransactions(steps)
	return steps
}

// Request is the text of a statement, without its reply.
func (e *Step) Request() string {
	request, _ := requestAndReply(&e.Event)
	return request
}

// Reply is the summary of a statement's reply.
func (e *Step) Reply() string {
	_, reply := requestAndReply(&e.Event)
	return reply
}

// IsAnswered is false for a request whose connection ended before the server had replied.
func (e *Step) IsAnswered() bool { return e.Reply() != model.NoReply }

// Verb is the first word of the request, in capitals.
func (e *Step) Verb() string {
	verb, _, _ := strings.Cut(strings.ToUpper(e.Request()), " ")
	return strings.TrimSuffix(verb, ";")
}

// IsRequest reports whether the step is a request to the database, and not to a provider.
func (e *Step) IsRequest() bool {
	return e.What == deliverylog.Statement && !HTTPRequest.MatchString(e.Request())
}

// IsSQL tells SQL from a command of Redis.
func (e *Step) IsSQL() bool {
	return e.Transaction > 0 || e.Writes != "" ||
		isOneOf(e.Verb(), "SELECT", "INSERT", "UPDATE", "DELETE", "REPLACE", "MERGE", "WITH", "CALL", "BEGIN", "START", "COMMIT", "ROLLBACK")
}

// IsChange reports whether a request has left something in the database. For SQL, the write must have been kept. A Redis command
// counts unless it only reads or has found nothing.
func (e *Step) IsChange() bool {
	if !e.IsRequest() || e.IsSQL() {
		return e.Fate == deliverylog.Kept
	}
	return !ReadsRedis.MatchString(e.Verb()) && !e.FoundNothing()
}

// ReadsRedis matches the families of commands that change nothing. A first letter names the type of the value.
var ReadsRedis = regexp.MustCompile(`^[HLPSXZ]?(M?GET(ALL|BIT|RANGE)?|EXISTS|TTL|TYPE|KEYS|VALS|SCAN|(STR)?LEN|CARD|COUNT|INDEX|POS|MEMBERS|M?ISMEMBER|M?SCORE|` +
	`(REV)?(RANK|RANGE(BY\w+)?)|PENDING|INFO|READ|(UN)?WATCH|PING|TIME|\w+_RO)$`)

// FoundNothing reports whether the reply says that the request has found or changed nothing.
func (e *Step) FoundNothing() bool {
	reply := e.Reply()
	if e.Verb() == "SET" && e.HasWord("GET") { // the reply is the old value, so nil means that the key was new
		keyExisted := e.HasWord("NX") && reply != "nil"
		return keyExisted || changesNothing.MatchString(reply)
	}
	return isOneOf(reply, "nil", "0") || e.IsAborted() || changesNothing.MatchString(reply)
}

// HasFailed reports whether the server has answered one of the request's statements with an error.
func (e *Step) HasFailed() bool {
	return strings.HasPrefix(e.Reply(), "error ") || strings.Contains(e.Reply(), ", error ")
}

// IsNoOpWrite reports whether a request is an SQL write that has changed no row.
func (e *Step) IsNoOpWrite() bool {
	return e.IsRequest() && e.Table() != "" && e.FoundNothing()
}

// ChangedRows is the count in the reply to an UPDATE or a DELETE, and otherwise 0.
func (e *Step) ChangedRows() (rows int) {
	if isOneOf(e.Verb(), "UPDATE", "DELETE") {
		rows, _ = strconv.Atoi(strings.TrimFunc(e.Reply(), func(r rune) bool { return !unicode.IsDigit(r) }))
	}
	return rows
}

// IsDeletion reports whether a request removes a row or a key.
func (e *Step) IsDeletion() bool { return isOneOf(e.Verb(), "DELETE", "DEL", "UNLINK") }

// IsAborted reports whether Redis has dropped a transaction, because a watched key had changed.
func (e *Step) IsAborted() bool { return strings.HasSuffix(e.Reply(), "QUEUED, nil") }

// Table returns the table that an SQL statement writes, without schema and quotes. It is empty for other requests.
func (e *Step) Table() string { return sqltext.FirstWrite(e.Request()).Table }

// HasWord reports whether a request has a word, such as a keyword or a table. It ignores case.
func (e *Step) HasWord(word string) bool {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" .,;()\"`", r) }
	words := strings.FieldsFunc(e.Request(), isSeparator)
	return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, word) })
}

func (e *Step) HasAnyWord(words ...string) bool { return slices.ContainsFunc(words, e.HasWord) }

func (e *Step) HasSameRequest(other Step) bool { return e.Request() == other.Request() }

// QuotedRequest returns the start of the request in quotes. That is enough to find it among the printed steps.
func (e *Step) QuotedRequest() string {
	const width = 56
	request := wording.Printable(e.Request())
	lines := wording.Wrap(request, width)
	switch {
	case len(lines) <= 1:
		return `"` + strings.Join(lines, "") + `"`
	case !strings.Contains(lines[0], " "): // a long key follows the verb
		return fmt.Sprintf(`"%.*s…"`, width, request)
	}
	return `"` + lines[0] + ` …"`
}

// ControlsTransaction reports whether a request only begins or ends a transaction.
func (e *Step) ControlsTransaction() bool {
	return isOneOf(e.Verb(), "BEGIN", "START", "COMMIT", "ROLLBACK", "MULTI", "EXEC") && e.IsSingle()
}

// IsSingle reports whether a request has one statement or command.
func (e *Step) IsSingle() bool { return !strings.Contains(strings.TrimSuffix(e.Request(), ";"), ";") }

// Touches reports whether a request names the table or a key of a write.
func (e *Step) Touches(write Step) bool {
	if write.IsSQL() {
		return write.Table() != "" && e.HasWord(write.Table())
	}
	theirs := write.redisKeys()
	return slices.ContainsFunc(e.redisKeys(), func(key string) bool { return slices.Contains(theirs, key) })
}

// TouchesAny is [Step.Touches] for several writes.
func (e *Step) TouchesAny(writes []Step) bool { return slices.ContainsFunc(writes, e.Touches) }

func (e *Step) redisKeys() (keys []string) {
	for command := range strings.SplitSeq(e.Request(), "; ") {
		_, words := RedisCommand(command)
		keys = append(keys, slices.DeleteFunc(words, IsOptionOrValue)...)
	}
	return keys
}

// IsOptionOrValue reports whether a word of a Redis command is no key. A word that begins with a digit is a TTL or a count.
func IsOptionOrValue(word string) bool {
	isNumber := word != "" && '0' <= word[0] && word[0] <= '9'
	return isNumber || isOneOf(word, "?", "NX", "XX", "GET", "EX", "PX", "COUNT", "LIMIT", "WITHSCORES")
}

// IsBrokenWait reports whether a blocking command of Redis has ended without an answer.
func (e *Step) IsBrokenWait() bool {
	return !e.IsAnswered() && blocksRedis.MatchString(e.Request())
}

var blocksRedis = regexp.MustCompile(`^(B[LRZ]M?(POP|MOVE)|XREAD.* BLOCK )`)

func DeliveryOfEvent(e *Step) DeliveryID { return DeliveryID{e.Message, e.Delivery} }

// RedisCommand returns the name and the other words. The log masks all arguments but keys and options.
func RedisCommand(command string) (verb string, words []string) {
	verb, rest, _ := strings.Cut(command, " ")
	return verb, strings.Fields(rest)
}

var (
	selectsFromFunction = regexp.MustCompile(`(?i)\bFROM\s+[\w."]+\s*\(`)
	changesNothing      = regexp.MustCompile(`^((INSERT 0|UPDATE|DELETE|MERGE) 0$|OK, 0 rows|0 rows|1 row: (false|0)$|error |` + model.NoReply + `)`)
)

// requestAndReply splits the detail of a statement.
func requestAndReply(e *deliverylog.Event) (request, reply string) {
	request, reply, _ = strings.Cut(e.Detail, " → ")
	return request, reply
}

// IsWrite reports whether an event is an SQL statement that may have changed a row.
func IsWrite(e *deliverylog.Event) bool {
	request, reply := requestAndReply(e)
	return e.What == deliverylog.Statement && !changesNothing.MatchString(reply) && sqltext.FirstWrite(request).Table != ""
}

// Line is the text with all that belongs to it, such as "c2 tx1: DELETE FROM jobs → DELETE 1 [rolled back]".
func (e *Step) Line() string {
	line := e.Text
	if e.Via != "" {
		line = e.Via + ": " + line
	}
	if e.Remark != "" {
		line += " [" + strings.Replace(e.Remark, string(deliverylog.Kept), "committed", 1) + "]"
	}
	return line
}

func isOneOf[T comparable](value T, options ...T) bool { return slices.Contains(options, value) }

// LastWorkBefore returns the last request of a consumer before its commit, apart from the end of a transaction.
func LastWorkBefore(steps []Step, commit deliverylog.Event) Step {
	return Last(slices.DeleteFunc(slices.Clone(steps), func(e Step) bool {
		return e.Worker != commit.Worker || e.At > commit.At || !e.IsRequest() || e.ControlsTransaction()
	}))
}
