package pgtest

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

func (db *database) ageTexts(ctx context.Context, tables []table) error {
	rules := ageing.RulesOf(ctx)
	if rules.AgeText == nil {
		return nil
	}
	var reads, writes pgx.Batch
	for _, t := range tables {
		for _, c := range t.Columns {
			asText, fromText := c.conversions()
			if asText == "" || t.Name == "effectonce.effects" || !rules.Moves(c.InKey, c.Name, t.Name) {
				continue
			}
			read := fmt.Sprintf("SELECT array_agg(DISTINCT %s) FROM ONLY %s t WHERE %[1]s ~ $1", asText, t.Name)
			write := fmt.Sprintf("UPDATE ONLY %s t SET %s = %s FROM unnest($1::text[], $2::text[]) v(stored, aged) WHERE %s = v.stored",
				t.Name, c.Name, fromText, asText)
			reads.Queue(read, ageing.MayHoldTime+"|"+ageing.EscapedByte).QueryRow(func(row pgx.Row) error {
				var stored, aged []string
				err := row.Scan(&stored)
				for _, text := range stored {
					aged = append(aged, rules.AgeText(c.Name, text))
				}
				if !slices.Equal(stored, aged) {
					writes.Queue(write, stored, aged)
				}
				return err
			})
		}
	}
	if err := db.SendBatch(ctx, &reads).Close(); err != nil {
		return err
	}
	return db.SendBatch(ctx, db.unpublished(&writes)).Close()
}

// conversions returns two SQL expressions: the column of the row t as a text, and the text v.aged in the column's type. They are
// empty for a column that holds no text.
func (c column) conversions() (asText, fromText string) {
	switch c.Type {
	case "text", "character varying", "character":
		return "t." + c.Name + "::text", "v.aged"
	case "json", "jsonb":
		return "t." + c.Name + "::text", "v.aged::" + c.Type
	case "bytea":
		return "encode(t." + c.Name + ", 'escape')", "decode(v.aged, 'escape')"
	}
	return "", ""
}
