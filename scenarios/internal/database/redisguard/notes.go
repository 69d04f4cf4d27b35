package redisguard

import (
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// note is trouble that a ledger has noticed.
type note struct {
	trouble trouble
	about   string // a key, or a command
}

// trouble has the same words in ledger.lua.
type trouble string

const (
	flushed trouble = "flushed"
	foreign trouble = "foreign"
	refused trouble = "refused"
	deleted trouble = "deleted"
	changed trouble = "changed"
	shared  trouble = "shared"
	moved   trouble = "moved"
	crowded trouble = "crowded"
	missed  trouble = "missed"
	failed  trouble = "failed" // the ledger itself; about is the error
)

const keepOut = "Run the test again when nobody else uses that database, or let it start a Redis of its own"

// tell passes a note on to the runs that use a database. If none does, a client has selected it by itself, so all runs get it.
func (g *Guard) tell(db int, notes ...note) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, v := range g.visits {
		for _, n := range notes {
			if v.db == db || !g.isBorrowed(db) {
				g.tellRun(v.witness, fmt.Sprintf("database %d of the existing Redis", db), n)
			}
		}
	}
}

func (g *Guard) tellRun(w *interference.Witness, place string, n note) {
	switch n.trouble {
	case flushed:
		w.Spoil(fmt.Sprintf("Another program has emptied %s during the test. %s", place, keepOut))
	case deleted:
		w.Spoil(fmt.Sprintf("The test's key %q has vanished from %s: another program deleted it, or the server evicted it. %s", n.about, place, keepOut))
	case changed:
		w.Spoil(fmt.Sprintf("Another program has changed the test's key %q in %s. %s", n.about, place, keepOut))
	case foreign:
		w.Spoil(fmt.Sprintf("The kit refused a write to the key %q in %s, because the test did not create that key. "+
			"Let your code use the database that the kit passes to it, or delete the key, or let the test start a Redis of its own", n.about, place))
	case refused:
		w.Spoil(fmt.Sprintf("The kit refused %s, because it would change more of the existing Redis than the test's keys. "+
			"Leave it out in the test, or let the test start a Redis of its own", n.about))
	case failed:
		w.Spoil(fmt.Sprintf("The kit cannot protect the keys in %s: %s", place, n.about))
	case shared:
		w.Doubt(fmt.Sprintf("another test has written the key %q in %s, too. %s", n.about, place, keepOut))
	case moved:
		w.Doubt(fmt.Sprintf("the test has read the key %q in %s, and another program changed it meanwhile. %s", n.about, place, keepOut))
	case crowded:
		w.Doubt(fmt.Sprintf("the test has listed the keys in %s, and some of them belong to another program. %s", place, keepOut))
	case missed:
		if !g.chosen {
			w.Offer(func() { g.Choose(g.options.DB) })
		}
	}
}
