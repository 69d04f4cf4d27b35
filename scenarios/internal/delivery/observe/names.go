package observe

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/checker"
	"github.com/effectonce/effectonce/scenarios/internal/engine/note"
)

// Names gives an effect the same name in each message. It learns from clean deliveries, and says what they have left open.
type Names struct {
	mu        sync.Mutex
	isSettled bool // deliveries may be disturbed from now on
	calls     []call
	patterns  []pattern
	alike     []string // patterns that fit two effects of one message
	logins    []string
}

// call is a kind of request that a provider has got as an effect.
type call struct {
	to             *Provider
	name           string
	keyed, keyless bool // a request came with a key; one came without, and the test does not expect that
	namesSomebody  bool // a request had an id of its plan
	keyHasToday    bool
}

// pattern is a name in words, some of which are generatedWord.
type pattern []string

const generatedWord = string(randomWord)

var words = regexp.MustCompile(`[^/ ?&=:,]+|.`)

// looksGenerated spares the words of a route, so that two effects do not get one name.
func looksGenerated(word string) bool {
	return len(word) >= 16 || strings.ContainsAny(word, "0123456789")
}

func (p pattern) fits(name string) bool {
	return slices.EqualFunc(p, words.FindAllString(name, -1), func(want, word string) bool {
		return want == word || (want == generatedWord && looksGenerated(word))
	})
}

func (p pattern) String() string { return strings.Join(p, "") }

// Of returns a name without its generated words.
func (n *Names) Of(name string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.general(name)
}

func (n *Names) general(name string) string {
	if at := slices.IndexFunc(n.patterns, func(p pattern) bool { return p.fits(name) }); at >= 0 {
		return n.patterns[at].String()
	}
	return name
}

// Compare finds the generated words in the names of two clean deliveries.
func (n *Names) Compare(a, b []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range Without(a, b) {
		p := closestPattern(name, Without(b, a))
		if p == nil || n.general(name) != name {
			continue // no pattern fits, or a known one does
		}
		fitting := len(a) - len(slices.DeleteFunc(slices.Clone(a), p.fits))
		if fitting > 1 {
			n.alike = append(n.alike, p.String())
		} else {
			n.patterns = append(n.patterns, p)
		}
	}
}

// closestPattern returns the pattern with the fewest generated words that fits a name and one of the others; nil: there is none.
func closestPattern(name string, others []string) (best pattern) {
	for _, other := range others {
		p := pattern(words.FindAllString(name, -1))
		for i, word := range words.FindAllString(other, len(p)) {
			if word != p[i] && looksGenerated(p[i]) {
				p[i] = generatedWord
			}
		}
		if p.fits(other) && (best == nil || strings.Count(p.String(), generatedWord) < strings.Count(best.String(), generatedWord)) {
			best = p
		}
	}
	return best
}

// All is [Names.Of] for a list.
func (n *Names) All(names []string) (general []string) {
	for _, name := range names {
		general = append(general, n.Of(name))
	}
	return general
}

// Without returns the names that the second list lacks.
func Without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// Settle ends the learning. It gets the effects that only a first message had, and those of them that each process had. A request
// of the second kind is a login, and so is one of the first kind that names no message and no customer.
func (n *Names) Settle(firstOnly, perProcess []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isSettled = true
	n.logins = slices.DeleteFunc(firstOnly, func(name string) bool {
		return !slices.ContainsFunc(n.calls, func(c call) bool {
			return n.general(c.name) == name && (!c.namesSomebody || slices.Contains(perProcess, name))
		})
	})
}

// Classify sets the name of a request's effect, whose ids the caller has replaced.
//
// Two providers may have the same path. Those are two effects if a clean delivery calls both. Otherwise one is the other's fallback.
func (n *Names) Classify(r *Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r.Effect = n.general(r.Effect)
	if r.Effect == "" || slices.Contains(n.logins, r.Effect) {
		r.Effect = ""
		return
	}
	known, earlierProviders := n.findCall(r)
	if known == nil && !n.isSettled {
		n.calls = append(n.calls, call{to: r.To, name: r.Effect})
		known = &n.calls[len(n.calls)-1]
	}
	lacksKey := r.To.HonoursKeys && r.Key == "" && !r.NeedsNoKey
	if known != nil {
		known.record(r, lacksKey)
	}
	r.lacksKey = lacksKey && !n.getsKeys(r.To)
	if known != nil && earlierProviders > 0 && !r.To.NamesEffects {
		r.Effect += fmt.Sprintf(" at provider %d", earlierProviders+1)
	}
}

// findCall returns the call with a request's name and provider; nil: there is none. It also counts the calls before that
// one which have the same name at another provider.
func (n *Names) findCall(r *Request) (found *call, earlierProviders int) {
	for i, c := range n.calls {
		if n.general(c.name) != r.Effect {
			continue
		}
		if c.to == r.To {
			return &n.calls[i], earlierProviders
		}
		earlierProviders++
	}
	return nil, earlierProviders
}

// record adds what one more request shows about the call.
func (c *call) record(r *Request, lacksKey bool) {
	if r.Key != "" {
		c.keyed = true
	}
	if lacksKey {
		c.keyless = true
	}
	if r.NamesSomebody {
		c.namesSomebody = true
	}
	if !c.keyHasToday {
		c.keyHasToday = hasToday(r.Key)
	}
}

func hasToday(text string) bool {
	var dates []string
	for _, now := range []time.Time{time.Now(), time.Now().UTC()} {
		dates = append(dates, now.Format(time.DateOnly), now.Format("20060102"))
	}
	return len(timesIn(text)) > 0 || slices.ContainsFunc(dates, func(date string) bool { return strings.Contains(text, date) })
}

func (n *Names) getsKeys(p *Provider) bool {
	return slices.ContainsFunc(n.calls, func(c call) bool { return c.to == p && c.keyed })
}

// Doubts lists what the test has to classify before its pass is complete. sample is a message of the test.
func (n *Names) Doubts(sample adapters.Message) (all []checker.Note) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range n.logins {
		doubt := fmt.Sprintf(`only a first message makes the request %q, so the kit took it for a login, and not for an effect. If that is right, let Provider.Effect return "" for it`, name)
		all = append(all, note.New(note.Login, doubt))
	}
	for _, name := range n.alike {
		doubt := fmt.Sprintf("a message has several effects like %q, so the kit cannot tell whether one is lost or doubled; name each with Provider.Effect or m.Named", name)
		all = append(all, note.New(note.AlikeEffects, doubt))
	}
	for _, c := range n.calls {
		if c.keyHasToday && !hasToday(sample.ID+" "+string(sample.Body)) {
			doubt := fmt.Sprintf("the idempotency key of %q has a time that is not in the message, so a later repeat may get another key; derive it from the message alone", n.general(c.name))
			all = append(all, note.New(note.TimeInKey, doubt))
		}
		if name := n.general(c.name); c.keyless && n.getsKeys(c.to) && !slices.Contains(n.logins, name) {
			doubt := fmt.Sprintf("the effect %q has no idempotency key, although its provider gets others, and the kit forgave its repeats. Send a key, or say with Provider.Keyless that there is none", name)
			all = append(all, note.New(note.MissingKey, doubt))
		}
	}
	return all
}
