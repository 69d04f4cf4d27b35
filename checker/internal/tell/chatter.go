package tell

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/checker/internal/messagelog"
	"github.com/effectonce/effectonce/model/deliverylog"
)

// This file folds the statements that say nothing about a verdict. Only the text of a failure does so; the page and the
// log keep them. The rules go by what a statement does, so they know no driver and no queue.

// leastChatter is the shortest run that is folded. A single statement takes no more room than its fold.
const leastChatter = 2

// foldChatter replaces each run of chatter with one event. It keeps the statements that the reason quotes.
func foldChatter(story []messagelog.Step, reason *Violation) (folded []messagelog.Step) {
	isChatter := findChatter(story, reason)
	maskedRun := regexp.MustCompile(`\?( \?){4,}|a value(, a value){3,}|QUEUED(, QUEUED){3,}|nil(, nil){3,}`)
	for i := 0; i < len(story); {
		first := story[i]
		n := 0
		for i+n < len(story) && isChatter[i+n] && messagelog.DeliveryOfEvent(&story[i+n]) == messagelog.DeliveryOfEvent(&first) {
			n++
		}
		if n < leastChatter {
			first.Text = foldRepeats(maskedRun, first.Text)
			folded = append(folded, first)
			i++
			continue
		}
		fold := deliverylog.Event{At: first.At, Message: first.Message, Delivery: first.Delivery, Worker: first.Worker}
		text := fmt.Sprintf("… %d statements left out: set-up and bookkeeping", n)
		folded = append(folded, messagelog.Step{Event: fold, Text: text})
		i += n
	}
	return folded
}

// foldRepeats counts the masked arguments and replies of a long Redis command.
func foldRepeats(maskedRun *regexp.Regexp, text string) string {
	return maskedRun.ReplaceAllStringFunc(text, func(run string) string {
		word, _, _ := strings.Cut(run, ",")
		if run[0] == '?' {
			word = "?"
		}
		return fmt.Sprintf("%s ×%d", word, strings.Count(run, word))
	})
}

// findChatter reports for each event of the story whether it is chatter.
func findChatter(story []messagelog.Step, reason *Violation) []bool {
	rules := newChatterRules(story)
	isDisturbed := findDisturbed(story)
	adviceText := reason.Shows + reason.Advice
	mayFold := func(i int) bool {
		e := &story[i]
		hasFailed := strings.Contains(e.Reply(), "error") || !e.IsAnswered() || e.IsAborted()
		matters := isDisturbed[i] || hasFailed || reason.pointsAt(e)
		if !e.IsRequest() || matters {
			return false
		}
		return !rules.namesMessage.MatchString(e.Detail) && !strings.Contains(adviceText, e.QuotedRequest())
	}
	isChatter := make([]bool, len(story))
	hasChatter, hasWork := map[int]bool{}, map[int]bool{} // by transaction
	for i := range story {
		e := &story[i]
		switch {
		case !mayFold(i):
			hasWork[e.Transaction] = true
		case e.ControlsTransaction():
			continue // the rest of its transaction decides
		case rules.isChatter(e):
			isChatter[i] = true
			hasChatter[e.Transaction] = true
		default:
			hasWork[e.Transaction] = true
		}
	}
	for i := range story {
		if tx := story[i].Transaction; tx > 0 && hasChatter[tx] && !hasWork[tx] {
			isChatter[i] = true
		}
	}
	return isChatter
}

// findDisturbed marks the statements of a delivery on both sides of a fault or a lock wait. The log has some faults
// before the statement that they hit, and others after it.
func findDisturbed(story []messagelog.Step) map[int]bool {
	disturbed := map[int]bool{}
	latest := map[messagelog.DeliveryID]int{}      // the index of the latest statement
	faultSince := map[messagelog.DeliveryID]bool{} // a fault came after that statement
	for i := range story {
		e := &story[i]
		of := messagelog.DeliveryOfEvent(e)
		switch {
		case e.What == deliverylog.Statement:
			disturbed[i] = faultSince[of]
			latest[of] = i
			faultSince[of] = false
		case e.What.IsFault(), e.What == deliverylog.WaitsForLock:
			if before, found := latest[of]; found {
				disturbed[before] = true
			}
			faultSince[of] = true
		}
	}
	return disturbed
}

type chatterRules struct {
	namesMessage *regexp.Regexp

	// SQL
	setsUp, readsCatalog, matters *regexp.Regexp

	// Redis
	hasNoData, overwrites *regexp.Regexp
	isJob                 map[messagelog.DeliveryID]bool
	isRead, isWritten     map[string]bool // by key
}

func newChatterRules(story []messagelog.Step) *chatterRules {
	const (
		constant  = `\?|cast\(\? as [\w ]+(\(\?\))?\)`
		ofSession = `@@[\w.]+|current_\w+|(pg_catalog\.)?(version|database|current_\w+)\([?$\w]*\)`
		column    = `(` + constant + `|` + ofSession + `)( as \w+)?`
		asks      = `select ` + column + `(, ?` + column + `)*( from dual| limit \?)?`
		noData    = `PING|ECHO|HELLO|AUTH|CLIENT|SELECT|INFO|COMMAND|CONFIG|SCRIPT|TIME|MULTI|EXEC|P?(UN)?SUBSCRIBE`
	)
	r := &chatterRules{
		namesMessage: regexp.MustCompile(`<m\d+>`),
		setsUp:       regexp.MustCompile(`(?i)^((set|reset|show|use|deallocate) .*|` + asks + `)$`),
		readsCatalog: regexp.MustCompile(`(?i)^select .*\bfrom (information_schema\.|(pg_catalog\.)?pg_)`),
		matters:      regexp.MustCompile(`(?i)^set .*(isolation|autocommit)|^select .*(lock|pg_stat_activity)`),
		hasNoData:    regexp.MustCompile(`^(` + noData + `)$`),
		overwrites:   regexp.MustCompile(`^(P?SETEX|H?M?SET|P?EXPIRE(AT)?|PERSIST|H?DEL|UNLINK|[SZ]ADD|[LSZ]REM\w*)$`),
		isJob:        map[messagelog.DeliveryID]bool{},
		isRead:       map[string]bool{},
		isWritten:    map[string]bool{},
	}
	for i := range story {
		r.note(&story[i])
	}
	return r
}

// note learns which keys the story reads and writes. A write counts as a read, too, if it has a condition, or if it
// stands alone and its reply tells whether the member was there.
func (r *chatterRules) note(e *messagelog.Step) {
	if e.What == deliverylog.JobBegins {
		r.isJob[messagelog.DeliveryOfEvent(e)] = true
	}
	if !e.IsRequest() || isSurelySQL(e) {
		return
	}
	commands := strings.Split(e.Request(), "; ")
	for _, command := range commands {
		verb, keys := messagelog.RedisCommand(command)
		onlyReads := messagelog.ReadsRedis.MatchString(verb)
		testsMember := len(commands) == 1 && isOneOf(verb, "SADD", "SREM", "ZREM")
		countsAsRead := !r.overwrites.MatchString(verb) || testsMember || seesOldValue(keys)
		for _, key := range slices.DeleteFunc(keys, messagelog.IsOptionOrValue) {
			if countsAsRead {
				r.isRead[key] = true
			}
			if !onlyReads {
				r.isWritten[key] = true
			}
		}
	}
}

// seesOldValue reports whether the options of a Redis write make its reply depend on the key's old value.
func seesOldValue(words []string) bool {
	return slices.Contains(words, "NX") || slices.Contains(words, "GET")
}

// isSurelySQL tells the SET of SQL from that of Redis, which has a masked value right after its key.
func isSurelySQL(e *messagelog.Step) bool {
	switch e.Verb() {
	case "SET":
		words := strings.Fields(e.Request())
		hasKeyAndValue := len(words) > 2 && strings.TrimSuffix(words[2], ";") == "?" && !e.HasWord("NAMES")
		return e.Transaction > 0 || !hasKeyAndValue
	case "SELECT":
		return e.Reply() != "OK"
	case "SHOW", "RESET", "USE", "DEALLOCATE":
		return true
	}
	return e.IsSQL()
}

// isChatter reports whether every statement or command of a request is chatter.
func (r *chatterRules) isChatter(e *messagelog.Step) bool {
	isSQL := isSurelySQL(e)
	inJob := r.isJob[messagelog.DeliveryOfEvent(e)]
	for part := range strings.SplitSeq(strings.TrimSuffix(e.Request(), ";"), "; ") {
		if isSQL && !r.isSQLChatter(part) {
			return false
		}
		if !isSQL && !r.isRedisChatter(part, inJob) {
			return false
		}
	}
	return true
}

// isSQLChatter is true for settings of the session, and for questions about the server or the schema.
func (r *chatterRules) isSQLChatter(statement string) bool {
	return (r.setsUp.MatchString(statement) || r.readsCatalog.MatchString(statement)) && !r.matters.MatchString(statement)
}

// isRedisChatter is true for a command without data. In a job it is also true for a heartbeat and the like: a write that
// does no harm twice and that no command reads, or a read of a key that no command writes.
func (r *chatterRules) isRedisChatter(command string, inJob bool) bool {
	verb, keys := messagelog.RedisCommand(command)
	if r.hasNoData.MatchString(verb) {
		return true
	}
	isPlain := r.overwrites.MatchString(verb) || (messagelog.ReadsRedis.MatchString(verb) && verb != "XREAD")
	return inJob && isPlain && !slices.ContainsFunc(keys, func(key string) bool { return r.isRead[key] && r.isWritten[key] })
}
