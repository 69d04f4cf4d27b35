package redisserver

//lint:file-ignore SA1019 the oldest go-redis that the kit supports has no other iterator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters/backend/internal/server"
	"github.com/effectonce/effectonce/adapters/internal/redisoptions"
)

// A handler chooses its own keys, so only a logical database can tell them from other keys. A namespace borrows one that is empty
// and that no client has selected, and marks it with a key. The mark holds the time of the run's last heartbeat, and the names of
// the database's keys at that time.
const (
	borrowedPrefix = "effectonce:borrowed:"

	// findLast sets last to the highest number that the user may select. INFO would tell it, but a managed Redis may forbid that.
	findLast = `
local last = 0
while last < 255 and not redis.pcall('SELECT', last + 1).err do last = last + 1 end`

	lastDatabaseScript = findLast + `
return last`

	// borrowScript gets the name of the mark and the output of CLIENT LIST, which shows the selected databases. It
	// prefers high numbers, because programs prefer low ones.
	borrowScript = findLast + `
for db = last, 1, -1 do
	redis.call('SELECT', db)
	if redis.call('DBSIZE') == 0 and not string.find(ARGV[2], ' db=' .. db .. ' ', 1, true) then
		redis.call('SET', ARGV[1], cmsgpack.pack(redis.call('TIME')[1], {}))
		return db
	end
end
return redis.error_reply('ERR no other logical database is empty and unused')`

	// renewScript is the heartbeat. It never creates a mark that is gone.
	renewScript = `redis.call('SET', KEYS[1], cmsgpack.pack(redis.call('TIME')[1], redis.call('KEYS', '*')), 'XX') return 0`

	// returnScript deletes all keys, if the database still has its mark.
	returnScript = `
if redis.call('EXISTS', KEYS[1]) == 1 then
	for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('DEL', key) end
end
return 0`

	// cleanupScript deletes the keys of a killed process. It gets the mark, and the seconds for which the process may
	// have outlived its last heartbeat.
	//
	// A key that was used after that stays, because another program may have moved in. Redis shares one object among
	// equal small numbers, and so one idle time. Such a key is deleted if the mark lists it.
	cleanupScript = `
local mark, known, removed = redis.call('GET', KEYS[1]), {}, 0
if not mark then return 0 end
local seen, keys = cmsgpack.unpack(mark)
for _, key in ipairs(keys) do known[key] = true end
local silent = redis.call('TIME')[1] - seen - ARGV[1]
redis.call('DEL', KEYS[1])
for _, key in ipairs(redis.call('KEYS', '*')) do
	local idle = redis.pcall('OBJECT', 'IDLETIME', key)
	local left = known[key]
	if type(idle) == 'number' and redis.call('OBJECT', 'REFCOUNT', key) == 1 then left = idle >= silent end
	if left then removed = removed + redis.call('DEL', key) end
end
return removed`
)

// Borrowed is a logical database in which all keys belong to one namespace.
type Borrowed struct {
	*redis.Client
	Mark string // the one key that is the kit's own

	stop    context.CancelFunc
	stopped chan struct{}
}

// Borrow finds a logical database for a namespace. The error is [errors.ErrUnsupported] if the server has none to spare.
func Borrow(ctx context.Context, url, namespace string) (*Borrowed, error) {
	home, err := singleConnectionClient(url)
	if err != nil {
		return nil, err
	}
	defer home.Close()
	b := &Borrowed{Mark: borrowedPrefix + namespace, stopped: make(chan struct{})}
	number, err := markFreeDatabase(ctx, home, b.Mark)
	if _, refused := errors.AsType[redis.Error](err); refused {
		return nil, fmt.Errorf("%w: %w", err, errors.ErrUnsupported)
	}
	if err != nil {
		return nil, err
	}
	b.Client = clientFor(home, number)
	ctx, b.stop = context.WithCancel(context.WithoutCancel(ctx))
	go b.renew(ctx)
	return b, nil
}

// markFreeDatabase returns the number of the database that it has marked.
func markFreeDatabase(ctx context.Context, home *redis.Client, mark string) (int, error) {
	clients, err := home.ClientList(ctx).Result()
	if err != nil {
		return 0, err
	}
	return home.Eval(ctx, borrowScript, nil, mark, clients).Int()
}

// clientFor returns a client for another logical database of the same server.
func clientFor(c *redis.Client, database int) *redis.Client {
	o := c.Options()
	other := &redis.Options{
		Addr: o.Addr, Username: o.Username, Password: o.Password, TLSConfig: o.TLSConfig, DB: database,
		Protocol: 2, MaxRetries: -1, ContextTimeoutEnabled: true,
	}
	redisoptions.DialOnce(other)
	return redis.NewClient(other)
}

func (b *Borrowed) renew(ctx context.Context) {
	defer close(b.stopped)
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(server.RenewEvery):
			if checkListening(ctx, b.Options().Addr) == nil { // go-redis would log a failed dial
				b.Eval(ctx, renewScript, []string{b.Mark}) // after an error the next attempt connects again
			}
		}
	}
}

// Return empties the database, if it still has its mark, and closes the client.
func (b *Borrowed) Return(ctx context.Context) error {
	b.stop()
	<-b.stopped
	return errors.Join(b.Eval(ctx, returnScript, []string{b.Mark}).Err(), b.Close())
}

// returnDatabases cleans the databases that a killed process has borrowed, and returns the number of deleted keys.
func returnDatabases(ctx context.Context, home *redis.Client, owner string) (removed int, err error) {
	last, err := home.Eval(ctx, lastDatabaseScript, nil).Int()
	if _, refused := errors.AsType[redis.Error](err); refused {
		return 0, nil // the server has refused borrowScript, too
	}
	for number := 1; number <= last && err == nil; number++ {
		var n int
		n, err = returnDatabase(ctx, clientFor(home, number), owner)
		removed += n
	}
	return removed, err
}

// returnDatabase cleans one database if it has a mark of the owner, and closes the client.
func returnDatabase(ctx context.Context, c *redis.Client, owner string) (removed int, err error) {
	graceSeconds := 3 * server.RenewEvery.Seconds()
	marks := c.Scan(ctx, 0, borrowedPrefix+owner+"*", scanCount).Iterator()
	for marks.Next(ctx) {
		n, cleanupErr := c.Eval(ctx, cleanupScript, []string{marks.Val()}, graceSeconds).Int()
		removed += n
		err = errors.Join(err, cleanupErr)
	}
	return removed, errors.Join(err, marks.Err(), c.Close())
}
