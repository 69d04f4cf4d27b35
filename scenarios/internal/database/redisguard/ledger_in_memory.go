package redisguard

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
)

// inMemory is the ledger for a user who may not keep one on the server. It protects the keys that were there before. It cannot
// look into scripts or notice later changes by other programs, and the keys of a killed run stay.
type inMemory struct {
	commands map[string]*redis.CommandInfo

	mu      sync.Mutex
	written map[int]map[string]bool // by database
}

func newInMemory(ctx context.Context, home *redis.Client) (*inMemory, error) {
	commands, err := home.Command(ctx).Result()
	if err != nil {
		return nil, fmt.Errorf("the kit cannot tell writes from reads, so it cannot protect the server's keys; "+
			"allow its user the command COMMAND: %w", err)
	}
	return &inMemory{commands: commands, written: map[int]map[string]bool{}}, nil
}

func (l *inMemory) join(context.Context, *redis.Client) error { return nil }

func (l *inMemory) settle(context.Context, *redis.Client, []string) ([]note, error) { return nil, nil }

func (l *inMemory) admit(ctx context.Context, db *redis.Client, commands []Command) (admissions []admission, notes []note, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	written := l.written[db.Options().DB]
	if written == nil {
		written = map[string]bool{}
		l.written[db.Options().DB] = written
	}
	for _, c := range commands {
		keys, allowed := l.keysWrittenBy(ctx, db, c)
		if !allowed {
			notes = append(notes, note{refused, c.Word(0)})
		}
		for _, key := range keys {
			if written[key] || !allowed {
				continue
			}
			n, err := db.Exists(ctx, key).Result()
			if err != nil && !isKeyDenied(err) {
				return nil, nil, err
			}
			if n != 0 {
				allowed = false
				notes = append(notes, note{foreign, key})
			} else if err == nil { // if the key is denied, the server refuses the command, too
				written[key] = true
			}
		}
		admissions = append(admissions, admission{admitted: allowed})
	}
	return admissions, notes, nil
}

// isKeyDenied reports whether the user's ACL excludes a key. Servers word that in two ways.
func isKeyDenied(err error) bool {
	return redis.HasErrorPrefix(err, "NOPERM this user has no permissions to access") ||
		redis.HasErrorPrefix(err, "NOPERM No permissions to access")
}

// keysWrittenBy counts each key that a script declares. allowed is false if the command changes more than keys of this database.
func (l *inMemory) keysWrittenBy(ctx context.Context, db *redis.Client, c Command) (keys []string, allowed bool) {
	name := c.Word(0)
	info := l.commands[strings.ToLower(c[0])]
	switch {
	case info == nil:
		return nil, true
	case slices.Contains([]string{"EVAL", "EVALSHA", "FCALL"}, name) && len(c) >= 3:
		return keysOfScript(c)[1:], true
	case name == "XGROUP" && len(c) >= 3:
		return c[2:3], true
	case slices.Contains(info.Flags, "admin"), reachesBeyondDatabase(c):
		return nil, false
	case !slices.Contains(info.Flags, "write"):
		return nil, true
	case slices.Contains(info.Flags, "movablekeys"):
		words := []any{}
		for _, word := range c {
			words = append(words, word)
		}
		keys = db.CommandGetKeys(ctx, words...).Val()
		return keys, keys != nil
	}
	if info.FirstKeyPos <= 0 {
		return nil, false // a write without keys, such as FLUSHDB
	}
	return keysAtFixedPositions(c, info), true
}

func reachesBeyondDatabase(c Command) bool {
	switch c.Word(0) {
	case "CLIENT", "CONFIG", "ACL", "CLUSTER", "MODULE", "MOVE", "MIGRATE":
		return true
	case "COPY":
		return c.Word(3) == "DB" || c.Word(4) == "DB"
	}
	return false
}

func keysAtFixedPositions(c Command, info *redis.CommandInfo) (keys []string) {
	last := int(info.LastKeyPos)
	if last < 0 { // counted from the end
		last += len(c)
	}
	last = min(last, len(c)-1)
	step := max(int(info.StepCount), 1)
	for i := int(info.FirstKeyPos); i <= last; i += step {
		keys = append(keys, c[i])
	}
	return keys
}

func (l *inMemory) leave(ctx context.Context, db *redis.Client, _ bool) ([]note, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	const keysPerDelete = 500
	written := slices.Collect(maps.Keys(l.written[db.Options().DB]))
	for keys := range slices.Chunk(written, keysPerDelete) {
		if err := db.Del(ctx, keys...).Err(); err != nil {
			return nil, err
		}
	}
	delete(l.written, db.Options().DB)
	return nil, nil
}
