package consume_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/consume"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// load is one case of TestDefaultsUnderLoad. Two processes get each message, so they are rivals.
type load struct {
	name     string
	stores   []string
	settings []string // of the server
	job      job
	// fault runs when the first effects have happened.
	fault func(*testing.T, *backend.Server)
	// refusal is the option that the workers must name instead of starting.
	refusal string
}

const (
	// loadTimeout allows for some leases, because a claim whose reply was lost blocks its message.
	loadTimeout = 4 * consume.DefaultLease
	outage      = 2 * time.Second
)

func TestDefaultsUnderLoad(t *testing.T) {
	testlevel.Long(t, "it starts many servers and processes, and waits for leases of 30 s")
	t.Parallel()
	all, onRedis := []string{"postgres", "redis", "redisttl"}, []string{"redis", "redisttl"}
	steady := job{Messages: 300, HandlerTime: 300 * time.Millisecond}
	ahead, behind := steady, steady
	ahead.ClockStep = time.Minute
	behind.ClockStep = -time.Minute
	volatile := []string{"maxmemory=16mb", "maxmemory-policy=volatile-lru"}

	for _, l := range []load{
		{name: "slow handler", stores: all, job: job{Messages: 5, HandlerTime: consume.DefaultLease + 5*time.Second}},
		{name: "restart", stores: all, job: steady, fault: stopAndRestart},
		{name: "crash", stores: all, job: steady, fault: killAndRestart},
		{name: "crash without file", stores: onRedis, settings: []string{"appendonly=no"}, job: steady, refusal: "AllowLossOnCrash"},
		{name: "full memory", stores: onRedis, job: steady, fault: fillMemory},
		{name: "full disk", stores: []string{"postgres"}, job: steady, fault: turnReadOnly},
		{name: "any key is evicted", stores: onRedis, settings: []string{"maxmemory=16mb", "maxmemory-policy=allkeys-lru"}, job: steady, refusal: "AllowEviction"},
		{name: "records are evicted", stores: []string{"redisttl"}, settings: volatile, job: steady, refusal: "AllowEviction"},
		{name: "a cache is evicted", stores: []string{"redis"}, settings: volatile, job: steady, fault: floodWithCache},
		{name: "clock ahead", stores: all, job: ahead},
		{name: "clock behind", stores: all, job: behind},
	} {
		for _, store := range l.stores {
			t.Run(l.name+"/"+store, func(t *testing.T) {
				t.Parallel()
				l.run(t, store)
			})
		}
	}
}

func (l load) run(t *testing.T, store string) {
	server := l.startServer(t, store)
	j := l.job
	j.Store = store
	j.DSN = server.DSN()
	j.EffectsFile = filepath.Join(t.TempDir(), "effects")
	must(t, os.WriteFile(j.EffectsFile, nil, 0o600))
	readEffects := func() []string {
		text, err := os.ReadFile(j.EffectsFile)
		must(t, err)
		return strings.Fields(string(text))
	}

	ctx, cancel := context.WithTimeout(t.Context(), loadTimeout)
	defer cancel()
	rival := j
	rival.ClockStep = 0
	exits := make(chan error, 2)
	go func() { exits <- j.runInProcess(ctx) }()
	go func() { exits <- rival.runInProcess(ctx) }()
	if l.fault != nil {
		for len(readEffects()) < 2*deliveriesAtOnce && len(exits) == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		l.fault(t, server)
	}

	for range 2 {
		err := <-exits
		if l.refusal == "" && err != nil {
			t.Errorf("a worker failed: %v", err)
		}
		if l.refusal != "" && !strings.Contains(fmt.Sprint(err), l.refusal) {
			t.Errorf("a worker ended with %v, want a refusal that names %s", err, l.refusal)
		}
	}
	wanted := j.Messages
	if l.refusal != "" {
		wanted = 0
	}
	effects := readEffects()
	messages := slices.Compact(slices.Sorted(slices.Values(effects)))
	if len(effects) != wanted || len(messages) != wanted {
		t.Errorf("%d effects of %d messages, want %d of each", len(effects), len(messages), wanted)
	}
}

func (l load) startServer(t *testing.T, store string) *backend.Server {
	open := backend.RealRedis
	if store == "postgres" {
		open = backend.Postgres
	}
	server := backend.Share(func(ctx context.Context, o backend.Options) (*backend.Server, error) {
		o.Force = backend.KindProcess // the faults need a server of the test's own
		o.Settings = l.settings
		return open(ctx, o)
	})
	t.Cleanup(func() { must(t, server.Close()) })
	return server.Need(t)
}

func (j job) runInProcess(ctx context.Context) error {
	text, err := json.Marshal(j)
	if err != nil {
		return err
	}
	worker := exec.CommandContext(ctx, os.Args[0])
	worker.Env = append(os.Environ(), workerVariable+"="+string(text))
	if out, err := worker.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func stopAndRestart(t *testing.T, s *backend.Server) {
	must(t, s.Stop(t.Context()))
	time.Sleep(outage)
	must(t, s.Restart(t.Context()))
}

func killAndRestart(t *testing.T, s *backend.Server) {
	must(t, s.Kill(t.Context()))
	time.Sleep(outage)
	must(t, s.Restart(t.Context()))
}

func redisAdmin(t *testing.T, s *backend.Server) *goredis.Client {
	options, err := goredis.ParseURL(s.DSN())
	must(t, err)
	admin := goredis.NewClient(options)
	t.Cleanup(func() { must(t, admin.Close()) })
	return admin
}

func fillMemory(t *testing.T, s *backend.Server) {
	admin := redisAdmin(t, s)
	must(t, admin.ConfigSet(t.Context(), "maxmemory", "1").Err())
	time.Sleep(outage)
	must(t, admin.ConfigSet(t.Context(), "maxmemory", "0").Err())
}

// floodWithCache writes 40 MB.
func floodWithCache(t *testing.T, s *backend.Server) {
	admin := redisAdmin(t, s)
	for n := range 1000 {
		must(t, admin.Set(t.Context(), fmt.Sprint("cache:", n), make([]byte, 40_000), time.Hour).Err())
	}
	if evicted := admin.InfoMap(t.Context()).Item("Stats", "evicted_keys"); evicted == "0" {
		t.Error("the server has evicted nothing")
	}
}

// turnReadOnly does what a managed Postgres does when its disk is nearly full.
func turnReadOnly(t *testing.T, s *backend.Server) {
	admin, err := pgx.Connect(t.Context(), s.DSN())
	must(t, err)
	defer admin.Close(t.Context())
	set := func(value string) {
		_, err := admin.Exec(t.Context(), "alter system set default_transaction_read_only = "+value)
		must(t, err)
		_, err = admin.Exec(t.Context(), "select pg_reload_conf()")
		must(t, err)
	}
	set("on")
	time.Sleep(outage)
	set("off")
}
