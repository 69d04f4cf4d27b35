package redisguard

import (
	"fmt"

	"github.com/effectonce/effectonce/scenarios/internal/engine/interference"
)

// note is an event that a ledger has noticed, and that may affect the verdict.
type note struct {
	kind  noteKind
	about string // a key, or a command
}

// noteKind has the same values as the notes in ledger.lua.
type noteKind string

const (
	flushed noteKind = "flushed" // another program has emptied the database
	foreign noteKind = "foreign" // the test tried to write a key that it did not create
	refused noteKind = "refused" // a command would have changed more than the test's keys
	deleted noteKind = "deleted" // a key of the test has vanished
	changed noteKind = "changed" // another program has changed a key of the test
	shared  noteKind = "shared"  // another test has written the same key
	moved   noteKind = "moved"   // a key of another program has changed between two reads
	crowded noteKind = "crowded" // the test has listed keys, and the database has some of another program
	missed  noteKind = "missed"  // the test has read a missing key that exists in the database of the URL
	failed  noteKind = "failed"  // the ledger itself has failed; about is the error
)

const rerunAdvice = "Run the test again when nobody else uses that database, or let it start a Redis of its own"

// tell passes notes on to the runs that use a database. If no run has borrowed the database, any client may have selected it,
// so all runs get the notes.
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

// tellRun passes a note on to one run. The caller holds g.mu.
func (g *Guard) tellRun(w *interference.Witness, place string, n note) {
	switch n.kind {
	case flushed:
		w.Spoil(fmt.Sprintf("Another program has emptied %s during the test. %s", place, rerunAdvice))
	case deleted:
		w.Spoil(fmt.Sprintf("The test's key %q has vanished from %s: another program deleted it, or the server evicted it. %s",
			n.about, place, rerunAdvice))
	case changed:
		w.Spoil(fmt.Sprintf("Another program has changed the test's key %q in %s. %s", n.about, place, rerunAdvice))
	case foreign:
		w.Spoil(fmt.Sprintf("The kit refused a write to the key %q in %s, because the test did not create that key. "+
			"Let your code use the database that the kit passes to it, or delete the key, or let the test start a Redis of its own",
			n.about, place))
	case refused:
		w.Spoil(fmt.Sprintf("The kit refused %s, because it would change more of the existing Redis than the test's keys. "+
			"Leave it out in the test, or let the test start a Redis of its own", n.about))
	case failed:
		w.Spoil(fmt.Sprintf("The kit cannot protect the keys in %s: %s. Let the test start a Redis of its own", place, n.about))
	case shared:
		w.Doubt(fmt.Sprintf("another test has written the key %q in %s, too. %s", n.about, place, rerunAdvice))
	case moved:
		w.Doubt(fmt.Sprintf("the test has read the key %q in %s, and another program changed it meanwhile. %s", n.about, place, rerunAdvice))
	case crowded:
		w.Doubt(fmt.Sprintf("the test has listed the keys in %s, and some of them belong to another program. %s", place, rerunAdvice))
	case missed:
		if !g.chosen { // the code may need keys in the database of the URL, so offer a second run there
			w.Offer(func() { g.Choose(g.options.DB) })
		}
	}
}
