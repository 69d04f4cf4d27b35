package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/effectonce/effectonce/adapters/backend"
	"github.com/effectonce/effectonce/adapters/backend/internal/dockerprotocol"
	"github.com/effectonce/effectonce/ci/testlevel"
)

// These tests start the test binary again as a child: either as a program that uses servers, or as the docker command. They
// end the child in some way and check that the engine has no container left.

const (
	childEnv = "EFFECTONCE_TEST_CHILD" // how the child ends; "command" makes it the docker command
	markEnv  = "EFFECTONCE_TEST_MARK"  // inherited by all processes that the child starts, so that the test finds them
)

func TestMain(m *testing.M) {
	prefix := configure()
	if os.Getenv(cleanupVariable) != "" { // the cleanup process is this program again
		os.Exit(command(nil, prefix))
	}
	switch os.Getenv(childEnv) {
	case "":
	case "command":
		os.Exit(command(os.Args[1:], prefix))
	case "timeout":
		childServers() // here, because -test.timeout starts to count in m.Run
	default:
		childServers()
		select {} // until a signal ends the process
	}
	os.Exit(m.Run())
}

// childServers starts both servers and prints their descriptions.
func childServers() {
	o, err := backend.FromEnv()
	if err != nil {
		panic(err)
	}
	o.Force, o.StartTimeout = backend.KindDocker, time.Minute
	for _, get := range []func(context.Context, backend.Options) (*backend.Server, error){backend.Postgres, backend.RealRedis} {
		s, err := get(context.Background(), o)
		if err != nil {
			panic(err)
		}
		fmt.Println(s)
	}
}

// TestHang runs in a child that the timeout of go test ends.
func TestHang(t *testing.T) {
	if os.Getenv(childEnv) != "timeout" {
		t.Skip("only for the child of TestNoContainerIsLeftAfterCrash")
	}
	select {}
}

func TestNoContainerIsLeftAfterCrash(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	startServer(t, backend.Postgres) // skips without Docker; also compiles the command before a timeout runs
	startServer(t, backend.RealRedis)
	for _, end := range []struct {
		how  string
		args []string
		do   func(pid int) error
	}{
		{how: "SIGKILL", do: func(pid int) error { return syscall.Kill(pid, syscall.SIGKILL) }},
		// Ctrl-C sends the signal to the whole process group.
		{how: "SIGINT", do: func(pid int) error { return syscall.Kill(-pid, syscall.SIGINT) }},
		{how: "timeout", args: []string{"-test.run=^TestHang$", "-test.timeout=1s"}},
	} {
		t.Run(end.how, func(t *testing.T) {
			cmd, _, out := startChild(t, end.how, end.args...)
			var ids []string
			var volumes []string
			for range 2 {
				line, err := out.ReadString('\n')
				if err != nil {
					t.Fatalf("the child printed %q, %v", line, err)
				}
				id := containerOf(t, &backend.Server{Description: line})
				ids = append(ids, id)
				volumes = append(volumes, volumesOf(t, id)...)
			}
			if end.do != nil {
				if err := end.do(cmd.Process.Pid); err != nil {
					t.Fatal(err)
				}
			}
			start := time.Now()
			for _, id := range ids {
				expectRemoved(t, id, volumes)
			}
			eventually(t, "the commands and their cleanup processes have ended", func() bool { return !isMarked(t, markOf(cmd)) })
			t.Logf("everything was removed %v after the signal", time.Since(start))
		})
	}
}

func TestNoContainerIsLeftAfterDockerCommandIsKilled(t *testing.T) {
	testlevel.Long(t, "it runs servers in containers")
	s := startServer(t, backend.RealRedis)
	image := dockerOutput(t, "inspect", "-f", "{{.Config.Image}}", containerOf(t, s))
	kill := func(cmd *exec.Cmd, _ io.Closer) error { return cmd.Process.Kill() }
	for name, c := range map[string]struct {
		lines int // number of replies to read before the end
		end   func(*exec.Cmd, io.Closer) error
	}{
		"killed":                {3, kill},
		"killed while starting": {2, kill},
		"input ended":           {3, func(_ *exec.Cmd, input io.Closer) error { return input.Close() }},
		"input ended, starting": {2, func(_ *exec.Cmd, input io.Closer) error { return input.Close() }},
	} {
		t.Run(name, func(t *testing.T) {
			cmd, input, out := startChild(t, "command", "-images", image, "redis")
			answers := json.NewDecoder(out)
			var line dockerprotocol.Reply
			for range c.lines {
				if err := answers.Decode(&line); err != nil || line.Error+line.NoImage+line.NoEngine != "" {
					t.Fatalf("the command answered %+v, %v", line, err)
				}
			}
			mine := func() string {
				return dockerOutput(t, "ps", "-aq", "--filter", "label="+pidLabel+"="+strconv.Itoa(cmd.Process.Pid))
			}
			// The container may exist before the command has reported it.
			eventually(t, "a container exists", func() bool { return mine() != "" })
			if !isMarked(t, markOf(cmd)) {
				t.Fatal("no process has the mark, so this test could not find a leftover one")
			}
			if err := c.end(cmd, input); err != nil {
				t.Fatal(err)
			}
			_, _ = io.Copy(io.Discard, out) // returns when the command has ended
			err := cmd.Wait()
			var exit *exec.ExitError
			if killed := errors.As(err, &exit) && exit.ExitCode() == -1; err != nil && !killed {
				t.Errorf("the command ended with %v", err)
			}
			eventually(t, "the cleanup process has ended", func() bool { return !isMarked(t, markOf(cmd)) })
			if left := mine(); left != "" {
				t.Errorf("containers %s are left", left)
			}
		})
	}
}

func markOf(cmd *exec.Cmd) string { return cmd.Env[len(cmd.Env)-1] }

// isMarked reports whether a process has this mark in its environment.
func isMarked(t *testing.T, mark string) bool {
	t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range all {
		if env, err := os.ReadFile(name); err == nil && bytes.Contains(env, []byte(mark+"\x00")) {
			return true
		}
	}
	return false
}

func startChild(t *testing.T, how string, args ...string) (cmd *exec.Cmd, input io.WriteCloser, out *bufio.Reader) {
	t.Helper()
	cmd = exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), childEnv+"="+how, markEnv+"="+rand.Text())
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a process group of its own, as a shell would give it
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // if the test failed early
		_ = cmd.Wait()
	})
	return cmd, input, bufio.NewReader(pipe)
}
