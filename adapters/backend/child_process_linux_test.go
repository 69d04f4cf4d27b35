package backend

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
)

const (
	childEnv    = "EFFECTONCE_TEST_CHILD" // how the child ends
	waitTimeout = 20 * time.Second
)

// serverSnapshot describes one server of a child, so that the test can check that all of it is gone.
type serverSnapshot struct {
	Folder           string
	CleanupProcesses []runningProcess
	Port             int
	Processes        []runningProcess // the server and its descendants
}

// runningProcess identifies a process. The kernel may reuse a process id, but not with the same start time.
type runningProcess struct {
	Pid   int
	Start string
}

func (m runningProcess) String() string { return strconv.Itoa(m.Pid) }

// findProcess reads the start time of a process. It is empty if the process is gone, or if it has released its memory: such a
// process is a zombie or about to become one.
func findProcess(pid int) runningProcess {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return runningProcess{Pid: pid}
	}
	// The command's name is in parentheses and may contain some itself. The first field after it is number 3.
	const startTime, memory = 22 - 3, 23 - 3
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= memory || fields[memory] == "0" {
		return runningProcess{Pid: pid}
	}
	return runningProcess{Pid: pid, Start: fields[startTime]}
}

func findRunning(pids ...int) []runningProcess {
	var found []runningProcess
	for _, pid := range pids {
		if m := findProcess(pid); m.Start != "" {
			found = append(found, m)
		}
	}
	return found
}

// alive reports whether this same process still exists.
func (m runningProcess) alive() bool { return m.Start != "" && findProcess(m.Pid) == m }

func TestMain(m *testing.M) {
	switch how := os.Getenv(childEnv); how {
	case "":
	case "guest":
		runGuest()
	case "mariadb guest":
		runMariaDBGuest()
	case "timeout":
		startChildServers() // here, because -test.timeout starts to count in m.Run and a busy machine starts servers slowly
	default:
		runChild(how)
	}
	os.Exit(m.Run())
}

// runChild starts both servers, prints their snapshots, and ends the child.
func runChild(how string) {
	pg, red := startChildServers()
	switch how {
	case "close":
		if err := errors.Join(pg.Close(), red.Close()); err != nil {
			panic(err)
		}
		os.Exit(0)
	case "exit":
		os.Exit(3)
	case "panic":
		go func() { panic("in another goroutine") }()
	case "faults":
		for _, s := range []*Server{pg, red} {
			for _, fault := range []func(context.Context) error{s.Pause, s.Resume, s.Kill, s.Restart} {
				if err := fault(context.Background()); err != nil {
					panic(err)
				}
			}
		}
		fmt.Println("done")
	case "pair":
		pair, err := RedisPair(context.Background(), Options{})
		if err != nil {
			panic(err)
		}
		both := bothServers(pair)
		if err := pair.Lag(context.Background()); err != nil {
			panic(err)
		}
		printSnapshots(both...)
	case "mariadb":
		s, err := MariaDB(context.Background(), Options{Force: KindProcess})
		if err != nil {
			panic(err)
		}
		printSnapshots(s)
	case "pause":
		if err := errors.Join(pg.Pause(context.Background()), red.Pause(context.Background())); err != nil {
			panic(err)
		}
		fmt.Println("done")
	}
	select {} // until a signal ends the process
}

// bothServers returns the primary and the replica. They change their roles.
func bothServers(pair *Pair) []*Server {
	first := pair.Primary
	_, err := pair.Failover(context.Background())
	if err := errors.Join(err, pair.Restore(context.Background())); err != nil {
		panic(err)
	}
	return []*Server{pair.Primary, first}
}

func startChildServers() (pg, red *Server) {
	pg, err := Postgres(context.Background(), Options{Force: KindProcess})
	if err != nil {
		panic(err)
	}
	red, err = Redis(context.Background(), Options{Force: KindProcess})
	if err != nil {
		panic(err)
	}
	printSnapshots(pg, red)
	return pg, red
}

// printSnapshots prints the snapshots as one line of JSON.
func printSnapshots(servers ...*Server) {
	var seen []serverSnapshot
	for _, s := range servers {
		seen = append(seen, snapshot(s))
	}
	line, err := json.Marshal(seen)
	if err != nil {
		panic(err)
	}
	fmt.Println(string(line))
}

func snapshot(s *Server) serverSnapshot {
	p := server.ProcessOf(s)
	return serverSnapshot{Folder: p.Dir, CleanupProcesses: findRunning(p.CleanupProcesses()...), Port: p.Port, Processes: serverProcesses(p)}
}

// serverProcesses returns the server's processes as Kill and Pause find them.
func serverProcesses(p *server.Process) []runningProcess {
	pids, err := p.FindProcesses(context.Background())
	if err != nil {
		panic(err)
	}
	return findRunning(pids...)
}

// TestHang runs in a child that the timeout of go test ends.
func TestHang(t *testing.T) {
	if os.Getenv(childEnv) != "timeout" {
		t.Skip("only for the child of TestNothingIsLeftAfterExit")
	}
	select {}
}

// requireInstalled skips the test if a server is missing. An installed one ends at once, because the context has ended.
func requireInstalled(t *testing.T, servers ...func(context.Context, Options) (*Server, error)) {
	t.Helper()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, open := range servers {
		if _, err := open(ended, Options{Force: KindProcess}); errors.Is(err, ErrAbsent) {
			t.Skip(err)
		}
	}
}

// tempFolder returns a folder for a child's temporary files that an unprivileged user may enter. With a strict umask
// t.TempDir is closed to others.
func tempFolder(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp(server.AccessibleFolder(os.TempDir(), "/tmp"), "effectonce-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

func startChild(t *testing.T, start func(*exec.Cmd) error, how string, args ...string) (cmd *exec.Cmd, out *bufio.Reader, tmp string) {
	t.Helper()
	tmp = tempFolder(t)
	cmd = exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), childEnv+"="+how, "TMPDIR="+tmp)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a process group of its own, as a shell would give it
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := start(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // if the test failed early
		_ = cmd.Wait()
	})
	return cmd, bufio.NewReader(pipe), tmp
}
