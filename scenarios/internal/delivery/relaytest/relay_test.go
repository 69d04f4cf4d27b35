package relaytest_test

import (
	"context"
	"database/sql"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/kafkatest"
)

func expect(t *testing.T, want string, h scenarios.Harness, options ...scenarios.Option) {
	t.Helper()
	r, err := testharness.Run(t, h, append(options, scenarios.Plans(6))...)
	testharness.WantOutcome(t, want, r, err)
}

type cases map[string]struct {
	on broker
	outbox
	want string
}

// run plays the cases named quick at each level of tests.
func (all cases) run(t *testing.T, quick ...string) {
	t.Parallel()
	for name, c := range all {
		t.Run(name, func(t *testing.T) {
			if !slices.Contains(quick, name) {
				testlevel.Long(t, "it plays many scenes on a broker and a database")
			}
			t.Parallel()
			var options []scenarios.Option
			if strings.HasPrefix(c.want, "MISSING") || strings.HasPrefix(c.want, "LOST") || strings.HasPrefix(c.want, "STUCK") {
				options = append(options, scenarios.RecoversWithin(2*time.Second))
			}
			if strings.HasPrefix(c.want, "OUT OF ORDER") || strings.Contains(c.want, "in order per key") {
				options = append(options, scenarios.InOrder())
			}
			expect(t, c.want, c.on(t, c.outbox), options...)
		})
	}
}

func TestWrongRelays(t *testing.T) {
	cases{
		"PublishesInTransaction": {onKafka, outbox{variant: publishesInTransaction}, "PHANTOM … Fix: No order of a publish"},
		"PublishesAfterCommit":   {onNATS, outbox{variant: publishesAfterCommit}, "MISSING … right after its commit … Fix: No order of a publish"},
		"RowBesideTransaction":   {onNATS, outbox{rowBesideTransaction, true}, "PHANTOM … [rolled back] … [committed: another connection sent it, outside tx … not through the pool"},
		"RowAfterCommit":         {onKafka, outbox{rowAfterCommit, true}, "MISSING … Fix: Write the outbox row in the transaction"},
		"Cursor":                 {onKafka, outbox{variant: cursor}, "LOST … A later row became visible first"},
		"MarksFirst":             {onNATS, outbox{marksFirst, true}, "MISSING … only after the broker has acknowledged"},
		"MarksAllUnsent":         {onKafka, outbox{variant: marksAllUnsent}, "MISSING … No process sent the event … exactly the rows that you have sent"},
		"SkipsFailed":            {onKafka, outbox{skipsFailed, true}, "OUT OF ORDER … hold back the later events"},
		"SkipLocked":             {onNATS, outbox{variant: skipLocked}, "OUT OF ORDER … one relay work at a time"},
		"RoundRobin":             {onKafka, outbox{variant: roundRobin}, "OUT OF ORDER … different partitions"},
		"NewID":                  {onRabbitMQ, outbox{variant: newID}, "NEW ID … its message-id changed"},
		"NoConfirms":             {onRabbitMQ, outbox{noConfirms, true}, "MISSING … only after the broker has acknowledged"},
		"NeverReconnects":        {onRabbitMQ, outbox{neverReconnects, true}, "STUCK … the ack of a publish was lost … resume by itself"},
	}.run(t, "RowBesideTransaction", "MarksFirst", "RoundRobin", "NewID")
}

// The further rows of a table get no rerun alone. A plan that only waits for the lock of another one must not turn its row red.
func TestTableWithDefaultRecovery(t *testing.T) {
	testlevel.Long(t, "it waits for lost events in real time")
	t.Parallel()
	r, err := testharness.Run(t, onKafka(t, outbox{variant: marksFirstInTurn}), testharness.FillsTable)
	testharness.WantOutcome(t, "MISSING", r, err)
	testharness.WantRows(t, &r, "a worker crashes: MISSING", "the broker fails: MISSING", "a writer commits late: at least once")
}

func TestRightRelays(t *testing.T) {
	testlevel.CI(t, "it runs whole tests of relays")
	const all = "pass … in order per key … two writers committed out of order; a writer crashed right after its commit; the broker refused a publish;"
	cases{
		"KafkaPostgres":    {onKafka, outbox{}, all},
		"RabbitMQMariaDB":  {onRabbitMQ, outbox{mariadb: true}, all},
		"LockedCursor":     {onNATS, outbox{variant: lockedCursor}, `pass … in order per key … the scene "two writers committed out of order", because the writers wait`},
		"SkipLocked":       {onNATS, outbox{skipLocked, true}, "pass … (option InOrder)"},
		"OutboxAsFallback": {onRabbitMQ, outbox{variant: alsoPublishesAfterCommit}, "pass"},
	}.run(t, "KafkaPostgres")
}

func TestBacklogFillsBatch(t *testing.T) {
	testlevel.Long(t, "it runs a relay on a broker and a database")
	t.Parallel()
	options := []scenarios.Option{testharness.OnlyScenes("^25 events"), scenarios.Budget(time.Minute), scenarios.RecoversWithin(2 * time.Second)}
	t.Run("wrong", func(t *testing.T) {
		expect(t, "MISSING: When 25 events waited", onNATS(t, outbox{variant: marksBeyondBatch}), options...)
	})
	for name, v := range map[string]variant{"with a limit": readsTen, "without": skipLocked} {
		t.Run(name, func(t *testing.T) {
			r := testharness.Explore(t, onNATS(t, outbox{variant: v}), options...)
			if r.Verdict != checker.Pass {
				t.Errorf("%s, with the gaps %q", r.Verdict, r.Gaps)
			}
		})
	}
}

// The relay marks one event without publishing it, and no plan can show that again.
func TestRareLossIsNoPass(t *testing.T) {
	testlevel.Long(t, "it plays many scenes on a broker and a database")
	testlevel.Alone(t, "a pause of the machine changes its result")
	dropper.left.Store(8) // after those of the first plan
	r, err := testharness.Run(t, onNATS(t, outbox{variant: dropsOne}), scenarios.RecoversWithin(2*time.Second), scenarios.Only(scenarios.Handwritten))
	told := strings.Join(append(r.Doubts, r.Limit), "\n") // a pause of this process makes it a doubt
	if err != nil || !strings.Contains(told, "was committed, but not published") || r.Verdict == checker.Violated {
		t.Errorf("%v, %s: %q", err, r.Verdict, told)
	}
}

// The relay gives an event up after five refusals, which only an outage has.
func TestOutageOutlastsAttempts(t *testing.T) {
	testlevel.Long(t, "it plays many scenes on a broker and a database")
	t.Parallel()
	// The relay gives up only if it starts five times within the outage. That takes half a second, and far longer on a busy machine.
	declared := []scenarios.Option{scenarios.Outlasts(8 * time.Second)}
	for name, c := range map[string]struct {
		variant
		options []scenarios.Option
		want    string
	}{
		"Undeclared":  {countsAttempts, nil, "inconclusive … doubts: When the broker refused all publishes for 10s, event m2 was committed, but not published … Outlasts"},
		"Declared":    {countsAttempts, declared, "MISSING: When the broker refused all publishes for 8s"},
		"DeadLetters": {keepsDeadLetters, declared, "pass … that the relay has put aside … a writer took 8s to commit; the broker refused all publishes for 8s"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options := append([]scenarios.Option{scenarios.RecoversWithin(2 * time.Second), scenarios.Only(scenarios.Handwritten), scenarios.Budget(time.Second)}, c.options...)
			expect(t, c.want, onNATS(t, outbox{variant: c.variant}), options...)
		})
	}
}

func TestMistakesInSetUp(t *testing.T) {
	cases{
		"WritesNothing": {onKafka, outbox{variant: writesNothing}, "error … without committing the event's ID"},
		"DropsID":       {onKafka, outbox{variant: dropsID}, "error … do not hold the event's ID"},
		"NoTopic":       {onKafka, outbox{variant: wrongAddress}, `error … looks for the topic "typo"`},
		"NoStream":      {onNATS, outbox{variant: wrongAddress}, `error … publishes to the subject "typo"`},
		"NoQueue":       {onRabbitMQ, outbox{variant: wrongAddress}, `error … the routing key "typo", and no queue is bound`},
		"NeverConnects": {func(t *testing.T, o outbox) scenarios.Harness {
			return kafkatest.Relay(t, o.database(t), writerOf(o, func(kafkatest.Env) producer { return nil }), func(context.Context, kafkatest.Env, *sql.DB) error { return nil })
		}, outbox{}, "error … never connected"},
	}.run(t)
}

func TestSettings(t *testing.T) {
	testlevel.Long(t, "it plays many scenes on a broker and a database")
	t.Parallel()
	replay := func(step string) scenarios.Option {
		return func(c *config.Config) {
			c.Plan = `effectonce plan 1; tier relay; worker w1 zone=0; key k1 "c" "m1"; ` + step + "; end 1"
		}
	}
	h := onKafka(t, outbox{variant: publishesInTransaction})
	expect(t, "PHANTOM", h, replay("write k1 fault=crash"))
	expect(t, "pass", h, replay("finish k1"))
	expect(t, "error … a plan for a relay cannot have", h, replay("write k1 fault=panic"))
	expect(t, "error … SkipsPoison is for a consume loop, and this test is of a relay", h, scenarios.SkipsPoison())
}

func TestFaultFindsItsRequestAndStatement(t *testing.T) {
	testlevel.CI(t, "it plays plans against a broker")
	t.Parallel()
	isScene := regexp.MustCompile(`^the database failed ".+" after a publish at its statement 2 \(DELETE\)$`).MatchString
	r := testharness.Explore(t, onKafka(t, outbox{variant: marksInBatch}), testharness.OnlyScenes("statement"))
	if !slices.ContainsFunc(r.HandWritten, isScene) {
		t.Errorf("%s with the scenes %q; want one at the second statement", r.Verdict, r.HandWritten)
	}
}

func TestRunningPlanIsOnDisk(t *testing.T) {
	testlevel.CI(t, "it plays plans against a broker")
	t.Parallel()
	testharness.WantRunningPlan(t, onKafka(t, outbox{}))
}
