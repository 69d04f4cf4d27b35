// Package probe opens the store before the first plan runs. It finds out what the store can do, and refuses a harness
// that would make the plans accuse a correct store or test nothing.
package probe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
	"github.com/effectonce/effectonce/scenarios/internal/store/generate"
	"github.com/effectonce/effectonce/scenarios/internal/store/sandbox"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
	"github.com/effectonce/effectonce/scenarios/internal/store/worker"
)

// Result is what the probe found out about a store.
type Result struct {
	Capabilities target.Capabilities
	// Gaps says what the run will not check because of how the harness is made, a sentence for each field.
	Gaps []string
}

// Store opens the store in two namespaces and makes some calls. It returns an error if the harness cannot be verified.
func Store(ctx context.Context, t target.Target, server *sandbox.Server, c *config.Config) (found Result, err error) {
	replay := c.Plan != "" // then an earlier run has checked the connections
	if err := reachServer(ctx, t, replay); err != nil {
		return found, err
	}
	here := &sandbox.Sandbox{Target: t, Server: server}
	defer func() { err = errors.Join(err, here.Close(ctx)) }()
	first, err := OpenFirst(ctx, here)
	if err != nil {
		return found, err
	}
	found.Capabilities = first.Capabilities
	if err := checkCapabilities(t, &found.Capabilities, c.Require); err != nil {
		return found, err
	}
	if generate.OrdinaryKeys(t.Contract, generate.MaxOrdinaryKeys) == nil {
		return found, fmt.Errorf("scenarios: %s: Contract.AcceptsKey refuses every key that the kit uses, such as \"orders\" and \"7000017-m1\", or \"70000171\"", t.Name)
	}
	if t.Upstream != "" || !first.NeedsClaim { // the user of InMemory has said that there is no server
		found.Gaps = t.Gaps()
	}
	found.Gaps = slices.Concat(found.Gaps, first.Plugged.Gaps, t.NearMisses(&first.Capabilities), refusedKeys(t.Contract))
	if first.Replays {
		results, gaps := acceptedResults(ctx, here, first)
		found.Capabilities.UnusualResults = results
		found.Gaps = append(gaps, found.Gaps...)
	}
	if !replay {
		past, err := checkConnections(ctx, here)
		if err != nil {
			return found, err
		}
		found.Gaps = append(found.Gaps, past...)
	}
	return found, checkNamespaces(ctx, here, first)
}

const dialTimeout = 3 * time.Second

// reachServer returns an error if the server does not accept a connection, or does not answer the harness.
func reachServer(ctx context.Context, t target.Target, replay bool) error {
	if t.Upstream == "" {
		return nil
	}
	dialer := net.Dialer{Timeout: dialTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", t.Upstream)
	if err != nil {
		return fmt.Errorf("scenarios: %s: cannot connect to the server: %w", t.Name, err)
	}
	if err := conn.Close(); err != nil || t.Control == nil || replay {
		return err
	}
	for try := 1; ; try++ { // a busy machine may be slow once
		err := timeout.Run(ctx, controlTimeout, func(ctx context.Context) error { return t.Control(ctx, t.Upstream) })
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		if try == controlTries {
			return fmt.Errorf("scenarios: %s: Control fails, although the server accepts connections: %w", t.Name, err)
		}
	}
}

const (
	controlTries   = 3
	controlTimeout = 5 * time.Second
)

// OpenFirst prepares the sandbox and opens a store in it that no plan uses.
func OpenFirst(ctx context.Context, b *sandbox.Sandbox) (*worker.Handle, error) {
	if err := b.Prepare(ctx, plan.Stepped); err != nil {
		return nil, err
	}
	return b.Open(ctx, b.Observer())
}

// checkCapabilities returns an error if the store lacks a capability that the test requires, or has one that the harness
// contradicts.
func checkCapabilities(t target.Target, c *target.Capabilities, required []string) error {
	if c.Committer != nil && t.Effects == nil {
		return fmt.Errorf("scenarios: %s: the store commits effects, but Effects is not set, so nothing can count them", t.Name)
	}
	if c.Plug == nil && (t.Contract.Cap > 0 || t.Contract.ClaimIsMark) {
		return fmt.Errorf("scenarios: %s: Contract.Cap and ClaimIsMark are checked only in a store of InMemory or Database.Store", t.Name)
	}
	if by := t.CompletesByClaim(c); t.Contract.CompletesByKey != "" && by != "" {
		return fmt.Errorf("scenarios: %s: Contract.CompletesByKey says that the store cannot refuse a late worker, but the store implements %s, which does; remove one of them", t.Name, by)
	}
	if waived, all := t.WaivedInvariants(c); 2*waived >= all {
		return fmt.Errorf("scenarios: %s: Contract.Waivers name %d of the %d invariants that this store can be checked for, so a pass would say little; waive only what the store breaks", t.Name, waived, all)
	}
	found, missing := t.OptionalInterfaces(c)
	for _, want := range required {
		switch {
		case slices.Contains(found, want):
		case slices.Contains(missing, want):
			return fmt.Errorf("scenarios: %s: the test requires %s, but the store does not implement it; a wrapper may hide the method", t.Name, want)
		default:
			return fmt.Errorf("scenarios: Require: unknown capability %q; the capabilities are %s",
				want, strings.Join(slices.Sorted(slices.Values(slices.Concat(found, missing))), ", "))
		}
	}
	return nil
}
