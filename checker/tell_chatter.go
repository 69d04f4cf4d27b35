package checker

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model"
)

// This file folds the statements that say nothing about a verdict. Only the text of a failure does so; the page and the
// log keep them. The rules go by what a statement does, so they know no driver and no queue.

// leastChatter is the shortest run that is folded. A single statement takes no more room than its fold.
const leastChatter = 2

// foldChatter replaces each run of chatter with one event. It keeps the statements that the reason quotes.
func foldChatter(story []ToldEvent, reason *Reason) (folded []ToldEvent) {
	isChatter := findChatter(story, reason)
	maskedRun := regexp.MustCompile(`\?( \?){4,}|a value(, a value){3,}|QUEUED(, QUEUED){3,}|nil(, nil){3,}`)
	for i := 0; i < len(story); {
		first, n := story[i], 0
		for i+n < len(story) && isChatter[i+n] && deliveryOfEvent(&story[i+n]) == deliveryOfEvent(&first) {
			n++
		}
		if n < leastChatter {
			first.Text = foldRepeats(maskedRun, first.Text)
			folded = append(folded, first)
			i++
			continue
		}
		fold := model.DeliveryEvent{At: first.At, Message: first.Message, Delivery: first.Delivery, Worker: first.Worker}
		text := fmt.Sprintf("… %d statements left out: set-up and bookkeeping", n)
		folded = append(folded, ToldEvent{DeliveryEvent: fold, Text: text})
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

func deliveryOfEvent(e *ToldEvent) deliveryID { return deliveryID{e.Message, e.Delivery} }

// findChatter has one entry for each event.
func findChatter(story []ToldEvent, reason *Reason) []bool {
	rules, isDisturbed := newChatterRules(story), findDisturbed(story)
	said := reason.Shows + reason.Advice
	mayFold := func(i int) bool {
		e := &story[i]
		hasFailed := strings.Contains(e.reply(), "error") || strings.Contains(e.reply(), "no reply") || e.isAborted()
		return e.isRequest() && !isDisturbed[i] && !hasFailed && !rules.namesMessage.MatchString(e.Detail) &&
			!strings.Contains(said, e.quotedRequest())
	}
	isChatter := make([]bool, len(story))
	hasChatter, hasWork := map[int]bool{}, map[int]bool{} // by transaction
	for i := range story {
		e := &story[i]
		if !mayFold(i) {
			hasWork[e.Transaction] = true
		} else if !controlsTransaction(e) {
			isChatter[i] = rules.isChatter(e)
			hasChatter[e.Transaction] = hasChatter[e.Transaction] || isChatter[i]
			hasWork[e.Transaction] = hasWork[e.Transaction] || !isChatter[i]
		}
	}
	for i := range story {
		if tx := story[i].Transaction; tx > 0 && hasChatter[tx] && !hasWork[tx] {
			isChatter[i] = true
		}
	}
	return isChatter
}

// controlsTransaction is false for a request that also does something else.
func controlsTransaction(e *ToldEvent) bool {
	return slices.Contains([]string{"BEGIN", "START", "COMMIT", "ROLLBACK", "MULTI", "EXEC"}, e.verb()) &&
		!strings.Contains(strings.TrimSuffix(e.request(), ";"), ";")
}

// findDisturbed marks the statements of a delivery on both sides of a fault or a lock wait. The log has some faults
// before the statement that they hit, and others after it.
func findDisturbed(story []ToldEvent) map[int]bool {
	disturbed := map[int]bool{}
	latest, isNext := map[deliveryID]int{}, map[deliveryID]bool{}
	for i := range story {
		e := &story[i]
		of := deliveryOfEvent(e)
		switch {
		case e.What == model.Statement:
			disturbed[i], latest[of], isNext[of] = isNext[of], i, false
		case e.What.IsFault(), e.What == model.WaitsForLock:
			if before, found := latest[of]; found {
				disturbed[before] = true
			}
			isNext[of] = true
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
	isJob                 map[deliveryID]bool
	isRead, isWritten     map[string]bool // by key
}

func newChatterRules(story []ToldEvent) *chatterRules {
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
		isJob:        map[deliveryID]bool{},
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
func (r *chatterRules) note(e *ToldEvent) {
	if e.What == model.JobBegins {
		r.isJob[deliveryOfEvent(e)] = true
	}
	if !e.isRequest() || isSurelySQL(e) {
		return
	}
	commands := strings.Split(e.request(), "; ")
	for _, command := range commands {
		verb, keys := redisCommand(command)
		reads := readsRedis.MatchString(verb)
		isTest := len(commands) == 1 && slices.Contains([]string{"SADD", "SREM", "ZREM"}, verb)
		decides := !r.overwrites.MatchString(verb) || isTest || slices.Contains(keys, "NX") || slices.Contains(keys, "GET")
		for _, key := range slices.DeleteFunc(keys, isOptionOrValue) {
			r.isRead[key] = r.isRead[key] || decides
			r.isWritten[key] = r.isWritten[key] || !reads
		}
	}
}

// redisCommand returns the name and the other words. The log masks all arguments but keys and options.
func redisCommand(command string) (verb string, words []string) {
	verb, rest, _ := strings.Cut(command, " ")
	return verb, strings.Fields(rest)
}

func isOptionOrValue(word string) bool {
	return slices.Contains([]string{"?", "NX", "XX", "GET", "EX", "PX", "COUNT", "LIMIT", "WITHSCORES"}, word)
}

// isSurelySQL tells the SET of SQL from that of Redis, which has a masked value right after its key.
func isSurelySQL(e *ToldEvent) bool {
	switch words := strings.Fields(e.request()); e.verb() {
	case "SET":
		hasKeyAndValue := len(words) > 2 && strings.TrimSuffix(words[2], ";") == "?" && !e.names("NAMES")
		return e.Transaction > 0 || !hasKeyAndValue
	case "SELECT":
		return e.reply() != "OK"
	case "SHOW", "RESET", "USE", "DEALLOCATE":
		return true
	}
	return e.isSQL()
}

// isChatter reports whether all parts of a request are.
func (r *chatterRules) isChatter(e *ToldEvent) bool {
	isSQL, inJob := isSurelySQL(e), r.isJob[deliveryOfEvent(e)]
	for part := range strings.SplitSeq(strings.TrimSuffix(e.request(), ";"), "; ") {
		if isSQL && !r.isSQLChatter(part) || !isSQL && !r.isRedisChatter(part, inJob) {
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
	verb, keys := redisCommand(command)
	if r.hasNoData.MatchString(verb) {
		return true
	}
	isPlain := r.overwrites.MatchString(verb) || readsRedis.MatchString(verb) && verb != "XREAD"
	return inJob && isPlain && !slices.ContainsFunc(keys, func(key string) bool { return r.isRead[key] && r.isWritten[key] })
}
