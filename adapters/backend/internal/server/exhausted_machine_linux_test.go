package server_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/ci/testlevel"
)

const envInNamespaces = "TEST_EFFECTONCE_IN_NAMESPACES"

type openFunc = func(context.Context, backend.Options) (*backend.Server, error)

// inOwnNamespaces runs the test again in a child with its own network, mounts and shared memory, after the script. It returns
// true in that child.
func inOwnNamespaces(t *testing.T, script string) bool {
	t.Helper()
	if os.Getenv(envInNamespaces) != "" {
		return true
	}
	unshare := []string{"--net", "--mount", "--ipc", "sh", "-ec", "ip link set lo up\n" + script + "\nexec \"$@\"", "sh"}
	if out, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		t.Skipf("it needs root, unshare and ip: %v: %s", err, out)
	}
	only := "-test.run=^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	child := exec.Command("unshare", append(unshare, os.Args[0], only, "-test.v")...)
	child.Env = append(os.Environ(), envInNamespaces+"=1")
	out, err := child.CombinedOutput()
	switch {
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	case strings.Contains(string(out), "--- SKIP"):
		t.Skipf("%s", out)
	}
	return false
}

func wantCauseFirst(t *testing.T, err error, cause string) {
	t.Helper()
	if err == nil || errors.Is(err, backend.ErrAbsent) || !strings.HasPrefix(err.Error(), "backend: the machine has no "+cause) {
		t.Errorf("got %v; want a failure that begins with %q", err, cause)
	}
}

func wantFailedStart(t *testing.T, open openFunc, timeout time.Duration, cause string) {
	t.Helper()
	s, err := open(t.Context(), backend.Options{Force: backend.KindProcess, StartTimeout: timeout})
	if errors.Is(err, backend.ErrAbsent) {
		t.Skip(err)
	}
	if err == nil {
		defer s.Close()
	}
	wantCauseFirst(t, err, cause)
}

func TestStartWithoutSharedMemoryNamesIt(t *testing.T) {
	t.Parallel()
	if inOwnNamespaces(t, "echo 1 >/proc/sys/kernel/shmmni; ipcmk -M 1") {
		wantFailedStart(t, backend.Postgres, time.Minute, "free shared memory")
	}
}

func TestStartWithoutDiskNamesIt(t *testing.T) {
	testlevel.Long(t, "it starts each server on several disks")
	for name, open := range map[string]openFunc{"postgres": backend.Postgres, "mariadb": backend.MariaDB} {
		for _, kib := range []int{4, 256, 8192} {
			t.Run(fmt.Sprint(name, "-", kib), func(t *testing.T) {
				if inOwnNamespaces(t, fmt.Sprintf("mount -t tmpfs -o size=%dk none /mnt; export TMPDIR=/mnt", kib)) {
					wantFailedStart(t, open, time.Minute, "free disk space")
				}
			})
		}
	}
}

func TestStartWithoutPortNamesIt(t *testing.T) {
	t.Parallel()
	const reserveAll = "cd /proc/sys/net/ipv4; echo 40000 40001 >ip_local_port_range; echo 40000-40001 >ip_local_reserved_ports; cd -"
	if inOwnNamespaces(t, reserveAll) {
		wantFailedStart(t, backend.RealRedis, 2*time.Second, "free port")
	}
}

// The search for Postgres reads folders, so without a file descriptor it finds none.
func TestStartWithoutFileDescriptorNamesIt(t *testing.T) {
	if !inOwnNamespaces(t, "") {
		return
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 64, Max: 64}); err != nil {
		t.Fatal(err)
	}
	for {
		file, err := os.Open(os.DevNull)
		if err != nil {
			break
		}
		defer file.Close()
	}
	for _, open := range []openFunc{backend.Postgres, backend.Redis, backend.MariaDB} {
		for _, force := range []backend.Kind{"", backend.KindDocker} {
			_, err := open(t.Context(), backend.Options{Force: force})
			wantCauseFirst(t, err, "free file descriptor")
		}
	}
}
