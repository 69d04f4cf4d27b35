package mariadbtest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
	"github.com/effectonce/effectonce/scenarios/internal/database/sqlstore"
)

// agedTexts returns an assignment for each column whose texts hold a time, if the rules ask for that. It works on bytes, because a
// collation may take different texts for equal.
func (db *database) agedTexts(ctx context.Context, t table) (sets []string, err error) {
	rules := ageing.RulesOf(ctx)
	if rules.AgeText == nil || ageing.ColumnOf(t.name, "").Table == "effectonce_effects" {
		return nil, nil
	}
	for _, c := range t.columns {
		if !c.holdsText() || !rules.Moves(c.inKey, c.name, t.name) {
			continue
		}
		asBytes := fmt.Sprintf("CAST(%s AS BINARY)", quote(c.name))
		const read = "SELECT DISTINCT %s FROM %s WHERE CONVERT(%[1]s USING latin1) REGEXP '%[3]s'"
		rows, err := sqlstore.QueryText(ctx, db.DB, fmt.Sprintf(read, asBytes, t.name, ageing.MayHoldTime))
		if err != nil {
			return nil, err
		}
		var cases strings.Builder
		for _, stored := range slices.Concat(rows...) {
			if aged := rules.AgeText(c.name, stored); aged != stored {
				fmt.Fprintf(&cases, " WHEN x'%x' THEN x'%x'", stored, aged)
			}
		}
		if cases.Len() == 0 {
			continue
		}
		value := fmt.Sprintf("CASE %s%s ELSE %[1]s END", asBytes, cases.String())
		if c.dataType == "json" { // MySQL's type takes no bytes
			value = "CONVERT(" + value + " USING utf8mb4)"
		}
		sets = append(sets, quote(c.name)+" = "+value)
	}
	return sets, nil
}

func (c column) holdsText() bool {
	families := []string{"char", "text", "json", "binary", "blob"}
	return slices.ContainsFunc(families, func(family string) bool { return strings.HasSuffix(c.dataType, family) })
}
