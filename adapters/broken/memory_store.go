package broken

import (
	"strconv"
	"sync"
	"time"

	"github.com/effectonce/effectonce/model"
)

// Memory is a store in process: a map and a mutex, as many teams write it. Each flaw is a line or two. It is safe for
// concurrent use. Create it with NewMemory.
type Memory struct {
	// PruneLimit is how many records one Prune removes at most; 0: all. Set it before the first call.
	PruneLimit int

	flaw      Flaw
	mu        sync.Mutex
	rows      map[string]*row
	lastToken int
	applied   []model.Applied

	doneMarks map[string]model.Record // a second copy of DONE records, for MarkOutlivesRecord
	cache     map[string]model.Record // results of Lookup, for ReadsFromCache and DoneFromCache
	city      *time.Location          // of the wall clock, for LeaseByTheWall
	filter    bloomFilter             // for BloomDecides and BloomThenRecord

	lastPruned string // the highest key, for oldIDsAreDone
}

type row struct {
	state          model.State
	attempts       int
	token          string
	claimed, until time.Time
	updated        time.Time

	nonce     string // of the delivery that claimed; empty: it named none
	released  bool
	reason    string
	result    []byte
	hasResult bool // it was completed with a result, which may be empty
}

// NewMemory returns an empty store with one flaw, or with None.
func NewMemory(flaw Flaw) *Memory {
	m := &Memory{flaw: flaw, rows: map[string]*row{}, doneMarks: map[string]model.Record{}, cache: map[string]model.Record{}, city: time.UTC}
	if flaw == LeaseByTheWall {
		if city, err := time.LoadLocation("Europe/Berlin"); err == nil {
			m.city = city
		}
	}
	return m
}

func (r *row) record() model.Record {
	record := model.Record{
		State: r.state, Attempts: r.attempts, UpdatedAt: r.updated, Token: r.token, Reason: r.reason, Result: r.result,
	}
	if r.state == model.Processing {
		record.LeaseUntil = r.until
	}
	return record
}

// Effects lists the effects that the store committed.
func (m *Memory) Effects() []model.Applied {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]model.Applied(nil), m.applied...)
}

// nextToken returns a token that no other claim has.
func (m *Memory) nextToken() string {
	if m.lastToken++; m.flaw == tokenIsDouble {
		return strconv.Itoa(firstLargeToken + m.lastToken)
	}
	return strconv.Itoa(m.lastToken)
}
