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
	return "the kit has read this store so: " + strings.Join([]string{readClock(p), readRetention(p), g.readOwner()}, "; ")
}

func readClock(p target.Profile) string {
	c := p.Contract
	neverForgets := !p.Prunes && c.Retention == model.UntilPruned
	clock := "it goes by the caller's time"
	switch {
	case c.NoLease && neverForgets:
		return "it needs no clock"
	case p.ServerClock && p.HasServer && !p.OnFile:
		clock = "it goes by its own or the server's clock"
	case p.ServerClock:
		clock = "it goes by its own clock"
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
		return "a record ends only when Prune runs, after " + window
	case c.Retention == model.ByItself:
		return "a record has to end by itself after " + window
	case p.Prunes:
		return "a record ends when it is older than the cut-off of a Prune"
	case c.Cap > 0:
		return "a record ends only when the store is full"
	}
	return "a record never ends"
}

func (g *Campaign) readOwner() string {
	p := g.Planner.Profile
	hasToken := g.Target.CompletesByClaim(&g.found) != ""
	switch {
	case p.OneCall != "" || p.Contract.ClaimIsMark:
		return "it has no claims"
	case p.BindsClaims && hasToken:
		return "a claim belongs to its token, on the replica that made it"
	case p.BindsClaims:
		return "a claim belongs to the replica that made it"
	case hasToken:
		return "a claim belongs to its token"
	}
	return "Complete names no owner"
}

// formatHours writes 24h0m0s as 24h.
func formatHours(d time.Duration) string {
	if d >= time.Hour && d%time.Hour == 0 {
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return d.String()
}
