package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/effectonce/effectonce/chaos/broker"
	"github.com/effectonce/effectonce/chaos/proxy"
)

// Deprecated: Use the names on the right.
type (
	Delivery    = broker.Delivery
	Settings    = broker.Settings
	Disturbance = proxy.NetworkFault
	Extent      = proxy.Extent
	Network     = proxy.Kind
	Options     = proxy.Options
	Outcome     = proxy.Outcome
	Protocol    = proxy.Protocol
)

// Deprecated: Use the names on the right.
const (
	NotAtAll      = proxy.ForwardedNothing
	Partly        = proxy.ForwardedPart
	Wholly        = proxy.ForwardedAll
	Latency       = proxy.Latency
	Bandwidth     = proxy.Bandwidth
	Slicer        = proxy.Slicer
	Reset         = proxy.Reset
	BlackholeUp   = proxy.BlackholeUp
	BlackholeDown = proxy.BlackholeDown
	SlowClose     = proxy.SlowClose
	Down          = proxy.Down
	Partition     = proxy.Partition
	Unknown       = proxy.Unknown
	Untouched     = proxy.NotReached
	NotExecuted   = proxy.NotExecuted
	Executed      = proxy.Executed
	Closed        = proxy.Closed
	Detected      = proxy.AutoDetect
	Redis         = proxy.Redis
	Postgres      = proxy.Postgres
	QuietTime     = proxy.UnknownProtocol
)

// Deprecated: Use the names on the right.
var (
	ErrArmed     = proxy.ErrArmed
	ErrDisturbed = proxy.ErrNetworkBroken
)

// Deprecated: Use [proxy.NetworkKinds].
func Networks() []Network {
	return proxy.NetworkKinds()
}

// Deprecated: Use [proxy.Kind].
type Kind int

// Deprecated: Use the same names in package proxy.
const (
	RequestLost Kind = iota + 1
	ReplyLost
	HalfRequest
	HalfReply
	ConnectionCut
	BatchCut
)

// Deprecated: Use [proxy.RequestKinds].
func Kinds() []Kind {
	return []Kind{RequestLost, ReplyLost, HalfRequest, HalfReply, ConnectionCut, BatchCut}
}

// proxyKinds is indexed by Kind.
func proxyKinds() []proxy.Kind {
	return []proxy.Kind{
		"", proxy.RequestLost, proxy.ReplyLost, proxy.HalfRequest, proxy.HalfReply, proxy.ConnectionCut, proxy.BatchCut,
	}
}

// String returns the name that histories and reports use.
func (k Kind) String() string {
	if k < RequestLost || k > BatchCut {
		return fmt.Sprintf("kind %d", int(k))
	}
	return string(proxyKinds()[k])
}

// Deprecated: Use [proxy.Fault].
type Fault struct {
	Kind    Kind
	Request int
}

// Deprecated: Use [proxy.Proxy].
type Proxy struct{ *proxy.Proxy }

// Deprecated: Use [proxy.Open].
func NewProxy(name, upstream string) (*Proxy, error) {
	return Open(Options{Name: name, Upstream: upstream})
}

// Deprecated: Use [proxy.Open].
func Open(o Options) (*Proxy, error) {
	p, err := proxy.Open(o)
	return unlessFailed(&Proxy{p}, err)
}

// Arm is [proxy.Proxy.Arm].
func (p *Proxy) Arm(f Fault) (*Armed, error) {
	a, err := p.Proxy.Arm(proxy.Fault{Kind: proxy.Kind(f.Kind.String()), Request: f.Request})
	return unlessFailed(&Armed{a}, err)
}

// Disturb is [proxy.Proxy.BreakNetwork].
func (p *Proxy) Disturb(d Disturbance) (*Disturbed, error) {
	n, err := p.BreakNetwork(d)
	return unlessFailed(&Disturbed{n}, err)
}

// Hold is [proxy.Proxy.Hold].
func (p *Proxy) Hold(request int) (*Held, error) {
	h, err := p.Proxy.Hold(request)
	return unlessFailed(&Held{h}, err)
}

// HangUp is [proxy.Proxy.Disconnect].
func (p *Proxy) HangUp() { p.Disconnect() }

// Trouble is [proxy.Proxy.ConnectError].
func (p *Proxy) Trouble() error { return p.ConnectError() }

// Deprecated: Use [proxy.HeldRequest].
type Held struct{ *proxy.HeldRequest }

// Go is [proxy.HeldRequest.Release].
func (h *Held) Go() { h.Release() }

// Deprecated: Use [proxy.ArmedFault].
type Armed struct{ *proxy.ArmedFault }

// State is [proxy.ArmedFault.State].
func (a *Armed) State() State { return stateOf(a.ArmedFault.State()) }

// Disarm is [proxy.ArmedFault.Disarm].
func (a *Armed) Disarm() State { return stateOf(a.ArmedFault.Disarm()) }

// Deprecated: Use [proxy.State].
type State struct {
	Kind            Kind
	Reached, Fired  bool
	Request, Answer string
	Connection      int
	Backend         uint32
	Protocol        Protocol
	Forwarded       Extent

	ForwardedAt, FiredAt, ReplySeen, Ended time.Time

	original proxy.State
}

func stateOf(s proxy.State) State {
	return State{
		Kind:        Kind(slices.Index(proxyKinds(), s.Kind)),
		Reached:     s.Reached,
		Fired:       s.Fired,
		Request:     s.Request,
		Answer:      s.Answer,
		Connection:  s.Connection,
		Backend:     s.Backend,
		Protocol:    s.Protocol,
		Forwarded:   s.Forwarded,
		ForwardedAt: s.ForwardedAt,
		FiredAt:     s.FiredAt,
		ReplySeen:   s.ReplySeen,
		Ended:       s.Ended,
		original:    s,
	}
}

// proxyState converts s back. The caller may have changed the exported fields, so they override the original.
func (s State) proxyState() proxy.State {
	state := s.original
	state.Kind = proxy.Kind(s.Kind.String())
	state.Reached = s.Reached
	state.Fired = s.Fired
	state.Request = s.Request
	state.Answer = s.Answer
	state.Connection = s.Connection
	state.Backend = s.Backend
	state.Protocol = s.Protocol
	state.Forwarded = s.Forwarded
	state.ForwardedAt = s.ForwardedAt
	state.FiredAt = s.FiredAt
	state.ReplySeen = s.ReplySeen
	state.Ended = s.Ended
	return state
}

// Outcome is [proxy.State.Outcome].
func (s State) Outcome() Outcome { return s.proxyState().Outcome() }

func (s State) String() string { return s.proxyState().String() }

// Deprecated: Use [proxy.BrokenNetwork].
type Disturbed struct{ network *proxy.BrokenNetwork }

// State is [proxy.BrokenNetwork.State].
func (d *Disturbed) State() NetworkState { return networkStateOf(d.network.State()) }

// Heal is [proxy.BrokenNetwork.Heal].
func (d *Disturbed) Heal() NetworkState { return networkStateOf(d.network.Heal()) }

// Deprecated: Use [proxy.NetworkState], and its method Fired for Bitten.
type NetworkState struct {
	Kind                        Network
	Pieces, Ends, Dials, Bitten int
}

func networkStateOf(s proxy.NetworkState) NetworkState {
	return NetworkState{Kind: s.Kind, Pieces: s.Pieces, Ends: s.Ends, Dials: s.Dials, Bitten: s.Fired()}
}

func (s NetworkState) String() string {
	return proxy.NetworkState{Kind: s.Kind, Pieces: s.Pieces, Ends: s.Ends, Dials: s.Dials}.String()
}

// Deprecated: Use [broker.Broker].
type Broker struct{ *broker.Broker }

// Deprecated: Use [broker.New].
func NewBroker(s Settings) (*Broker, error) {
	b, err := broker.New(s)
	return unlessFailed(&Broker{b}, err)
}

// Deprecated: Use [broker.Counts], and its field Scheduled for Recalled.
type BrokerCounts struct {
	Published, Delivered, Redelivered, Acked, AcksLost, AcksRefused, Nacked, TimedOut, Bursts, Recalled, Dead, Replayed int
}

// Counts is [broker.Broker.Counts].
func (b *Broker) Counts() BrokerCounts {
	c := b.Broker.Counts()
	return BrokerCounts{
		Published:   c.Published,
		Delivered:   c.Delivered,
		Redelivered: c.Redelivered,
		Acked:       c.Acked,
		AcksLost:    c.AcksLost,
		AcksRefused: c.AcksRefused,
		Nacked:      c.Nacked,
		TimedOut:    c.TimedOut,
		Bursts:      c.Bursts,
		Recalled:    c.Scheduled,
		Dead:        c.Dead,
		Replayed:    c.Replayed,
	}
}

func unlessFailed[T any](v *T, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	return v, nil
}
