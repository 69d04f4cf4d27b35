package instance

import "github.com/effectonce/effectonce/chaos/proxy"

// Origin says which process of an instance has sent a request. They all share its proxy.
type Origin int

const (
	// UnknownOrigin is for an instance without a [Portless] process, and for a system that does not tell.
	UnknownOrigin Origin = iota
	// Portless is a process that takes no requests, such as a job worker, or one of its descendants.
	Portless
	// NotPortless is any other process, such as the web process.
	NotPortless
)

// originOf asks the portless processes whether the connection is theirs. It caches a definite answer for each connection.
func (h *Host) originOf(r *proxy.Request) Origin {
	if known, found := h.origins.Load(r.Connection); found {
		return known.(Origin)
	}
	origin := UnknownOrigin
	for _, p := range h.portless() {
		if seen := p.Origin(r.Ports()); seen != UnknownOrigin && origin != Portless {
			origin = seen
		}
	}
	if origin != UnknownOrigin {
		h.origins.Store(r.Connection, origin)
	}
	return origin
}
