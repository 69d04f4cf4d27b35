package diagnose

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
	"github.com/effectonce/effectonce/scenarios/internal/store/run"
)

// On Redis a claim often only asks whether a key exists. If the server's reply is the wrong one for the time, the call that
// wrote the key last has given it the wrong TTL.

// lastWriter blames that call.
func (q *inquiry) lastWriter() (Culprit, bool) {
	asked := q.statements.of(q.wrong.ID).work()
	hasCrash := slices.ContainsFunc(q.earlier, func(o *history.Operation) bool { return o.Kind == model.ServerCrash })
	isOnRedis := len(asked) > 0 && asked[0].IsRedis
	if !isOnRedis || hasCrash || !q.wrong.Kind.Claims() {
		return Culprit{}, false
	}
	if isScript(asked[0]) {
		return q.lastCompletion()
	}
	key, wasAbsent, isProbe := probedKey(asked[0])
	if !isProbe || wasAbsent != q.wrong.Granted() || !q.dependsOnKeyAlone(asked) {
		return Culprit{}, false
	}
	writes := q.statements.where(func(s run.Statement) bool {
		isEarlier := q.call(s.Operation).Call < q.wrong.Call
		isWrite := mayHaveChanged(s) && wasExecuted(s)
		return isEarlier && isWrite && hasWord(s, key)
	})
	if len(writes) == 0 {
		return Culprit{}, false
	}
	write := writes[len(writes)-1]
	writer := q.call(write.Operation)
	culprit := Culprit{Operation: writer.ID, Source: write.Source, Arrow: "it wrote the key last"}
	t := ttlAfter(writes, key)
	switch {
	case t.kind == unknownTTL, t.kind == keptTTL && !wasAbsent: // KEEPTTL gives a new key none
		return culprit, true
	case !t.explains(wasAbsent, writer, q.wrong):
		return Culprit{}, false
	}
	culprit.Arrow = "it " + t.String()
	culprit.Sentence = fmt.Sprintf("%s %s (#%d).", run.MethodOf(writer.Kind), t, writer.ID)
	culprit.Fix = "Let that command give the record the TTL of its lease."
	if isAcceptedCompletion(writer) || q.history.Contract.ClaimIsMark {
		culprit.Fix = "Let that command give the record the TTL of the dedup window, which has to be the one that the test states."
	}
	return culprit, true
}

// dependsOnKeyAlone reports whether the wrong answer follows from the presence of the key, and not from a time in its value.
func (q *inquiry) dependsOnKeyAlone(asked statements) bool {
	switch q.reason.Invariant {
	case model.RememberedInWindow, model.DoneStaysDone, model.NoEarlySteal:
		return q.wrong.Granted()
	case model.ForgottenAfterWindow:
		return q.history.Contract.Retention == model.ByItself
	case model.TakeoverAfterExpiry:
		return len(asked) == 1 && !hasWord(asked[0], "GET")
	}
	return false
}

// lastCompletion is lastWriter for a script. That hides its commands, so the contract has to say that TTLs decide.
func (q *inquiry) lastCompletion() (Culprit, bool) {
	c := q.history.Contract
	isOfWindow := q.reason.Invariant == model.RememberedInWindow || q.reason.Invariant == model.ForgottenAfterWindow
	writers := slices.DeleteFunc(slices.Clone(q.earlier), onlyReads)
	expiresByTTL := c.LeaseIsRecord && c.Retention == model.ByItself
	if !isOfWindow || !expiresByTTL || len(writers) == 0 {
		return Culprit{}, false
	}
	last := writers[len(writers)-1]
	if !isAcceptedCompletion(last) {
		return Culprit{}, false
	}
	source := q.writesOfRecord(q.statements.of(last.ID)).onlyLine()
	return Culprit{Operation: last.ID, Source: source, Arrow: "it wrote the record last"}, true
}

// probedKey returns the key of a single command whose reply says whether that key existed.
func probedKey(s run.Statement) (key string, wasAbsent, isProbe bool) {
	words := strings.Fields(s.Request)
	if len(words) < 2 || strings.Contains(s.Request, "; ") || s.IsBroken {
		return "", false, false
	}
	switch verb := words[0]; {
	case verb == "GET", verb == "EXISTS", verb == "SET" && hasWord(s, "GET"):
		return words[1], s.FoundNothing, true
	case verb == "SETNX", verb == "SET" && hasWord(s, "NX"):
		return words[1], !s.FoundNothing, true
	}
	return "", false, false
}

// ttl is what the commands so far say about the expiry of a key.
type ttl struct {
	kind   ttlKind
	length time.Duration
}

type ttlKind int

const (
	unknownTTL ttlKind = iota
	noTTL
	givenTTL // by the last write
	keptTTL  // from an earlier write
)

// String completes "Complete …".
func (t ttl) String() string {
	switch t.kind {
	case noTTL:
		return "left the record without a TTL"
	case keptTTL:
		return fmt.Sprintf("kept the claim's TTL of %v", t.length)
	}
	return fmt.Sprintf("gave the record a TTL of %v", t.length)
}

// explains reports whether a key with this TTL is absent, or still there, when the reader comes.
func (t ttl) explains(isAbsent bool, writer, reader *history.Operation) bool {
	switch {
	case t.kind == noTTL:
		return !isAbsent
	case t.kind == keptTTL: // it began before the writer's call
		return true
	case isAbsent:
		return t.length <= reader.ReturnedAt.Sub(writer.CalledAt)
	}
	return t.length >= reader.CalledAt.Sub(writer.ReturnedAt)
}

func ttlAfter(writes statements, key string) (t ttl) {
	for _, s := range writes {
		for command := range strings.SplitSeq(s.Request, "; ") {
			words := strings.Fields(command)
			if slices.Contains(words, key) {
				t = t.after(words)
			}
		}
		// The reply to a pipeline does not say which of its conditional writes has happened.
		if strings.Contains(s.Request, "; ") && (hasWord(s, "NX") || hasWord(s, "SETNX")) {
			t = ttl{}
		}
	}
	return t
}

// after returns the TTL after a command that names the key.
func (t ttl) after(words []string) ttl {
	has := func(option string) bool { return slices.Contains(words, option) }
	switch verb := words[0]; {
	case verb == "SETEX", verb == "EXPIRE" && len(words) == 3:
		return ttlAt(words, 2, time.Second)
	case verb == "PSETEX", verb == "PEXPIRE" && len(words) == 3:
		return ttlAt(words, 2, time.Millisecond)
	case verb == "SETNX", verb == "GETSET", verb == "PERSIST":
		return ttl{kind: noTTL}
	case verb != "SET", has("EXAT"), has("PXAT"):
		return ttl{}
	case has("EX"):
		return ttlAt(words, slices.Index(words, "EX")+1, time.Second)
	case has("PX"):
		return ttlAt(words, slices.Index(words, "PX")+1, time.Millisecond)
	case !has("KEEPTTL"):
		return ttl{kind: noTTL}
	case t.kind == givenTTL:
		t.kind = keptTTL
	}
	return t
}

// ttlAt reads a word as a number of units. The TTL is unknown if that is too long for a duration.
func ttlAt(words []string, index int, unit time.Duration) ttl {
	if index >= len(words) {
		return ttl{}
	}
	n, err := strconv.ParseInt(words[index], 10, 64)
	length := time.Duration(n) * unit
	if err != nil || int64(length/unit) != n {
		return ttl{}
	}
	return ttl{givenTTL, length}
}
