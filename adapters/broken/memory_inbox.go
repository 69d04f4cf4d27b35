package broken

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Flaws of an [Inbox]. A mark is the record of an applied message. KeysJoined is one of them, too.
const (
	MarkTakenBack   Flaw = "mark-taken-back"     // a failed call deletes the mark, even if an earlier call made it
	PruneByLastSeen Flaw = "prune-by-last-seen"  // each duplicate restarts the dedup window
	MarksOnError    Flaw = "marks-on-error"      // the mark stays although the effect was not written
	AppliedOnError  Flaw = "duplicate-on-error"  // every error is taken for "already applied"
	SelectThenWrite Flaw = "select-then-insert"  // reads the mark and writes it in two steps, so that concurrent calls both apply
	PruneOneUnitOff Flaw = "prune-one-unit-off"  // <= instead of <
	PruneForgetsAll Flaw = "prune-forgets-young" // removes the young marks instead of the old ones
)

// Inbox is an inbox in process. It is safe for concurrent use. Create it with NewInbox.
type Inbox struct {
	flaw    Flaw
	mu      sync.Mutex
	marks   map[string]time.Time
	applied []model.Applied
}

// NewInbox returns an empty inbox with one flaw, or with None.
func NewInbox(flaw Flaw) *Inbox { return &Inbox{flaw: flaw, marks: map[string]time.Time{}} }

// ApplyOnce applies a message that has no mark.
func (i *Inbox) ApplyOnce(ctx context.Context, consumer, id string, now time.Time, effect model.Effect) (applied bool, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	key := joinedKey(i.flaw, consumer, id)
	_, marked := i.marks[key]
	if i.flaw == SelectThenWrite {
		i.mu.Unlock() // other calls run here
		runtime.Gosched()
		i.mu.Lock()
	}
	if i.flaw == MarkTakenBack {
		defer func() {
			if err != nil {
				delete(i.marks, key)
			}
		}()
	}
	if i.flaw == MarksOnError && !marked {
		i.marks[key] = now
	}
	switch err := ctx.Err(); {
	case err != nil && i.flaw == AppliedOnError:
		return false, nil
	case err != nil:
		return false, err
	case marked && i.flaw == PruneByLastSeen:
		i.marks[key] = now
		return false, nil
	case marked:
		return false, nil
	}
	i.marks[key] = now
	i.applied = append(i.applied, model.Applied{Consumer: consumer, MessageID: id, Effect: effect})
	return true, nil
}

// Prune removes old marks.
func (i *Inbox) Prune(_ context.Context, before time.Time) (int, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	removed := 0
	for key, at := range i.marks {
		old := at.Before(before)
		switch i.flaw {
		case PruneOneUnitOff:
			old = !at.After(before)
		case PruneForgetsAll:
			old = !at.Before(before)
		}
		if old {
			delete(i.marks, key)
			removed++
		}
	}
	return removed, nil
}

// Effects lists the effects of the applied messages.
func (i *Inbox) Effects() []model.Applied {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Clone(i.applied)
}
