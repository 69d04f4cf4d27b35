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
	if !t.reserve() {
		const gap = "faults of the server: more tests hold a database than there are servers; " +
			"call t.Parallel before Database, or lower -parallel"
		return faults, []string{gap}
	}
	faults.Restart = t.restart
	faults.Kill = t.wrapFault(t.Kill, ended)
	faults.Stop = t.wrapFault(t.Stop, ended)
	faults.Pause = t.wrapFault(t.Pause, func() {})
	if t.Resume != nil {
		faults.Resume = t.wrapRepair(t.Resume)
	}
	if t.Starve != nil {
		faults.Starve = t.starve
	}
	return faults, nil
}

// starve is Starve as a fault, with its release as the repair.
func (t *Taken) starve(ctx context.Context) (release func(context.Context) error, err error) {
	takeConnections := func(ctx context.Context) (err error) {
		release, err = t.Starve(ctx)
		return err
	}
	fault := t.wrapFault(takeConnections, func() {})
	err = fault(ctx)
	if release == nil {
		return nil, err
	}
	return t.wrapRepair(release), err
}

// reserve keeps later tests off the server. It fails if the server is shared already.
func (t *Taken) reserve() bool {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	if len(t.member.tests) != 1 {
		return false
	}
	t.member.reservedBy = t.member.tests[0]
	return true
}

// wrapFault makes a fault fail while the server has namespaces of several runs. From the fault until its repair, new
// namespaces wait.
func (t *Taken) wrapFault(fault func(context.Context) error, after func()) func(context.Context) error {
	if fault == nil {
		return nil
	}
	return func(ctx context.Context) error {
		t.member.mu.Lock()
		defer t.member.mu.Unlock()
		if t.member.countRunsLocked() > 1 {
			return fmt.Errorf("backend: %s: another test uses the server; let each parallel test call Database itself: %w", t.Name, errors.ErrUnsupported)
		}
		t.member.markDownLocked()
		defer after()
		return fault(ctx)
	}
}

// countRunsLocked returns the number of runs that have a namespace on the server. The namespaces of one run differ only
// in the number after the last underscore.
func (m *member) countRunsLocked() int {
	runs := map[string]bool{}
	for name := range m.namespaces {
		run := name[:strings.LastIndexByte(name, '_')+1]
		runs[run] = true
	}
	return len(runs)
}

// wrapRepair lets the waiting namespaces go on once the repair has succeeded.
func (t *Taken) wrapRepair(repair func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		t.member.mu.Lock()
		defer t.member.mu.Unlock()
		err := repair(ctx)
		if err == nil {
			t.member.markUpLocked()
		}
		return err
	}
}
