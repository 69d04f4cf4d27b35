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

// inMemory is the ledger for a user who may not keep one on the server. It protects the keys that were there before. It sees neither
// into scripts nor what others do later, and the keys of a killed run stay.
type inMemory struct {
	commands map[string]*redis.CommandInfo

	mu      sync.Mutex
	written map[int]map[string]bool // by database
}

func newInMemory(ctx context.Context, home *redis.Client) (*inMemory, error) {
	commands, err := home.Command(ctx).Result()
	if err != nil {
		return nil, fmt.Errorf("the kit cannot tell writes from reads, so it cannot protect the server's keys; allow its user the command COMMAND: %w", err)
	}
	return &inMemory{commands: commands, written: map[int]map[string]bool{}}, nil
}

func (l *inMemory) join(context.Context, *redis.Client) error { return nil }

func (l *inMemory) settle(context.Context, *redis.Client, []string) ([]note, error) { return nil, nil }

func (l *inMemory) admit(ctx context.Context, db *redis.Client, commands []Command) (all []admission, notes []note, err error) {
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
			if err != nil && !redis.HasErrorPrefix(err, "NOPERM this user has no permissions to access") && !redis.HasErrorPrefix(err, "NOPERM No permissions to access") {
				return nil, nil, err
			}
			if allowed = n == 0; !allowed {
				notes = append(notes, note{foreign, key})
			} else if err == nil { // else the server refuses the command, too
				written[key] = true
			}
		}
		all = append(all, admission{admitted: allowed})
	}
	return all, notes, nil
}

// keysWrittenBy counts each key that a script declares. allowed is false if the command changes more than keys of this database.
func (l *inMemory) keysWrittenBy(ctx context.Context, db *redis.Client, c Command) (keys []string, allowed bool) {
	name, info := c.Word(0), l.commands[strings.ToLower(c[0])]
	switch {
	case info == nil:
		return nil, true
	case slices.Contains([]string{"EVAL", "EVALSHA", "FCALL"}, name) && len(c) >= 3:
		return keysOfScript(c)[1:], true
	case name == "XGROUP" && len(c) >= 3:
		return c[2:3], true
	case slices.Contains(info.Flags, "admin"), slices.Contains([]string{"CLIENT", "CONFIG", "ACL", "CLUSTER", "MODULE", "MOVE", "MIGRATE"}, name),
		name == "COPY" && (c.Word(3) == "DB" || c.Word(4) == "DB"):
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
	last := int(info.LastKeyPos)
	if last < 0 {
		last += len(c)
	}
	for i := int(info.FirstKeyPos); i > 0 && i <= min(last, len(c)-1); i += max(int(info.StepCount), 1) {
		keys = append(keys, c[i])
	}
	return keys, info.FirstKeyPos > 0
}

func (l *inMemory) leave(ctx context.Context, db *redis.Client, _ bool) ([]note, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for keys := range slices.Chunk(slices.Collect(maps.Keys(l.written[db.Options().DB])), 500) {
		if err := db.Del(ctx, keys...).Err(); err != nil {
			return nil, err
		}
	}
	delete(l.written, db.Options().DB)
	return nil, nil
}
