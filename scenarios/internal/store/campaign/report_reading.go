package campaign

import (
	"fmt"
	"strings"
	"time"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/store/target"
)

// reading says by which facts the store is judged, so that a user can see at once if the kit has misread it. A whole consumer hides
// its store.
func (g *Campaign) reading() string {
	p := g.Planner.Profile
	if p.OneCall == model.Deliver {
		return ""
	}
	return "assumed design: " + strings.Join([]string{readClock(p), readRetention(p), g.readOwner()}, "; ")
}

func readClock(p target.Profile) string {
	c := p.Contract
	neverForgets := !p.Prunes && c.Retention == model.UntilPruned
	clock := "the caller supplies the time"
	switch {
	case c.NoLease && neverForgets:
		return "the store needs no clock"
	case p.ServerClock && p.HasServer && !p.OnFile:
		clock = "the store reads its own or the server's clock"
	case p.ServerClock:
		clock = "the store reads its own clock"
	}
	if c.Precision == time.Second {
		clock += ", to the second"
	}
	return clock
}

func readRetention(p target.Profile) string {
	c := p.Contract
	window := formatHours(c.Window)
	switch {
	case c.ExpiresInPrune:
		return "a record is deleted only when Prune runs, after " + window
	case c.Retention == model.ByItself:
		return "a record has to expire after " + window
	case p.Prunes:
		return "Prune deletes old records"
	case c.Cap > 0:
		return "a record is evicted only when the store is full"
	}
	return "a record is kept for ever"
}

func (g *Campaign) readOwner() string {
	p := g.Planner.Profile
	hasToken := g.Target.CompletesByClaim(&g.found) != ""
	switch {
	case p.OneCall != "" || p.Contract.ClaimIsMark:
		return "the store has no claims"
	case p.BindsClaims && hasToken:
		return "each claim has a fencing token, valid on the replica that made it"
	case p.BindsClaims:
		return "a claim belongs to the replica that made it"
	case hasToken:
		return "each claim has a fencing token"
	}
	return "Complete takes no fencing token"
}

// formatHours writes 24h0m0s as 24h.
func formatHours(d time.Duration) string {
	if d >= time.Hour && d%time.Hour == 0 {
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}
