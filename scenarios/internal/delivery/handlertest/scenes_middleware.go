package handlertest

import (
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
)

// A middleware gets the scenes of a wrapper, and those of this file.

// withoutStatus is the name of a key whose endpoint only writes a body, which means 200.
const withoutStatus = "no status"

// implicitStatus is for a middleware that learns the status only from WriteHeader. The stall makes the kit repeat the request until
// it is acknowledged.
func (s *suite) implicitStatus() []playscenes.Scene {
	if !s.http.isMiddleware.Load() || s.http.keeps == onlyCreated {
		return nil
	}
	scene := newScene("the endpoint wrote its body without a status", stalls+"; w1 continue").Tagged(rows.Duplicates)
	scene.Plan.Keys[0].Consumer = withoutStatus
	return []playscenes.Scene{scene}
}

// reusedKeys has two scenes for each difference that the middleware must keep apart. Both requests come again, because the second one
// may have replaced the record of the first.
func (s *suite) reusedKeys() (scenes []playscenes.Scene) {
	for _, r := range s.http.reuses {
		if !s.Config.KeepsApart(r.difference) {
			continue
		}
		title := "one key came with another " + r.part
		later := r.planWith("w1 deliver k1; w2 deliver k2; w2 deliver k1; w1 deliver k2")
		meanwhile := r.planWith(stalls + "; w2 deliver k2; w1 continue")
		meanwhile.Steps[1].Shared = s.sharesHandler() // a process may join the requests for one key, as singleflight does
		scenes = append(scenes,
			playscenes.Scene{Title: title, Tag: rows.ReusedKeys, Plan: later},
			playscenes.Scene{Title: title + " at once", Tag: rows.ReusedKeys, Plan: meanwhile})
	}
	return playscenes.OnDemand(scenes...)
}
