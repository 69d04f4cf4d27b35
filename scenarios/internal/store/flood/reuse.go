package flood

import "context"

// A bounded cache breaks where an entry comes again: it keeps the entry's old place in the order of eviction, or it counts
// duplicates as entries. This file gives messages such a past in the full store, and then checks the cap with them.

// Past is what had happened before the store forgot a message. It is empty for a new message among new ones.
type Past string

// The pasts.
const (
	afterWindow Past = "The message had come once before, and its TTL or a Prune had ended that record."
	released    Past = "The message had been claimed and released before."
	amongTwins  Past = "Each of the other messages came twice."
	flushed     Past = "The full store forgot all at once."
)

const (
	// reused is how many messages with a past are watched. Each has a new message beside it, as a control.
	reused = 32
	// leastDistance has room for all of them.
	leastDistance = 3 * reused
	// suspicious is so many forgotten ones that no random eviction takes them and spares all controls.
	suspicious = 12
	// releases is how often one message is released.
	releases = 3
	// reuseShare bounds the distance by a share of the flood, because these rounds make seven calls for each message of it.
	reuseShare = 4
)

// reuse follows the flood of new messages. Without a stated cap, it demands half of the cap that the flood has found.
func (f *Flood) reuse(ctx context.Context) {
	distance := f.Cap
	if f.Cap == 0 && f.Witness != nil {
		distance = f.Witness.Others / 2
	}
	if distance < leastDistance || distance > f.Messages/reuseShare {
		return
	}
	if f.goesOn() && f.EndWindow() {
		f.probe(ctx, distance, afterWindow, f.spreadBack(2*distance))
	}
	if f.Releases {
		f.probe(ctx, distance, released, f.releaseSome(ctx, distance/2))
	}
	for range 2 { // the first round fills the store with messages that have come twice
		f.probe(ctx, distance, amongTwins, nil)
	}
	f.HasReused = f.Stopped == ""
}

// spreadBack picks messages evenly among the latest ones, because the real cap may be above the stated one.
func (f *Flood) spreadBack(latest int) (numbers []int) {
	latest = min(latest, f.Handled)
	for i := range reused {
		numbers = append(numbers, f.Handled-i*latest/reused)
	}
	return numbers
}

// releaseSome releases messages that are spread among so many new ones.
func (f *Flood) releaseSome(ctx context.Context, among int) (numbers []int) {
	for range reused {
		number := f.next()
		f.repeat(ctx, releases, func() { f.answerOf(number, true) })
		f.repeat(ctx, among/reused, func() { f.handleNew(f.next(), false) })
		numbers = append(numbers, number)
	}
	return numbers
}

// probe handles the messages with a past and their controls. It asks for each when one message less than the distance has come.
func (f *Flood) probe(ctx context.Context, distance int, past Past, numbers []int) {
	if past == afterWindow { // a store that has dropped its old entries has to fill up again, and then evicts the oldest places
		f.repeat(ctx, distance/2, func() { f.handleNew(f.next(), false) })
	}
	var watched []Watched
	for i := range reused {
		if numbers != nil {
			watched = f.appendHandled(watched, numbers[i], past)
		}
		watched = f.appendHandled(watched, f.next(), pastOfControl(past))
	}
	f.repeat(ctx, distance-2*reused, func() {
		f.handleNew(f.next(), false)
		if past == amongTwins {
			f.answerOf(f.Handled, false)
		}
	})
	f.repeat(ctx, reused-len(numbers), func() { f.handleNew(f.next(), false) })
	f.askAll(watched, distance-1)
}

func pastOfControl(past Past) Past {
	if past == amongTwins {
		return past
	}
	return ""
}

// appendHandled leaves a message out if the store still knows it, as it may with a late TTL.
func (f *Flood) appendHandled(watched []Watched, number int, past Past) []Watched {
	if !f.goesOn() {
		return watched
	}
	w := Watched{Number: number, Began: f.Now(), Past: past}
	answer := f.answerOf(number, false)
	w.Completed = f.Now()
	if answer != Granted || w.Completed-w.Began >= f.Lease {
		return watched
	}
	return append(watched, w)
}

// askAll blames the past of the messages if only those with a past are forgotten. An unstated cap is otherwise a measurement.
func (f *Flood) askAll(watched []Watched, others int) {
	var forgotten, withPast int
	for _, w := range watched {
		if !f.goesOn() {
			return
		}
		answer := f.answerOf(w.Number, false)
		w.Asked, w.Others = f.Now(), others
		if answer != Granted || w.Asked-w.Began >= f.Window {
			continue
		}
		w.IsForgotten = true
		forgotten++
		if w.Past == afterWindow || w.Past == released {
			withPast++
		}
		f.Witness, f.IsWrong = &w, f.Cap > 0
	}
	if withPast >= suspicious && withPast == forgotten {
		f.IsWrong = true
	}
}
