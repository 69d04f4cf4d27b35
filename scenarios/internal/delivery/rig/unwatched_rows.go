package rig

import (
	"context"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// A repeat may add a row that no watch shows. Only the team knows whether that row is a second effect or a log, so the test asks.

// AskAboutRowsOfDuplicate looks for rows that a plain duplicate adds. The messages are done, and the lane has no other plan.
func (r *Run) AskAboutRowsOfDuplicate(ctx context.Context, deliverAgain func() error) error {
	data := r.Lane.Data
	tables, err := data.Tables(ctx)
	if err != nil {
		return err
	}
	for _, name := range r.rig.Config.LogsDeliveries {
		if !slices.ContainsFunc(tables, func(t observe.SQLTable) bool { return t.Name == name }) {
			return r.rig.Errorf("the option LogsDeliveries names %q, but the test has no such table", name)
		}
	}
	tables = slices.DeleteFunc(tables, r.rig.needsNoQuestion)
	before := make([]int, len(tables))
	for i, t := range tables {
		if before[i], err = data.CountRows(ctx, t); err != nil {
			return err
		}
	}
	if err := deliverAgain(); err != nil {
		return err
	}
	for i, t := range tables {
		after, err := data.CountRows(ctx, t)
		if err != nil {
			return err
		}
		if after > before[i] && !t.IsWatched { // the plans judge a watched table
			r.rig.askAboutRow("a duplicate added a row", t)
		}
	}
	return nil
}

// AskAboutRepeatedRows looks for a second copy of a clean message's row, after a plan whose watches show no repeat.
func (r *Run) AskAboutRepeatedRows(ctx context.Context, ms *observe.Messages, tables []observe.CleanRows, title string) error {
	for _, clean := range tables {
		if r.rig.needsNoQuestion(clean.SQLTable) {
			continue
		}
		isRepeated, err := r.Lane.Data.HasRepeatedRow(ctx, ms, clean)
		if err != nil {
			return err
		}
		if isRepeated {
			r.rig.askAboutRow(fmt.Sprintf("when %s, a message added a second row", title), clean.SQLTable)
		}
	}
	return nil
}

func (r *Rig) needsNoQuestion(t observe.SQLTable) bool {
	_, wasAsked := r.tablesInDoubt.Load(t.Name)
	return wasAsked || r.Config.MayRepeat || slices.Contains(r.Config.LogsDeliveries, t.Name)
}

func (r *Rig) askAboutRow(whatHappens string, t observe.SQLTable) {
	if _, wasAsked := r.tablesInDoubt.LoadOrStore(t.Name, true); wasAsked {
		return
	}
	r.Undecided(note.UnwatchedRow, fmt.Sprintf("%s to %s, and no watch shows that. If the row is an effect, it has happened twice: "+
		"let a watch count such rows. If it only logs a delivery, add scenarios.LogsDeliveries(%[2]q)", whatHappens, t.Name))
}
