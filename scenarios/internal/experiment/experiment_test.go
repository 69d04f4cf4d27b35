package experiment_test

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/experiment"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/flawed"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

func TestDeliveryExperiment(t *testing.T) {
	testlevel.Long(t, "it delivers thousands of messages")
	t.Run("memory", func(t *testing.T) { runExperiment(t, testharness.Memory(), 1000) })
	t.Run("redis", func(t *testing.T) { runExperiment(t, servers.Redis(t), 400) })
	t.Run("postgres", func(t *testing.T) { runExperiment(t, servers.Postgres(t), 200) })
}

func TestDeliveryExperimentWithConsumer(t *testing.T) {
	e := runExperiment(t, testharness.BrokenConsumer(flawed.None), 500)
	if got := e.Rows[2].EffectMode; got != plan.ByConsumer {
		t.Errorf("the idempotent row has the effect mode %q", got)
	}
}

// This store cannot commit effects, so that only its claim prevents a second one. Its server decides when a lease ends.
func TestDeliveryExperimentWithoutCommittedEffects(t *testing.T) {
	e := runExperiment(t, testservers.RedisTTL(t, servers.NeedRedis(t)), 100)
	if got := e.Rows[2].EffectMode; got != "unguarded" {
		t.Errorf("the idempotent row has the effect mode %q", got)
	}
}

func runExperiment(t *testing.T, h scenarios.Harness, messages int) scenarios.Experiment {
	t.Helper()
	e, err := scenarios.DeliveryExperiment(t.Context(), h, scenarios.Messages(messages))
	if err != nil {
		t.Fatal(err)
	}
	t.Log(e.String())
	for _, w := range e.Wrong() {
		t.Error(w)
	}
	// These facts hold for every seed.
	if len(e.Rows) < 4 || len(e.Independent) != 2 || len(e.Curve) != 12 {
		t.Fatalf("%d, %d and %d rows", len(e.Rows), len(e.Independent), len(e.Curve))
	}
	exact := append([]experiment.Row{e.Rows[2], e.Independent[1]}, e.Rows[4:]...)
	for i, r := range e.Curve {
		if i%2 == 1 {
			exact = append(exact, r)
		}
	}
	for _, r := range exact {
		if r.Processed != e.Messages || r.Duplicated != 0 || r.Lost != 0 || r.Balance != int64(e.Messages) || !r.ExactlyOnce {
			t.Errorf("the idempotent row has duplicates or losses: %+v", r)
		}
	}
	atMostOnce, atLeastOnce := e.Rows[0], e.Rows[1]
	if atMostOnce.Duplicated != 0 || atMostOnce.Processed+atMostOnce.Lost != e.Messages {
		t.Errorf("at most once: %+v", atMostOnce)
	}
	if atLeastOnce.Lost != 0 || atLeastOnce.Processed != e.Messages+atLeastOnce.Duplicated {
		t.Errorf("at least once: %+v", atLeastOnce)
	}
	return e
}

func TestSameSeedGivesSameFigures(t *testing.T) {
	t.Setenv("EFFECTONCE_SEED", "") // it would override the option
	t.Setenv("EFFECTONCE_MESSAGES", "")
	figures := func(seed uint64) string {
		e, err := scenarios.DeliveryExperiment(t.Context(), testharness.Memory(), scenarios.Messages(50), scenarios.Seed(seed))
		if err != nil {
			t.Fatal(err)
		}
		_, rows, _ := strings.Cut(e.String(), "\n")
		return rows
	}
	first := figures(1)
	if again := figures(1); again != first {
		t.Errorf("first\n%s\nand then\n%s", first, again)
	}
	if other := figures(2); other == first {
		t.Error("another seed gives the same figures")
	}
}

// The store forgets DONE, so that a redelivery repeats the effect. The checker and the counts both show it.
func TestDeliveryExperimentFindsBrokenStore(t *testing.T) {
	testlevel.CI(t, "it delivers thousands of messages")
	t.Setenv("EFFECTONCE_OUT", "") // it would override the option
	dir := t.TempDir()
	e, err := scenarios.DeliveryExperiment(t.Context(), testharness.Broken(flawed.DoneForgotten), scenarios.Messages(60), scenarios.Seed(1), scenarios.Out(dir))
	if err != nil {
		t.Fatal(err)
	}
	if r := e.Rows[2]; r.ExactlyOnce || r.Duplicated == 0 || r.Duplicated != r.AcksLost {
		t.Errorf("the row is %+v", r)
	}
	for _, want := range []string{"violated invariant RememberedInWindow", "but the plan predicts 0", "WRONG: at least once + idempotent, 5 % of acknowledgements lost"} {
		if !strings.Contains(e.String(), want) {
			t.Errorf("want %q in\n%s", want, e.String())
		}
	}
	for i := range 2 {
		if len(e.Rows[i].Wrong) > 0 {
			t.Errorf("a row without a store is reported as wrong: %v", e.Rows[i].Wrong)
		}
	}
	t.Setenv("EFFECTONCE_PLAN", filepath.Join(filepath.Dir(e.Files[0]), "row-3-plan.txt"))
	if r := testharness.Explore(t, testharness.Broken(flawed.DoneForgotten)); r.Verdict != checker.Violated {
		t.Errorf("the saved plan of the broken store: %s", r.Explain())
	}
	if r := testharness.Explore(t, testharness.Broken(flawed.None)); r.Verdict != checker.Pass {
		t.Errorf("the saved plan with a correct store: %s", r.Explain())
	}
}

func TestDeliveryExperimentWritesReportAndPicture(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("EFFECTONCE_OUT", dir)
	t.Setenv("EFFECTONCE_MESSAGES", "30")
	h := testharness.Memory()
	h.Name = "a <script> & \x01 \"name\""
	e, err := scenarios.DeliveryExperiment(t.Context(), h, scenarios.Messages(77))
	if err != nil {
		t.Fatal(err)
	}
	if e.Messages != 30 || len(e.Files) != 2 {
		t.Fatalf("%d messages, files %v", e.Messages, e.Files)
	}
	var read scenarios.Experiment
	text, err := os.ReadFile(e.Files[0])
	if err == nil {
		err = json.Unmarshal(text, &read)
	}
	if err != nil || read.String() != e.String() {
		t.Errorf("the written report, %v:\n%s\nwant\n%s", err, read.String(), e.String())
	}
	picture, err := os.ReadFile(e.Files[1])
	if err != nil || string(picture) != string(e.SVG()) {
		t.Errorf("the written picture has %d bytes, %v", len(picture), err)
	}
	for _, want := range []string{">acknowledgements lost<", ">duplicates for 20,000 messages<", ">20 %<"} {
		if !strings.Contains(string(picture), want) {
			t.Errorf("the picture has no %s", want)
		}
	}
	wantSelfContained(t, string(picture))
}

// wantSelfContained reads a picture as XML. It must neither run scripts nor load anything.
func wantSelfContained(t *testing.T, picture string) {
	t.Helper()
	d, elements := xml.NewDecoder(strings.NewReader(picture)), 0
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("not well-formed: %v\n%s", err, picture)
		}
		start, is := token.(xml.StartElement)
		if !is {
			continue
		}
		elements++
		if name := start.Name.Local; name == "script" || name == "image" || name == "foreignObject" {
			t.Errorf("the picture has an element %s", name)
		}
		for _, a := range start.Attr {
			if a.Name.Local == "href" || strings.HasPrefix(a.Name.Local, "on") || strings.Contains(a.Value, "url(") {
				t.Errorf("%s has %s=%q", start.Name.Local, a.Name.Local, a.Value)
			}
		}
	}
	if elements < 30 {
		t.Errorf("the picture has %d elements", elements)
	}
}

func TestDeliveryExperimentRefusesBadInput(t *testing.T) {
	for want, c := range map[string]struct {
		h   scenarios.Harness
		opt scenarios.Option
		env [2]string
	}{
		"Messages is 100001": {h: testharness.Memory(), opt: scenarios.Messages(100_001)},
		"none of Open":       {h: scenarios.Harness{Name: "h"}, opt: scenarios.Seed(1)},
		"generates its own plans": {h: testharness.Memory(), opt: scenarios.Seed(1),
			env: [2]string{"EFFECTONCE_PLAN", "effectonce plan 1; end 0"}},
	} {
		t.Run(want, func(t *testing.T) {
			if c.env[0] != "" {
				t.Setenv(c.env[0], c.env[1])
			}
			if _, err := scenarios.DeliveryExperiment(t.Context(), c.h, c.opt); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("error %v, want one that says %q", err, want)
			}
		})
	}
}
