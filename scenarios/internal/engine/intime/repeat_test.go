package intime

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

const patience = time.Minute

func lateWith(milliseconds ...time.Duration) Try {
	for i := range milliseconds {
		milliseconds[i] *= time.Millisecond
	}
	return Try{IsLate: true, Steps: milliseconds}
}

// These scripts take the number of a try, and whether the machine is busy during it.

func blocks(int, bool) Try { return lateWith(2, 250, 9, 1, 4) }

func blocksTwiceFarAway(int, bool) Try { return lateWith(70, 400, 70, 70, 400, 70) }

func waitsForMutex(int, bool) Try {
	t := lateWith(20, 250, 250, 290)
	t.WaitedInCode = true
	return t
}

func crawls(int, bool) Try { return lateWith(90, 30, 30, 90, 30) }

func stallsAnywhere(try int, _ bool) Try {
	t := lateWith(1, 1, 1, 1, 20)
	t.Steps[try%len(t.Steps)] = time.Second
	return t
}

func crawlsIfBusy(try int, isBusy bool) Try {
	if isBusy {
		return crawls(try, isBusy)
	}
	return Try{}
}

func loadBeginsInFirstTry(try int, isBusy bool) Try {
	if try == 1 {
		return lateWith(1, 1, 1, 90, 30)
	}
	return crawlsIfBusy(try, isBusy)
}

func loadEndsInLastTry(try int, isBusy bool) Try {
	if try == mostTries {
		return lateWith(90, 30, 1, 1, 1)
	}
	return crawls(try, isBusy)
}

func TestCauseOfLateRuns(t *testing.T) {
	const never, always = 0, time.Hour
	for name, c := range map[string]struct {
		script  func(try int, isBusy bool) Try
		busyFor time.Duration
		want    Result
		tries   int
		waits   time.Duration
	}{
		"in time at once":                 {crawlsIfBusy, never, InTime, 1, 0},
		"the load ends":                   {crawlsIfBusy, patience / 2, InTime, triesBeforeWait + 1, patience / 2},
		"the load stays":                  {crawlsIfBusy, always, BusyMachine, mostTries, patience},
		"the load hits any step":          {stallsAnywhere, always, BusyMachine, mostTries, patience},
		"the load begins within a try":    {loadBeginsInFirstTry, patience / 2, InTime, triesBeforeWait + 1, patience / 2},
		"the load ends within a try":      {loadEndsInLastTry, always, BusyMachine, mostTries, patience},
		"a call blocks":                   {blocks, never, CodeWaits, mostTries, 0},
		"a call blocks under load":        {blocks, always, CodeWaits, mostTries, 0},
		"slow calls block under load":     {blocksTwiceFarAway, always, CodeWaits, mostTries, 0},
		"a mutex blocks most steps":       {waitsForMutex, always, CodeWaits, mostTries, 0},
		"all calls or timers are slow":    {crawls, never, CodeIsSlow, mostTries, 0},
		"calls are slow after a load too": {crawls, patience / 2, CodeIsSlow, mostTries, patience / 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			r := Repeater{Patience: patience, IsBusy: func() bool { return time.Since(began) < c.busyFor }}
			tries := 0
			got, err := r.Repeat(t.Context(), func() (Try, error) {
				tries++
				return c.script(tries, r.IsBusy()), nil
			})
			if err != nil {
				t.Fatal(err)
			}
			if got != c.want || tries != c.tries {
				t.Errorf("%s: result %d after %d tries, want %d after %d", name, got, tries, c.want, c.tries)
			}
			if waited := time.Since(began).Truncate(time.Second); waited != c.waits {
				t.Errorf("%s: waited for %v, want %v", name, waited, c.waits)
			}
		})
	}
}

func TestKnownCauseSavesOnlyItsOwnTries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := Repeater{Patience: patience, IsBusy: func() bool { return true }}
		for i, c := range []struct {
			script func(int, bool) Try
			tries  int
		}{{blocks, mostTries}, {blocks, leastTries}, {crawls, mostTries}, {crawls, leastTries}} {
			tries := 0
			_, err := r.Repeat(t.Context(), func() (Try, error) {
				tries++
				return c.script(tries, true), nil
			})
			if err != nil || tries != c.tries {
				t.Errorf("plan %d: %d tries, want %d; %v", i, tries, c.tries, err)
			}
		}
	})
}

func TestErrorEndsTries(t *testing.T) {
	broken := errors.New("the server is gone")
	_, err := new(Repeater).Repeat(t.Context(), func() (Try, error) { return Try{IsLate: true}, broken })
	if !errors.Is(err, broken) {
		t.Errorf("got %v, want %v", err, broken)
	}
}
