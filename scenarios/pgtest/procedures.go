package pgtest

import (
	"context"
	"errors"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

var errCommits = errors.New("it commits")

// withoutCommits runs a DO block or a CALL as one transaction, because the guard would not see the commits inside. The server refuses
// any that remains. On a private server it sends nothing and returns errCommits, so that the statement runs as it is.
func (s *session) withoutCommits(ctx context.Context, st sqlscript.Statement, send sender) error {
	if !s.tx.implicit || !st.Begins("DO|CALL") {
		return send(st.Text)
	}
	text, procedures := sqlscript.WithoutCommits(st.Text), ""
	if strings.Contains(strings.ToLower(text), "call") {
		var err error
		if procedures, err = s.rewriteProcedures(ctx, sqlscript.WithoutCommits); err != nil {
			return err
		}
	}
	if s.retire != nil && (text != st.Text || procedures != "") {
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

// rewriteProcedures returns the statements that replace each procedure that rewrite changes.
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
