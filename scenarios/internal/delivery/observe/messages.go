package observe

import (
	"bytes"
	"cmp"
	"fmt"
	mathrand "math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/delivery/envelope"
)

// Sender makes up the messages of one test, in the team's own format if the test gives one.
type Sender struct {
	ID   func(n int64) string          // nil: UUIDs
	Body func(adapters.Message) []byte // nil: a payment as JSON
	// Kinds are the events that each plan has about one entity; empty: its messages are alike.
	Kinds []string

	last atomic.Int64
}

// Numbers of ids have ten digits and fit into 32 bits. They lie far below today's Unix time, so that ageing leaves them alone.
const firstNumber, numbers = 1_000_000_000, 400_000_000

// Messages are those of one plan. No other plan has their ids.
type Messages struct {
	All []adapters.Message // as the kit tells them apart; see [Messages.AsSent]
	// Entity is what the events are about; empty: the test has none.
	Entity string

	sender   *Sender
	customer string           // in the default body
	names    []string         // pairs of a text that only this plan has, and its name in every plan
	ids      map[int][]string // by message

	stored []time.Time // see [Data.Rehearse]
}

// New makes the messages of a plan. Three UUIDs differ only in their first or last digit.
func (s *Sender) New(n int) *Messages {
	ms := &Messages{sender: s, customer: uuid.NewV4().String(), ids: map[int][]string{}}
	ms.names = []string{ms.customer, "<customer>"}
	if s.Kinds != nil {
		n = len(s.Kinds)
		ms.Entity = ms.newID(0)
	}
	hasSimilarIDs := n == 3 && s.ID == nil && s.Kinds == nil
	for k := range n {
		id := ms.newID(k + 1)
		if hasSimilarIDs && k > 0 {
			id = similar(ms.All[0].ID, k == 1)
			ms.name(id, k+1)
		}
		ms.All = append(ms.All, ms.make(id, id))
	}
	return ms
}

// IDPlaceholder stands for a new UUID in a pattern of [Messages.UseIDs].
const IDPlaceholder = "{id}"

// UseIDs gives the first messages ids that share one UUID. Each message keeps its own event, by which the kit counts its effects.
func (ms *Messages) UseIDs(patterns []string) {
	if patterns == nil {
		return
	}
	shared := uuid.NewV4().String()
	ms.names = append(ms.names, shared, "<id>")
	for k, pattern := range patterns {
		ms.All[k].ID = strings.ReplaceAll(pattern, IDPlaceholder, shared)
	}
}

// Resend returns a message with a new id for the event of message k, from 1. Call it before the plan runs.
func (ms *Messages) Resend(k int) adapters.Message { return ms.make(ms.newID(k), ms.All[k-1].Event) }

// SpareID returns the nth further id of message k. Logs call it <m1>+n. Call it before the plan runs.
func (ms *Messages) SpareID(k, n int) string {
	known := len(ms.names)
	id := ms.newID(k)
	for label := known + 1; label < len(ms.names); label += 2 {
		ms.names[label] += fmt.Sprint("+", n)
	}
	return id
}

func (ms *Messages) make(id, event string) adapters.Message {
	m := adapters.Message{ID: id, Event: event, Body: fmt.Appendf(nil, `{"customer": %q, "amount": 1}`, ms.customer)}
	if ms.Entity != "" {
		m.Kind = ms.sender.Kinds[len(ms.All)]
		m.Body = fmt.Appendf(nil, `{"id": %q, "kind": %q, "event": %q, "customer": %q, "amount": 1}`, id, m.Kind, ms.Entity, ms.customer)
	}
	if ms.sender.Body != nil {
		m.Body = ms.sender.Body(ms.AsSent(m))
	}
	return m
}

// AsSent returns a message as the team's code gets it.
func (ms *Messages) AsSent(m adapters.Message) adapters.Message {
	m.Event = cmp.Or(ms.Entity, m.Event)
	return m
}

// subjects returns what seeds and watches are about: each message, or the one entity.
func (ms *Messages) subjects() []adapters.Message {
	if ms.Entity == "" {
		return ms.All
	}
	return []adapters.Message{ms.AsSent(ms.All[0])}
}

func (ms *Messages) newID(k int) string {
	s := ms.sender
	if s.ID == nil {
		id := uuid.NewV4().String()
		ms.name(id, k)
		return id
	}
	s.last.CompareAndSwap(0, firstNumber+mathrand.Int64N(numbers))
	n := s.last.Add(1)
	id := s.ID(n)
	ms.name(id, k)
	ms.name(strconv.FormatInt(n, 10), k)
	return id
}

// name registers an id of message k, and its label for [Messages.Anonymous].
func (ms *Messages) name(id string, k int) {
	label := fmt.Sprintf("<m%d>", k)
	if k == 0 { // the entity that all events are about
		label = "<event>"
	}
	ms.ids[k] = append(ms.ids[k], id)
	ms.names = append(ms.names, id, label)
}

// Check refuses a function for ids that cannot tell messages apart.
func (s *Sender) Check() error {
	const minIDLength = 6
	samples := s.New(2).All
	first, second := samples[0].ID, samples[1].ID
	if first == second || len(first) < minIDLength {
		return fmt.Errorf("the function of scenarios.IDs returned %q and %q; put its whole number into each id", first, second)
	}
	return nil
}

// Anonymous replaces the ids in a text by names such as <m1>, so that texts of different plans can be compared.
func (ms *Messages) Anonymous(text string) string {
	for pair := range slices.Chunk(ms.names, 2) {
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return text
}

// Find returns the number of the first message whose event is named in a text; 0: none is.
func (ms *Messages) Find(text []byte) int {
	return 1 + slices.IndexFunc(ms.All, func(m adapters.Message) bool { return bytes.Contains(text, []byte(m.Event)) })
}

// NamedIn returns the numbers of the messages whose ids a request holds, in any usual encoding. The copies of an event
// have one number. If it holds no whole id, the start of a UUID counts, because references have a limited length.
func (ms *Messages) NamedIn(content []byte) (named []int) {
	for k := 1; k <= len(ms.All); k++ {
		if ms.IsNamedIn(k, content) {
			named = append(named, k)
		}
	}
	if named != nil {
		return named
	}
	for k, m := range ms.All {
		start, _, _ := strings.Cut(m.ID, "-")
		if ms.sender.ID == nil && bytes.Contains(bytes.ToLower(content), []byte(start)) {
			named = append(named, k+1)
		}
	}
	return named
}

// IsNamedIn is [Messages.NamedIn] for one message.
func (ms *Messages) IsNamedIn(k int, content []byte) bool {
	return slices.ContainsFunc(ms.ids[k], func(id string) bool {
		forms := append(envelope.Of([]byte(id)), envelope.OnWire(id)...)
		forms = append(forms, []byte(url.QueryEscape(id)), []byte(url.PathEscape(id)), []byte(strings.ToUpper(id)))
		return forms.IsIn(content)
	})
}

// similar returns the id with another first digit, or another last one.
func similar(id string, atEnd bool) string {
	at := 0
	if atEnd {
		at = len(id) - 1
	}
	digits := []byte(id)
	if id[at] == '0' {
		digits[at] = '1'
	} else {
		digits[at] = '0'
	}
	return string(digits)
}
