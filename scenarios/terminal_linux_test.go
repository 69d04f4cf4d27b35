package scenarios_test

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTerminalShowsResultsWithoutVerbose(t *testing.T) {
	screen, terminal := openTerminal(t)
	// As under go test, the child's own output goes to a pipe, and only its controlling terminal reaches the user.
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^Test(Memory|Postgres)$", "-test.short")
	child.Env = append(os.Environ(), "EFFECTONCE_BACKEND=dsn", "EFFECTONCE_POSTGRES_DSN=", "EFFECTONCE_REQUIRE=", "EFFECTONCE_OUT=",
		"EFFECTONCE_ONLY=stepped", "EFFECTONCE_PLANS=600", "EFFECTONCE_BUDGET=2m", "EFFECTONCE_SEED=1")
	child.Stdin = terminal
	child.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if out, err := child.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	terminal.Close()
	text, _ := io.ReadAll(screen) // Linux ends it with an error once the other side is closed
	for _, want := range []string{"memory: pass, partial", "TestPostgres: SKIPPED: ", "EFFECTONCE_POSTGRES_DSN"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the terminal lacks %q:\n%s", want, text)
		}
	}
}

// openTerminal returns both ends of a new pseudo-terminal.
func openTerminal(t *testing.T) (screen, terminal *os.File) {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("this machine has no pseudo-terminals: ", err)
	}
	t.Cleanup(func() { screen.Close() })
	if err := unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return screen, terminal
}
