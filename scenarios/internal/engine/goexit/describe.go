package goexit

import (
	"fmt"
	"path"
	"path/filepath"
	"runtime"
	"strings"
)

// maxFrames is more than a test, a web framework and its middleware have together. Of a deeper stack, the text names an inner caller.
const maxFrames = 200

// describe says which function has called runtime.Goexit. It is empty if none has, or if that was [End]. The stack still shows the function,
// because deferred calls run on top of it.
func describe() string {
	pcs := make([]uintptr, maxFrames)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	own, more := frames.Next()
	engine := strings.TrimSuffix(own.Function, "goexit.describe")
	called, exits := "runtime.Goexit", false
	var calls []string // of the code under test, innermost first
	for more {
		var f runtime.Frame
		f, more = frames.Next()
		method, ofTesting := strings.CutPrefix(f.Function, "testing.(*common).")
		switch {
		case f.Function == "runtime.Goexit":
			exits = true
		case !exits:
		case f.Function == engine+"goexit.End":
			return ""
		case ofTesting:
			called = "t." + method
		case strings.HasPrefix(f.Function, engine) && !strings.HasSuffix(f.File, "_test.go"):
			more = false
		default:
			calls = append(calls, fmt.Sprintf("%s (%s:%d)", path.Base(f.Function), filepath.Base(f.File), f.Line))
		}
	}
	if !exits {
		return ""
	}
	if len(calls) == 0 {
		calls = []string{"an unknown function"}
	}
	where := calls[0]
	if last := len(calls) - 1; last > 0 {
		where += ", called by " + calls[last]
	}
	instead := "return an error instead"
	if strings.HasPrefix(called, "t.Skip") {
		instead = "skip the test before it calls the kit"
	}
	return fmt.Sprintf("scenarios: the harness or the store called %s in %s. This works only on the test's own goroutine, and the kit runs such code on others: %s", called, where, instead)
}
