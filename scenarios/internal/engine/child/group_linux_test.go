package child

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/ci/testlevel"
	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// echoer is a command that copies its input to its output, so it ends with the test even if no kill hits it.
type echoer struct {
	*group
	in, out *os.File
}

func pipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Close()
		w.Close()
	})
	return r, w
}

func startEchoer(t *testing.T, script string, stderr io.Writer) echoer {
	if prlimit() == "" {
		t.Skip("this system cannot mark processes")
	}
	stdin, in := pipe(t)
	out, stdout := pipe(t)
	defer stdout.Close()
	cmd := exec.Command("sh", "-c", script)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	g, err := startInGroup(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		g.kill()
		_ = cmd.Wait() // reports the kill
	})
	e := echoer{g, in, out}
	e.mustEcho(t)
	return e
}

func (e echoer) mustEcho(t *testing.T) {
	t.Helper()
	_, _ = e.in.WriteString("alive\n") // the read shows a failure
	if _, err := bufio.NewReader(e.out).ReadString('\n'); err != nil {
		t.Fatal("the process is dead: ", err)
	}
}

func TestProcessOutsideGroupIsKilled(t *testing.T) {
	for name, script := range map[string]string{
		"new session":              "exec setsid -f -w cat",
		"orphan without variables": "exec env -i setsid -f setsid -f cat",
	} {
		for cause, end := range map[string]func(*group){
			"kill":              (*group).kill,
			"death of the test": func(g *group) { g.input.Close() },
		} {
			t.Run(name+"/"+cause, func(t *testing.T) {
				victim, bystander := startEchoer(t, script, nil), startEchoer(t, script, nil)
				end(victim.group)
				_ = victim.out.SetReadDeadline(time.Now().Add(time.Minute)) // a pipe has deadlines
				if _, err := io.ReadAll(victim.out); err != nil {
					t.Error("the process lives: ", err)
				}
				bystander.mustEcho(t)
			})
		}
	}
}

func TestSurvivorIsReported(t *testing.T) {
	testlevel.CI(t, "it waits for a process that never ends")
	for script, survives := range map[string]bool{"setsid -f cat": false, "prlimit --locks=1: setsid -f cat": true} {
		r, _, err := interference.Run(t.Context(), func(ctx context.Context) (checker.Report, error) {
			p := &Process{witness: interference.Of(ctx), output: &tail{}}
			printed, err := p.output.open()
			if err != nil {
				return checker.Report{}, err
			}
			p.group = startEchoer(t, script, printed).group
			printed.Close()
			p.killRest()
			return checker.Report{Verdict: checker.Pass}, nil
		})
		if err != nil || strings.Contains(strings.Join(r.Doubts, ""), "could not kill") != survives {
			t.Errorf("%s: %v, doubts %q", script, err, r.Doubts)
		}
	}
}
