-- The guard's own calls, which follow ledger.lua. ARGV has the call's name, whether the test has joined this database, and the
-- call's arguments. The reply has the call's result, and the test's notes.
local call, joined = table.remove(ARGV, 1), table.remove(ARGV, 1) == '1'
local calls = {}

-- join fails before its first write if the user lacks a right that the ledger needs.
function calls.join()
	describe('get')
	look(ledger)
	server.call('HSET', ledger, 'test:' .. test, '')
	server.call('HSET', notebook, '', '')
	return {}
end

-- borrow gets the list of clients. It joins the highest database that is empty and has none, because programs prefer low numbers.
function calls.borrow()
	local last = 0
	while last < 255 and not server.pcall('SELECT', last + 1).err do last = last + 1 end
	for db = last, 1, -1 do
		server.call('SELECT', db)
		if server.call('DBSIZE') == 0 and not string.find(ARGV[1], ' db=' .. db .. ' ', 1, true) then
			calls.join()
			return {tostring(db)}
		end
	end
	return {}
end

-- admit gets a command. It returns a word, and then the claimed keys.
function calls.admit()
	local claimed = admit(ARGV)
	if not claimed then return {'refused'} end
	table.insert(claimed, 1, 'admitted')
	return claimed
end

function calls.settle()
	for _, key in ipairs(ARGV) do settle(key) end
	return {}
end

-- release deletes those of the test's keys that ownEntry returns an entry for, unless another test has written them. It
-- gets a cursor, and returns the next one and the keys that are no longer the test's.
local function release(ownEntry)
	local page = server.call('HSCAN', ledger, ARGV[1], 'MATCH', 'key:*', 'COUNT', 500)
	local result = {page[1]}
	for i = 1, #page[2], 2 do
		local field, key = page[2][i], string.sub(page[2][i], 5)
		local isListed = cmsgpack.unpack(page[2][i + 1]).tests[test]
		local entry = isListed and ownEntry(key)
		if entry then
			entry.tests[test] = nil
			if next(entry.tests) then keep(key, entry) else server.call('DEL', key) server.call('HDEL', ledger, field) end
		elseif isListed then
			server.call('HDEL', ledger, field)
			if server.call('EXISTS', key) == 1 then result[#result + 1] = key end
		end
	end
	return result
end

function calls.release() return release(intact) end

-- wasUsedLater reports whether a client has touched a key after the test's last command. The server counts idle time in
-- whole seconds, and not at all under an LFU policy. Keys with the same small number may share one object, and its time.
local function wasUsedLater(key)
	if server.pcall('OBJECT', 'REFCOUNT', key) ~= 1 then return false end
	local idle = server.pcall('OBJECT', 'IDLETIME', key)
	local used = server.call('HGET', notebook, 'used')
	return type(idle) == 'number' and used and now - (idle + 2) * 1000 > tonumber(used)
end

-- abandoned is intact for a killed run. Others have had any time to adopt its keys, so each doubt ends its claim.
local function abandoned(key)
	local entry = entryOf(key)
	if entry.writes > 0 or entry.fades then return nil end
	local isShared = next(entry.tests, next(entry.tests)) ~= nil
	if isShared then return intact(key) end
	if wasUsedLater(key) then return nil end
	local seal = sealOf(key)
	return seal ~= false and seal == entry.seal and intact(key)
end

function calls.releaseKilled() return release(abandoned) end

-- leave follows release, so only the ledger and the notebook are left of the test.
function calls.leave()
	if server.call('HEXISTS', notebook, 'listed') == 1 and server.call('DBSIZE') > 2 then note('crowded', '') end
	return {}
end

if joined and server.call('HEXISTS', ledger, 'test:' .. test) == 0 then note('flushed', '') end
local result, notes = calls[call](), {}
for _, kind in ipairs({'flushed', 'deleted', 'changed', 'foreign', 'refused', 'shared', 'moved', 'crowded', 'missed'}) do
	local key = server.call('HGET', notebook, kind)
	if key then notes[#notes + 1] = kind notes[#notes + 1] = key end
end
if call == 'leave' then server.call('DEL', notebook) server.call('HDEL', ledger, 'test:' .. test) end
return {result, notes}
