package redistest

// A script begins with allKeys, someKeys or guardedKeys, which find the test's keys. The lists that a script gets and returns
// are flat, with a fixed number of strings for each entry.
const (
	checkMark = `
if KEYS[1] ~= '' and redis.call('EXISTS', KEYS[1]) == 0 then return redis.error_reply('ERR the database was flushed, so it may belong to another test') end
local keys = {}`
	// On a private server they are all keys but the mark of the borrowed database, which is the script's key.
	allKeys = checkMark + `
for _, key in ipairs(redis.call('KEYS', '*')) do
	if key ~= KEYS[1] then keys[#keys + 1] = key end
end`
	// someKeys is allKeys for the script's further keys.
	someKeys = checkMark + `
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
		if string.find(value, '%d%d%d%d') or string.find(value, '[^ -~]') then add(kind, key, fields[i], value) end
	end
end
return out`
	// namesScript returns the name of each key, with the entries whose times ageing does not move. From Redis 8.12 on, a
	// member of a set can expire, and its end is such a time.
	namesScript = prelude + `
local function withEnds(set, members)
	for i = 1, #members do
		local ends = redis.pcall('SPEXPIRETIME', set, 'MEMBERS', 1, members[i])
		if ends.err then break end
		if ends[1] > 0 then members[i] = members[i] .. string.format(' %d', ends[1]) end
	end
	return members
end
for _, key in ipairs(keys) do
	local kind, entries = redis.call('TYPE', key).ok, {}
	if kind == 'set' then entries = withEnds(key, redis.call('SMEMBERS', key))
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

// The strings that saveScript returns for a key.
const (
	savedKey = iota
	savedTTL // in milliseconds; "0": none
	savedDump
	savedFieldTTLs // empty: none
	savedWidth
)

// The strings that expireScript returns for a value that may hold a time.
const (
	timedType = iota
	timedKey
	timedField
	timedValue
	timedWidth
)
