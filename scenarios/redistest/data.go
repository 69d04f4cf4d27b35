package redistest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/effectonce/effectonce/adapters"
	"github.com/effectonce/effectonce/scenarios/internal/database/ageing"
)

// A script begins with one of three ways to find the test's keys. Lists are flat, with a fixed number of strings for each entry.
const (
	isOwn = `
if KEYS[1] ~= '' and redis.call('EXISTS', KEYS[1]) == 0 then return redis.error_reply('ERR the database was flushed, so it may belong to another test') end
local keys = {}`
	// On a private server they are all keys but the mark of the borrowed database, which is the script's key.
	allKeys = isOwn + `
for _, key in ipairs(redis.call('KEYS', '*')) do
	if key ~= KEYS[1] then keys[#keys + 1] = key end
end`
	// someKeys is allKeys for the script's further keys.
	someKeys = isOwn + `
for i = 2, #KEYS do
	if KEYS[i] ~= KEYS[1] then keys[#keys + 1] = KEYS[i] end
end`
	// On an existing server the guard knows them.
	guardedKeys = `local keys = redis.owned()`

	// The prelude tries HPTTL, because Valkey reports Redis 7.2.4 whatever it can do. If the command is known but forbidden, the
	// script fails, because it would miss TTLs.
	prelude = `
local out = {}
local function add(...) for _, s in ipairs({...}) do out[#out + 1] = s end end
local knowsHPTTL
local function hasFieldTTLs(hash)
	if knowsHPTTL == nil then
		local refusal = redis.pcall('HPTTL', hash, 'FIELDS', 1, '').err or ''
		knowsHPTTL = not string.find(string.lower(refusal), 'unknown .*command')
	end
	return knowsHPTTL
end
local function expiringFields(key)
	local all = {}
	if knowsHPTTL == false or redis.call('TYPE', key).ok ~= 'hash' or not hasFieldTTLs(key) then return all end
	local flat = redis.call('HGETALL', key)
	for i = 1, #flat, 2 do
		local ttl = redis.call('HPTTL', key, 'FIELDS', 1, flat[i])[1]
		if ttl >= 0 then all[#all + 1] = {name = flat[i], value = flat[i + 1], ttl = ttl} end
	end
	return all
end
local function expireField(key, name, ttl) redis.call('HPEXPIRE', key, string.format('%d', math.max(ttl, 0)), 'FIELDS', 1, name) end
`
	// saveScript returns key, TTL, value, and the fields with a TTL. A dump has only the moment at which such a field ends.
	saveScript = prelude + `
for _, key in ipairs(keys) do
	local ttl = redis.call('PTTL', key)
	local fields = expiringFields(key)
	local dump = ttl ~= 0 and redis.call('DUMP', key)
	if dump then add(key, string.format('%d', math.max(ttl, 0)), dump, #fields > 0 and cmsgpack.pack(fields) or '') end
end
return out`
	restoreScript = prelude + `
for _, key in ipairs(keys) do redis.call('DEL', key) end
for i = 1, #ARGV, 4 do
	local key, ttl, dump, fields = unpack(ARGV, i, i + 3)
	redis.call('RESTORE', key, ttl, dump)
	for _, field in ipairs(fields ~= '' and cmsgpack.unpack(fields) or {}) do
		redis.call('HSET', key, field.name, field.value)
		expireField(key, field.name, field.ttl)
	end
end
return 0`
	// expireScript shortens the TTLs, also those of fields. It returns type, key, field and value of everything that may hold a time.
	// It spares a pending entry that is deleted from its stream, because XCLAIM would drop it.
	expireScript = prelude + `
for _, key in ipairs(keys) do
	local ttl = redis.call('PTTL', key)
	if ttl >= 0 then redis.call('PEXPIRE', key, string.format('%d', ttl - ARGV[1])) end
	for _, field in ipairs(expiringFields(key)) do expireField(key, field.name, field.ttl - ARGV[1]) end
	local kind, fields = redis.call('TYPE', key).ok, {}
	if kind == 'string' then fields = {'', redis.call('GET', key)}
	elseif kind == 'hash' then fields = redis.call('HGETALL', key)
	elseif kind == 'zset' then fields = redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') end
	for _, group in ipairs(kind == 'stream' and redis.call('XINFO', 'GROUPS', key) or {}) do
		for _, pending in ipairs(redis.call('XPENDING', key, group[2], '-', '+', 100000)) do
			if #redis.call('XRANGE', key, pending[1], pending[1]) > 0 then
				redis.call('XCLAIM', key, group[2], pending[2], 0, pending[1], 'IDLE', string.format('%d', pending[3] + ARGV[1]), 'JUSTID')
			end
		end
	end
	for i = 1, #fields, 2 do
		local value = fields[i + 1]
		if kind == 'zset' and string.find(value, 'e+', 1, true) then value = string.format('%.0f', value) end
		if string.find(value, '%d%d%d%d') then add(kind, key, fields[i], value) end
	end
end
return out`
	// namesScript returns the name of each key, with the entries whose times ageing does not move.
	namesScript = prelude + `
for _, key in ipairs(keys) do
	local kind, entries = redis.call('TYPE', key).ok, {}
	if kind == 'set' then entries = redis.call('SMEMBERS', key)
	elseif kind == 'list' then entries = redis.call('LRANGE', key, 0, -1) end
	add(key, table.concat(entries, ' '))
end
return out`
	// sizeScript returns each collection that does not expire, with its number of entries, and then the number of such keys.
	sizeScript = prelude + `
local lasting, lengths = 0, {hash = 'HLEN', set = 'SCARD', zset = 'ZCARD', list = 'LLEN', stream = 'XLEN'}
for _, key in ipairs(keys) do
	if redis.call('PTTL', key) == -1 then
		local length = lengths[redis.call('TYPE', key).ok]
		local expiring = #expiringFields(key)
		local entries = length and redis.call(length, key) - expiring
		if entries then add(key, tostring(entries)) end
		if expiring == 0 or entries > 0 then lasting = lasting + 1 end
	end
end
add('keys without a TTL', tostring(lasting))
return out`
	// rewriteScript gets type, key, field, old and new value. It spares what a worker has changed meanwhile.
	// HSET removes the TTL of its field.
	rewriteScript = prelude + `
for i = 1, #ARGV, 5 do
	local kind, key, field, old, new = unpack(ARGV, i, i + 4)
	if kind == 'string' and redis.pcall('GET', key) == old then redis.call('SETRANGE', key, 0, new)
	elseif kind == 'hash' and redis.pcall('HGET', key, field) == old then
		local ttl = hasFieldTTLs(key) and redis.call('HPTTL', key, 'FIELDS', 1, field)[1] or -1
		redis.call('HSET', key, field, new)
		if ttl ~= -1 then expireField(key, field, ttl) end
	elseif kind == 'zset' and tonumber(redis.pcall('ZSCORE', key, field)) == tonumber(old) then redis.call('ZADD', key, new, field) end
end
return 0`
)

// savedWidth is the number of strings that saveScript returns for a key.
const savedWidth = 4

// keys are those of a test in one logical database.
type keys struct {
	*redis.Client
	isGuarded bool
	mark      string // see [redisserver.Borrowed]; empty: the database is not borrowed, or behind a guard

	isNarrowed bool // to the next ones
	only       []string
}

// onKeys runs a script that works on all of them.
func (k keys) onKeys(ctx context.Context, script string, arguments ...any) *redis.Cmd {
	if k.isGuarded {
		return k.Eval(ctx, guardedKeys+script, nil, arguments...)
	}
	if k.isNarrowed {
		return k.Eval(ctx, someKeys+script, append([]string{k.mark}, k.only...), arguments...)
	}
	return k.Eval(ctx, allKeys+script, []string{k.mark}, arguments...)
}

func (k keys) save(ctx context.Context) ([]string, error) {
	saved, err := k.onKeys(ctx, saveScript).StringSlice()
	return saved, failed("save the data", err)
}

func (k keys) restore(ctx context.Context, saved []string) error {
	return failed("restore the data", k.onKeys(ctx, restoreScript, saved).Err())
}

// failed names what failed. Missing rights become [errors.ErrUnsupported].
func failed(what string, err error) error {
	if err == nil {
		return nil
	}
	for _, refusal := range []string{"NOPERM", "ACL failure", "can't run this command", "Unknown Redis command", "Unknown command called"} {
		if strings.Contains(err.Error(), refusal) {
			return fmt.Errorf("redistest: %s: %w: %w", what, err, errors.ErrUnsupported)
		}
	}
	return fmt.Errorf("redistest: %s: %w", what, err)
}

func (d *databases) age(ctx context.Context, name string, by time.Duration) error {
	db, err := d.borrowed(name)
	if err != nil {
		return err
	}
	shared, err := db.inOthers(func(o *other) error { return o.age(ctx, d.times, by) })
	if shared != nil {
		return fmt.Errorf("redistest: %s: %w", sharing(shared), errors.ErrUnsupported)
	}
	own := db.keys
	own.only, own.isNarrowed = db.written.Load().list(ctx)
	return errors.Join(err, own.age(ctx, d.times, by))
}

func (k keys) age(ctx context.Context, times ageing.Text, by time.Duration) error {
	values, err := k.onKeys(ctx, expireScript, max(by, 0).Milliseconds()).StringSlice()
	var changes []string
	for entry := range slices.Chunk(values, 4) {
		kind, field, value := entry[0], entry[2], entry[3]
		if kind == "hash" && ageing.IsIdentifier(field) || !ageing.RulesOf(ctx).MovesValue(entry[1], field, value) {
			continue
		}
		if aged := times.Age(value, by); aged != value {
			changes = append(append(changes, entry...), aged)
		}
	}
	if changes != nil {
		err = k.Eval(ctx, rewriteScript, nil, changes).Err()
	}
	return failed("age the data", err)
}

// table has no rows for a name of another server's table.
func (d *databases) table(ctx context.Context, namespace, name string) (adapters.Rows, error) {
	db, err := d.borrowed(namespace)
	if err != nil || name != "" {
		return adapters.Rows{}, nil
	}
	var found []string
	read := func(k keys) error {
		names, err := k.onKeys(ctx, namesScript).StringSlice()
		found = append(found, names...)
		return err
	}
	_, err = db.inOthers(func(o *other) error { return read(o.keys) })
	err = errors.Join(err, read(db.keys))
	return adapters.Rows{Columns: []string{"the names of keys in Redis", "the entries of sets and lists in Redis"}, Values: slices.Collect(slices.Chunk(found, 2))}, failed("read the keys", err)
}

func (d *databases) remember(ctx context.Context, name string) (intact func(context.Context) (bool, error), err error) {
	db, err := d.borrowed(name)
	if err != nil {
		return nil, err
	}
	own, err := db.remember(ctx)
	checks := []func(context.Context) (bool, error){own}
	_, ofOthers := db.inOthers(func(o *other) error {
		intact, err := o.remember(ctx)
		checks = append(checks, intact)
		return err
	})
	return func(ctx context.Context) (bool, error) {
		for _, intact := range checks {
			if is, err := intact(ctx); !is {
				return false, err
			}
		}
		return true, nil
	}, errors.Join(err, ofOthers)
}

func (k keys) remember(ctx context.Context) (intact func(context.Context) (bool, error), err error) {
	began := time.Now()
	saved, err := k.onKeys(ctx, saveScript).StringSlice()
	return func(ctx context.Context) (bool, error) {
		for entry := range slices.Chunk(saved, savedWidth) {
			value, err := k.Dump(ctx, entry[0]).Result()
			if err != nil && err != redis.Nil {
				return false, failed("read the data", err)
			}
			ttl, _ := strconv.ParseInt(entry[1], 10, 64) // the script has written it
			if mayBeOver := ttl > 0 && time.Since(began).Milliseconds() >= ttl; value != entry[2] && !mayBeOver {
				return false, nil
			}
		}
		return true, nil
	}, failed("read the data", err)
}

func (d *databases) size(ctx context.Context, name string) (map[string]int, error) {
	db, err := d.borrowed(name)
	if err != nil {
		return nil, err
	}
	found, err := db.onKeys(ctx, sizeScript).StringSlice()
	sizes := map[string]int{}
	for entry := range slices.Chunk(found, 2) {
		sizes[entry[0]], _ = strconv.Atoi(entry[1]) // the script has written it
	}
	return sizes, failed("count the entries", err)
}

func (d *databases) save(ctx context.Context, name string) (restore func(context.Context) error, err error) {
	db, err := d.borrowed(name)
	if err != nil {
		return nil, err
	}
	saved, err := db.save(ctx)
	_, ofOthers := db.inOthers(func(o *other) error { return o.keep(ctx) })
	if err = errors.Join(err, ofOthers); err != nil {
		return nil, err
	}
	w, byName := db.follow(ctx, saved), map[string][]string{}
	db.written.Swap(w).close()
	for entry := range slices.Chunk(saved, savedWidth) {
		byName[entry[0]] = entry
	}
	return func(ctx context.Context) error {
		isDone, err := db.restoreWritten(ctx, w, byName)
		if !isDone {
			err = db.restore(ctx, saved)
		}
		return errors.Join(err, db.restoreOthers(ctx))
	}, nil
}
