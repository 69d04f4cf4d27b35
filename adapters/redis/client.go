package redis

import (
	"cmp"
	"context"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"net"

	goredis "github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/internal/connstring"
	"github.com/effectonce/effectonce/adapters/internal/redisoptions"
	"github.com/effectonce/effectonce/model"
)

// This file has the parts that any dedup store on Redis needs: a client without retries, commands that are sent once,
// and the classification of errors. [Drop], [Settled] and [Control] also work for your own store, if its keys start
// with [Prefix] and its client has the namespace as its name.

// NewClient returns a client with the settings that a dedup store needs: no retries, deadlines of contexts honoured,
// and the namespace as the client name. The caller must close it. NewClient does not connect yet, and ignores
// Options.Partitions. If the server blocks CLIENT, use [Open], or clear ClientName in the client's options before its first command.
func NewClient(url string, o Options) (*goredis.Client, error) {
	settings, err := settingsFor(url, o)
	if err != nil {
		return nil, fmt.Errorf("redis: client: %w", err)
	}
	settings.ClientName = o.Namespace
	return goredis.NewClient(settings), nil
}

// WarmOrClose finishes the opening of a store that has its own client. It calls Warm. If that fails, or if err is not nil,
// it closes the client and returns the error.
func WarmOrClose[S interface{ Warm(context.Context) error }](ctx context.Context, client *goredis.Client, s S, err error) (S, error) {
	if err == nil {
		err = s.Warm(ctx)
	}
	if err != nil {
		var none S
		return none, errors.Join(err, client.Close())
	}
	return s, nil
}

// CheckClient returns an error if the client is unsafe for a dedup store: it retries ([ErrRetries]), it reads from
// replicas, or it is neither a single-server nor a cluster client.
func CheckClient(client goredis.UniversalClient) error {
	retries := 0
	switch c := client.(type) {
	case *goredis.Client:
		retries = c.Options().MaxRetries
	case *goredis.ClusterClient:
		if c.Options().ReadOnly {
			return errors.New("the cluster client reads from replicas, which lag behind: unset ReadOnly, RouteByLatency and RouteRandomly")
		}
		retries = c.Options().MaxRetries
	default:
		return fmt.Errorf("%T is neither *redis.Client nor *redis.ClusterClient, so its retries cannot be checked", client)
	}
	if retries > 0 {
		return ErrRetries
	}
	return nil
}

// Prefix returns the text with which all keys of a namespace start, and no key of another namespace. A namespace has 1
// to 128 characters: letters, digits and ._-:/@+=,#
func Prefix(namespace string) (string, error) {
	if err := checkNamespace(namespace); err != nil {
		return "", fmt.Errorf("redis: %w", err)
	}
	return namespacePrefix(namespace), nil
}

// Outcome says whether an error proves that the call changed nothing. Besides the errors of [model.OutcomeOf] it knows
// those of Redis and its driver. Set it as the Outcome of a harness.
func Outcome(err error) model.Outcome {
	if err != nil && neverSent(err) {
		return model.NotApplied
	}
	return model.OutcomeOf(err)
}

// Script is a Lua script. It is sent by its hash (EVALSHA).
type Script struct{ source, sha string }

// NewScript returns the Script with this source code.
func NewScript(source string) Script {
	sum := sha1.Sum([]byte(source))
	return Script{source: source, sha: hex.EncodeToString(sum[:])}
}

// Load sends the source code to the server, on a cluster to every node. Without it the first Run needs a second
// request.
func (s Script) Load(ctx context.Context, client goredis.UniversalClient) error {
	return client.ScriptLoad(ctx, s.source).Err()
}

// Run sends one EVALSHA. If the server does not know the script, for example after a restart, Run sends the source
// code. This is no retry, because the server has run nothing yet.
func (s Script) Run(ctx context.Context, client goredis.UniversalClient, keys []string, args ...string) (any, error) {
	reply, err := eval(ctx, client, "evalsha", s.sha, keys, args)
	if err != nil && goredis.HasErrorPrefix(err, "NOSCRIPT") {
		return eval(ctx, client, "eval", s.source, keys, args)
	}
	return reply, err
}

func eval(ctx context.Context, client goredis.UniversalClient, name, body string, keys, args []string) (any, error) {
	words := make([]any, 0, 3+len(keys)+len(args))
	words = append(words, name, body, len(keys))
	for _, k := range keys {
		words = append(words, k)
	}
	for _, a := range args {
		words = append(words, a)
	}
	const firstKey = 3
	return Send(ctx, client, firstKey, words...)
}

// Send sends one command, and never retries it. firstKey is the index of the first key in words, from which a cluster
// client finds the node. If the reply is nil, the error is [goredis.Nil]. The client must pass [CheckClient].
func Send(ctx context.Context, client goredis.UniversalClient, firstKey int8, words ...any) (any, error) {
	cmd := goredis.NewCmd(ctx, words...)
	cmd.SetFirstKeyPos(firstKey)
	attempts, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	err := client.Process(attempts, once{cmd, stop})
	stopped := attempts.Err() != nil && ctx.Err() == nil
	if stopped && errors.Is(err, context.Canceled) {
		err = context.Cause(attempts)
	}
	if err != nil {
		reloadSlotsAfter(ctx, client, err)
		return nil, err
	}
	return cmd.Val(), nil
}

// once is a command that the driver never sends twice. MaxRetries is not enough for a cluster client: while it follows
// redirections, it also retries after a lost reply, unless the command has NoRetry.
type once struct {
	*goredis.Cmd
	stop context.CancelCauseFunc
}

func (once) NoRetry() bool { return true }

// SetErr gets the error of each attempt. Older versions of go-redis ignore NoRetry, but they stop when the context ends.
func (o once) SetErr(err error) {
	o.Cmd.SetErr(err)
	if err != nil && !neverSent(err) {
		o.stop(err)
	}
}

// settingsFor never quotes the URL in an error, because an invalid URL can contain a part of the password.
func settingsFor(url string, o Options) (*goredis.Options, error) {
	url = connstring.Trim(url)
	settings, err := goredis.ParseURL(url)
	if err != nil || connstring.CheckRedis(url) != nil {
		return nil, errors.New("invalid URL: want redis://user:password@host:port/db, with special characters of the " +
			"password written as %XX (the URL is not shown, because it may contain a password)")
	}
	if settings.MaxRetries > 0 {
		return nil, ErrRetries
	}
	if o.Addr != "" {
		if _, _, err := net.SplitHostPort(o.Addr); err != nil {
			return nil, fmt.Errorf("option Addr: %w", err)
		}
		settings.Network, settings.Addr = "tcp", o.Addr
	}
	if o.PoolSize < 0 {
		return nil, fmt.Errorf("option PoolSize %d is negative", o.PoolSize)
	}
	settings.MaxRetries = -1
	settings.ContextTimeoutEnabled = true
	settings.ClientName = "" // the driver would give up each connection whose name is refused
	if o.Namespace != "" {
		settings.OnConnect = nameIfAllowed(o.Namespace)
	}
	if o.PoolSize > 0 {
		settings.PoolSize = o.PoolSize
	}
	if settings.PoolSize <= 0 {
		settings.PoolSize = defaultPoolSize
	}
	settings.DialTimeout = cmp.Or(settings.DialTimeout, ioTimeout)
	settings.ReadTimeout = cmp.Or(settings.ReadTimeout, ioTimeout)
	settings.Dialer = deferred(goredis.NewDialer(settings))
	// The store has one small pipeline and no push messages, so it needs no second pool and only a short handshake.
	redisoptions.OnePool(settings)
	settings.Protocol = 2
	settings.DisableIdentity = true
	return settings, nil
}

// nameIfAllowed names each new connection. Managed servers and proxies often block CLIENT, and only [Settled] needs the
// name. A refusal that can hit any command, such as BUSY, stays an error, because Settled would miss that connection.
func nameIfAllowed(name string) func(context.Context, *goredis.Conn) error {
	return func(ctx context.Context, conn *goredis.Conn) error {
		err := conn.ClientSetName(ctx, name).Err()
		isBlocked := isReply(err) && !neverSent(err)
		if isBlocked {
			return nil
		}
		return err
	}
}
