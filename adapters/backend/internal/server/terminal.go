package server

import (
	"flag"
	"fmt"
	"os"
	"sync"

	"golang.org/x/term"
)

// show prints a line while the test runs. Without -v, go test hides the output of a package that passes or skips, so the line
// also goes to the terminal.
func show(line string) {
	line = "effectonce: " + line
	fmt.Fprintln(os.Stderr, line)
	if verbose := flag.Lookup("test.v"); verbose == nil || verbose.Value.String() != "false" {
		return // not a test, or a verbose one
	}
	if term.IsTerminal(int(os.Stderr.Fd())) {
		return
	}
	if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
		fmt.Fprintln(terminal, line)
		terminal.Close()
	}
}

var shownWarnings sync.Map

// warn shows each text once, because a process may start many servers.
func warn(text string) {
	if _, shown := shownWarnings.LoadOrStore(text, true); !shown {
		show("WARNING: " + text)
	}
}
