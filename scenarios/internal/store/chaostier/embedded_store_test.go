package chaostier_test

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
)

type fileKey struct{ Namespace, Consumer, ID string }

// fileDatabase keeps an inbox in memory, and appends its rows to a file.
type fileDatabase struct {
	path                      string
	savesAtOnce, savesAtClose bool

	mu      sync.Mutex
	rows    map[fileKey]model.Effect // nil: it is closed
	unsaved bytes.Buffer
}

func (d *fileDatabase) save() error {
	f, err := os.OpenFile(d.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = d.unsaved.WriteTo(f)
	return errors.Join(err, f.Close())
}

func (d *fileDatabase) open(context.Context) error {
	saved, err := os.ReadFile(d.path)
	d.rows = map[fileKey]model.Effect{}
	for r := bytes.NewReader(saved); r.Len() > 0 && err == nil; {
		err = gob.NewDecoder(r).Decode(&d.rows)
	}
	return err
}

func (d *fileDatabase) close(ctx context.Context) (err error) {
	if d.savesAtClose {
		err = d.save()
	}
	return errors.Join(err, d.kill(ctx))
}

func (d *fileDatabase) kill(context.Context) error {
	d.rows = nil
	d.unsaved.Reset()
	return nil
}

func (d *fileDatabase) effects(_ context.Context, namespace string) (all []model.Applied, _ error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k, e := range d.rows {
		if k.Namespace == namespace {
			all = append(all, model.Applied{Consumer: k.Consumer, MessageID: k.ID, Effect: e})
		}
	}
	return all, nil
}

type fileConsumer struct {
	*fileDatabase
	namespace string
}

func (c fileConsumer) Deliver(_ context.Context, m model.Message) (_ model.Result, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := fileKey{c.namespace, m.Consumer, m.ID}
	if _, seen := c.rows[key]; seen {
		return model.ResultDuplicate, nil
	}
	c.rows[key] = m.Effect
	if err = gob.NewEncoder(&c.unsaved).Encode(map[fileKey]model.Effect{key: m.Effect}); err == nil && c.savesAtOnce {
		err = c.save()
	}
	return model.ResultApplied, err
}

func TestEmbeddedStoreIsReopened(t *testing.T) {
	testlevel.Long(t, "it runs many chaos plans, and waits for timeouts or restarts")
	for name, c := range map[string]struct {
		atOnce, atClose, killed bool
		want                    checker.Verdict
	}{
		"saves at once, killed":   {atOnce: true, killed: true, want: checker.Pass},
		"saves at close, stopped": {atClose: true, want: checker.Pass},
		"saves at close, killed":  {atClose: true, killed: true, want: checker.Violated},
		"never saves, stopped":    {want: checker.Violated},
	} {
		for _, tier := range []scenarios.Tier{scenarios.Handwritten, scenarios.Chaos} {
			d := &fileDatabase{path: filepath.Join(t.TempDir(), "inbox"), savesAtOnce: c.atOnce, savesAtClose: c.atClose, rows: map[fileKey]model.Effect{}}
			testharness.Must(t, d.save())
			h := scenarios.Harness{Name: "file", Effects: d.effects, Contract: model.Contract{NoLease: true}}
			h.OpenConsumer = func(_ context.Context, env scenarios.Env) (scenarios.Consumer, error) {
				return fileConsumer{d, env.Namespace}, nil
			}
			if h.Server.Stop, h.Server.Restart = d.close, d.open; c.killed {
				h.Server.Kill = d.kill
			}
			r := testharness.Explore(t, h, scenarios.Only(tier), scenarios.Seed(1), scenarios.Plans(10), scenarios.Budget(time.Second))
			unchecked := slices.ContainsFunc(r.Unchecked, func(u checker.UncheckedInvariant) bool { return u.Invariant == model.SurvivesRestart })
			if r.Verdict != c.want || unchecked || c.want == checker.Violated && r.Reasons[0].Invariant != model.SurvivesRestart {
				t.Errorf("%s, %s: want %s by SurvivesRestart (unchecked: %v), got\n%s", name, tier, c.want, unchecked, r.Explain())
			}
		}
	}
}
