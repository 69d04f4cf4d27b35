package rig

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
)

// This file is for times that a delivery writes and ageing does not move. Aged data is then in a state that waiting never makes.

const adviceOnUnmoved = "keep the times that decide in TTLs, or in timestamp columns outside of keys, and take them from the clock"

// SurveyTimes is [observe.Data.Survey] for all lanes. Restore the data afterwards.
func (r *Run) SurveyTimes(ctx context.Context, ms *observe.Messages, deliver func() error) error {
	unmoved, err := r.Lane.Data.Survey(ctx, ms, deliver)
	r.Mu.Lock()
	r.rig.unmoved = unmoved
	r.Mu.Unlock()
	if failed, is := errors.AsType[observe.NotAged](err); is {
		r.rig.Observe(fmt.Sprintf("data of a month ago cannot be made (%v)", failed))
		return nil
	}
	return err
}

// Unmoved names the times that ageing leaves as they are, and the way out; empty: there are none.
func (r *Rig) Unmoved() string {
	if len(r.unmoved) == 0 {
		return ""
	}
	return tellUnmoved(r.unmoved)
}

func tellUnmoved(unmoved []observe.Unmoved) string {
	var names []string
	for _, u := range unmoved {
		names = append(names, u.String())
	}
	return fmt.Sprintf("ageing does not move %s; %s", strings.Join(names, "; nor "), adviceOnUnmoved)
}

// noteReads notes the unmoved times that a statement may read. The caller holds Mu.
func (r *Run) noteReads(text string) {
	for _, u := range r.rig.unmoved {
		if !slices.Contains(r.unmoved, u) && statement.MayRead(text, u.Table, u.Name) {
			r.unmoved = append(r.unmoved, u)
		}
	}
}

// addUnmovedTimes tells the judge that the code has read an unmoved time among moved ones. It needs Mu.
func (r *Run) addUnmovedTimes(o *playscenes.Outcome) {
	if !o.Violated() || len(r.unmoved) == 0 {
		return
	}
	o.Unmoved = tellUnmoved(r.unmoved)
	if r.aged > 0 {
		o.AddFact(deliverylog.DataAged, observe.Short(r.aged))
		o.AddFact(deliverylog.TimeUnmoved, o.Unmoved)
	}
}
