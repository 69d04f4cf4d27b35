package pgtest

import (
	"context"
	"errors"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

var errCommits = errors.New("it commits")

// withoutCommits runs a DO block or a CALL as one transaction, because the guard would not see the commits inside. It disables each
// COMMIT in the block and in the procedures, and the server refuses any that it has missed. If the statement has a COMMIT on a private
// server, withoutCommits sends nothing and returns errCommits, so that the caller runs the statement as it is.
func (s *session) withoutCommits(ctx context.Context, st sqlscript.Statement, send sender) error {
	if !s.tx.implicit || !st.Begins("DO|CALL") {
		return send(st.Text)
	}
	text := sqlscript.WithoutCommits(st.Text)
	procedures := "" // a script that redefines the procedures without their commits
	if strings.Contains(strings.ToLower(text), "call") {
		var err error
		if procedures, err = s.rewriteProcedures(ctx, sqlscript.WithoutCommits); err != nil {
			return err
		}
	}
	commits := text != st.Text || procedures != ""
	if commits && s.retire != nil {
		return errCommits
	}
	if procedures == "" {
		return send(text)
	}
	if err := s.exec(ctx, procedures); err != nil {
		return err
	}
	if err := send(text); err != nil {
		return err
	}
	procedures, err := s.rewriteProcedures(ctx, sqlscript.WithCommits)
	if err != nil {
		return err
	}
	return s.exec(ctx, procedures)
}

func (s *session) rewriteProcedures(ctx context.Context, rewrite func(string) string) (string, error) {
	rows, err := queryText(ctx, s.conn, `SELECT pg_get_functiondef(oid) FROM pg_proc
		WHERE prokind = 'p' AND prosrc ILIKE '%commit%' AND pg_has_role(proowner, 'USAGE')`)
	var script strings.Builder
	for _, row := range rows {
		if rewritten := rewrite(row[0]); rewritten != row[0] {
			script.WriteString(rewritten + ";")
		}
	}
	return script.String(), err
}
