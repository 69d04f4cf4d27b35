package spec

import (
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/history"
)

// setHeld finds the claim on which the caller of each completion and release relies. A completion by key presents none, so its
// claim is the latest one of its handle.
func setHeld(h *history.History, events []Event) {
	if len(h.Contract.Accepted) == 0 && !h.Contract.ReleasesByKey && !h.Contract.NoTimes {
		return // a Store that returns whole records promises atomic calls
	}
	type holder struct {
		key    model.Key
		handle int
	}
	byHandle := map[holder]*Event{}
	byKey := map[model.Key]*Event{}
	firstCompletion := map[*Event]*Event{} // by claim
	for i := range events {
		e := &events[i]
		switch {
		case e.Granted():
			byHandle[holder{e.Key, e.Handle}] = e
			byKey[e.Key] = e
		case e.Presented > 0:
			e.held = &events[e.Presented-1]
		case e.Kind == model.Complete:
			e.held = byHandle[holder{e.Key, e.Handle}]
			if e.held == nil { // another worker has handed its claim over
				e.held = byKey[e.Key]
			}
		}
		completes := e.Kind.Completes() || e.Kind == model.CommitEffect
		if completes && e.held != nil && firstCompletion[e.held] == nil {
			firstCompletion[e.held] = e
		}
	}
	for i := range events {
		e := &events[i]
		first := firstCompletion[e.held]
		e.triedToComplete = first != nil && first != e && first.Call < e.end()
	}
}

// setBesideBrokenRelease finds the calls that overlap a release by key which has met a fault.
func setBesideBrokenRelease(h *history.History, events []Event) {
	if !h.Contract.ReleasesByKey {
		return
	}
	for i := range events {
		release := &events[i]
		if release.Kind != model.Release || release.Alone || release.Fault == 0 {
			continue
		}
		for k := range events {
			e := &events[k]
			if k == i || e.Key != release.Key {
				continue
			}
			if e.Call < release.end() && release.Call < e.end() {
				e.besideBrokenRelease = true
			}
		}
	}
}
