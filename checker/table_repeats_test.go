package checker_test

import (
	"strings"
	"testing"

	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/model"
)

func TestRowWithRepeatsNeverSaysOnce(t *testing.T) {
	const want = `when                          the effect happens
two workers race              once
a worker crashes              may repeat   if that comes between effect and record
a worker outlasts its lease   may repeat   in its successor`
	table := checker.Table{
		{When: "two workers race", Result: checker.RowOnce},
		{When: "a worker crashes", Result: checker.RowOnce, Repeats: 2, Cell: model.Doubled.After(model.CrashedWorker)},
		{When: "a worker outlasts its lease", Result: checker.RowOnce, Repeats: 1, Cell: model.Doubled.After(model.ExpiredLease)},
	}
	if got := strings.Join(table.Lines(), "\n"); got != want {
		t.Errorf("got\n%s", got)
	}
}
