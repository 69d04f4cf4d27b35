package storeprobe

import (
	"context"
	"errors"
	"regexp"
	"time"

	"github.com/effectonce/effectonce/scenarios/internal/store/storefuncs"
)

// If a DONE row outlasts its ageing, either the store has a bug, or the kit has missed its time. This file tells the two apart.

// jobSparesAgedRow reports whether only a bug explains a DONE record that never ends. The store follows its aged data, because its
// claims end on time, and each time of the record has moved. No job is missing, because the test has one. A new worker runs that
// job and asks, because its memory is empty.
func (o *observer) jobSparesAgedRow(ctx context.Context) bool {
	if o.values == nil || o.Prune == nil {
		return false
	}
	if o.TTL > farthestAgeing || o.checkAgedLease(ctx, 0) != nil {
		return false
	}
	c := o.newCall()
	if !o.agesEachTime(ctx, c) {
		return false
	}
	other, err := o.reopen()
	if err != nil {
		return false
	}
	defer other.CloseStore()
	_, pruneErr := other.Prune(ctx, time.Now().Add(farthestAgeing)) // this cut-off also reaches a time that ageing has missed
	_, granted, _, beginErr := other.CallBegin(ctx, c)
	return !granted && errors.Join(pruneErr, beginErr) == nil
}

// agesEachTime handles a message and ages it by months. It reports whether each new value that may be a time has changed.
func (o *observer) agesEachTime(ctx context.Context, c storefuncs.Call) bool {
	before, beforeErr := o.values()
	isDone := o.claimAndComplete(ctx, c)
	written, writtenErr := o.values()
	ageErr := o.age(farthestAgeing)
	aged, agedErr := o.values()
	if !isDone || errors.Join(beforeErr, writtenErr, ageErr, agedErr) != nil {
		return false
	}
	mayBeTime := regexp.MustCompile(`\b\d{4}-\d\d\b|^\d{5,}(\.\d+)?$`) // a date, or a count of days or seconds
	for value, count := range written {
		if count > before[value] && aged[value] >= count && mayBeTime.MatchString(value) {
			return false
		}
	}
	return true
}
