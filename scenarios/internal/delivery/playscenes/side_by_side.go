package playscenes

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/effectonce/effectonce/scenarios/internal/engine/activity"
)

// ErrLeftOut ends a plan whose outcome nobody needs, because another one has failed.
var ErrLeftOut = errors.New("the plan was left out")

// SideBySide runs so many plans at once, in their order. It leaves out those that have not begun after an error or a last outcome.
// The context of each plan has its [Turn].
func SideBySide(ctx context.Context, scenes []Scene, atOnce int, play func(context.Context, Scene) (*Outcome, error), isLast func(*Outcome) bool) ([]Outcome, error) {
	outcomes := make([]Outcome, len(scenes))
	var plans errgroup.Group
	var ended atomic.Bool
	turns := make(chan struct{}, atOnce)
	for i := range scenes {
		outcomes[i].Scene = scenes[i]
		turns <- struct{}{}
		turn := &Turn{}
		release := turn.Hold(func() { <-turns })
		plans.Go(func() error {
			defer release()
			defer turn.end()
			if ended.Load() {
				return nil
			}
			o, err := play(context.WithValue(ctx, turnKey{}, turn), scenes[i])
			activity.Of(ctx).CountScene()
			if errors.Is(err, ErrLeftOut) {
				return nil
			}
			if err == nil {
				outcomes[i] = *o
			}
			if err != nil || (isLast(o) && !scenes[i].FillsTable) {
				ended.Store(true)
			}
			return err
		})
	}
	return outcomes, plans.Wait()
}

// Turn is what a plan holds to keep further plans from starting. A plan that only waits needs no processor, so it may give that up.
// Only the plan's own goroutine uses it.
type Turn struct {
	releases []func()
	atEnd    func() // nil: the plan has not given up its turn
}

type turnKey struct{}

// TurnOf returns nil for a plan that runs alone.
func TurnOf(ctx context.Context) *Turn {
	turn, _ := ctx.Value(turnKey{}).(*Turn)
	return turn
}

// Hold adds something to the turn. The result releases it, unless [Turn.GiveUp] has done that.
func (t *Turn) Hold(release func()) func() {
	release = sync.OnceFunc(release)
	t.releases = append(t.releases, release)
	return release
}

// IsGivenUp reports whether the plan runs without its turn.
func (t *Turn) IsGivenUp() bool { return t.atEnd != nil }

// GiveUp lets the next plan start. atEnd runs when this one has ended.
func (t *Turn) GiveUp(atEnd func()) {
	t.atEnd = atEnd
	for _, release := range t.releases {
		release()
	}
}

func (t *Turn) end() {
	if t.IsGivenUp() {
		t.atEnd()
	}
}
