package server

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/adapters"
)

// AllFaults returns every fault of a private server, for the test of a store. That test has several namespaces at once, so later
// tests get other servers. If an earlier test shares this one, there are no faults, and gaps says so. After the server has ended,
// AllFaults calls ended, which closes connections.
func (t *Taken) AllFaults(ended func()) (faults adapters.Server, gaps []string) {
	if t.Kill == nil {
		return faults, nil
	}
	if !t.keepAlone() {
		return faults, []string{"faults of the server: more tests hold a database than there are servers; call t.Parallel before Database"}
	}
	faults.Restart = t.restart
	faults.Kill, faults.Stop, faults.Pause = t.breaking(t.Kill, ended), t.breaking(t.Stop, ended), t.breaking(t.Pause, func() {})
	if t.Resume != nil {
		faults.Resume = t.repairing(t.Resume)
	}
	if t.Starve != nil {
		faults.Starve = func(ctx context.Context) (release func(context.Context) error, err error) {
			err = t.breaking(func(ctx context.Context) (err error) {
				release, err = t.Starve(ctx)
				return err
			}, func() {})(ctx)
			if release == nil {
				return nil, err
			}
			return t.repairing(release), err
		}
	}
	return faults, nil
}

func (t *Taken) keepAlone() bool {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	if len(t.member.tests) != 1 {
		return false
	}
	t.member.alone = t.member.tests[0]
	return true
}

// breaking refuses a fault while the server has namespaces of two runs. Until the repair, new namespaces wait.
func (t *Taken) breaking(fault func(context.Context) error, after func()) func(context.Context) error {
	if fault == nil {
		return nil
	}
	return func(ctx context.Context) error {
		t.member.mu.Lock()
		defer t.member.mu.Unlock()
		runs := map[string]bool{}
		for name := range t.member.namespaces {
			runs[name[:strings.LastIndexByte(name, '_')+1]] = true
		}
		if len(runs) > 1 {
			return fmt.Errorf("backend: %s: another test uses the server; let each parallel test call Database itself: %w", t.Name, errors.ErrUnsupported)
		}
		if t.member.down == nil {
			t.member.down = make(chan struct{})
		}
		defer after()
		return fault(ctx)
	}
}

func (t *Taken) repairing(repair func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		t.member.mu.Lock()
		defer t.member.mu.Unlock()
		err := repair(ctx)
		if err == nil && t.member.down != nil {
			close(t.member.down)
			t.member.down = nil
		}
		return err
	}
}
