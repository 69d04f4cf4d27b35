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
	pollEvery     = 5 * time.Millisecond
	shortestBlock = "0.002" // seconds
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
	*timeout = shortestBlock
	return &wait{seconds: seconds, atOnce: c, isReady: func(ctx context.Context, db *redis.Client) (bool, error) {
		existing, err := db.Exists(ctx, keys...).Result()
		return existing > 0, err
	}}
}

// blockingPop returns the keys on which a command waits, and the word with its timeout. keys is nil for other commands.
func blockingPop(c Command) (keys []string, timeout *string) {
	switch name, last := c.Word(0), len(c)-1; {
	case last < 2:
	case name == "BLPOP", name == "BRPOP", name == "BZPOPMIN", name == "BZPOPMAX":
		return c[1:last], &c[last]
	case name == "BLMOVE", name == "BRPOPLPUSH":
		return c[1:2], &c[last]
	case name == "BLMPOP", name == "BZMPOP":
		if keys := keysOfScript(c)[1:]; len(keys) > 0 { // the same form: a number, and then so many keys
			return keys, &c[1]
		}
	}
	return nil, nil
}

// mayMeetOthers is false in a transaction, where nothing blocks.
func (c *connection) mayMeetOthers() bool {
	c.guard.mu.Lock()
	borrowed := c.guard.isBorrowed(c.db)
	c.guard.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	return !borrowed && !c.inMulti && !c.uncounted
}

// pop forwards the command once it is ready, or its time is over. It returns an error if the client has left.
func (c *connection) pop(ctx context.Context, in *bufio.Reader, w *wait) error {
	c.pops.Store(true)
	for began := time.Now(); ; {
		isOver := w.seconds > 0 && time.Since(began).Seconds() >= w.seconds
		if sent, err := c.tryPop(ctx, w, isOver); sent || err != nil {
			return err
		}
		if err := c.pause(in); err != nil {
			return err
		}
	}
}

// tryPop lets one connection at a time take an element, so that no other one gets an empty reply before its time.
func (c *connection) tryPop(ctx context.Context, w *wait, isOver bool) (sent bool, err error) {
	g, isReady := c.guard, false
	g.popping.Lock()
	defer g.popping.Unlock()
	err = g.useJoined(ctx, c.db, func(db *redis.Client) (_ []note, err error) {
		isReady, err = w.isReady(ctx, db)
		return nil, err
	})
	if err != nil || !isReady && !isOver {
		return false, err
	}
	if err = c.forward(ctx, []Command{w.atOnce}); err == nil {
		c.succeeded()
	}
	return true, err
}

// pause notices if the client leaves.
func (c *connection) pause(in *bufio.Reader) error {
	_ = c.client.SetReadDeadline(time.Now().Add(pollEvery))
	defer c.client.SetReadDeadline(time.Time{})
	_, err := in.Peek(in.Buffered() + 1)
	if errors.Is(err, bufio.ErrBufferFull) {
		time.Sleep(pollEvery)
	} else if !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}
