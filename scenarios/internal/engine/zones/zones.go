// Package zones finds out whether a pass holds only in the zone of its sessions. That is so if the code compares a time without a zone
// with the server's clock. It is no violation: most servers are in UTC, and code may convert to a stated zone by the date of today.
package zones

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

const (
	east = "+09:00"
	west = "-08:00"
	// UTC is that of a private server.
	UTC = "+00:00"
)

// CanSet reports whether a server has zones.
func CanSet(h *adapters.Harness) bool {
	return slices.ContainsFunc(h.Data, func(server adapters.Data) bool { return server.SetTimeZone != nil })
}

// Set is [adapters.Data.SetTimeZone] for each server that has zones.
func Set(ctx context.Context, h *adapters.Harness, namespace, offset string) (err error) {
	for _, server := range h.Data {
		if server.SetTimeZone != nil {
			err = errors.Join(err, server.SetTimeZone(ctx, namespace, offset))
		}
	}
	return err
}

// Stated is [adapters.Data.StatedOffsets]. It is nil if the test states no zone.
func Stated(h *adapters.Harness) []string {
	for _, server := range h.Data {
		if server.StatedOffsets != nil {
			return server.StatedOffsets
		}
	}
	return nil
}

// In returns a harness whose sessions have this offset.
func In(h *adapters.Harness, offset string) *adapters.Harness {
	zoned := *h
	zoned.Prepare = func(ctx context.Context, namespace string) error {
		if err := h.Prepare(ctx, namespace); err != nil {
			return err
		}
		if err := Set(ctx, h, namespace, offset); err != nil {
			return errors.Join(err, h.Drop(ctx, namespace))
		}
		return nil
	}
	zoned.Drop = func(ctx context.Context, namespace string) error { // a later namespace may get the same database
		return errors.Join(Set(ctx, h, namespace, ""), h.Drop(ctx, namespace))
	}
	return &zoned
}

// Probe tries the lease and the window in a zone. It says what is wrong there, or nothing.
type Probe func(offset string) (wrong string, err error)

// Report adds one line to the report of a pass.
func Report(ctx context.Context, r *checker.Report, h *adapters.Harness, probe Probe) {
	usual, offsets := UTC, []string{east, west}
	caveat := "the pass holds only for sessions in UTC: at %s, %s. To fail for that, add .TimeZone(%[1]q) to the database"
	if stated := Stated(h); stated != nil {
		usual, offsets = stated[0], stated
		caveat = "the pass holds only for sessions at " + usual + ": at %s, which your zone has in another season, %s. " +
			"That is a bug, unless your code converts its times to that zone. To fail for it, state .TimeZone(%[1]q)"
	}
	offset, wrong, err := firstDifference(ctx, probe, usual, offsets)
	switch {
	case err != nil:
		gap := fmt.Sprintf("sessions in other time zones (%v)", err)
		if own, hasOwnZone := errors.AsType[ownZone](err); hasOwnZone && Stated(h) != nil {
			gap = note.Add(r, note.Untested, fmt.Sprintf("sessions at %s, an offset of the stated time zone (%v)", own.insteadOf, err))
		}
		r.Gaps = append(r.Gaps, gap)
	case wrong == "":
		r.Observed = append(r.Observed, "time zones: the lease and the window also held in sessions at "+strings.Join(offsets, " and "))
	default:
		r.Observed = append(r.Observed, note.Add(r, note.Caveat, fmt.Sprintf(caveat, offset, wrong)))
	}
}

// firstDifference blames a zone only if the probe fails there twice, and passes in the usual zone between the two.
func firstDifference(ctx context.Context, probe Probe, usual string, offsets []string) (offset, wrong string, err error) {
	checked := withSessionsChecked(ctx, probe)
	for _, offset = range offsets {
		wrong, err = checked(offset)
		if wrong != "" || err != nil {
			break
		}
	}
	if wrong == "" || err != nil {
		return "", "", err
	}
	inUsual, usualErr := probe(usual)
	again, againErr := probe(offset)
	err = errors.Join(usualErr, againErr)
	needsZone := inUsual == "" && again != ""
	if err == nil && !needsZone {
		err = errors.New("a probe failed, but not because of its zone")
	}
	return offset, wrong, err
}
