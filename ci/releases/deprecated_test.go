//lint:file-ignore SA1019 these tests use the deprecated names, and pass on 285c3f7, too

package releases_test

import (
	"context"
	"errors"
	"net"
	"reflect"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/postgres"
	"github.com/effectonce/effectonce/chaos"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/jackc/pgx/v5"
)

func TestOldHarnessRuns(t *testing.T) {
	testlevel.CI(t, "it runs a whole test through the names of the first release")
	dsn := postgresServer.Need(t).DSN()
	var opened atomic.Bool
	r, err := scenarios.Explore(t.Context(), scenarios.Harness{
		Name: "old", Contract: postgres.Contract(), Upstream: postgresServer.Need(t).Addr,
		Open: func(ctx context.Context, env scenarios.Env) (model.Store, error) {
			return postgres.OpenWorker(ctx, dsn, env.Namespace, env.Addr)
		},
		Prepare: func(ctx context.Context, ns string) error {
			return errors.Join(postgres.Prepare(ctx, dsn, ns), postgres.PrepareOutside(ctx, dsn, ns))
		},
		Outside: func(ctx context.Context, ns string) (model.Outside, error) {
			opened.Store(true)
			return postgres.OpenOutside(ctx, dsn, ns, "")
		},
		Drop:    func(ctx context.Context, ns string) error { return postgres.Drop(ctx, dsn, ns) },
		Settled: func(ctx context.Context, ns string) error { return postgres.Settled(ctx, dsn, ns) },
		Control: func(ctx context.Context, addr string) error { return postgres.Control(ctx, dsn, addr) },
		Blocked: func(ctx context.Context, pid uint32) ([]uint32, error) { return postgres.Blocked(ctx, dsn, pid) },
		Effects: func(ctx context.Context, ns string) ([]model.Applied, error) { return postgres.Effects(ctx, dsn, ns) },
	}, scenarios.Without(scenarios.ByName, scenarios.Stepped, "real"), scenarios.Classes(scenarios.EffectLink, "calm"), scenarios.Plans(6), scenarios.Seed(1))
	must(t, err)
	troubles := 0
	for _, c := range r.Matrix {
		if c.Class == string(scenarios.EffectLink) && c.Style != "" {
			troubles += c.Troubles
		}
	}
	if r.Verdict == checker.Violated || !opened.Load() || troubles == 0 || len(r.NotPromised) == 0 {
		t.Errorf("Outside opened: %v, %d troubles, not promised %v\n%s", opened.Load(), troubles, r.NotPromised, r.Explain())
	}
}

func TestCommitIdleReachesTheServer(t *testing.T) {
	ctx, dsn, schema := t.Context(), postgresServer.Need(t).DSN(), newNamespace()
	must(t, postgres.Prepare(ctx, dsn, schema))
	defer func() { must(t, postgres.Drop(ctx, dsn, schema)) }()
	inbox, err := postgres.OpenInbox(ctx, dsn, postgres.OpenOptions{Options: postgres.Options{Schema: schema, CommitIdle: 47 * time.Second}})
	must(t, err)
	defer inbox.Close()
	var got string
	_, err = inbox.ApplyTx(ctx, "c", "m", written, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, "show idle_in_transaction_session_timeout").Scan(&got)
	})
	if err != nil || got != "47s" {
		t.Errorf("got %q: %v", got, err)
	}
}

func TestOldProxyBreaksRequests(t *testing.T) {
	server := postgresServer.Need(t)
	p, err := chaos.NewProxy("old", server.Addr)
	must(t, err)
	defer p.Close()
	query := func() error {
		conn, err := connectThrough(t, p)
		if err != nil {
			return err
		}
		defer conn.Close(t.Context())
		_, err = conn.Exec(t.Context(), "select txid_current()")
		return err
	}
	for kind, want := range map[chaos.Kind]chaos.Outcome{chaos.ReplyLost: chaos.Executed, chaos.RequestLost: chaos.NotExecuted} {
		armed, err := p.Arm(chaos.Fault{Kind: kind, Request: 1})
		must(t, err)
		if _, err := p.Arm(chaos.Fault{Kind: kind, Request: 1}); !errors.Is(err, chaos.ErrArmed) {
			t.Errorf("a second fault: %v", err)
		}
		if query() == nil {
			t.Fatalf("%v broke nothing", kind)
		}
		<-armed.Over()
		if s := armed.Disarm(); s.Kind != kind || !s.Fired || s.Outcome() != want {
			t.Errorf("%v: %v, want %v", kind, s, want)
		}
	}
	down, err := p.Disturb(chaos.Disturbance{Kind: chaos.Down})
	must(t, err)
	if err := query(); down.Heal().Bitten == 0 || err == nil {
		t.Errorf("the network was not down: %v", err)
	}
	must(t, query())
}

func TestOldPlanIsBuiltAndRead(t *testing.T) {
	p := &scenarios.Plan{
		Tier: scenarios.Chaos, Zones: []int{0}, Keys: []model.Key{{Consumer: `a\`, ID: "b"}},
		Chaos: &scenarios.Circumstances{
			Class: scenarios.Everything, Styles: []scenarios.Style{scenarios.Committed}, Lease: time.Second, AckTimeout: time.Minute, Tick: time.Hour, Rounds: 3,
		},
		Steps: []scenarios.Step{
			{Verb: scenarios.FateStep, Key: 1, Delivery: 1, Trouble: scenarios.Burst, Rounds: 2},
			{Verb: scenarios.FateStep, Key: 1, Delivery: 2, Trouble: scenarios.CallBroken, Fault: scenarios.ConnectionCut, Request: 1, Point: scenarios.AfterEffect},
			{Verb: scenarios.NemesisStep, Trouble: scenarios.Network, Disturbance: chaos.Latency, Round: 1, Rounds: 1},
		},
	}
	const old = `effectonce plan 1
tier chaos
worker w1 zone=0
key k1 "a\\" "b"
circumstances class=everything lease=1s ack-timeout=1m0s tick=1h0m0s rounds=3 dead-after=0 partitions=0
style k1 committed
fate k1 delivery=1 trouble=burst rounds=2
fate k1 delivery=2 fault=cut request=1 trouble=call-broken point=after-effect
nemesis trouble=network disturbance=latency round=1 rounds=1
end 3
`
	for _, text := range []string{old, p.Print(), p.OneLine()} {
		if got, err := scenarios.ParsePlan(text); err != nil || !reflect.DeepEqual(got, p) {
			t.Errorf("%s\nis read as %+v: %v", text, got, err)
		}
	}
}

func TestOldRecorderIsJudged(t *testing.T) {
	deliver := model.Operation{ID: 1, Worker: 1, Handle: 1, Call: 1, Return: 2}
	deliver.Kind, deliver.Key, deliver.Now, deliver.Delivery = model.Deliver, model.Key{Consumer: "c", ID: "m"}, model.InstantOf(written), 1
	hung := deliver
	hung.ID, hung.Call, hung.Return, hung.Late = 2, 3, 0, true
	deliver.Answer = model.Answer{Outcome: model.OK, Told: model.ResultApplied}
	r := checker.Check(&model.History{Epoch: deliver.Now, Operations: []model.Operation{deliver, hung}, Marks: []model.Mark{{Name: "own", Count: 3}}})
	if r.Verdict != checker.Violated || r.Reasons[0].Invariant != model.EveryCallReturns || r.Reasons[0].Guilty != 2 ||
		!strings.Contains(r.History, "ok applied") || !strings.Contains(r.History, `"own" 3`) {
		t.Errorf("want operation 2 to hang:\n%s\n%s", r.Explain(), r.History)
	}
}

func TestDecodedFilesHaveOldFields(t *testing.T) {
	r := decoded[checker.Report](t, "285c3f7/pass/report.json")
	if len(r.Named) == 0 || len(r.NotPromised) == 0 || r.Counts.ByKey == 0 || !r.Matrix[0].Promised {
		t.Errorf("got %+v", r)
	}
	rows := decoded[scenarios.Experiment](t, "2a45bca/experiment.json").Rows
	if rows[0].Style != scenarios.AckFirst || !rows[len(rows)-1].Right {
		t.Errorf("got %+v", rows)
	}
}

func TestOldFieldsOfReportAreRead(t *testing.T) {
	cell := checker.MatrixCell{Style: "committed", Class: "network", Promised: true, Messages: 300, Once: 300}
	if table := (checker.Matrix{cell}).String(); !regexp.MustCompile(`committed\nnetwork +exactly once, 300\n$`).MatchString(table) {
		t.Errorf("got\n%s", table)
	}
	h, err := model.Parse(stored(t, "285c3f7/store/history.txt"))
	must(t, err)
	var judge checker.Judge
	judged := judge.Judge(h)
	reason := checker.Reason{Invariant: judged.Reason.Invariant, Wrong: "mine", Guilty: 1, Operations: []int{1}}
	built := checker.Report{Verdict: checker.Violated, History: h.Print(), Reasons: []checker.Reason{reason}}
	if !strings.Contains(built.Explain(), "<- mine") {
		t.Errorf("no arrow at the operation:\n%s", built.Explain())
	}
	r := judge.Report(h, checker.Judgement{Verdict: checker.Violated, Reason: &reason, Marks: model.DoneMet, Counts: checker.Counts{ByKey: 7}})
	if r.Reasons[0].Guilty != 1 || len(r.Reached) != 1 || r.Counts.ByKey != 7 {
		t.Errorf("got %+v", r)
	}
}

func TestOldProxyCountsNoPing(t *testing.T) {
	server := postgresServer.Need(t)
	p, err := chaos.NewProxy("old", server.Addr)
	must(t, err)
	defer p.Close()
	conn, err := connectThrough(t, p)
	must(t, err)
	defer conn.Close(t.Context())
	for sql, want := range map[string]int{"select 1": 0, "select 2": 1} {
		before := p.Requests()
		_, err := conn.Exec(t.Context(), sql)
		if got := p.Requests() - before; err != nil || got != want {
			t.Errorf("%s is %d requests, want %d: %v", sql, got, want, err)
		}
	}
}

func connectThrough(t *testing.T, p *chaos.Proxy) (*pgx.Conn, error) {
	config, err := pgx.ParseConfig(postgresServer.Need(t).DSN())
	must(t, err)
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", p.Addr()) }
	return pgx.ConnectConfig(t.Context(), config)
}
