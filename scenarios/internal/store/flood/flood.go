// Package flood looks for the cap of a store: the least number of other messages after which it forgets one. It handles new messages,
// and asks for some of them again. No history has these calls, because they are millions.
package flood

import (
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
	due       map[int]Watched // the messages to ask for again, by turn
	released  map[int]int     // the messages to handle again after their release, by turn
	distances []int           // see watchDistances
	watched   int             // how many messages have got one of the distances
	tried     []Past          // with which the cap was checked
	turnover  int             // so many messages replace all records, even in a store with two generations

	nextChainTurn int // see chainDistance
	endTurn       int // 0: no message was forgotten yet

	heapAtStart  uint64
	batchStarted time.Time
	batches      int
	slowBatches  int // in a row
}

// Ending is what a worker does with its claim.
type Ending = model.Kind

// The endings.
const (
	Complete Ending = model.Complete
	Release  Ending = model.Release
	Hold     Ending = ""
)

// Answer is the store's answer to a claim.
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
	IsNew       bool // it came only once
	IsForgotten bool // it was granted again
	Number      int
	Others      int // how many other messages came in between
	// Began and Completed are the store's times around the first delivery. Asked is its time after the second one.
	Began, Completed time.Duration
	Asked            time.Duration
	Past             Past
}

// Result is what a flood has seen.
type Result struct {
	Handled    int
	Remembered int      // the most other messages after which the store still knew a message
	Witness    *Watched // the message that was forgotten soonest, or got a wrong answer; nil: there is none
	// IsWrong is false if the witness shows only an unstated cap.
	IsWrong bool
	Stopped string // why the flood ended early
	// ReachedCap says that the store still knew a message after as many others as the test states.
	ReachedCap bool
	// Untried says with which messages a cap was not checked. It is empty if there are none.
	Untried string
	// LongClaim says whether the full store has evicted a live claim. It is empty if that is unknown.
	LongClaim string
}

const (
	// A full store may flush all of its entries. So the flood watches a chain of overlapping messages, each of which comes again
	// after chainDistance turns. Each flush hits one of them.
	chainDistance = 16
	// One in watchEvery messages comes again after a longer distance. The number is prime, to meet each phase of a cap.
	watchEvery = 29
	// To show a flush, flushWitnesses recent messages and as many old ones must be gone. No random or sharded eviction takes them all.
	flushWitnesses = 32
	// After the first forgotten message, the flood goes on until it is extensionFactor times as long.
	extensionFactor = 4

	maxHeapGrowth       = 1 << 30
	batchesPerHeapCheck = 64
	// The flood checks its limits after each batch of messages.
	batchSize = 16
	// A store is slow if maxSlowBatches batches in a row are slow. On a machine that is only busy, some batches are fast.
	maxSlowBatches = 64
)

// Run floods the store, and fills in the Result. It stops early if the context ends.
func (f *Flood) Run(ctx context.Context) {
	f.due = map[int]Watched{}
	f.released = map[int]int{}
	f.distances = f.watchDistances()
	f.heapAtStart = liveHeap()
	f.batchStarted = time.Now()
	hasMore := func() bool { return f.Handled < f.Messages && (f.endTurn == 0 || f.turn < f.endTurn) }
	for f.goesOn() && hasMore() {
		f.repeat(ctx, batchSize, func() {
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
	for ; times > 0 && f.goesOn(); times -= batchSize {
		f.Together(func() {
			for i := 0; i < min(times, batchSize) && f.goesOn(); i++ {
				step()
			}
		})
		f.checkLimits(ctx)
	}
}

// checkLimits runs after each batch. It stops the flood if the store is slow, the time is over, or the heap has grown too much.
func (f *Flood) checkLimits(ctx context.Context) {
	f.batches++
	f.slowBatches++
	if f.SlowCall == 0 || time.Since(f.batchStarted) < batchSize*f.SlowCall {
		f.slowBatches = 0
	}
	f.batchStarted = time.Now()
	if !f.goesOn() {
		return
	}
	switch {
	case f.slowBatches == maxSlowBatches:
		f.Stopped = fmt.Sprintf("the store then took more than %v for a message", f.SlowCall)
	case ctx.Err() != nil:
		f.Stopped = "the time budget ended"
	case f.batches%batchesPerHeapCheck == 0 && liveHeap() > f.heapAtStart+maxHeapGrowth:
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
	case f.turn >= f.nextChainTurn && !f.reachesCap():
		f.nextChainTurn = f.turn + chainDistance/2
		f.watch(f.next(), chainDistance)
	case f.Handled%watchEvery == 0:
		f.watched++
		f.watch(f.next(), f.distances[f.watched%len(f.distances)])
	case f.Handled%watchEvery == 1 && f.Releases && f.turn > f.Cap:
		// Releases begin only after Cap turns. So the first message meets only new ones, and its count is exact.
		f.handleNew(f.next(), Release)
		f.scheduleRedelivery(f.Handled)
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

// watchDistances lists the distances, in turns, after which messages come again. Without a cap to check, each is a sixth shorter
// than the one before.
func (f *Flood) watchDistances() (distances []int) {
	if f.reachesCap() {
		return []int{f.Cap}
	}
	for d := f.Messages; d > chainDistance; d -= d / 6 {
		distances = append(distances, d)
	}
	return append(distances, chainDistance)
}

func (f *Flood) next() int {
	f.Handled++
	return f.Handled
}

// scheduleRedelivery lets a released message come again. A store may keep its old place in the order of eviction.
func (f *Flood) scheduleRedelivery(number int) {
	if f.Cap > 0 {
		f.released[f.turn+f.Cap/2] = number
	}
}

func (f *Flood) handleNew(number int, then Ending) {
	answer := f.answerOf(number, then)
	if f.Stopped != "" {
		return
	}
	switch {
	case answer == Busy:
		f.Stopped = "the store then refused a new message"
	case answer != Granted:
		now := f.Now()
		f.Witness = &Watched{IsNew: true, Number: number, Others: f.Handled - 1, Completed: now, Asked: now}
		f.IsWrong = true
	}
}

// watch handles a message that comes again after so many turns, or a little earlier if that turn is taken.
func (f *Flood) watch(number, distance int) {
	w := Watched{Number: number, Began: f.Now()}
	f.handleNew(number, Complete)
	w.Completed = f.Now()
	if w.Completed-w.Began >= f.Lease {
		return // the claim may have ended before the completion
	}
	for ; distance > 1; distance-- {
		if _, isTaken := f.due[f.turn+distance]; !isTaken {
			w.Others = distance - 1
			f.due[f.turn+distance] = w
			return
		}
	}
}

// ask delivers a watched message again.
func (f *Flood) ask(w Watched) {
	answer := f.answerOf(w.Number, Complete)
	w.Asked = f.Now()
	if f.Stopped != "" || w.Asked-w.Began >= f.Window {
		return
	}
	switch {
	case answer == Changed:
		f.Witness, f.IsWrong = &w, true
	case answer != Granted:
		f.Remembered = max(f.Remembered, min(w.Others, f.Handled-w.Number))
		f.ReachedCap = f.reachesCap()
	default:
		if f.endTurn == 0 {
			f.endTurn = extensionFactor * f.turn
		}
		w.IsForgotten = true
		f.IsWrong = f.Cap > 0
		if !f.IsWrong && w.Others < chainDistance && f.forgotOlder(w.Number) {
			f.IsWrong = true
			w.Past = flushed
		}
		if f.IsWrong || f.Witness == nil || w.Others < f.Witness.Others {
			f.Witness = &w
		}
	}
}

// forgotOlder reports whether the older messages are gone too, as after a flush. It samples the whole past, because a cache that
// admits no new entry while it is full still has the oldest ones.
func (f *Flood) forgotOlder(than int) bool {
	if than < flushWitnesses+2 {
		return false // the past is too short for that many different witnesses
	}
	for i := 1; i <= flushWitnesses; i++ {
		recent := than - 2*chainDistance - i
		spread := than * i / (flushWitnesses + 2)
		for _, number := range []int{recent, spread} {
			if number < 1 {
				continue // the store has never had that message
			}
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
		return fmt.Sprintf("cap: the store forgot a message inside its window, after %d others; "+
			"the field Cap lets the test demand a number", r.Witness.Others)
	case r.Stopped != "":
		return fmt.Sprintf("a cap above %d messages, because %s", r.Remembered+1, r.Stopped)
	}
	return fmt.Sprintf("a cap above %d messages", r.Remembered+1)
}
