// Package flood looks for the cap of a store: the least number of other messages after which it forgets one. It handles new messages,
// and asks for some of them again. No history has these calls, because they are millions.
package flood

import (
	"cmp"
	"context"
	"fmt"
	"runtime/metrics"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flood is one search. Each call takes a turn, and counts as another message for all others, because a duplicate renews an entry
// of an LRU cache.
type Flood struct {
	// Handle claims the message with this number, and ends a granted claim in that way.
	Handle func(number int, then Ending) (Answer, error)
	// Now is the store's time. A message does not count if it took a Lease to handle, or is as old as the Window.
	Now           func() time.Duration
	Lease, Window time.Duration
	// EndWindow lets the dedup window of all messages pass. It returns false if the store cannot be made to forget them.
	EndWindow func() bool
	// Together runs some calls of Handle. On a fake clock, that saves a switch of goroutines for each.
	Together func(calls func())

	Messages int
	Cap      int // that the test states; 0: none
	Releases bool
	// Claims says that a message is claimed and completed by two calls.
	Claims bool
	// SlowCall ends the search for a store that scans all records in each call. Zero means no limit.
	SlowCall time.Duration

	Result
	turn      int
	due       map[int]Watched // by turn
	released  map[int]int     // the messages to handle again, by turn
	distances []int
	watched   int
	tried     []Past
	chained   int // the turn in which the chain of newest messages goes on
	endTurn   int // 0: no message was forgotten yet

	heap            uint64 // at the beginning
	lap             time.Time
	stretches, slow int
}

// Ending is what a worker does with its claim.
type Ending = model.Kind

// The endings.
const (
	Complete Ending = model.Complete
	Release  Ending = model.Release
	Hold     Ending = ""
)

// Answer is that of a claim.
type Answer int

// The answers.
const (
	Granted Answer = iota
	Busy           // or refused without a reason
	Done
	Changed // DONE, but with another result or fingerprint
)

// Watched is a message that comes again.
type Watched struct {
	IsNew            bool // it came only once
	IsForgotten      bool // it was granted again
	Number           int
	Others           int // that came in between
	Began, Completed time.Duration
	Asked            time.Duration
	Past             Past
}

// Result is what a flood has seen.
type Result struct {
	Handled    int
	Remembered int      // the most other messages that one has outlasted
	Witness    *Watched // the message that was forgotten after the fewest, or got a wrong answer; nil: none did
	// IsWrong is false if the witness shows only an unstated cap.
	IsWrong bool
	Stopped string // why the flood ended early
	// Untried says with which messages a cap was not checked. It is empty if there are none.
	Untried string
}

const (
	// newest is after how many turns a message of an unbroken chain comes again, so that one of them meets each flush.
	newest = 16
	// watchEvery so many messages, one comes again after a longer distance. It is prime, to meet each phase of a cap.
	watchEvery = 29
	// flushWitnesses are so many that no random or sharded eviction takes them all.
	flushWitnesses = 32
	// After the first forgotten message, the flood goes on to so many times its length.
	rounds = 4

	mostBytes = 1 << 30
	// A store is slow if so many stretches of messages in a row are. A busy machine spares some of them.
	stretch, slowStretches = 16, 64
)

// Run ends early with the context.
func (f *Flood) Run(ctx context.Context) {
	f.due, f.released, f.distances = map[int]Watched{}, map[int]int{}, f.ladder()
	f.heap, f.lap = liveHeap(), time.Now()
	hasMore := func() bool { return f.Handled < f.Messages && (f.endTurn == 0 || f.turn < f.endTurn) }
	for f.goesOn() && hasMore() {
		f.repeat(ctx, stretch, func() {
			if hasMore() {
				f.takeTurn()
			}
		})
	}
	f.reuse(ctx)
	f.Untried = f.untried()
}

func (f *Flood) goesOn() bool { return !f.IsWrong && f.Stopped == "" }

// repeat takes a step so many times, unless the flood has to end.
func (f *Flood) repeat(ctx context.Context, times int, step func()) {
	for ; times > 0 && f.goesOn(); times -= stretch {
		f.Together(func() {
			for i := 0; i < min(times, stretch) && f.goesOn(); i++ {
				step()
			}
		})
		f.checkLimits(ctx)
	}
}

// checkLimits follows each stretch.
func (f *Flood) checkLimits(ctx context.Context) {
	f.stretches++
	f.slow++
	if f.SlowCall == 0 || time.Since(f.lap) < stretch*f.SlowCall {
		f.slow = 0
	}
	f.lap = time.Now()
	switch {
	case !f.goesOn():
	case f.slow == slowStretches:
		f.Stopped = fmt.Sprintf("the store then took more than %v for a message", f.SlowCall)
	case ctx.Err() != nil:
		f.Stopped = "the time budget ended"
	case f.stretches%slowStretches == 0 && liveHeap() > f.heap+mostBytes:
		f.Stopped = "the test's memory had grown by 1 GiB"
	}
}

func (f *Flood) takeTurn() {
	f.turn++
	w, isDue := f.due[f.turn]
	number, isReleased := f.released[f.turn]
	switch {
	case isDue:
		delete(f.due, f.turn)
		f.ask(w)
	case isReleased:
		delete(f.released, f.turn)
		f.watch(number, f.Cap)
	case f.turn >= f.chained && !f.reachesCap():
		f.chained = f.turn + newest/2
		f.watch(f.next(), newest)
	case f.Handled%watchEvery == 0:
		f.watched++
		f.watch(f.next(), f.distances[f.watched%len(f.distances)])
	case f.Handled%watchEvery == 1 && f.Releases && f.turn > f.Cap: // the first message meets only new ones, so its count is exact
		f.handleNew(f.next(), Release)
		f.comeBack(f.Handled)
	default:
		f.handleNew(f.next(), Complete)
	}
}

// answerOf ends the flood at an error, and then returns Busy.
func (f *Flood) answerOf(number int, then Ending) Answer {
	answer, err := f.Handle(number, then)
	if err != nil {
		f.Stopped = "the store then returned the error: " + err.Error()
		return Busy
	}
	return answer
}

func (f *Flood) reachesCap() bool { return 0 < f.Cap && f.Cap < f.Messages }

// ladder lists the distances, in turns, after which messages come again.
func (f *Flood) ladder() (all []int) {
	if f.reachesCap() {
		return []int{f.Cap}
	}
	for d := f.Messages; d > newest; d -= d / 6 {
		all = append(all, d)
	}
	return append(all, newest)
}

func (f *Flood) next() int {
	f.Handled++
	return f.Handled
}

// comeBack lets a released message come again. A store may keep its old place in the order of eviction.
func (f *Flood) comeBack(number int) {
	if f.Cap > 0 {
		f.released[f.turn+f.Cap/2] = number
	}
}

func (f *Flood) handleNew(number int, then Ending) {
	switch answer := f.answerOf(number, then); {
	case f.Stopped != "":
	case answer == Busy:
		f.Stopped = "the store then refused a new message"
	case answer != Granted:
		now := f.Now()
		f.Witness, f.IsWrong = &Watched{IsNew: true, Number: number, Others: f.Handled - 1, Completed: now, Asked: now}, true
	}
}

// watch handles a message that comes again after so many turns, or a little earlier if that turn is taken.
func (f *Flood) watch(number, distance int) {
	w := Watched{Number: number, Began: f.Now()}
	f.handleNew(number, Complete)
	w.Completed = f.Now()
	for ; distance > 1 && w.Completed-w.Began < f.Lease; distance-- {
		if _, isTaken := f.due[f.turn+distance]; !isTaken {
			w.Others = distance - 1
			f.due[f.turn+distance] = w
			return
		}
	}
}

func (f *Flood) ask(w Watched) {
	answer := f.answerOf(w.Number, Complete)
	w.Asked = f.Now()
	switch {
	case f.Stopped != "", w.Asked-w.Began >= f.Window:
	case answer == Changed:
		f.Witness, f.IsWrong = &w, true
	case answer != Granted:
		f.Remembered = max(f.Remembered, min(w.Others, f.Handled-w.Number))
	default:
		f.endTurn = cmp.Or(f.endTurn, rounds*f.turn)
		w.IsForgotten, f.IsWrong = true, f.Cap > 0
		if !f.IsWrong && w.Others < newest && f.forgotOlder(w.Number) {
			f.IsWrong, w.Past = true, flushed
		}
		if f.IsWrong || f.Witness == nil || w.Others < f.Witness.Others {
			f.Witness = &w
		}
	}
}

// forgotOlder asks for messages from all of the past. A cache that admits no new entry while it is full still has old ones.
func (f *Flood) forgotOlder(than int) bool {
	for i := 1; i <= flushWitnesses; i++ {
		for _, number := range []int{than - 2*newest - i, than * i / (flushWitnesses + 2)} {
			if answer, err := f.Handle(number, Complete); answer != Granted || err != nil {
				return false
			}
		}
	}
	return true
}

// Cause says what has happened before a wrong answer, beyond what the history has. It is empty if nothing has.
func (r Result) Cause() string {
	if !r.IsWrong {
		return ""
	}
	return string(r.Witness.Past)
}

func liveHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// Gap says what a flood without a violation has left open.
func (r Result) Gap() string {
	switch {
	case r.Witness != nil:
		return fmt.Sprintf("cap: the store forgot a message inside its window, after %d others; the field Cap lets the test demand a number", r.Witness.Others)
	case r.Stopped != "":
		return fmt.Sprintf("a cap above %d messages, because %s", r.Remembered+1, r.Stopped)
	}
	return fmt.Sprintf("a cap above %d messages", r.Remembered+1)
}
