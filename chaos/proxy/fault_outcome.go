package proxy

import (
	"fmt"
	"time"
)

// Extent is how much of a request the server got.
type Extent int

const (
	ForwardedNothing Extent = iota
	ForwardedPart           // too little to execute anything, a part of a batch, or a request that is still coming
	ForwardedAll
)

func (e Extent) String() string { return [...]string{"nothing", "a part", "all"}[e] }

// State is what the proxy knows about a fault and its request.
type State struct {
	Kind Kind
	// Reached: the request has come. A fault that was disarmed before that has changed nothing.
	Reached bool
	// Request names the request without its arguments: "set", "evalsha and 2 more", "query: COMMIT", "execute: INSERT".
	Request string
	// Answer is what the server answered, if that is more than data: a Postgres command tag ("COMMIT"), the number of rows
	// that MySQL changed, or "error" and its code. It is set together with ReplySeen.
	Answer string
	// Connection is the number of the connection, from 1.
	Connection int
	// Backend is the process number that a Postgres server gave this connection. Zero for other servers.
	Backend uint32
	// Protocol says how the request was found. With UnknownProtocol, the proxy sees when the reply begins, but not when
	// it ends, and it cannot know what half a request does.
	Protocol Protocol

	// Forwarded is how much of the request the server got.
	Forwarded Extent
	// Fired: the fault did its damage. A later Disarm does not change this.
	Fired bool
	// ReplySeen is when the reply was complete (with UnknownProtocol: when it began). Everything that the server did for
	// the request happened before. Zero: not yet.
	ReplySeen time.Time
	// Ended is when the server ended the connection. After that the request cannot take effect any more. Zero: not yet.
	Ended time.Time
}

// Outcome says whether the server executed a request.
type Outcome int

const (
	// Unknown: the server may have executed it, or may still execute it.
	Unknown Outcome = iota
	// NotReached: the request never came, so the proxy knows nothing about the call.
	NotReached
	// NotExecuted: the server did not get the whole request, and never will.
	NotExecuted
	// Executed: the server executed it before ReplySeen. The result may be a refusal; see Answer.
	Executed
	// Closed: the server executed it before Ended, or never will.
	Closed
)

func (o Outcome) String() string {
	return [...]string{"unknown", "not reached", "not executed", "executed", "closed"}[o]
}

// Outcome derives the outcome of the request from its state.
func (s State) Outcome() Outcome {
	protocolKnown := s.Protocol != UnknownProtocol
	switch {
	case !s.Reached:
		return NotReached
	case s.Fired && (s.Forwarded == ForwardedNothing || protocolKnown && s.Forwarded == ForwardedPart && s.Kind == HalfRequest):
		return NotExecuted
	case protocolKnown && !s.ReplySeen.IsZero():
		return Executed
	case !s.Ended.IsZero():
		return Closed
	}
	return Unknown
}

// String describes the request for a report, for example "query: COMMIT on connection 1: the server got all of it, and
// answered COMMIT".
func (s State) String() string {
	if !s.Reached {
		return "the request never came"
	}
	text := fmt.Sprintf("%s on connection %d: the server got %v of it", s.Request, s.Connection, s.Forwarded)
	switch {
	case !s.ReplySeen.IsZero() && s.Answer != "":
		text += ", and answered " + s.Answer
	case !s.ReplySeen.IsZero():
		text += ", and answered"
	case !s.Ended.IsZero():
		text += ", and ended the connection without an answer"
	}
	return text
}
