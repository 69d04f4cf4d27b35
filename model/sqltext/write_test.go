package sqltext_test

import (
	"testing"

	"github.com/effectonce/effectonce/model/sqltext"
)

func TestEachSpellingNamesItsTable(t *testing.T) {
	for _, sql := range []string{
		"INSERT INTO claims VALUES ($1)",
		"insert into claims(id) values (?)",
		"INSERT OR IGNORE INTO claims VALUES (?)",
		"UPDATE OR IGNORE claims SET done = 1",
		"INSERT OR REPLACE INTO main.claims VALUES (?)",
		"INSERT IGNORE INTO `shop`.`claims` (`id`) VALUES (?)",
		"INSERT LOW_PRIORITY claims SET id = ?",
		"REPLACE INTO claims VALUES (?)",
		"INSERT\n\tINTO\n\t\"public\".\"claims\" VALUES ($1)",
		"-- name: UpdateOrder :exec\nUPDATE ONLY claims SET done = true",
		"/* DELETE FROM orders */ DELETE FROM claims",
		"MERGE INTO claims c USING orders o ON c.id = o.id WHEN MATCHED THEN DELETE",
		"WITH old AS (SELECT id FROM orders FOR UPDATE SKIP LOCKED) DELETE FROM claims USING old",
		"WITH taken AS (UPDATE claims SET token = $1 RETURNING id) SELECT * FROM taken",
		"SELECT '; DELETE FROM orders'; INSERT INTO claims VALUES ('cut off",
	} {
		if got := sqltext.FirstWrite(sql).Table; got != "claims" {
			t.Errorf("%q writes %q", sql, got)
		}
	}
}

func TestReadIsNoWrite(t *testing.T) {
	for _, sql := range []string{
		"SELECT * FROM claims WHERE id IN ($1) FOR UPDATE OF claims",
		"SELECT lower(replace(id, 'a', 'b')), (replace (id, 'c', 'd')) FROM claims",
		"SET claim:1 ? NX",
		"COMMIT",
		"",
	} {
		if got := sqltext.FirstWrite(sql); got != (sqltext.Write{}) {
			t.Errorf("%q has %+v", sql, got)
		}
	}
}
