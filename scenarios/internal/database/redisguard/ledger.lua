-- The ledger is a hash in each logical database that a test uses. It has a field for each such test, and an entry for each key
-- that tests have written: the key's state after their last write, the number of writes under way, and the tests.
--
-- A test's notebook is a second hash. It has what the test has read of other keys, and a note for each kind of trouble.
--
-- The guard joins these lines into one, so that a handler's script keeps its line numbers. So a comment needs a line of its own.
-- Before them the guard defines server, test, and the numbers of the selected database and of the URL's: here and there.
local ledger, notebook = 'effectonce:ledger', 'effectonce:notes:' .. test
local time = server.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local slack = 200
-- Other tests believe in a write under way for so many milliseconds, because its run may have been killed.
local claimLasts = 10000

local function note(kind, key, of)
	server.pcall('HSETNX', 'effectonce:notes:' .. (of or test), kind, key)
end

local sizes = {list = 'LLEN', set = 'SCARD', zset = 'ZCARD', stream = 'XLEN', hash = 'HLEN'}
local mostCompared, mostSealed = 256, 5000

-- progressOf changes with each new entry of a stream, and with the work of its groups.
local function progressOf(key)
	return cmsgpack.pack(server.pcall('XREVRANGE', key, '+', '-', 'COUNT', 1), server.pcall('XINFO', 'GROUPS', key))
end

-- contentOf sorts what has no order. Of a large collection it has only the size.
local function contentOf(key, kind)
	if kind == 'string' then
		local value = server.call('GET', key)
		-- PFCOUNT only reads, but it keeps its result in the first bytes.
		return string.sub(value, 1, 4) == 'HYLL' and string.sub(value, 17) or value
	end
	local size, all = sizes[kind] and server.call(sizes[kind], key) or 0, {}
	if kind == 'stream' then return size .. ':' .. progressOf(key)
	elseif size > mostCompared then return tostring(size)
	elseif kind == 'list' then all = server.call('LRANGE', key, 0, -1)
	elseif kind == 'zset' then all = server.call('ZRANGE', key, 0, -1, 'WITHSCORES')
	elseif kind == 'set' then all = server.call('SMEMBERS', key)
	elseif kind == 'hash' then
		local flat = server.call('HGETALL', key)
		for i = 1, #flat, 2 do all[#all + 1] = flat[i] .. '=' .. flat[i + 1] end
	end
	if kind == 'set' or kind == 'hash' then table.sort(all) end
	return size .. ':' .. table.concat(all, ',')
end

-- look returns a hash of a key's value, and when the key expires.
local function look(key)
	local state = server.call('TYPE', key).ok
	if state == 'none' then return state, 0 end
	state = server.sha1hex(state .. contentOf(key, state))
	local ends = server.pcall('PEXPIRETIME', key)
	if type(ends) ~= 'number' then
		ends = server.call('PTTL', key)
		if ends >= 0 then ends = now + ends end
	end
	return state, math.max(ends, 0)
end

-- sealOf covers what look leaves out. It is nil if that is nothing, and false if the key is too large. It may differ for
-- the same content, so only the keys of a killed run are judged by it.
local function sealOf(key)
	local kind = server.call('TYPE', key).ok
	local size = sizes[kind] and server.call(sizes[kind], key)
	if kind == 'none' or kind == 'string' or kind ~= 'stream' and size and size <= mostCompared then return nil end
	local dump = size and size <= mostSealed and server.pcall('DUMP', key)
	return type(dump) == 'string' and server.sha1hex(dump)
end

-- noteUse keeps the last moment at which the test may have touched a key.
local function noteUse() server.pcall('HSET', notebook, 'used', now) end

local function entryOf(key)
	local packed = server.call('HGET', ledger, 'key:' .. key)
	return packed and cmsgpack.unpack(packed) or nil
end

local function keep(key, entry) server.call('HSET', ledger, 'key:' .. key, cmsgpack.pack(entry)) end

-- intact returns the entry of a key if the key is still as tests have left it. A hash whose fields expire changes by itself.
local function intact(key)
	local entry = entryOf(key)
	if not entry then return nil end
	local isBelieved = entry.tests[test] or now < (entry.claimed or 0) + claimLasts
	if isBelieved and (entry.writes > 0 or entry.fades) then return entry end
	local state, ends = look(key)
	if state == entry.state and math.abs(ends - entry.ends) <= slack then return entry end
	if (entry.ends or 0) == 0 or now + slack < entry.ends then
		for name in pairs(entry.tests) do note(state == 'none' and 'deleted' or 'changed', key, name) end
	end
	server.pcall('HDEL', ledger, 'key:' .. key)
	return nil
end

local function share(key, entry)
	for name in pairs(entry.tests) do
		if name ~= test then note('shared', key) note('shared', key, name) end
	end
end

-- read notes if a key that no test has written changes between two reads, and if it is missing here but exists there.
local function read(key)
	local entry = intact(key)
	if entry then return share(key, entry) end
	local state, first = look(key), server.call('HGET', notebook, 'read:' .. key)
	if first then return first ~= state and note('moved', key) end
	server.pcall('HSET', notebook, 'read:' .. key, state)
	if state == 'none' and here ~= there then
		server.call('SELECT', there)
		local exists = server.call('EXISTS', key) == 1
		server.call('SELECT', here)
		if exists then note('missed', key) end
	end
end

-- claim reports whether the test may write a key. Each claim needs one settle.
local function claim(key, fades)
	local entry = intact(key)
	if not entry and server.call('EXISTS', key) == 1 then
		note('foreign', key)
		return false
	end
	entry = entry or {writes = 0, tests = {}, state = 'none', ends = 0}
	entry.claimed = now
	entry.writes, entry.tests[test], entry.fades = entry.writes + 1, true, entry.fades or fades
	share(key, entry)
	keep(key, entry)
	return true
end

local function settle(key)
	local entry = entryOf(key)
	if not entry then return end
	entry.writes = math.max(entry.writes - 1, 0)
	entry.state, entry.ends = look(key)
	entry.seal = sealOf(key)
	noteUse()
	if entry.state == 'none' and entry.writes == 0 then server.call('HDEL', ledger, 'key:' .. key) else keep(key, entry) end
end

-- owned returns the keys that only this test has written.
local function owned()
	local keys = {}
	noteUse()
	for _, field in ipairs(server.call('HKEYS', ledger)) do
		local key = string.sub(field, 5)
		local entry = string.sub(field, 1, 4) == 'key:' and entryOf(key).tests[test] and intact(key)
		if entry and next(entry.tests, next(entry.tests)) == nil and server.call('EXISTS', key) == 1 then
			keys[#keys + 1] = key
		end
	end
	return keys
end

-- describe asks the server about a command. It returns nil for an unknown one, which the server will refuse.
local described = {}
local function describe(name)
	if not described[name] then
		local info = server.call('COMMAND', 'INFO', name)[1]
		if not info then return nil end
		described[name] = {first = info[4], last = info[5], step = info[6], nested = info[10] and next(info[10])}
		for _, flag in ipairs(info[3]) do described[name][flag.ok] = true end
	end
	return described[name]
end

local function keysOf(command, info)
	local keys = {}
	if info.movablekeys then
		keys = server.pcall('COMMAND', 'GETKEYS', unpack(command))
		return keys.err and {} or keys
	end
	local last = info.last < 0 and #command + info.last or math.min(info.last, #command - 1)
	for i = info.first, info.first > 0 and last or -1, math.max(info.step, 1) do keys[#keys + 1] = tostring(command[i + 1]) end
	return keys
end

-- reachesFurther reports whether a command changes more than its keys in this database.
local function reachesFurther(name, command, info, keys)
	if name == 'copy' then return string.lower(command[4] or '') == 'db' or string.lower(command[5] or '') == 'db' end
	return name == 'move' or name == 'migrate' or info.admin or info.write and #keys == 0 and info.first == 0
end

-- writtenOf leaves out the keys that a write only reads, such as the sources of SUNIONSTORE. A server before version 7 does not tell.
local function writtenOf(command, keys)
	local flagged = #keys > 1 and #command < 1000 and server.pcall('COMMAND', 'GETKEYSANDFLAGS', unpack(command))
	if not flagged or flagged.err then return keys end
	local written = {}
	for _, pair in ipairs(flagged) do
		if pair[2][1].ok == 'RO' then read(pair[1]) else written[#written + 1] = pair[1] end
	end
	return written
end

-- admit returns the keys that it has claimed for a command, or nil if the command must not run.
local function admit(command)
	local name = string.lower(tostring(command[1]))
	local info = describe(name)
	if info and info.nested then info = describe(name .. '|' .. string.lower(command[2] or '')) end
	if not info then return {} end
	local keys = keysOf(command, info)
	if #keys > 0 then noteUse() end
	if reachesFurther(name, command, info, keys) then return note('refused', string.upper(name)) end
	if name == 'keys' or name == 'scan' or name == 'dbsize' or name == 'randomkey' then note('listed', '') end
	if not info.write and name ~= 'fcall' then
		for _, key in ipairs(keys) do read(key) end
		return {}
	end
	local fades = string.find(name, '^hp?expire') ~= nil or name == 'hsetex' or name == 'hgetex'
	keys = writtenOf(command, keys)
	for i, key in ipairs(keys) do
		if not claim(key, fades) then
			for j = 1, i - 1 do settle(keys[j]) end
			return nil
		end
	end
	return keys
end
