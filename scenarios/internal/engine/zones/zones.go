// Package zones finds out whether a pass holds only in UTC. That is so if the code compares a time without a zone with the
// server's clock. Most servers are in UTC, so it is no violation.
package zones

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

const (
	east = "+09:00"
	west = "-08:00"
	utc  = "+00:00"
)

// CanSet reports whether a server has zones, and the test states none.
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

// Probe tries the lease and the window in a zone. It says what is wrong there, or nothing.
type Probe func(offset string) (wrong string, err error)

// Report adds one line to the report of a pass.
func Report(r *checker.Report, probe Probe) {
	offset, wrong, err := firstDifference(probe)
	switch {
	case err != nil:
		r.Gaps = append(r.Gaps, fmt.Sprintf("sessions in other time zones (%v)", err))
	case wrong == "":
		r.Observed = append(r.Observed, fmt.Sprintf("time zones: the lease and the window also held in sessions at %s and %s", east, west))
	default:
		const line = "the pass holds only for sessions in UTC: at %s, %s. To fail for that, add .TimeZone(%[1]q) to the database"
		r.Observed = append(r.Observed, note.Add(r, note.Caveat, fmt.Sprintf(line, offset, wrong)))
	}
}

// firstDifference blames a zone only if the probe fails there twice, and passes in UTC between the two.
func firstDifference(probe Probe) (offset, wrong string, err error) {
	for _, offset = range []string{east, west} {
		wrong, err = probe(offset)
		if wrong != "" || err != nil {
			break
		}
	}
	if wrong == "" || err != nil {
		return "", "", err
	}
	inUTC, utcErr := probe(utc)
	again, againErr := probe(offset)
	err = errors.Join(utcErr, againErr)
	needsZone := inUTC == "" && again != ""
	if err == nil && !needsZone {
		err = errors.New("a probe failed, but not because of its zone")
	}
	return offset, wrong, err
}
