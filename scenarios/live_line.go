package scenarios

import (
	"fmt"
	"os"
	"testing"

	"golang.org/x/term"
)

// liveLine returns a function that shows a line while the test still runs. t.Log does so only under -v or -json. Otherwise
// go test shows what the test prints only if it was called without a package, so the line also goes to the terminal.
func liveLine(t *testing.T) func(string) {
	if testing.Verbose() {
		return func(line string) {
			if t.Context().Err() == nil { // a run that was given up may go on after the test
				t.Log(line)
			}
		}
	}
	return func(line string) {
		fmt.Println(line)
		if term.IsTerminal(int(os.Stdout.Fd())) {
			return // the terminal has it
		}
		toTerminal(line)
	}
}

func toTerminal(text string) {
	if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
		fmt.Fprintln(terminal, text)
		terminal.Close()
	}
}
