package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/checker/judge"
	reportpage "github.com/effectonce/effectonce/checker/page"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/model/history"
)

func TestHistoriesAsPeopleSaveThem(t *testing.T) {
	_, blocks := page(t)
	for name, want := range map[string]string{
		"bom": blocks[0], "crlf": blocks[0], "no-final-newline": blocks[0], "python-epoch": blocks[0],
		"70s":  strings.Replace(blocks[0], "now=40s", "now=1m10s", 1),
		"utf8": strings.ReplaceAll(blocks[0], "order-17", `M\u00fcller-17`),
	} {
		path := filepath.Join("testdata", "history-"+name+".txt")
		if code, stdout, stderr := judgeFiles(path); code != 0 || stdout != path+": pass (operations: 4)\n" {
			t.Errorf("%s: exit code %d: %s%s", name, code, stdout, stderr)
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if h, err := history.Parse(string(text)); err != nil || h.Print() != want {
			t.Errorf("%s: got %+v, %v", name, h, err)
		}
	}
}

func TestDeliveryLogOfPageIsJudged(t *testing.T) {
	_, blocks := page(t)
	for _, text := range []string{blocks[2], "\ufeff# from Windows\r\n" + strings.ReplaceAll(blocks[2], "\n", " # note\r\n\r\n")} {
		if code, stdout, stderr := judgeText(t, text); code != 1 || !strings.Contains(stdout, "DOUBLED") {
			t.Errorf("exit code %d, want 1: %s%s", code, stdout, stderr)
		}
	}
}

func TestEventWithoutDeliveryNamesItsLine(t *testing.T) {
	if code, _, stderr := judgeFiles("testdata/deliveries-no-delivery.txt"); code != 2 || !strings.Contains(stderr, "deliveries-no-delivery.txt:8: ") {
		t.Errorf("exit code %d, want 2 and line 8: %s", code, stderr)
	}
}

const loopLog = `effectonce deliveries 1
handler "h"
scene "s"
advice ""
seed 0
lease 500ms
0s m1 delivery=0 w0 published 0/0 "k"
0s m2 delivery=0 w0 published 0/1 "k"
0s m0 delivery=0 w0 keeps-order
1ms m2 delivery=1 w1 delivered
2ms m2 delivery=1 w1 effect
2ms m2 delivery=1 w1 reply-lost
2ms m2 delivery=1 w1 effect-committed
3ms m1 delivery=0 w1 offset-committed 0/1
4ms m0 delivery=0 w1 worker-crashed
5ms m1 delivery=0 w0 ends-passed 0/0
end 10
`

// FuzzJudgeText checks that each text gets an error, or a verdict with its explanation and page. The seeds put extreme
// numbers in every place, and every event where it does not belong.
func FuzzJudgeText(f *testing.F) {
	_, blocks := page(f)
	violating := strings.Replace(blocks[0], `not-claimed state="DONE"`, `claimed state="PROCESSING"`, 1)
	for _, text := range []string{violating, blocks[2], loopLog} {
		for _, at := range regexp.MustCompile(`\d+`).FindAllStringIndex(text, -1) {
			for _, n := range []string{"0", "-1", "3", "9000000000", "9223372036854775807"} {
				f.Add(text[:at[0]] + n + text[at[1]:])
			}
		}
	}
	for _, step := range deliverySteps(f) {
		for _, of := range []string{"m0 delivery=0 w0", "m1 delivery=0 w1", "m2 delivery=1 w1", "m3 delivery=0 w2"} {
			event := "1s " + of + " " + step + "\n"
			f.Add(strings.Replace(loopLog, "end 10", event+event+"end 12", 1))
		}
		f.Add(strings.Replace(blocks[2], "w2 effect", "w2 "+step, 1))
		f.Add(strings.Replace(blocks[2], "w1 acknowledged", "w3 "+step+` "-1"`, 1))
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := judge.Text(text)
		if err != nil {
			return
		}
		if _, err := reportpage.HTML(&r); err != nil {
			t.Error(err)
		}
		if r.Verdict == checker.Violated {
			if again, err := judge.Text(r.History); err != nil || again.Verdict != r.Verdict {
				t.Errorf("the printed form is %s: %v", again.Verdict, err)
			}
		}
	})
}

// deliverySteps reads the events from the source, so that a new one is tried, too.
func deliverySteps(t testing.TB) (steps []string) {
	files, _ := filepath.Glob("../../model/deliverylog/*.go")
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`Step = "(.+?)"`).FindAllStringSubmatch(string(text), -1) {
			step := found[1]
			if deliverylog.Step(step).HasOffset() {
				step += " 0/0"
			}
			steps = append(steps, step)
		}
	}
	if len(steps) == 0 {
		t.Fatal("found no events")
	}
	return steps
}
