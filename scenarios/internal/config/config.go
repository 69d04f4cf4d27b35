// Package config holds the settings of a run. Options of the test set them; environment variables override them.
package config

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/textfile"
	"github.com/effectonce/effectonce/scenarios/internal/engine/intime"
	"github.com/effectonce/effectonce/scenarios/internal/engine/runfolder"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// Option changes one setting.
type Option func(*Config)

// Config is the settings of a run.
type Config struct {
	Seed     uint64
	HasSeed  bool
	Budget   time.Duration
	Duration time.Duration // of a long run; 0: the run ends by its Budget
	Plans    int           // of each tier; 0: the default
	Short    bool          // half of Budget and Plans
	Complete bool          // the least work is done however long it takes, and missing work fails the test

	AllowsPartial bool // neither missing work nor an open question fails the test

	Compared      *Compared // nil: this is a test of a user
	NoRandomPlans bool      // of a handler or a loop
	// OnlyScenes selects scenes by their titles, in the kit's own tests; nil: all.
	OnlyScenes *regexp.Regexp

	HasBudget bool         // the user has set Budget
	Shard     Shard        // the part of the random plans that this run draws
	Commit    string       // under test; it is always known in a shard
	Progress  func(string) // receives a line of progress from a long run; nil: nobody does
	Verbose   bool         // the test tells its progress, however short its budget is
	// OnTerminal shows progress and the result while the test runs, also without go test -v. It is for the kit's main command.
	// The test then has attributes only with go test -json.
	OnTerminal bool
	// ShowFailure gets the text of the first failure if the test goes on after it; nil: unused.
	ShowFailure func(string)
	FailFast    bool // go test has -failfast, so the test ends at its first finding

	Only    []plan.Tier // empty: all
	Without []plan.Tier
	Classes []plan.FaultClass // of the chaos tier; empty: all
	Require []string          // capabilities that the store must have

	Accepted     []model.Acceptance
	StopsAtFirst bool // the run ends at its first finding; for the kit's own tests
	// LeavesTableOpen lets a test go on only past a named risk or part. Then the time cannot decide which finding comes first in
	// the kit's own tests.
	LeavesTableOpen bool
	// ShrinkLimit replaces the share of the budget in which a store's plan shrinks; for the kit's own tests.
	ShrinkLimit time.Duration

	Out     string // the folder for reports; absolute after [Config.Locate]
	Plan    string // one plan to run instead of random ones: its text, or its file
	History string // the file of one history to judge instead of a run

	Workers    WorkerKind
	WorkerArgs []string // of a worker process
	Test       string   // the name of the test that runs; empty: unknown
	Package    string   // the import path of the test or program

	Folder  *runfolder.Folder // of this run; nil: it leaves no files
	NotKept string            // why a failing plan is not written to the user's testdata; empty: it is
	Started time.Time         // when the folder was made

	Lease        time.Duration // of a handler
	LeaseIsKnown bool          // the user has set it

	// These have options of the same or a similar name.
	MessageID                                                               func(int64) string
	MessageBody                                                             func(adapters.Message) []byte
	DeferredWork, RedeliveryWindow                                          time.Duration
	ResendsEvents, RenewsClaims, RecoversPanics, SharedHandler, OneInstance bool
	OneAtATime, DiesOnPanic, OneUser                                        bool
	OnlyFirstChanges, Events, LogsDeliveries                                []string
	Expected                                                                map[string][]string // rows, by watch
	KeptApart                                                               []Difference

	MayRepeat  bool // the effects of a handler or a consume loop
	KeepsOrder bool // the effects of a consume loop must happen in the order of their messages, for each key
	Loop       LoopDemands

	Messages int // of each row of the delivery experiment; 0: the default

	IsBusy func() bool // replaces the meter of the machine's load; for tests in virtual time
	quota  *intime.Quota

	errs error
}

// New applies the options and then the environment variables. It refuses settings that contradict each other.
func New(options []Option, short bool) (*Config, error) {
	c := &Config{Budget: DefaultBudget, Lease: HandlerLease, Short: short, NotKept: notKeptInCI(), quota: intime.WatchQuota("/")}
	for _, o := range options {
		o(c)
	}
	// Each variable is read by its name, even if it is not set, because go test caches a result together with the
	// variables that the test has read.
	for _, s := range Settings() {
		if value := os.Getenv(envPrefix + s.Name); value != "" {
			s.Set(c, value)
		}
	}
	if !c.AllowsPartial && !c.limitsWork() {
		c.Complete = true
	}
	c.takeRapidSeed()
	c.refuseUnknown(os.Environ())
	c.checkTiers()
	c.checkShard()
	if c.errs != nil {
		return nil, fmt.Errorf("scenarios: configuration: %w", c.errs)
	}
	return c, nil
}

func (c *Config) fail(err error) { c.errs = errors.Join(c.errs, err) }

// SetBudget and the other setters refuse a value that makes no sense. name is what the user has set.
func (c *Config) SetBudget(name string, d time.Duration) {
	c.HasBudget = true
	c.SetTime(name, d, &c.Budget)
}

func (c *Config) SetDuration(name string, d time.Duration) { c.SetTime(name, d, &c.Duration) }

func (c *Config) SetTime(name string, d time.Duration, to *time.Duration) {
	if d <= 0 {
		c.fail(fmt.Errorf("%s is %v; it must be above zero", name, d))
		return
	}
	*to = d
}

// SetHandlerLease sets how long the claims of a handler last.
func (c *Config) SetHandlerLease(d time.Duration) {
	c.LeaseIsKnown = true
	c.SetTime("HandlerLease", d, &c.Lease)
}

func (c *Config) SetPlans(name string, n int) {
	if n <= 0 {
		c.fail(fmt.Errorf("%s is %d; it must be at least 1", name, n))
		return
	}
	c.Plans = n
}

func (c *Config) SetMessages(name string, n int) {
	if n < 1 || n > maxMessages {
		c.fail(fmt.Errorf("%s is %d; it must be from 1 to %d", name, n, maxMessages))
		return
	}
	c.Messages = n
}

// HasClass reports whether the chaos tier tries a class of faults.
func (c *Config) HasClass(class plan.FaultClass) bool {
	return len(c.Classes) == 0 || slices.Contains(c.Classes, class)
}

// Tiers lists the tiers that this run has, in order. Hand-written plans are the same in every run, so only the first shard
// plays them: the sum of all shards then has each of them once.
func (c *Config) Tiers() []plan.Tier {
	return slices.DeleteFunc(c.ChosenTiers(), func(t plan.Tier) bool { return t == plan.Handwritten && !c.Shard.IsFirst() })
}

// ChosenTiers lists the tiers that all shards together run.
func (c *Config) ChosenTiers() []plan.Tier {
	return slices.DeleteFunc(allTiers(), func(t plan.Tier) bool {
		return len(c.Only) > 0 && !slices.Contains(c.Only, t) || slices.Contains(c.Without, t)
	})
}

// HasTier reports whether a tier runs.
func (c *Config) HasTier(t plan.Tier) bool { return slices.Contains(c.Tiers(), t) }

func allTiers() []plan.Tier {
	return []plan.Tier{plan.Handwritten, plan.Stepped, plan.Concurrent, plan.Chaos}
}

func (c *Config) checkTiers() {
	for _, t := range slices.Concat(c.Only, c.Without) {
		if !slices.Contains(allTiers(), t) {
			c.fail(fmt.Errorf("unknown tier %q; the tiers are %q", t, allTiers()))
		}
	}
	for _, class := range c.Classes {
		if !slices.Contains(plan.FaultClasses(), class) {
			c.fail(fmt.Errorf("unknown fault class %q; the classes are %q", class, plan.FaultClasses()))
		}
	}
	if c.errs == nil && len(c.ChosenTiers()) == 0 {
		c.fail(errors.New("Only and Without leave no tier to run"))
	}
}

// ChooseSeed draws a seed if the user has set none. It is below 2^63, because people copy such numbers more easily.
func (c *Config) ChooseSeed() {
	if !c.HasSeed {
		c.Seed, c.HasSeed = rand.Uint64()>>1, true
	}
}

// PlanText is the text of the one plan to run.
func (c *Config) PlanText() (string, error) {
	if strings.Contains(c.Plan, plan.Header) {
		return c.Plan, nil
	}
	text, err := textfile.ReadText(c.Plan)
	if err != nil {
		return "", fmt.Errorf("scenarios: EFFECTONCE_PLAN is neither a plan nor a readable file: %w", err)
	}
	return strings.TrimRight(text, "\n") + "\n", nil
}
