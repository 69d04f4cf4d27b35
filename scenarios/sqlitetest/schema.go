package sqlitetest

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlite"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

func (all *files) readSchema(ctx context.Context, text string) error {
	const mostMiB = 16 // the kit restores its rows after each plan, and a test of so many takes a minute
	if len(text) > mostMiB<<20 {
		return fmt.Errorf("the schema has %d MiB, and at most %d are possible; leave out the rows of a dump", len(text)>>20, mostMiB)
	}
	statements, err := sqlscript.Split(sqlscript.SQLite, []sqlscript.File{{Name: "schema", Text: text}})
	if err != nil {
		return fmt.Errorf("the schema fails: %w", err)
	}
	for _, s := range statements {
		if s.Begins("PRAGMA") && isExclusiveLocking(s.Text) {
			all.leftOut = append(all.leftOut, s.Text)
		} else {
			all.schema = append(all.schema, s)
		}
	}

	const namespace = "trial"
	if err := os.Mkdir(filepath.Join(all.folder, namespace), 0o700); err != nil {
		return err
	}
	trial := sqlite.NewFile(all.driver, all.dsnOf(namespace))
	used := trial.Open()
	defer used.Close()
	fresh := trial.Open()
	defer fresh.Close()
	if err := all.applySchema(ctx, used); err != nil {
		return err
	}
	for _, s := range all.schema {
		if pragma := all.connectionPragma(ctx, s, used, fresh); pragma != "" {
			all.pragmas = slices.DeleteFunc(all.pragmas, func(earlier string) bool { return earlier == pragma })
			all.pragmas = append(all.pragmas, pragma)
		}
	}
	return nil
}

func (all *files) connectionPragma(ctx context.Context, s sqlscript.Statement, used, fresh *sql.DB) string {
	name, hasValue := sqlite.PragmaOf(s)
	if !hasValue || strings.Contains(all.parameters, name) {
		return ""
	}
	if name == "case_sensitive_like" { // SQLite does not tell its value
		return s.Text
	}
	valueIn := func(db *sql.DB) (value string) {
		_ = db.QueryRowContext(ctx, "PRAGMA "+name).Scan(&value) // a pragma without a single value is no setting
		return value
	}
	value := valueIn(used)
	if name == "foreign_keys" && value == "0" { // a dump means that only for its own rows
		return ""
	}
	if value == valueIn(fresh) {
		return ""
	}
	return "PRAGMA " + name + " = " + value
}

// applySchema commits a transaction that the schema leaves open, because its lock would keep each worker out.
func (all *files) applySchema(ctx context.Context, db *sql.DB) error {
	for _, s := range all.schema {
		if _, err := db.ExecContext(ctx, s.Text); err != nil {
			return schemaError(s, err)
		}
	}
	_, _ = db.ExecContext(ctx, "BEGIN") // it fails inside a transaction
	if _, err := db.ExecContext(ctx, "COMMIT"); err != nil {
		return fmt.Errorf("the schema fails at its end: %w", err)
	}
	return nil
}

func schemaError(s sqlscript.Statement, err error) error {
	quoted := slices.DeleteFunc(slices.Clone(s.Tokens), func(t sqlscript.Token) bool {
		return !strings.Contains(err.Error(), `near "`+t.Text+`"`)
	})
	below := 0
	if len(quoted) == 1 {
		below = strings.Count(s.Text[:quoted[0].Offset], "\n")
	}
	line := strings.TrimSpace(strings.Split(s.Text, "\n")[below])
	return fmt.Errorf("the schema fails: %w\n\t%s:%d: %.120s", err, s.File, s.Line+below, line)
}
