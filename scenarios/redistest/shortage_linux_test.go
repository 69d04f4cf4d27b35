package redistest_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/fixture/testharness"
	"github.com/effectonce/effectonce/scenarios/redistest"
)

// lackingVariable names the shortage of a child process, which has a network and a temporary folder of its own.
const lackingVariable = "TEST_LACKING"

// shortages are by the words that the failure has to contain.
func shortages() map[string]func() error {
	return map[string]func() error{
		"port": func() error {
			return errors.Join(
				os.WriteFile("/proc/sys/net/ipv4/tcp_tw_reuse", []byte("0"), 0),
				os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", []byte("40000 40039"), 0))
		},
		"file descriptor": func() error {
			open, err := os.ReadDir("/proc/self/fd")
			limit := uint64(len(open) + 4)
			return errors.Join(err, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: limit, Max: limit}))
		},
		"disk": func() error {
			err := os.WriteFile(filepath.Join(os.TempDir(), "filler"), make([]byte, 2*smallDisk), 0o600)
			if errors.Is(err, syscall.ENOSPC) {
				return nil
			}
			return errors.Join(err, errors.New("the disk is not full"))
		},
	}
}

const smallDisk = 16 << 20

// ordinaryUser is not root, which would start its servers as another user.
const ordinaryUser = 1000

func TestShortageOfMachineIsNoViolation(t *testing.T) {
	if lacking := os.Getenv(lackingVariable); lacking != "" {
		testWhileLacking(t, shortages()[lacking])
		return
	}
	testlevel.Long(t, "it starts Redis in namespaces of Linux")
	redistest.Database(t) // skips without a server
	for lacking := range shortages() {
		t.Run(lacking, func(t *testing.T) {
			child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestShortageOfMachineIsNoViolation$", "-test.timeout=3m")
			child.Env = append(os.Environ(), lackingVariable+"="+lacking, "TMPDIR="+t.TempDir(), "EFFECTONCE_OUT="+t.TempDir(),
				"EFFECTONCE_BACKEND=process", "EFFECTONCE_KEEP=0")
			child.SysProcAttr = &syscall.SysProcAttr{
				Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET | syscall.CLONE_NEWNS,
				UidMappings: []syscall.SysProcIDMap{{ContainerID: ordinaryUser, HostID: os.Getuid(), Size: 1}},
				GidMappings: []syscall.SysProcIDMap{{ContainerID: ordinaryUser, HostID: os.Getgid(), Size: 1}},
				AmbientCaps: []uintptr{unix.CAP_NET_ADMIN, unix.CAP_SYS_ADMIN},
			}
			output, err := child.CombinedOutput()
			if errors.Is(err, os.ErrPermission) || strings.Contains(string(output), noNamespaces) {
				t.Skipf("%s: %v\n%s", noNamespaces, err, output)
			}
			if text := string(output); !strings.Contains(text, "the machine has no free "+lacking) || strings.Contains(text, "violated") {
				t.Errorf("%v:\n%s", err, output)
			}
		})
	}
}

const noNamespaces = "this user may not set up namespaces"

// testWhileLacking tests a right store. The shortage begins with the first plan that has a fault, when the kit's set-up is over.
func testWhileLacking(t *testing.T, beginShortage func() error) {
	if err := errors.Join(raiseLoopback(), syscall.Mount("tmpfs", os.TempDir(), "tmpfs", 0, "size=16m")); err != nil {
		t.Fatalf("%s: %v", noNamespaces, err)
	}
	begin := sync.OnceFunc(func() {
		if err := beginShortage(); err != nil {
			t.Error(err)
		}
	})
	scenarios.Test(t, redistest.Database(t).Store(func(rdb *redis.Client) scenarios.Store {
		return scenarios.ByKey{Lease: realLease, TTL: realTTL,
			Begin: func(ctx context.Context, c scenarios.Call) (bool, error) {
				granted, err := rdb.SetNX(ctx, c.Key(), "running", realLease).Result()
				if err != nil {
					begin()
				}
				return granted, err
			},
			Complete: func(ctx context.Context, c scenarios.Call) error { return rdb.Set(ctx, c.Key(), "done", realTTL).Err() },
		}
	}), testharness.EveryRisk, scenarios.Complete())
}

func raiseLoopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request)
}
