package processtest

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"
	"unicode"

	"github.com/effectonce/effectonce/scenarios"
	"github.com/effectonce/effectonce/scenarios/internal/address"
	"github.com/effectonce/effectonce/scenarios/internal/engine/secrets"
)

// Migrate makes a command the migration of pgtest.Migrated or mariadbtest.Migrated:
//
//	pgtest.Migrated[scenarios.Address](t, processtest.Migrate(func(db scenarios.Address) processtest.Command {
//		return processtest.Command{Args: []string{"rails", "db:migrate"}, Env: []string{"DATABASE_URL=" + db.URL()}}
//	}))
//
// The command runs for each new, empty database, and has 20 seconds to exit with status 0. Otherwise the test ends with
// the last lines of its output, with secrets masked.
func Migrate(command func(db scenarios.Address) Command) func(ctx context.Context, dsn string) error {
	return func(ctx context.Context, _ string) error {
		db, found := address.OfMigration(ctx)
		if !found {
			return errors.New("processtest: Migrate needs the context that pgtest.Migrated or mariadbtest.Migrated passes")
		}
		secrets.Know(db.User, db.Password)
		return secrets.Mask(command(db).runToEnd(ctx))
	}
}

const (
	shownLines = 25
	// outputTimeout bounds the wait for a daemon that the command has left behind, and that holds its output open.
	outputTimeout = 200 * time.Millisecond
)

func (c Command) runToEnd(ctx context.Context) error {
	name := strings.Join(c.Args, " ")
	cannotStart := func(err error) error { return fmt.Errorf("the command %q cannot start: %w", name, err) }
	cmd, err := c.child().Cmd(ctx)
	if err != nil {
		return cannotStart(err)
	}
	cmd.WaitDelay = outputTimeout
	cancelAsGroup(cmd)
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		return cannotStart(err)
	}
	err = cmd.Wait()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return nil
	}
	if ctx.Err() != nil {
		return fmt.Errorf("the command %q did not end in time: %w. %s", name, ctx.Err(), excerpt(output.String()))
	}
	return fmt.Errorf("the command %q has failed: %w. %s", name, err, excerpt(output.String()))
}

// excerpt returns the last lines of the output. It masks secrets before it cuts, because a secret may have several lines.
func excerpt(output string) string {
	output = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, output)
	output = strings.TrimSpace(secrets.Hide(output))
	if output == "" {
		return "It has printed nothing."
	}
	lines := strings.Split(output, "\n")
	if over := len(lines) - shownLines; over > 0 {
		lines = append([]string{"…"}, lines[over:]...)
	}
	return "It has printed:\n" + strings.Join(lines, "\n")
}
