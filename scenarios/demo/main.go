// Command demo shows what effectonce does, in a few seconds and without a server: it tests a message handler that looks
// right, shows why it is not, and tests the mended one.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios"
)

func main() {
	// A test spends most of its time waiting for leases to end, so both run at once.
	broken := start("broken", (*table).askThenMark)
	mended := start("mended", (*table).claimFirst)

	fmt.Print("A handler asks whether the message is done, does its work, and marks the message as done:\n", brokenCode, "\n")
	show(<-broken, checker.Violated)
	fmt.Print("\nNow it claims the message first. A claim ends by itself, because its worker may crash:\n", mendedCode, "\n")
	show(<-mended, checker.Pass)
	fmt.Print("\nTest your own handler: the README shows how.\n")
}

// start runs the kit against a handler in the background.
func start(name string, handle func(*table, context.Context, scenarios.Message) error) <-chan checker.Report {
	t := newTable() // all workers share it, like a table in a database
	h := scenarios.InProcess(func() scenarios.Handler {
		return func(ctx context.Context, m scenarios.Message) error { return handle(t, ctx, m) }
	})
	h.Name = name
	result := make(chan checker.Report, 1)
	go func() {
		r, err := scenarios.Explore(context.Background(), h)
		if err != nil {
			fmt.Fprintln(os.Stderr, "demo:", err)
			os.Exit(1)
		}
		result <- r
	}()
	return result
}

// show prints a report, and ends the demo if its verdict is not the expected one.
func show(r checker.Report, want checker.Verdict) {
	fmt.Print(r.Explain())
	if r.Verdict != want {
		os.Exit(1)
	}
	if r.Verdict == checker.Pass {
		fmt.Printf("%d deliveries, %d faults: %s.\n", r.Counts.Operations, r.Counts.Faults, r.Outcome())
	}
}
