package rig

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/engine/instance"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

func TestEndOfTestAwaitsKilledCodeOnlyDuringItsGrace(t *testing.T) {
	for _, sinceKill := range []time.Duration{0, timeout.Grace / 4, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig()
			i, err := instance.Start(t.Context(), &adapters.Harness{}, "", 1, nil)
			if err != nil {
				t.Fatal(err)
			}
			run := r.NewRun(nil, nil)
			hang := func(context.Context) error {
				<-t.Context().Done()
				return nil
			}
			run.Mu.Lock()
			NewSupervisor[*Program](run).Go(t.Context(), &Program{Instance: i}, deliverylog.Event{What: deliverylog.LoopStarted}, instance.Script{}, hang)
			run.Mu.Unlock()
			i.Kill()
			time.Sleep(sinceKill) // uses up some of the grace; the clock of synctest makes it take no real time

			began := time.Now()
			err = r.tearDown(t.Context())
			if want := max(timeout.Grace-sinceKill, 0); err != nil || time.Since(began) != want {
				t.Errorf("%v after the kill, the end took %v, want %v; %v", sinceKill, time.Since(began), want, err)
			}
		})
	}
}
