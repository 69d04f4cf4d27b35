package redistest_test

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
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

// lend runs this test again as the guest of a Redis with real keys, and checks that these are all that is left. It reports whether
// this process is the guest.
func lend(t *testing.T, settings ...string) (isGuest bool) {
	if testservers.IsGuest() {
		return true
	}
	t.Parallel()
	url := realServer(t, settings...)
	before := contents(t, url)
	testservers.RunAsGuest(t, backend.EnvRedisURL, url, t.Name())
	if after := contents(t, url); !maps.Equal(after, before) {
		t.Errorf("the server had %q, and now has %q", before, after)
	}
	return false
}

func realServer(t *testing.T, settings ...string) (url string) {
	url = testservers.StartPrivate(t, backend.RealRedis, settings...).DSN()
	testharness.Must(t, open(t, url).Eval(t.Context(), `
		redis.call('SET', 'mail:enabled', 1) redis.call('SET', 'real', 'mine', 'EX', 3600) redis.call('RPUSH', 'jobs', 'a')
		redis.call('XADD', 'events', '1-1', 'k', 'v') redis.pcall('COPY', 'real', 'real', 'DB', 2) return 0`, nil).Err())
	return url
}

// contents returns each key with its value and its end, and the server's functions.
func contents(t *testing.T, url string) map[string]string {
	rdb := open(t, url)
	list, err := rdb.Eval(t.Context(), `
		local all = {}
		for db = 0, 15 do
			for _, key in ipairs(not redis.pcall('SELECT', db).err and redis.call('KEYS', '*') or {}) do
				all[#all + 1] = db .. ' ' .. key
				all[#all + 1] = redis.sha1hex(redis.call('DUMP', key)) .. ' ' .. math.ceil(redis.call('TTL', key) / 1000)
			end
		end
		return all`, nil).StringSlice()
	testharness.Must(t, err)
	all := map[string]string{"policy": fmt.Sprint(rdb.ConfigGet(t.Context(), "maxmemory-policy").Val())}
	for pair := range slices.Chunk(list, 2) {
		all[pair[0]] = pair[1]
	}
	return all
}

// otherProgram returns a client that does not pass the kit.
func otherProgram(t *testing.T, db int) *redis.Client {
	return open(t, fmt.Sprintf("%s/%d", strings.TrimSuffix(os.Getenv(backend.EnvRedisURL), "/0"), db))
}

func do(ctx context.Context, rdb redis.UniversalClient, command string) *redis.Cmd {
	var words []any
	for word := range strings.SplitSeq(command, "|") {
		words = append(words, word)
	}
	return rdb.Do(ctx, words...)
}

func TestWritesToRealKeysAreRefused(t *testing.T) {
	if !lend(t) {
		return
	}
	const overwrite = "return redis.call('SET', 'real', 1)"
	hash, ctx := otherProgram(t, 0).ScriptLoad(t.Context(), overwrite).Val(), t.Context()
	t.Setenv("EFFECTONCE_REDIS_DATABASE", "0")
	_, rdb := testharness.Connect(t, redistest.Database(t))
	for _, command := range []string{
		"SET|real|1", "del|new|real", "MSET|new|1|real|1", "EXPIRE|real|1", "PERSIST|real", "GETDEL|real", "RENAME|real|new", "BLPOP|jobs|1",
		"LMPOP|1|jobs|LEFT", "SORT|jobs|ALPHA|STORE|real", "XGROUP|CREATE|events|g|0", "MOVE|real|3", "COPY|mail:enabled|real|DB|2|REPLACE",
		"SWAPDB|0|1", "CONFIG|SET|maxmemory-policy|allkeys-lru", "SCRIPT|FLUSH", "FUNCTION|FLUSH", "CLIENT|KILL|TYPE|normal", "SHUTDOWN",
		"EVAL|" + overwrite + "|0", "EVALSHA|" + hash + "|0", "EVAL|#!lua\n" + overwrite + "|0", "EVAL|return redis.pcall('FLUSHALL')|0",
		"EVAL|redis.call('SELECT', 2) " + overwrite + "|0", "EVAL|redis.setresp(3) " + overwrite + "|0",
	} {
		if reply, err := do(ctx, rdb, command).Result(); err == nil {
			t.Errorf("%s: %v", command, reply)
		}
	}
	testharness.Must(t, do(ctx, rdb, "COPY|jobs|copy").Err()) // it only reads the real key
	_, err := rdb.TxPipelined(ctx, func(p redis.Pipeliner) error {
		p.Set(ctx, "new", 1, 0)
		return p.Del(ctx, "real").Err()
	})
	want(t, "a transaction with a refused command fails", err != nil && rdb.Exists(ctx, "new").Val() == 0, true)
	own := rdb.Conn()
	defer own.Close()
	want(t, "SELECT of a missing database fails", own.Select(ctx, 99).Err() != nil, true)
	want(t, "a write after that fails", own.Del(ctx, "real").Err() != nil, true)
	testharness.Must(t, own.Select(ctx, 2).Err())
	want(t, "a write in another database fails", own.Del(ctx, "real").Err() != nil, true)
	testharness.Must(t, own.Set(ctx, "new", 1, 0).Err())
}

// Each command runs beside the guard, too, and has to give the same reply.
func TestOwnKeysBehaveAsWithoutGuard(t *testing.T) {
	if !lend(t) {
		return
	}
	ctx, direct := t.Context(), otherProgram(t, 3)
	defer direct.FlushDB(context.WithoutCancel(ctx))
	_, rdb := testharness.Connect(t, redistest.Database(t))
	const script = "redis.call('HINCRBY', 'made:' .. ARGV[1], 'n', 1) return redis.call('HGETALL', 'made:' .. ARGV[1])"
	const library = "#!lua name=shop\nredis.register_function('add', function(keys) return redis.call('INCR', keys[1]) end)"
	for _, command := range []string{
		"SET|a|\r\n\x00|NX|GET|PX|90000", "SET|a|2|NX|GET", "INCR|a", "MSET|b|1|c|2", "MGET|a|b|none", "RENAME|b|d", "DEL|c|none", "ZADD|z|1.5|m",
		"ZRANGE|z|0|-1|WITHSCORES", "RPUSH|l|x", "BLPOP|l|1", "XGROUP|CREATE|s|g|0|MKSTREAM", "XADD|s|1-1|k|v", "XREADGROUP|GROUP|g|c|STREAMS|s|>",
		"NOSUCH|a", "SET|a", "SCRIPT|LOAD|" + script, "EVALSHA|" + redis.NewScript(script).Hash() + "|0|up", "EVAL|" + script + "|1|k|up",
		"EVAL|return redis.pcall('INCR', 'z').err|0", "EVAL|redis.setresp(3) return {redis.call('SET', 'r', 1), redis.call('GET', 'r')}|0",
		"EVAL|#!lua flags=no-writes\nreturn redis.call('GET', 'd')|0", "EVAL_RO|return redis.sha1hex('')|0", "EVAL|return redis.error_reply('MINE no')|0",
		"PFADD|seen|x", "PFCOUNT|seen", "PFADD|seen|y", "FUNCTION|LOAD|REPLACE|" + library, "FCALL|add|1|count", "PUBLISH|nobody|1", "CONFIG|GET|databases", "FLUSHDB", "EXISTS|a|d|z|s|made:up|count",
	} {
		want(t, command, fmt.Sprint(do(ctx, rdb, command).Result()), fmt.Sprint(do(ctx, direct, command).Result()))
	}
	want(t, "other code for a library is refused", do(ctx, rdb, "FUNCTION|LOAD|REPLACE|"+library+" ").Err() != nil, true)
	failed := do(ctx, rdb, "EVAL|redis.call('SET', 'text', 'x')\nreturn redis.call('LPUSH', 'text', 1)|0").Err()
	want(t, "the error of a script", strings.HasPrefix(fmt.Sprint(failed), "WRONGTYPE"), true)
	news := rdb.Subscribe(ctx, "news")
	defer news.Close()
	_, err := news.Receive(ctx)
	testharness.Must(t, err)
	rdb.Publish(ctx, "news", "hello")
	want(t, "message", (<-news.Channel()).Payload, "hello")
}

func TestKeysOfOthersAreNeitherAgedNorRestored(t *testing.T) {
	if !lend(t) {
		return
	}
	ctx, d, other := t.Context(), redistest.Database(t), otherProgram(t, 15)
	t.Run("namespace", func(t *testing.T) {
		namespace, rdb := testharness.Connect(t, d)
		want(t, "database", rdb.Options().DB, 15)
		rdb.Set(ctx, "saved", 1, time.Hour)
		other.Set(ctx, "cart:1", "old", time.Hour)
		restore, err := d.Data[0].Save(ctx, namespace)
		testharness.Must(t, err)
		other.MSet(ctx, "cart:1", "new", "cart:2", "new")
		other.Expire(ctx, "cart:1", time.Hour)
		rdb.MSet(ctx, "later", 1, "taken over", 1)
		rdb.HSet(ctx, "counters", "n", 1)
		for !settled(ctx, other) {
		}
		other.Set(ctx, "taken over", "new", 0)
		other.HIncrBy(ctx, "counters", "n", 1)
		testharness.Must(t, d.Data[0].Age(ctx, namespace, 2*time.Hour))
		want(t, "aged keys", rdb.Exists(ctx, "saved").Val(), 0)
		testharness.Must(t, restore(ctx))
		want(t, "restored keys", fmt.Sprint(rdb.MGet(ctx, "saved", "later").Val()), "[1 <nil>]")
	})
	want(t, "values", fmt.Sprint(other.MGet(ctx, "cart:1", "cart:2", "taken over").Val()), "[new new new]")
	want(t, "TTL", other.TTL(ctx, "cart:1").Val().Round(time.Hour), time.Hour)
	want(t, "counter", other.HGet(ctx, "counters", "n").Val(), "2")
	other.Del(ctx, "cart:1", "cart:2", "taken over", "counters")
}

func TestBlockingPopTakesNoRealJob(t *testing.T) {
	if !lend(t) {
		return
	}
	t.Setenv("EFFECTONCE_REDIS_DATABASE", "2")
	ctx, other := t.Context(), otherProgram(t, 2)
	_, rdb := testharness.Connect(t, redistest.Database(t))
	popAfter := func(pusher *redis.Client) string {
		conn := rdb.Conn()
		defer conn.Close()
		testharness.Must(t, conn.Ping(ctx).Err()) // go-redis has a data race if Conn and its client connect at once
		popped := make(chan string)
		go func() { popped <- fmt.Sprint(conn.BLPop(ctx, 0, "mails").Val()) }()
		want(t, "a pop that waits in vain", fmt.Sprint(do(ctx, rdb, "BLMPOP|0.05|1|mails|LEFT").Err()), "redis: nil")
		pusher.RPush(ctx, "mails", "job")
		return <-popped
	}
	want(t, "the test's own job", popAfter(rdb), "[mails job]")
	want(t, "a real job", popAfter(other), "[]")
	want(t, "what the real consumer gets", other.LPop(ctx, "mails").Val(), "job")
}

func TestUserWithoutScriptsHarmsNothing(t *testing.T) {
	if !testservers.IsGuest() {
		t.Parallel()
		url := realServer(t)
		before, admin := contents(t, url), open(t, url)
		testharness.Must(t, do(t.Context(), admin, "ACL|SETUSER|app|on|>weak|~*|+@all|-@scripting|-@admin").Err())
		testservers.RunAsGuest(t, backend.EnvRedisURL, "redis://app:weak@"+admin.Options().Addr, t.Name())
		want(t, "keys", fmt.Sprint(contents(t, url)), fmt.Sprint(before))
		return
	}
	_, rdb := testharness.Connect(t, redistest.Database(t))
	for command, works := range map[string]bool{
		"GET|real": true, "MSET|a|1|b|2": true, "INCR|a": true, "MSET|c|1|real|2": false, "LMPOP|1|jobs|LEFT": false, "FLUSHALL": false, "MOVE|real|3": false,
	} {
		want(t, command, do(t.Context(), rdb, command).Err() == nil, works)
	}
}

func TestNextRunRemovesOnlyKeysOfKilledRun(t *testing.T) {
	testlevel.CI(t, "it runs tests in child processes")
	const stays = "TEST_STAYS"
	if testservers.IsGuest() {
		_, rdb := testharness.Connect(t, redistest.Database(t))
		if name := os.Getenv(stays); name != "" {
			testharness.Must(t, rdb.Eval(t.Context(), "redis.call('SET', ARGV[1], 1) redis.call('SELECT', 2) return redis.call('SADD', ARGV[1], 1)", nil, name).Err())
			fmt.Println("written")
			_, _ = os.Stdin.Read(make([]byte, 1))
		}
		return
	}
	t.Parallel()
	url := realServer(t)
	start := func(name string) (end func(kill bool)) {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(testservers.GuestEnv(backend.EnvRedisURL, url), stays+"="+name)
		in, _ := cmd.StdinPipe()
		out, _ := cmd.StdoutPipe()
		testharness.Must(t, cmd.Start())
		line, _ := bufio.NewReader(out).ReadString('\n')
		want(t, name, line, "written\n")
		return func(kill bool) {
			if kill {
				testharness.Must(t, cmd.Process.Kill())
			}
			in.Close()
			want(t, "the end of "+name+" is an error", cmd.Wait() != nil, kill)
		}
	}
	endKilled, endLive := start("killed"), start("live")
	endKilled(true)
	open(t, url).Eval(t.Context(), "redis.call('SELECT', 15) return redis.call('SET', 'cart', 1)", nil)
	names := func() string {
		return fmt.Sprint(slices.DeleteFunc(slices.Sorted(maps.Keys(contents(t, url))), func(key string) bool { return strings.HasPrefix(key, "0 ") }))
	}
	testservers.RunAsGuest(t, backend.EnvRedisURL, url, t.Name())
	want(t, "the live run keeps its keys", strings.Contains(names(), "14 live") && strings.Contains(names(), "2 live"), true)
	endLive(false)
	want(t, "keys", names(), "[15 cart 2 real policy]")
}
