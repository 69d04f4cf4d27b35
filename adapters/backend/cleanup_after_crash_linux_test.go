package backend

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// These tests start the test binary again as a child. The child starts servers and ends in some way. The tests check that
// no process, folder, port or shared memory segment is left.

// ending is one way in which a program ends.
type ending struct {
	how   string
	args  []string
	do    func(pid int) error
	start func(*exec.Cmd) error

	removesFolders bool // before the program ends
}

func TestNothingIsLeftAfterExit(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	requireInstalled(t, Postgres, RealRedis)
	for _, end := range []ending{
		{how: "close"},
		{how: "exit"},
		{how: "panic"},
		{how: "timeout", args: []string{"-test.run=^TestHang$", "-test.timeout=1s"}},
		{how: "SIGKILL", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
		{how: "SIGTERM", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) }},
		// Ctrl-C sends the signal to the whole process group.
		{how: "SIGINT", do: func(pid int) error { return syscall.Kill(-pid, syscall.SIGINT) }},
		// A paused server ignores SIGQUIT, so the cleanup has to kill it.
		{how: "pause", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
		{how: "pair", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
		{how: "mariadb", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
	} {
		t.Run(end.how, func(t *testing.T) {
			t.Parallel()
			if end.how == "mariadb" {
				requireInstalled(t, MariaDB)
			}
			end.start = (*exec.Cmd).Start
			checkNothingIsLeft(t, end)
		})
	}
}

// A test may give its child a t.TempDir as TMPDIR. That folder can be gone before the cleanup has looked for the servers.
func TestNothingIsLeftIfFolderWasRemoved(t *testing.T) {
	requireInstalled(t, Postgres, RealRedis)
	checkNothingIsLeft(t, ending{
		how:            "SIGKILL",
		do:             func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) },
		start:          (*exec.Cmd).Start,
		removesFolders: true,
	})
}

// Docker takes CAP_SYS_PTRACE from root in a container. Such a root may kill another user's process, but cannot see its
// working directory.
func TestNothingIsLeftIfRootCannotTrace(t *testing.T) {
	testlevel.Long(t, "it starts, kills or waits for several servers")
	requireInstalled(t, Postgres, RealRedis)
	if os.Geteuid() != 0 {
		t.Skip("only root runs the servers as another user")
	}
	for _, end := range []ending{
		{how: "SIGKILL", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
		{how: "faults", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
	} {
		t.Run(end.how, func(t *testing.T) {
			t.Parallel()
			end.start = startWithoutTracing
			checkNothingIsLeft(t, end)
		})
	}
}

// startWithoutTracing starts a program without CAP_SYS_PTRACE in its bounding set. All its children lack the capability, too.
// The set belongs to a thread and cannot grow again, so the thread must not be reused: a goroutine that ends while it is
// locked to its thread ends the thread, too.
func startWithoutTracing(cmd *exec.Cmd) error {
	const capSysPtrace = 19
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_CAPBSET_DROP, capSysPtrace, 0); errno != 0 {
			started <- fmt.Errorf("drop CAP_SYS_PTRACE: %w", errno)
			return
		}
		started <- cmd.Start()
	}()
	return <-started
}

func checkNothingIsLeft(t *testing.T, end ending) {
	t.Helper()
	cmd, out, tmp := startChild(t, end.start, end.how, end.args...)
	line, err := out.ReadBytes('\n')
	var seen []serverSnapshot
	if err != nil || json.Unmarshal(line, &seen) != nil || len(seen) != 2 {
		t.Fatalf("the child printed %q, %v", line, err)
	}
	if len(seen[0].Processes) < 3 || len(seen[1].Processes) != 1 || len(seen[0].CleanupProcesses) != 2 {
		t.Fatalf("the child has too few processes for this test: %+v", seen)
	}
	if end.how == "pause" || end.how == "faults" {
		if line, err := out.ReadString('\n'); err != nil {
			t.Fatalf("the child printed %q, %v", line, err)
		}
	}
	if end.how == "pair" || end.how == "mariadb" {
		var more []serverSnapshot
		if line, err := out.ReadBytes('\n'); err != nil || json.Unmarshal(line, &more) != nil || len(more) == 0 {
			t.Fatalf("the child printed %q, %v", line, err)
		}
		seen = append(seen, more...)
	}
	if end.removesFolders {
		for _, s := range seen {
			check(t, os.RemoveAll(s.Folder))
		}
	}
	if end.do != nil {
		if err := end.do(cmd.Process.Pid); err != nil {
			t.Fatal(err)
		}
	}
	start := time.Now()
	waited := make(chan error, 1)
	go func() { waited <- cmd.Wait() }()
	select {
	case err := <-waited:
		t.Logf("the child ended: %v", err)
	case <-time.After(waitTimeout):
		t.Fatal("the child did not end")
	}
	for _, s := range seen {
		expectGone(t, s)
	}
	t.Logf("everything was removed %v after the signal", time.Since(start))
	if rest, err := os.ReadDir(tmp); err != nil || len(rest) > 0 {
		t.Errorf("the temporary folder is not empty: %v, %v", rest, err)
	}
}

func expectGone(t *testing.T, s serverSnapshot) {
	t.Helper()
	for _, m := range slices.Concat(s.Processes, s.CleanupProcesses) {
		eventually(t, fmt.Sprintf("process %v of %s is gone", m, s.Folder), func() bool { return !m.alive() })
	}
	eventually(t, s.Folder+" is gone", func() bool {
		_, err := os.Lstat(s.Folder)
		return errors.Is(err, os.ErrNotExist)
	})
	eventually(t, fmt.Sprintf("port %d is free", s.Port), func() bool {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", s.Port))
		if err == nil {
			l.Close()
		}
		return err == nil
	})
	if id := sharedMemoryOf(t, s.Processes[0].Pid); id != "" {
		t.Errorf("System V segment %s of process %v is left", id, s.Processes[0])
	}
}

// segmentOf finds a System V shared memory segment that a process made.
func sharedMemoryOf(t *testing.T, pid int) string {
	t.Helper()
	table, err := os.ReadFile("/proc/sysvipc/shm")
	if err != nil {
		t.Logf("cannot check the shared memory segments: %v", err)
		return ""
	}
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line) // key shmid perms size cpid lpid nattch ...
		if len(f) > 6 && f[4] == strconv.Itoa(pid) {
			return f[1]
		}
	}
	return ""
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for deadline := time.Now().Add(waitTimeout); !holds(); <-poll.C {
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %s", waitTimeout, what)
		}
	}
}

// userOf returns the owner of a server's folder, or nil if the server runs as this program's user.
func userOf(t *testing.T, folder string) *syscall.Credential {
	t.Helper()
	if os.Geteuid() != 0 {
		return nil
	}
	info, err := os.Stat(folder)
	if err != nil {
		t.Fatal(err)
	}
	owner := info.Sys().(*syscall.Stat_t)
	return &syscall.Credential{Uid: owner.Uid, Gid: owner.Gid}
}

func TestInterruptedInitdbLeavesNothing(t *testing.T) {
	requireInstalled(t, Postgres, RealRedis)
	for _, file := range []string{"data", "data/global", "data/base/1/PG_VERSION", "data/postmaster.pid"} {
		t.Run(strings.ReplaceAll(file, "/", "_"), func(t *testing.T) {
			cmd, _, tmp := startChild(t, (*exec.Cmd).Start, "interrupted")
			var folder string
			eventually(t, file+" exists", func() bool {
				found, err := filepath.Glob(filepath.Join(tmp, "effectonce-postgres-*", file))
				if err == nil && len(found) == 1 {
					folder = strings.TrimSuffix(found[0], "/"+file)
				}
				return folder != ""
			})
			members := serverProcesses(&server.Process{Dir: folder, Cred: userOf(t, folder)})
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = cmd.Wait()
			eventually(t, "the folder is gone", func() bool {
				rest, err := os.ReadDir(tmp)
				return err == nil && len(rest) == 0
			})
			for _, m := range members {
				eventually(t, fmt.Sprintf("process %v is gone", m), func() bool { return !m.alive() })
				if id := sharedMemoryOf(t, m.Pid); id != "" {
					t.Errorf("System V segment %s of process %v is left", id, m)
				}
			}
		})
	}
}

func TestCloseCleansUpIfCleanupProcessWasKilled(t *testing.T) {
	requireInstalled(t, Postgres, RealRedis)
	for name, half := range map[string]int{"of the server": 0, "of the folder": 1} {
		t.Run(name, func(t *testing.T) {
			s, err := Redis(t.Context(), Options{Force: KindProcess})
			if err != nil {
				t.Fatal(err)
			}
			seen := snapshot(s)
			if err := syscall.Kill(server.ProcessOf(s).CleanupProcesses()[half], syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			expectGone(t, seen)
		})
	}
}
