// Package observe sees the effects of handlers and loops. It stops nothing: that is the work of package instance.
//
// A [Counter] counts effects that the code announces, or sends to a provider. An [Oracle] needs no help from the code: it compares
// the results of the team's queries with those after clean deliveries.
package observe

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/engine/timeout"
)

// Data is the team's data in one namespace, on all its servers.
type Data struct {
	harness   *adapters.Harness
	namespace string
	hooks     []hook
	close     context.CancelFunc
	rules     *ageing.Rules
	times     []ageing.Column // that the survey's delivery wrote
	restores  []func(context.Context) error
}

type hook struct {
	adapters.Hook
	run func(context.Context, adapters.Message) (adapters.Rows, error)
}

// Has reports whether the test has such a hook.
func Has(h *adapters.Harness, role adapters.HookRole) bool {
	return slices.ContainsFunc(h.Hooks, func(h adapters.Hook) bool { return h.Role == role })
}

// Open connects the test's hooks. Close the result. [Data.Survey] fills in the rules, which several namespaces may share.
func Open(ctx context.Context, h *adapters.Harness, namespace string, rules *ageing.Rules) (*Data, error) {
	d := &Data{harness: h, namespace: namespace, rules: rules, close: func() {}}
	return d, d.Reconnect(ctx)
}

// Reconnect opens the connections of the hooks anew. Call it after a crash of the server.
func (d *Data) Reconnect(ctx context.Context) error {
	d.Close()
	alive, cancel := context.WithCancel(context.WithoutCancel(ctx))
	d.close, d.hooks = cancel, nil
	for _, h := range d.harness.Hooks {
		run, err := h.Open(alive, d.namespace)
		if err != nil {
			return fmt.Errorf("scenarios: %s: %s: %w", d.harness.Name, h.Name, err)
		}
		d.hooks = append(d.hooks, hook{h, run})
	}
	return nil
}

// Close ends the connections of the hooks.
func (d *Data) Close() { d.close() }

// Save remembers the data for [Data.Restore]. Call it once a worker is open, because that may create tables. It leaves out a
// server that cannot be saved.
func (d *Data) Save(ctx context.Context) error {
	for _, server := range d.harness.Data {
		if server.Save == nil {
			continue
		}
		restore, err := server.Save(ctx, d.namespace)
		if err == nil {
			d.restores = append(d.restores, restore)
		} else if !errors.Is(err, errors.ErrUnsupported) {
			return fmt.Errorf("scenarios: %s: save the data: %w", d.harness.Name, err)
		}
	}
	return nil
}

// Restore brings the saved data back. No plan may run meanwhile.
func (d *Data) Restore(ctx context.Context) error {
	for _, restore := range d.restores {
		if err := restore(ctx); err != nil {
			return fmt.Errorf("scenarios: %s: restore the data: %w", d.harness.Name, err)
		}
	}
	return nil
}

// Restores reports whether [Data.Restore] reaches all servers.
func (d *Data) Restores() bool { return len(d.restores) > len(d.harness.MoreUpstreams) }

// RememberKeys notes the data of the servers without tables, for a later comparison. Unreadable data counts as intact.
func (d *Data) RememberKeys(ctx context.Context) (areIntact func(context.Context) bool) {
	var checks []func(context.Context) (bool, error)
	for _, server := range d.harness.Data {
		if server.Remember != nil {
			if intact, err := server.Remember(ctx, d.namespace); err == nil {
				checks = append(checks, intact)
			}
		}
	}
	return func(ctx context.Context) bool {
		return !slices.ContainsFunc(checks, func(intact func(context.Context) (bool, error)) bool {
			is, err := intact(ctx)
			return err == nil && !is
		})
	}
}

// Age makes the data of all servers older. It fails if one of them cannot be aged and restored.
func (d *Data) Age(ctx context.Context, by time.Duration) error {
	if !d.Restores() || slices.ContainsFunc(d.harness.Data, func(s adapters.Data) bool { return s.Age == nil }) {
		return errors.New("the kit cannot change this server's data")
	}
	for _, server := range d.harness.Data {
		if err := server.Age(ageing.With(ctx, *d.rules), d.namespace, by); err != nil {
			return err
		}
	}
	return nil
}

// AgeUnsaved is [Data.Age] before [Data.Save]. It leaves a server alone that cannot be aged, which [Data.Age] reports later.
func (d *Data) AgeUnsaved(ctx context.Context, by time.Duration) {
	for _, server := range d.harness.Data {
		if server.Age != nil && server.Save != nil {
			_ = timeout.Call(ctx, func(ctx context.Context) error { return server.Age(ctx, d.namespace, by) })
		}
	}
}

// AgeKeys is [Data.Age] for the servers without tables.
func (d *Data) AgeKeys(ctx context.Context, by time.Duration) error {
	for _, server := range d.harness.Data {
		if server.Checksums == nil && server.Age != nil {
			if err := server.Age(ageing.With(ctx, *d.rules), d.namespace, by); err != nil {
				return err
			}
		}
	}
	return nil
}

// Seed writes what the messages need.
func (d *Data) Seed(ctx context.Context, ms *Messages) error {
	_, err := d.runHooks(ctx, adapters.Seeds, ms.subjects())
	return err
}

// CleanUp runs the team's cleanup jobs.
func (d *Data) CleanUp(ctx context.Context) error {
	_, err := d.runHooks(ctx, adapters.CleansUp, make([]adapters.Message, 1))
	return err
}

// DeadLetters returns the numbers of the messages that the team's code has given up.
func (d *Data) DeadLetters(ctx context.Context, ms *Messages) (dead []int, err error) {
	found, err := d.runHooks(ctx, adapters.FindsDeadLetter, ms.All)
	for _, t := range found {
		if t.message == 0 {
			return nil, fmt.Errorf("scenarios: %s: the query of DeadLetters needs $1 for the message's id", d.harness.Name)
		}
		if len(t.Values) > 0 && !slices.Contains([]string{"0", "f", "NULL"}, strings.Join(t.Values[0], " ")) {
			dead = append(dead, t.message)
		}
	}
	return dead, err
}

// Read runs the watching queries.
func (d *Data) Read(ctx context.Context, ms *Messages) (Result, error) {
	r, err := d.runHooks(ctx, adapters.Watches, ms.subjects())
	return r.mapped(func(_ column, value string) string { return ms.Anonymous(value) }), err
}

// runHooks runs hooks for each message. A query without $1 runs once.
func (d *Data) runHooks(ctx context.Context, role adapters.HookRole, messages []adapters.Message) (r Result, err error) {
	for _, h := range d.hooks {
		if h.Role != role {
			continue
		}
		for k := range messages {
			t := table{watch: h.Name, message: k + 1}
			err := timeout.Call(ctx, func(ctx context.Context) (err error) {
				t.Rows, err = h.run(ctx, messages[k])
				return err
			})
			if err != nil {
				return nil, fmt.Errorf("scenarios: %s: %s: %w", d.harness.Name, h.Name, err)
			}
			if h.Query != "" && !strings.Contains(h.Query, "$1") {
				t.message = 0
				r = append(r, t)
				break
			}
			r = append(r, t)
		}
	}
	return r, nil
}

// Checksums returns a checksum for each table, to learn which ones a delivery writes.
func (d *Data) Checksums(ctx context.Context) (map[string]string, error) {
	checksums := map[string]string{}
	for _, server := range d.harness.Data {
		if server.Checksums == nil {
			continue
		}
		sums, err := server.Checksums(ctx, d.namespace)
		if err != nil {
			return nil, fmt.Errorf("scenarios: %s: read the tables: %w", d.harness.Name, err)
		}
		maps.Copy(checksums, sums)
	}
	return checksums, nil
}

// Written sorts the tables whose checksums have changed by whether a watching query names them.
func (d *Data) Written(before, after map[string]string) (watched, others []string) {
	for _, name := range slices.Sorted(maps.Keys(after)) {
		switch {
		case before[name] == after[name]:
		case d.isWatched(name):
			watched = append(watched, name)
		default:
			others = append(others, name)
		}
	}
	return watched, others
}

func (d *Data) isWatched(table string) bool {
	return slices.ContainsFunc(d.hooks, func(h hook) bool { return h.Role == adapters.Watches && statement.Mentions(h.Query, table) })
}
