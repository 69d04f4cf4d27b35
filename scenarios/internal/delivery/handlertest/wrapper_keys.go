package handlertest

import (
	"fmt"
	"strings"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/model/deliverylog"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/observe"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/rows"
	"github.com/effectonce/effectonce/scenarios/internal/engine/statement"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The caller of a wrapper chooses its keys, so a wrapper meets keys that stores confuse. They are printable and have at most 255
// bytes, as an Idempotency-Key header does.

// keyGroup is different keys that some stores take for one. Each of them follows a UUID.
type keyGroup struct {
	name, title string
	endings     []string
}

func keyGroups() []keyGroup {
	const uuidLength = 36
	ofLength := func(length int) []string {
		padding := strings.Repeat("x", length-uuidLength-1)
		return []string{padding + "a", padding + "b"}
	}
	return []keyGroup{
		{"case", "two keys differed only in case", []string{"-a", "-A"}},
		{"space", "two keys differed only in a space at the end", []string{"-a", "-a "}},
		{"accent", "two keys differed only in an accent", []string{"-e", "-\u00e9", "-\u00e8"}},
		{"wildcard", "a key had a wildcard that matches another key", []string{"-a", "-_", "-%", "-*"}},
		{"separator", "two keys differed only after a separator", []string{":1", ":2", "/1", "/2", "#1", "#2"}},
		{"length-60", "two keys differed only in their 60th character", ofLength(60)},
		{"length-120", "two keys differed only in their 120th character", ofLength(120)},
		{"length-255", "two keys differed only in their 255th character", ofLength(255)},
	}
}

// similarKeys returns no scene if the test states the format of its keys, or if its watches may depend on that format.
func (s messageWorkload) similarKeys() (scenes []playscenes.Scene) {
	if !s.clean.isWrapper || s.Config.MessageID != nil || s.Watches() {
		return nil
	}
	for _, group := range keyGroups() {
		if group.name == "space" && s.http.isMiddleware.Load() { // HTTP strips it from a header
			continue
		}
		var steps []string
		for worker := 1; worker <= 2; worker++ {
			for k := range group.endings {
				steps = append(steps, fmt.Sprintf("w%d deliver k%d", worker, k+1))
			}
		}
		scene := newScene(group.title, strings.Join(steps, "; ")).Tagged(rows.SimilarKeys).
			Showing(playscenes.Any(deliverylog.Acknowledged)).Unless("the wrapper refuses such keys", playscenes.Any(deliverylog.GivenUp))
		for k, ending := range group.endings {
			scene.Plan.Keys[k].Consumer = group.name
			scene.Plan.Keys[k].ID = observe.IDPlaceholder + ending
		}
		scenes = append(scenes, scene)
	}
	return scenes
}

// collidingKeys returns the keys that name a record of the key <id>. A test that states the format of its ids has none.
func (s *suite) collidingKeys() []string {
	if s.Config.MessageID != nil {
		return nil
	}
	var texts []string
	for _, r := range s.clean.requests {
		texts = append(texts, r.text)
	}
	return statement.CollidingKeys(texts, "<id>")
}

// choosesKeys reports whether a plan may give its messages any id. Watches and jobs find a message by its UUID.
func (s *suite) choosesKeys() bool { return !s.Watches() && !s.workers.fetch && s.Config.Events == nil }

// nestedKeys sends each colliding key during, before and after the message whose record it names.
func (s messageWorkload) nestedKeys() (scenes []playscenes.Scene) {
	if !s.choosesKeys() {
		return nil
	}
	for _, key := range s.collidingKeys() {
		for _, order := range []struct{ when, steps string }{
			{"during", stalls + "; w2 deliver k2; w1 continue"},
			{"before", "w2 deliver k2; w1 deliver k1; w2 deliver k2"},
			{"after", "w1 deliver k1; w2 deliver k2; w1 deliver k1"},
		} {
			title := fmt.Sprintf("the key %s, which names a record of <id>, came %s that message", key, order.when)
			scene := newScene(title, order.steps).Tagged(rows.SimilarKeys).Showing(playscenes.Any(deliverylog.Acknowledged))
			scene.Plan.Keys[0] = model.Key{Consumer: "record", ID: observe.IDPlaceholder}
			scene.Plan.Keys[1] = model.Key{Consumer: "record", ID: strings.ReplaceAll(key, "<id>", observe.IDPlaceholder)}
			scenes = append(scenes, scene)
		}
	}
	return scenes
}

// idPatterns returns the keys of such a scene, and nil for any other plan. A test may have stated its format since it kept the plan.
func (s *suite) idPatterns(p *plan.Plan) (patterns []string) {
	if s.Config.MessageID != nil {
		return nil
	}
	for _, key := range p.Keys {
		if !strings.Contains(key.ID, observe.IDPlaceholder) {
			return nil
		}
		patterns = append(patterns, key.ID)
	}
	return patterns
}

// hasUnusualKey reports whether the id of a message is more than a UUID.
func (x *execution) hasUnusualKey(message int) bool {
	return x.hasUnusualKeys && x.Plan.Keys[message-1].ID != observe.IDPlaceholder
}
