-- Mark a message as DONE if the claim is current, and store an effect or a result with it.
-- KEYS: record, index of DONE records (unless the caller has written its entry), ledger (for an effect).
-- ARGV: now, token, ledger row of the effect or '', result (optional).
-- Returns 'ok', 'absent' or 'fenced'. All checks come before the first write, because Redis does not roll back a
-- script.
local state, token, released = unpack(redis.call('HMGET', KEYS[1], 'state', 'token', 'released'))
if not state then return 'absent' end
if token ~= ARGV[2] then return 'fenced' end
if state == 'DONE' then return 'ok' end
if state ~= 'PROCESSING' or released then return 'fenced' end
redis.call('HSET', KEYS[1], 'state', 'DONE', 'lease', '', 'updated', ARGV[1])
if KEYS[2] then redis.call('ZADD', KEYS[2], ARGV[1], KEYS[1]) end
if ARGV[3] ~= '' then redis.call('RPUSH', KEYS[3], ARGV[3]) end
if ARGV[4] then redis.call('HSET', KEYS[1], 'result', ARGV[4]) end
return 'ok'
