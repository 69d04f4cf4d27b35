package callsite

import "slices"

// Callers are lines such as "billing/charge.go:17". Each one is in the function that has called the one before.
type Callers []string

// Sent is a request with its callers.
type Sent struct {
	Text    string
	Callers Callers
}

// Requests are those of one run, by their index in its log.
type Requests map[int]Sent

// Add notes a request, unless it has no callers.
func (r *Requests) Add(index int, s Sent) {
	if len(s.Callers) == 0 {
		return
	}
	if *r == nil {
		*r = Requests{}
	}
	(*r)[index] = s
}

// Lines returns one line for each request. That is the innermost one, unless a helper sends different requests from there. Then
// it is the first line that tells them apart.
func (r Requests) Lines() map[int]string {
	var distinct []Sent
	for _, sent := range r {
		if !slices.ContainsFunc(distinct, sent.equals) {
			distinct = append(distinct, sent)
		}
	}
	lines := map[int]string{}
	for i, sent := range r {
		lines[i] = sent.Callers[sent.sharedCallers(distinct)]
	}
	return lines
}

func (s Sent) equals(other Sent) bool {
	return s.Text == other.Text && slices.Equal(s.Callers, other.Callers)
}

// sharedCallers counts the inner callers that a request shares with a different one.
func (s Sent) sharedCallers(others []Sent) (most int) {
	for _, other := range others {
		shared := 0
		for shared < min(len(s.Callers), len(other.Callers)) && s.Callers[shared] == other.Callers[shared] {
			shared++
		}
		if shared < len(s.Callers) && s.Text != other.Text {
			most = max(most, shared)
		}
	}
	return most
}
