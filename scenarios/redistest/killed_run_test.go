package redistest_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testservers"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// leftKey is a key of a killed run. In the commands, KEY is its name.
type leftKey struct {
	made    string // by the run
	blocked string // when the run is killed
	later   string // by the real service; empty: the next run has to delete the key
}

func leftKeys() map[string]leftKey {
	const (
		group = "XGROUP|CREATE|KEY|g|$|MKSTREAM"
		large = "EVAL|for i = 1, 300 do redis.call('RPUSH', 'KEY', i) end return 0|0"
		// These change the ledger behind the guard: a field that expires, and an entry as the first releases wrote it.
		entry = "EVAL|local e = cmsgpack.unpack(redis.call('HGET', 'effectonce:ledger', 'key:KEY')) %s " +
			"redis.call('HSET', 'effectonce:ledger', 'key:KEY', cmsgpack.pack(e)) return redis.call('HSET', 'KEY', 'b', 1)|0"
	)
	return map[string]leftKey{
		"stream":      {made: group, blocked: "XREADGROUP|GROUP|g|c|BLOCK|0|STREAMS|KEY|>", later: "XADD|KEY|*|k|v"},
		"list":        {blocked: "BLPOP|KEY|0", later: "RPUSH|KEY|job"},
		"destination": {blocked: "BLMOVE|source|KEY|LEFT|LEFT|0", later: "RPUSH|KEY|job"},
		"sorted set":  {blocked: "BZPOPMIN|KEY|0", later: "ZADD|KEY|1|job"},
		"capped":      {made: "XADD|KEY|*|k|test", later: "XADD|KEY|MAXLEN|1|*|k|real"},
		"new group":   {made: group, later: "XGROUP|CREATE|KEY|real|0"},
		"same size":   {made: large, later: "LSET|KEY|7|real"},
		"fading":      {made: "HSET|KEY|a|1", later: fmt.Sprintf(entry, "e.fades = true")},
		"old entry":   {made: "HSET|KEY|a|1", later: fmt.Sprintf(entry, "e = {writes = 1, tests = e.tests}")},

		"unused stream": {made: group},
		"unused list":   {made: large},
		"unused text":   {made: "SET|KEY|1"},
	}
}

const killedVariable = "TEST_IS_KILLED"

func doWith(ctx context.Context, rdb *redis.Client, key, command string) error {
	if command == "" {
		return nil
	}
	return do(ctx, rdb, strings.ReplaceAll(command, "KEY", key)).Err()
}

func await(t *testing.T, what string, happened func() bool) {
	t.Helper()
	for began := time.Now(); !happened(); time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			t.Fatal("waited in vain for", what)
		}
	}
}

// runUntilKilled prints a line when its commands block.
func runUntilKilled(t *testing.T, rdb *redis.Client) {
	ctx := t.Context()
	other := otherProgram(t, rdb.Options().DB)
	testharness.Must(t, rdb.Set(ctx, "same value", "on", 0).Err())
	for name, key := range leftKeys() {
		testharness.Must(t, doWith(ctx, rdb, name, key.made))
	}
	await(t, "the ledger", func() bool { return settled(ctx, other) })
	patient := rdb.WithTimeout(time.Hour)
	for name, key := range leftKeys() {
		go func() { _ = doWith(ctx, patient, name, key.blocked) }()
	}
	await(t, "blocked clients", func() bool { return strings.Contains(other.Info(ctx).Val(), "blocked_clients:4") })
	fmt.Println("blocked")
	time.Sleep(time.Minute)
}

func TestKilledRunLosesKeysThatOthersUse(t *testing.T) {
	testlevel.CI(t, "it runs tests in child processes")
	if testservers.IsGuest() {
		_, rdb := testharness.Connect(t, redistest.Database(t))
		if os.Getenv(killedVariable) != "" {
			runUntilKilled(t, rdb)
		}
		return
	}
	t.Parallel()
	ctx := t.Context()
	url := realServer(t)
	killed := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$")
	killed.Env = append(testservers.GuestEnv(backend.EnvRedisURL, url), killedVariable+"=1")
	out, _ := killed.StdoutPipe()
	testharness.Must(t, killed.Start())
	line, _ := bufio.NewReader(out).ReadString('\n')
	want(t, "the run", line, "blocked\n")
	testharness.Must(t, killed.Process.Kill())
	_ = killed.Wait()

	service := open(t, strings.TrimSuffix(url, "/0")+"/15")
	await(t, "the end of the run", func() bool { return strings.Contains(service.Info(ctx).Val(), "blocked_clients:0") })
	for name, key := range leftKeys() {
		testharness.Must(t, doWith(ctx, service, name, key.later))
	}
	time.Sleep(4 * time.Second) // the server counts idle time in seconds
	testharness.Must(t, service.Set(ctx, "same value", "on", 0).Err())
	testservers.RunAsGuest(t, backend.EnvRedisURL, url, t.Name())
	for name, key := range leftKeys() {
		want(t, name+" stays", service.Exists(ctx, name).Val() == 1, key.later != "")
	}
	want(t, "a key that got the same value", service.Exists(ctx, "same value").Val(), 1)
	want(t, "the kit's own keys", len(service.Keys(ctx, "effectonce:*").Val()), 0)
}

func TestBlockingReadTakesNoRealEntry(t *testing.T) {
	if !lend(t) {
		return
	}
	t.Setenv("EFFECTONCE_REDIS_DATABASE", "2")
	ctx := t.Context()
	other := otherProgram(t, 2)
	t.Run("namespace", func(t *testing.T) {
		_, rdb := testharness.Connect(t, redistest.Database(t))
		testharness.Must(t, rdb.XGroupCreateMkStream(ctx, "mails", "block", "$").Err())
		readAfter := func(producer *redis.Client) (streams int) {
			read := make(chan int)
			waits := &redis.XReadGroupArgs{Group: "block", Consumer: "streams", Streams: []string{"mails", ">"}}
			go func() { read <- len(rdb.XReadGroup(ctx, waits).Val()) }()
			inVain := do(ctx, rdb, "XREADGROUP|GROUP|block|c|BLOCK|50|STREAMS|mails|>").Err()
			want(t, "a read that waits in vain", fmt.Sprint(inVain), "redis: nil")
			testharness.Must(t, do(ctx, producer, "XADD|mails|MAXLEN|1|*|k|v").Err())
			return <-read
		}
		want(t, "the test's own entry", readAfter(rdb), 1)
		want(t, "a real entry", readAfter(other), 0)
	})
	want(t, "the stream stays", other.Del(ctx, "mails").Val(), 1)
}
