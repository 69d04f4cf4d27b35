package sqlscript_test

import (
	"errors"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/effectonce/effectonce/scenarios/internal/database/sqlscript"
)

func TestCaseOfFileNamesMakesNoDifference(t *testing.T) {
	for names, want := range map[string]string{
		"1_a.up.SQL 1_a.down.SQL 2_b.UP.sql 2_b.Down.sql": "1_a.up.SQL 2_b.UP.sql",
		"1_a_Up.sql 1_A_DOWN.SQL 2_Countdown.sql":         "1_a_Up.sql 2_Countdown.sql",
		"1/UP.SQL 1/DOWN.SQL 1/Rollback.sql":              "1/UP.SQL",
		"v1__a.sql u1__a.sql V2__b.sql r__c.sql":          "v1__a.sql V2__b.sql r__c.sql",
		"u1__users.sql":                                   "u1__users.sql",
		"Up/1_a.sql Down/1_a.sql":                         "Up/1_a.sql",
		"v1__a.sql B1__all.sql more/v2__b.sql":            "B1__all.sql more/v2__b.sql",
	} {
		folder := fstest.MapFS{}
		for name := range strings.FieldsSeq(names) {
			folder[name] = &fstest.MapFile{}
		}
		read, err := sqlscript.Read(folder)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, file := range read.Files {
			got = append(got, file.Name)
		}
		if strings.Join(got, " ") != want || len(read.Skipped) > 0 {
			t.Errorf("%s: runs %q, and warns of %q", names, got, read.Skipped)
		}
	}
}

func TestErrorOfLongStatementIsShort(t *testing.T) {
	long := strings.Repeat("x", 10_000)
	ofServer := errors.New("syntax error at or near " + long)
	err := sqlscript.Statement{File: "1.sql", Text: long}.Failed(0, ofServer)
	if len(err.Error()) > 2000 || !errors.Is(err, ofServer) {
		t.Errorf("the error has %d bytes: %.100v", len(err.Error()), err)
	}
}

func TestUnknownLayoutIsRefused(t *testing.T) {
	for names, want := range map[string]string{
		"sqitch.plan deploy/users.sql deploy/orders.sql":     "a plan of Sqitch",
		"deploy/users.sql revert/users.sql verify/users.sql": "both deploy/users.sql and verify/users.sql",
		"mysql/1_users.sql postgres/1_users.sql":             "both mysql/1_users.sql and postgres/1_users.sql",
	} {
		folder := fstest.MapFS{}
		for name := range strings.FieldsSeq(names) {
			folder[name] = &fstest.MapFile{}
		}
		_, err := sqlscript.Read(folder)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "Migrated") {
			t.Errorf("%s: %v", names, err)
		}
	}
}
