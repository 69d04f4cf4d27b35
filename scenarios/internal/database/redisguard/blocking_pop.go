package redisguard

import (
	"bufio"
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

// A pop that blocks on a missing key would get what a real producer pushes there. So in a database that others use, the guard does
// the waiting, and the ledger sees the key before the pop does.

const (
	pollInterval    = 5 * time.Millisecond
	shortestTimeout = "0.002" // seconds
)

// wait is a command that blocks until it can take something.
type wait struct {
	seconds float64 // 0: for ever
	atOnce  Command // the same command without the waiting
	isReady func(context.Context, *redis.Client) (bool, error)
}

// waitOf returns nil for other commands, and for a timeout that the server refuses.
func waitOf(c Command) *wait {
	if c.Word(0) == "XREADGROUP" {
		return waitOfGroup(c)
	}
	c = slices.Clone(c)
	keys, timeout := blockingPop(c)
	if keys == nil {
		return nil
	}
	seconds, err := strconv.ParseFloat(*timeout, 64)
	if err != nil || seconds < 0 {
		return nil
	}
	*timeout = shortestTimeout
	return &wait{seconds: seconds, atOnce: c, isReady: func(ctx context.Context, db *redis.Client) (bool, error) {
		existing, err := db.Exists(ctx, keys...).Result()
		return existing > 0, err
	}}
}

// blockingPop returns the keys on which a command waits, and the word with its timeout. keys is nil for other commands.
func blockingPop(c Command) (keys []string, timeout *string) {
	last := len(c) - 1
	if last < 2 {
		return nil, nil
	}
	switch c.Word(0) {
	case "BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX":
		return c[1:last], &c[last]
	case "BLMOVE", "BRPOPLPUSH":
		return c[1:2], &c[last]
	case "BLMPOP", "BZMPOP":
		// These commands declare their keys as EVAL does: a number, and then that many keys.
		if keys := keysOfScript(c)[1:]; len(keys) > 0 {
			return keys, &c[1]
		}
	}
	return nil, nil
}

// needsGuardToWait reports whether the guard waits in place of a blocking command. It does not in a borrowed database, which has
// no real producer, in a transaction, where nothing blocks, or if it cannot count the replies.
func (c *connection) needsGuardToWait() bool {
	c.guard.mu.Lock()
	borrowed := c.guard.isBorrowed(c.db)
	c.guard.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	return !borrowed && !c.inMulti && !c.uncounted
}

// pop forwards the command once it is ready, or its time is over. It returns an error if the client has left.
func (c *connection) pop(ctx context.Context, in *bufio.Reader, w *wait) error {
	c.hasPopped.Store(true)
	began := time.Now()
	for {
		timedOut := w.seconds > 0 && time.Since(began).Seconds() >= w.seconds
		sent, err := c.tryPop(ctx, w, timedOut)
		if sent || err != nil {
			return err
		}
		if err := c.pause(in); err != nil {
			return err
		}
	}
}

// tryPop lets one connection at a time take an element, so that no other one gets an empty reply before its time.
func (c *connection) tryPop(ctx context.Context, w *wait, timedOut bool) (sent bool, err error) {
	g := c.guard
	g.poppingMu.Lock()
	defer g.poppingMu.Unlock()
	var isReady bool
	err = g.joinAndUse(ctx, c.db, func(db *redis.Client) (_ []note, err error) {
		isReady, err = w.isReady(ctx, db)
		return nil, err
	})
	if err != nil {
		return false, err
	}
	if !isReady && !timedOut {
		return false, nil
	}
	if err := c.forward(ctx, []Command{w.atOnce}); err != nil {
		return true, err
	}
	c.awaitReplies()
	return true, nil
}

// pause waits for pollInterval. It does so by reading ahead, which returns an error if the client leaves.
func (c *connection) pause(in *bufio.Reader) error {
	_ = c.client.SetReadDeadline(time.Now().Add(pollInterval))
	defer c.client.SetReadDeadline(time.Time{})
	_, err := in.Peek(in.Buffered() + 1)
	switch {
	case errors.Is(err, bufio.ErrBufferFull): // Peek has not waited
		time.Sleep(pollInterval)
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil
	}
	return err
}
