package redis

import (
	"errors"
	"net"
	"slices"
	"strings"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/internal/storeerror"
	"github.com/effectonce/effectonce/model"
)

// ErrRetries means that the client retries commands by itself. If the reply to a Begin is lost, the retry meets the
// claim of the first try and returns "not claimed" to its owner, without an error.
var ErrRetries = errors.New("the client retries commands: after a lost reply, the retried Begin would tell the owner " +
	"that the message is not claimed; set MaxRetries to -1")

// refusals are the errors which prove that a script wrote nothing: the server did not run it, or stopped it before its
// first write.
func refusals() []string {
	return []string{
		"NOSCRIPT", "LOADING", "BUSY", "READONLY", "OOM", "MISCONF", "NOREPLICAS", "MASTERDOWN",
		"CLUSTERDOWN", "MOVED", "ASK", "TRYAGAIN", "CROSSSLOT", "NOAUTH", "WRONGPASS",
	}
}

const errs storeerror.Package = "redis"

// failed names the operation, and marks the error with [model.NoEffect] if it proves that nothing changed.
func failed(op string, err error) error {
	if neverSent(err) {
		return model.NoEffect(errs.Wrap(op, err))
	}
	return errs.Wrap(op, err)
}

// isPoolFull compares texts, because older versions of go-redis export neither ErrPoolTimeout nor ErrPoolExhausted.
func isPoolFull(err error) bool {
	if err == nil {
		return false
	}
	text := err.Error()
	return strings.Contains(text, "redis: connection pool timeout") || strings.Contains(text, "redis: connection pool exhausted")
}

// isReply reports whether the error is an answer of the server.
func isReply(err error) bool {
	_, found := errors.AsType[goredis.Error](err)
	return found
}

// isUnreachable reports whether the driver could not connect, or knew that the node had failed.
func isUnreachable(err error) bool {
	if _, found := errors.AsType[*dialError](err); found { // from a client made by Open
		return true
	}
	if netErr, found := errors.AsType[*net.OpError](err); found && netErr.Op == "dial" { // from a client given to New
		return true
	}
	// Older versions of go-redis lack ErrClusterTopologyUnhealthy.
	return err != nil && strings.Contains(err.Error(), "redis: cluster topology contains a node that is not online")
}

func neverSent(err error) bool {
	if isUnreachable(err) {
		return true
	}
	// The connection pool returns these before it sends the command.
	if isPoolFull(err) || errors.Is(err, goredis.ErrClosed) {
		return true
	}
	return slices.ContainsFunc(refusals(), func(prefix string) bool { return goredis.HasErrorPrefix(err, prefix+" ") })
}
