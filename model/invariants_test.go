package model_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/model"
)

func TestInvariantsHaveStatements(t *testing.T) {
	for _, inv := range model.Invariants() {
		if inv.ID.Statement() == "" || inv.ID.Statement() != inv.Statement {
			t.Errorf("%s: %q", inv.ID, inv.Statement)
		}
	}
	if model.InvariantID("Nothing").Statement() != "" {
		t.Error("an unknown invariant has a statement")
	}
	table := model.Invariants()
	table[0].ID = "changed"
	if model.Invariants()[0].ID == "changed" {
		t.Error("a caller can change the table")
	}
}

func TestEachInvariantNamesItsHarm(t *testing.T) {
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	harms := regexp.MustCompile(`^(a repeat|a loss|a stuck message|endless growth)\b.*: `)
	for _, inv := range model.Invariants() {
		if harm := inv.ID.Harm(); !harms.MatchString(harm) || !strings.Contains(string(page), "| "+string(inv.ID)+" | "+harm+" | ") {
			t.Errorf("%s: %q must name one of the four harms, as its row in README.md does", inv.ID, harm)
		}
	}
}
