package postgres_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/model"
)

func TestBuryAndReplay(t *testing.T) {
	f := newFixture(t)
	wantIs(t, f.Replay(f.ctx, "c", "m", at(0)), model.ErrNotFound)
	notDead := func() {
		t.Helper()
		before, _, err := f.Lookup(f.ctx, "c", "m")
		must(t, err)
		wantIs(t, f.Replay(f.ctx, "c", "m", at(time.Hour)), postgres.ErrNotDead)
		wantIs(t, f.Replay(f.ctx, "c", "m", at(time.Hour)), model.ErrRefused)
		f.stands(t, "m", before)
	}
	f.begin(t, "m", at(0), lease)
	second := f.begin(t, "m", at(lease), lease)
	notDead()
	must(t, f.Bury(f.ctx, "c", "m", second, at(9*lease), "poison")) // after the lease's end, without a takeover
	want := dead(second, at(9*lease), "poison")
	f.refused(t, "m", at(1000*time.Hour), want)
	must(t, f.Bury(f.ctx, "c", "m", second, at(10*lease), "again"))
	f.stands(t, "m", want)
	f.fencedOff(t, "m", second, "bury")
	wantIs(t, f.Complete(f.ctx, "c", "m", at(0)), model.ErrFenced)
	f.prune(t, at(1000*time.Hour), 0)
	f.stands(t, "m", want)
	_, claimed, err := f.BeginAs(f.ctx, "c", "m", "n", at(1000*time.Hour), lease)
	if err != nil || claimed {
		t.Fatalf("claimed %v, error %v; want a refusal", claimed, err)
	}

	replayedAt := at(8 * lease)
	must(t, f.Replay(f.ctx, "c", "m", replayedAt))
	opened, _, err := f.Lookup(f.ctx, "c", "m")
	must(t, err)
	increases(t, second, opened)
	same(t, opened, model.Record{State: model.Processing, Attempts: 2, LeaseUntil: replayedAt, UpdatedAt: replayedAt, Token: opened.Token, Reason: "poison"})
	f.fencedOff(t, "m", second)
	notDead()
	third := f.begin(t, "m", replayedAt, lease)
	increases(t, opened, third)
	if third.Attempts != 3 || third.Reason != "poison" {
		t.Fatalf("the claim after the replay is %+v; want attempt 3 with reason poison", third)
	}
	f.fencedOff(t, "m", opened)
	must(t, f.CompleteClaim(f.ctx, "c", "m", third, at(9*lease)))
	notDead()
	f.prune(t, at(1000*time.Hour), 1)
}

func TestConcurrentReplays(t *testing.T) {
	f := newFixture(t)
	for name, settings := range sessions() {
		t.Run(name, func(t *testing.T) {
			s := f.storeWith(t, settings)
			for round := range 5 {
				id := fmt.Sprint(name, round)
				f.buried(t, id, f.begin(t, id, at(0), lease))
				var errs [6]error
				together(len(errs), func(i int) { errs[i] = s.Replay(f.ctx, "c", id, at(0)) })
				opened := 0
				for _, err := range errs {
					if err == nil {
						opened++
					} else {
						wantIs(t, err, postgres.ErrNotDead)
					}
				}
				if opened != 1 {
					t.Fatalf("%d of 6 concurrent replays succeeded, want 1", opened)
				}
				oneOfSix(t, f.ctx, s, id, at(lease), 2)
			}
		})
	}
}
