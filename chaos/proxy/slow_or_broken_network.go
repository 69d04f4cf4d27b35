package proxy

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// The faults that make the network bad between one worker and its server. toxicFor says how each is done.
const (
	// Latency delays every piece, in both directions, by NetworkFault.Latency.
	Latency Kind = "latency"
	// Bandwidth limits each direction to NetworkFault.Rate.
	Bandwidth Kind = "bandwidth"
	// Slicer cuts everything into pieces of a few bytes, in both directions.
	Slicer Kind = "slicer"
	// Reset loses the server's next message on each connection. The client gets a reset (RST) instead, although the
	// server got its request. The server sees a normal end of the connection.
	Reset Kind = "reset"
	// BlackholeUp: nothing from the client reaches the server, not even the end of the connection. The other direction
	// works.
	BlackholeUp Kind = "black-hole-up"
	// BlackholeDown: nothing from the server reaches the client, not even the end of the connection. The other direction
	// works.
	BlackholeDown Kind = "black-hole-down"
	// SlowClose delays the end of a connection, in both directions, by NetworkFault.Latency.
	SlowClose Kind = "slow-close"
	// Down ends the current connections and resets every new one before a byte of it is read. The proxy keeps its port
	// open, because another program could take a free port before Heal.
	Down Kind = "down"
	// Partition: nothing passes in either direction, not even the end of a connection. New connections are accepted and
	// stay silent.
	Partition Kind = "partition"
)

// NetworkKinds lists the faults that make the network bad.
func NetworkKinds() []Kind {
	return []Kind{Latency, Bandwidth, Slicer, Reset, BlackholeUp, BlackholeDown, SlowClose, Down, Partition}
}

// NetworkFault makes the network bad in the same way for all connections of a proxy. It makes no random choice.
type NetworkFault struct {
	Kind Kind
	// Latency is the delay in whole milliseconds, only for Latency and SlowClose.
	Latency time.Duration
	// Rate is in bytes per second, a multiple of 1000, only for Bandwidth.
	Rate int64
}

// String is the fault as reports show it.
func (f NetworkFault) String() string {
	switch {
	case f.Latency != 0:
		return fmt.Sprintf("%s %v", f.Kind, f.Latency)
	case f.Rate != 0:
		return fmt.Sprintf("%s %d B/s", f.Kind, f.Rate)
	}
	return string(f.Kind)
}

// The toxics count in these units. They would round anything smaller down to zero.
const (
	latencyUnit = time.Millisecond
	rateUnit    = 1000 // bytes per second
)

func (f NetworkFault) validate() error {
	delays, limits := f.Kind == Latency || f.Kind == SlowClose, f.Kind == Bandwidth
	switch {
	case !slices.Contains(NetworkKinds(), f.Kind):
		return fmt.Errorf("%q is not one of %q", f.Kind, NetworkKinds())
	case delays && (f.Latency <= 0 || f.Latency%latencyUnit != 0):
		return fmt.Errorf("latency %v is not a positive number of milliseconds", f.Latency)
	case !delays && f.Latency != 0:
		return fmt.Errorf("%s takes no latency, but got %v", f.Kind, f.Latency)
	case limits && (f.Rate <= 0 || f.Rate%rateUnit != 0):
		return fmt.Errorf("rate %d is not a positive multiple of %d bytes per second", f.Rate, rateUnit)
	case !limits && f.Rate != 0:
		return fmt.Errorf("%s takes no rate, but got %d", f.Kind, f.Rate)
	}
	return nil
}

// blocks reports whether nothing passes in a direction, not even the end of a connection.
func (f NetworkFault) blocks(up bool) bool {
	return f.Kind == Partition || f.Kind == BlackholeUp && up || f.Kind == BlackholeDown && !up
}

// noticeable is the delay from which on a limited rate counts as a change.
const noticeable = time.Millisecond

// changes reports whether a piece of this size passes differently than on a good network.
func (f NetworkFault) changes(size int, up bool) bool {
	switch f.Kind {
	case Latency:
		return true
	case Bandwidth:
		return time.Duration(size)*time.Second/time.Duration(f.Rate) >= noticeable
	case Slicer:
		return size > sliceSize
	case Reset:
		return false // counted once per connection instead
	}
	return f.blocks(up)
}

// ErrNetworkBroken means that another network fault is active already.
var ErrNetworkBroken = errors.New("another network fault is active already")

// BrokenNetwork is an active network fault. Its methods may be called from several goroutines.
type BrokenNetwork struct {
	proxy  *Proxy
	fault  NetworkFault
	healed bool
	hits   int
	state  NetworkState

	awaitsRequest bool // see [Proxy.BreakNetworkAtRequest]
}

// NetworkState counts what a network fault has changed so far.
//
// Bytes pass the faults of [Proxy.Arm] first and the network fault after that. So [State.Forwarded] says that a request
// was forwarded although the network fault may still hold it, or may have swallowed it.
type NetworkState struct {
	Kind   Kind
	Pieces int // delayed, slowed, cut up or swallowed
	Ends   int // of connections: delayed, swallowed or caused
	Dials  int // refused
}

// Fired is how often the fault has changed something. Zero: the fault proves nothing.
func (s NetworkState) Fired() int { return s.Pieces + s.Ends + s.Dials }

// String is the state as reports show it.
func (s NetworkState) String() string {
	return fmt.Sprintf("%s: changed %d pieces, %d ends of connections, %d dials", s.Kind, s.Pieces, s.Ends, s.Dials)
}

// BreakNetwork makes the network of a proxy bad until Heal, for current and for new connections. Only one network fault
// can be active at a time.
func (p *Proxy) BreakNetwork(f NetworkFault) (*BrokenNetwork, error) {
	return p.breakNetwork(f, false)
}

// BreakNetworkAtRequest is like BreakNetwork, but each connection stays good until its next request. So the fault also hits the
// requests of a client that always begins with a login, a ping or a setting. Down begins at once.
func (p *Proxy) BreakNetworkAtRequest(f NetworkFault) (*BrokenNetwork, error) {
	return p.breakNetwork(f, f.Kind != Down)
}

func (p *Proxy) breakNetwork(f NetworkFault, awaitsRequest bool) (*BrokenNetwork, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := f.validate()
	switch {
	case err != nil:
	case p.cut:
		err = net.ErrClosed
	case p.network != nil:
		err = ErrNetworkBroken
	}
	if err != nil {
		return nil, fmt.Errorf("proxy %s: break the network: %w", p.name, err)
	}
	n := &BrokenNetwork{proxy: p, fault: f, state: NetworkState{Kind: f.Kind}, awaitsRequest: awaitsRequest}
	p.network = n
	if f.Kind == Down {
		for c := range p.connections {
			n.hit(c, false)
		}
		n.state.Ends = p.disconnect()
		return n, nil
	}
	if !awaitsRequest {
		for c := range p.connections {
			c.breakNetwork()
		}
	}
	return n, nil
}

// Heal ends the network fault and returns what it changed. Every further call returns the same.
//
// Heal first ends the worker's connections and drops everything that the fault still held: none of it reaches the server
// later. New connections work normally. The server may still be busy with what it got before; see [Proxy.Unanswered].
func (n *BrokenNetwork) Heal() NetworkState {
	p := n.proxy
	p.mu.Lock()
	var killed []*connection
	if !n.healed {
		n.healed = true
		p.network = nil
		killed = p.killConnections()
	}
	state := n.state
	p.mu.Unlock()
	for _, c := range killed {
		c.stopWriting()
	}
	return state
}

// State returns what the fault has changed so far.
func (n *BrokenNetwork) State() NetworkState {
	n.proxy.mu.Lock()
	defer n.proxy.mu.Unlock()
	return n.state
}

// Hits returns the traffic in flight that the fault has changed: requests or their replies, each once, and the dials that
// Down has refused. Unlike [NetworkState.Fired], it leaves out logins, pings and the ends of idle connections.
func (n *BrokenNetwork) Hits() int {
	n.proxy.mu.Lock()
	defer n.proxy.mu.Unlock()
	return n.hits + n.state.Dials
}

// count adds one to a counter of the state. After Heal it counts nothing, because then Heal made the change.
func (n *BrokenNetwork) count(counter *int, c *connection, ofBytes bool) {
	n.proxy.mu.Lock()
	defer n.proxy.mu.Unlock()
	if !n.healed {
		*counter++
		n.hit(c, ofBytes)
	}
}

// hit notes a change to the bytes or to the end of a connection. The end matters only to a client without its reply. The
// caller holds p.mu.
func (n *BrokenNetwork) hit(c *connection, ofBytes bool) {
	if c.unhit && (ofBytes || c.counted || c.fault != nil && c.fault.state.Fired) {
		c.unhit = false
		n.hits++
	}
}
