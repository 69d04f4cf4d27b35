package backend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/adapters/namespaces"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// runGuest is a run that creates a schema and a key on the servers of the environment, prints its namespace, and hangs.
func runGuest() {
	ctx, name := context.Background(), namespaces.New(1, 1)
	o, err := FromEnv()
	if err != nil {
		panic(err)
	}
	pg, err := Postgres(ctx, o)
	if err != nil {
		panic(err)
	}
	red, err := Redis(ctx, o)
	if err != nil {
		panic(err)
	}
	conn, err := pgx.Connect(ctx, pg.DSN())
	if err != nil {
		panic(err)
	}
	_, err = conn.Exec(ctx, "CREATE DATABASE "+name)
	if err != nil {
		panic(err)
	}
	_, err = conn.Exec(ctx, "CREATE SCHEMA "+name+"; CREATE TABLE "+name+".t (a int)")
	client := singleConnectionClient(red.DSN())
	if err := errors.Join(err, conn.Close(ctx)); err != nil {
		panic(err)
	}
	if err := errors.Join(client.Set(ctx, "effectonce:{9:"+name+":layout}", 1, 0).Err(), client.Set(ctx, "mine:"+name, 1, 0).Err(), client.Close()); err != nil {
		panic(err)
	}
	fmt.Println(name)
	select {}
}

func TestNextRunRemovesWhatKilledRunLeft(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	t.Parallel()
	pg := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"max_connections=20"}})
	red := startServer(t, RealRedis, Options{Force: KindProcess})
	ctx, conn := connect(t, pg)
	client := redisClient(t, red)
	if _, err := conn.Exec(ctx, "CREATE SCHEMA effectonce_prod; CREATE SCHEMA eo_1; CREATE SCHEMA effectonce_aaaaaaaaaaaa_1_1"); err != nil {
		t.Fatal(err)
	}
	if err := client.MSet(ctx, "effectonce:{4:prod:layout}", 1, "effectonce_prod_1_1", 1).Err(); err != nil {
		t.Fatal(err)
	}
	start := func(cmd *exec.Cmd) error {
		cmd.Env = append(cmd.Env, EnvPostgresDSN+"="+pg.DSN(), EnvRedisURL+"="+red.DSN(), EnvBackend+"=dsn")
		return cmd.Start()
	}
	left := func() (schemas, keys string) {
		t.Helper()
		err := conn.QueryRow(ctx, `SELECT string_agg(name, ' ' ORDER BY name) FROM (SELECT nspname AS name FROM pg_namespace
			UNION SELECT datname FROM pg_database) AS all_names WHERE name ~ '^(eo|effectonce)_'`).Scan(&schemas)
		all, failed := client.Keys(ctx, "*").Result()
		if err := errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		return schemas, strings.Join(all, " ")
	}
	visit := func() string {
		t.Helper()
		said := ""
		for _, get := range []func(context.Context, Options) (*Server, error){Postgres, Redis} {
			s, err := get(ctx, Options{PostgresDSN: pg.DSN(), RedisURL: red.DSN()})
			if err != nil {
				t.Fatal(err)
			}
			said += s.Description + "\n"
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}
		return said
	}

	killed, out, _ := startChild(t, start, "guest")
	name, err := out.ReadString('\n')
	if name = strings.TrimSpace(name); err != nil || namespaces.Owner(name) == "" {
		t.Fatalf("the child printed %q, %v", name, err)
	}
	// A stopped run is alive. It cannot renew its key on Redis.
	if err := killed.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the key has expired", func() bool {
		alive, err := client.Keys(ctx, "effectonce:alive:*").Result()
		return err == nil && len(alive) == 0
	})
	said := visit()
	if schemas, keys := left(); !strings.Contains(schemas, name) || strings.Count(keys, name) != 2 || strings.Contains(said, "killed") {
		t.Errorf("a run that is alive has left %s and %s; %s", schemas, keys, said)
	}
	if err := killed.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = killed.Wait()
	said = visit()
	schemas, keys := left()
	if schemas != "effectonce_aaaaaaaaaaaa_1_1 effectonce_prod eo_1" || strings.Contains(keys, namespaces.Owner(name)) || strings.Count(keys, "prod") != 2 {
		t.Errorf("after the next run there are the schemas %s and the keys %s", schemas, keys)
	}
	if !strings.Contains(said, "removed 1 schemas") || !strings.Contains(said, "removed 2 keys") {
		t.Errorf("the next run says %s", said)
	}
}

// After the server was restarted, a run takes its lock again.
func TestGuestReturnsAfterRestart(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	own := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"max_connections=10"}})
	guest, err := Postgres(t.Context(), Options{PostgresDSN: own.DSN()})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := errors.Join(own.Kill(ctx), own.Restart(ctx)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the lock is held again", func() bool {
		held, err := query(t, own, "SELECT count(*)::text FROM pg_locks WHERE locktype = 'advisory' AND granted")
		return err == nil && held == "1"
	})
	if err := guest.Close(); err != nil {
		t.Error(err)
	}
	if left, err := query(t, own, `SELECT count(*)::text FROM pg_namespace WHERE nspname LIKE 'effectonce%'`); err != nil || left != "0" {
		t.Errorf("%s schemas are left, %v", left, err)
	}
}

func TestGuestLeavesNothingAfterBrokenConnection(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	own := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"max_connections=10"}})
	guest, err := Postgres(t.Context(), Options{PostgresDSN: own.DSN()})
	if err != nil {
		t.Fatal(err)
	}
	const endSession = `SELECT pg_terminate_backend(pid)::text FROM pg_locks WHERE locktype = 'advisory' AND granted`
	if ended, err := query(t, own, endSession); err != nil || ended != "true" {
		t.Fatalf("the session with the lock has not ended: %s, %v", ended, err)
	}
	if err := guest.Close(); err != nil {
		t.Error(err)
	}
	if left, err := query(t, own, `SELECT count(*)::text FROM pg_namespace WHERE nspname LIKE 'effectonce%'`); err != nil || left != "0" {
		t.Errorf("%s schemas are left, %v", left, err)
	}
}

// A connection pooler tells its clients an invented process number. It may give each transaction another session, so that a
// lock proves nothing.
func TestNothingIsRemovedBehindPooler(t *testing.T) {
	testlevel.CI(t, "it has to start a server")
	t.Parallel()
	own := startServer(t, Postgres, Options{Force: KindProcess, Settings: []string{"max_connections=10"}})
	if _, err := query(t, own, "CREATE SCHEMA effectonce_aaaaaaaaaaaa_marker_x"); err == nil || !strings.Contains(err.Error(), "no rows") {
		t.Fatal(err)
	}
	pooler, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer pooler.Close()
	go func() {
		for {
			client, err := pooler.Accept()
			if err != nil {
				return
			}
			go relayWithOtherPid(client, own.Addr)
		}
	}()
	guest, err := Postgres(t.Context(), Options{PostgresDSN: strings.Replace(own.DSN(), own.Addr, pooler.Addr().String(), 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer guest.Close()
	if !strings.Contains(guest.Description, "pooler") {
		t.Errorf("the description does not name the pooler: %v", guest)
	}
	if left, err := query(t, own, `SELECT string_agg(nspname, ' ') FROM pg_namespace WHERE nspname LIKE 'effectonce%'`); err != nil || left != "effectonce_aaaaaaaaaaaa_marker_x" {
		t.Errorf("left: %s, %v", left, err)
	}
}

// relayWithOtherPid passes everything on, but changes the process number in the server's BackendKeyData message.
func relayWithOtherPid(client net.Conn, addr string) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	go io.Copy(server, client)
	head := []byte("K\x00\x00\x00\x0c")
	for b := make([]byte, 8192); ; {
		n, err := server.Read(b)
		if at := bytes.Index(b[:n], head); at >= 0 && at+len(head) < n {
			b[at+len(head)]++
		}
		if _, failed := client.Write(b[:n]); err != nil || failed != nil {
			return
		}
	}
}
