package observe

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Names gives an effect the same name in each message. It learns from clean deliveries, and says what they have left open.
type Names struct {
	mu         sync.Mutex
	isSettled  bool // deliveries may be disturbed from now on
	calls      []call
	patterns   []pattern
	alike      []string // patterns that fit two effects of one message
	perProcess []string
}

// call is a kind of request that a provider has got as an effect.
type call struct {
	to             *Provider
	name           string
	keyed, keyless bool // a request came with a key; one came without, and the test does not expect that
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
		return want == word || want == generatedWord && looksGenerated(word)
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
	for _, one := range Without(a, b) {
		for _, other := range Without(b, a) {
			p := pattern(words.FindAllString(one, -1))
			for i, word := range words.FindAllString(other, len(p)) {
				if word != p[i] && looksGenerated(p[i]) {
					p[i] = generatedWord
				}
			}
			switch {
			case !p.fits(other) || n.general(one) != one:
			case len(slices.DeleteFunc(slices.Clone(a), p.fits)) < len(a)-1:
				n.alike = append(n.alike, p.String())
			default:
				n.patterns = append(n.patterns, p)
			}
		}
	}
}

// All is [Names.Of] for a list.
func (n *Names) All(names []string) (all []string) {
	for _, name := range names {
		all = append(all, n.Of(name))
	}
	return all
}

// Without returns the names that the second list lacks.
func Without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// Settle ends the learning. perProcess are the names that each process has once, whatever its message is.
func (n *Names) Settle(perProcess []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.isSettled = true
	n.perProcess = slices.DeleteFunc(perProcess, func(name string) bool {
		return !slices.ContainsFunc(n.calls, func(c call) bool { return n.general(c.name) == name })
	})
}

// Classify sets the name of a request's effect, whose ids the caller has replaced.
//
// Two providers may have the same path. Those are two effects if a clean delivery calls both. Otherwise one is the other's fallback.
func (n *Names) Classify(r *Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r.Effect = n.general(r.Effect); r.Effect == "" || slices.Contains(n.perProcess, r.Effect) {
		r.Effect = ""
		return
	}
	own, others := -1, 0
	for i, c := range n.calls {
		switch {
		case n.general(c.name) != r.Effect:
		case c.to == r.To && own < 0:
			own = i
		case own < 0:
			others++
		}
	}
	if own < 0 && !n.isSettled {
		own, n.calls = len(n.calls), append(n.calls, call{to: r.To, name: r.Effect})
	}
	lacksKey := r.To.HonoursKeys && r.Key == "" && !r.NeedsNoKey
	if own >= 0 {
		c := &n.calls[own]
		c.keyed, c.keyless = c.keyed || r.Key != "", c.keyless || lacksKey
	}
	if r.lacksKey = lacksKey && !n.getsKeys(r.To); own >= 0 && others > 0 && !r.To.NamesEffects {
		r.Effect += fmt.Sprintf(" at provider %d", others+1)
	}
}

func (n *Names) getsKeys(p *Provider) bool {
	return slices.ContainsFunc(n.calls, func(c call) bool { return c.to == p && c.keyed })
}

// Doubts lists what the test has to classify before its pass is complete.
func (n *Names) Doubts() (all []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range n.perProcess {
		all = append(all, fmt.Sprintf(`each process makes the request %q once, so the kit took it for a login, and not for an effect. If that is right, let Provider.Effect return "" for it`, name))
	}
	for _, name := range n.alike {
		all = append(all, fmt.Sprintf("a message has several effects like %q, so the kit cannot tell whether one is lost or doubled; name each with Provider.Effect or m.Named", name))
	}
	for _, c := range n.calls {
		if name := n.general(c.name); c.keyless && n.getsKeys(c.to) && !slices.Contains(n.perProcess, name) {
			all = append(all, fmt.Sprintf("the effect %q has no idempotency key, although its provider gets others, and the kit forgave its repeats. Send a key, or say with Provider.Keyless that there is none", name))
		}
	}
	return all
}
