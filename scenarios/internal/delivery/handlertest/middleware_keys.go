package handlertest

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios/internal/config"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/playscenes"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
	"github.com/effectonce/effectonce/scenarios/internal/plan"
)

// The key of a request is the id of its message. This file has the two exceptions: a client takes a new key after a final failure,
// and one key comes with another request.

// clientKeys are the keys of one message. All of its deliveries have one client, which never returns to a key that has failed.
type clientKeys struct {
	mu   sync.Mutex
	left []string // the current one first
}

func (k *clientKeys) current() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.left[0]
}

// replace gives a key up, unless another delivery has done so. It is false if the client has no other key.
func (k *clientKeys) replace(key string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.left[0] == key && len(k.left) > 1 {
		k.left = k.left[1:]
	}
	return k.left[0] != key
}

// makeKeys makes a spare key for each step, because each step can let the endpoint fail once.
func (x *execution) makeKeys() {
	for k, m := range x.messages.All {
		keys := &clientKeys{left: []string{m.ID}}
		for n := 1; n <= len(x.Plan.Steps) && x.suite.http.finalFailures != nil; n++ {
			keys.left = append(keys.left, x.messages.SpareID(k+1, n))
		}
		x.clientKeys = append(x.clientKeys, keys)
	}
}

func (d *delivery) keys() *clientKeys {
	if d.reusesKey() {
		return d.execution.clientKeys[0]
	}
	return d.execution.clientKeys[d.parts[0].message-1]
}

// keyReuse is a second request that differs from the first one in one part.
type keyReuse struct {
	part       string
	difference config.Difference
	// The paths of the two requests, each with its query. The user and the method are those of the second one.
	firstPath, otherPath, otherUser, otherMethod string
}

const (
	usualPath   = "/payments"
	usualUser   = "user1"
	usualMethod = http.MethodPost
)

func allReuses() []keyReuse {
	return []keyReuse{
		{"body", config.OtherBody, usualPath, usualPath, usualUser, usualMethod},
		{"route", config.OtherRoute, usualPath, "/refunds", usualUser, usualMethod},
		{"path parameter", config.OtherRoute, "/payments/1/refunds", "/payments/2/refunds", usualUser, usualMethod},
		{"query", config.OtherRoute, usualPath + "?order=1", usualPath + "?order=2", usualUser, usualMethod},
		{"method", config.OtherRoute, usualPath, usualPath, usualUser, http.MethodPatch},
		{"user", config.OtherUser, usualPath, usualPath, "user2", usualMethod},
	}
}

// In the plan of a reuse, the name of each key says which request it stands for.
const (
	firstRequest   = "first"
	otherRequest   = "other"
	controlRequest = "control" // the other request under a key of its own
)

func (r keyReuse) planWith(steps string) *plan.Plan {
	p := planOf(steps)
	roles := []string{firstRequest, otherRequest, controlRequest}
	for k := range p.Keys {
		p.Keys[k] = model.Key{Consumer: "another " + r.part, ID: roles[k]}
	}
	return p
}

// reuseIn returns the role of a message in a plan. It is empty if the plan is not about a reuse.
func reuseIn(p *plan.Plan, message int) (r keyReuse, role string) {
	key := p.Keys[message-1]
	for _, r := range allReuses() {
		if key.Consumer == "another "+r.part {
			return r, key.ID
		}
	}
	return keyReuse{}, ""
}

func (x *execution) reusesKey(message int) bool {
	if !x.suite.http.isMiddleware.Load() {
		return false
	}
	_, role := reuseIn(x.Plan, message)
	return role == otherRequest
}

func (d *delivery) reusesKey() bool { return d.execution.reusesKey(d.parts[0].message) }

func (d *delivery) content(m adapters.Message) requestContent {
	x := d.execution
	r, role := reuseIn(x.Plan, d.parts[0].message)
	switch {
	case role == "":
		return requestContent{usualMethod, usualPath, usualUser, string(m.Body)}
	case role == firstRequest:
		return requestContent{usualMethod, r.firstPath, usualUser, string(m.Body)}
	case r.difference != config.OtherBody:
		return requestContent{r.otherMethod, r.otherPath, r.otherUser, string(x.messages.All[0].Body)}
	case x.suite.Config.MessageBody != nil:
		return requestContent{r.otherMethod, r.otherPath, r.otherUser, string(m.Body)}
	}
	return requestContent{r.otherMethod, r.otherPath, r.otherUser, strings.Replace(string(m.Body), `"amount": 1`, `"amount": 2`, 1)}
}

// learnReuses tries each reuse, and says in one line what has happened.
func (s *suite) learnReuses(ctx context.Context) error {
	var results []string
	parts := map[string][]string{} // by result
	for _, r := range allReuses() {
		result, err := s.tryReusedKey(ctx, r)
		if err != nil {
			return err
		}
		results = playscenes.AppendNew(results, result)
		parts[result] = append(parts[result], r.part)
	}
	var sentences []string
	for _, result := range results {
		sentences = append(sentences, fmt.Sprintf("another %s %s", playscenes.List(parts[result], "or"), result))
	}
	s.Observe(s.Note(note.Choice, "under one key, "+strings.Join(sentences, "; ")))
	return nil
}

// tryReusedKey returns what has become of the other request.
func (s *suite) tryReusedKey(ctx context.Context, r keyReuse) (result string, err error) {
	p := r.planWith("w1 deliver k1; w1 deliver k3; w1 deliver k2")
	err = s.execute(ctx, p, s.quickly().forPurpose(probing), func(_ context.Context, x *execution) error {
		other := x.exchangeOf(2)
		whyNot := r.whyNotTried(x.exchangeOf(1), x.exchangeOf(3), other)
		if whyNot == "" {
			s.http.reuses = append(s.http.reuses, r)
			result = s.http.describeReuse(other)
			return nil
		}
		result = "was not tried, because " + whyNot
		if r.otherMethod == usualMethod { // a route with one method has no other request to confuse
			s.askAboutReuse(r, whyNot)
		}
		return nil
	})
	return result, err
}

func (s *suite) askAboutReuse(r keyReuse, whyNotTried string) {
	demand := fmt.Sprintf("one key with another %s, because %s", r.part, whyNotTried)
	kind := note.ReuseNotTried
	if r.difference == config.OtherUser {
		kind = note.UsersAlike
		demand += `. Can one user get the response of another? The kit sends "Bearer user1" and "Bearer user2" in the header Authorization, ` +
			"so let the edit function turn them into two valid users. If all callers may see each other's responses, add scenarios.OneUser()"
	}
	s.UnmetIf(s.Config.KeepsApart(r.difference), kind, demand)
}

// exchangeOf returns that of a message's first delivery. It is empty if there is none.
func (x *execution) exchangeOf(message int) *exchange {
	for _, d := range x.begunDeliveries() {
		if d.delivers(message) {
			return d.lastExchange()
		}
	}
	return &exchange{}
}

func (r keyReuse) whyNotTried(first, control, other *exchange) string {
	switch {
	case !first.hasRun.Load():
		return fmt.Sprintf("%s gets %d", r.firstPath, first.response.status)
	case !control.hasRun.Load() && control.response.status == http.StatusNotFound:
		return r.otherPath + " gets 404"
	case !control.hasRun.Load():
		return fmt.Sprintf("it gets %d under a new key, too", control.response.status)
	case other.request == first.request && !other.hasRun.Load(): // otherwise they differ in their context
		return "the test makes both requests equal"
	}
	return ""
}

func (h *httpDesign) describeReuse(other *exchange) string {
	switch {
	case other.hasRun.Load():
		return "runs"
	case other.response.hasReceipt():
		return "gets the first response"
	case other.response.isSuccess() || other.response.isLike(h.pattern):
		return fmt.Sprint("counts as a duplicate, with ", other.response.status)
	}
	return fmt.Sprint("is refused with ", other.response.status)
}
