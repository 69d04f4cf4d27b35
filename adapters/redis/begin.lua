-- Claim a message.
-- KEYS: record, counter. ARGV: now, end of the lease, nonce or '', number of partitions, this partition.
-- Returns {answer, state, attempts, lease, updated, token, reason or nil, result or nil}. The answer is 0 for a refusal,
-- 2 for a new claim of a released or replayed record, and 1 for any other claim.
--
-- Times are microseconds as decimal strings. They are stored and returned as strings, because Lua prints only 14 digits
-- of a number.
local state, attempts, lease, updated, token, nonce, released, reason, result = unpack(redis.call('HMGET', KEYS[1],
  'state', 'attempts', 'lease', 'updated', 'token', 'nonce', 'released', 'reason', 'result'))
if state == 'DONE' or state == 'DEAD' then
  return {0, state, attempts, lease, updated, token, reason, result}
end
if state and tonumber(ARGV[1]) < tonumber(lease) then
  local mine = 0
  if ARGV[3] ~= '' and ARGV[3] == nonce then mine = 1 end
  return {mine, state, attempts, lease, updated, token, reason, result}
end
attempts = string.format('%.0f', (tonumber(attempts or 0)) + 1)
token = string.format('%.0f', redis.call('INCR', KEYS[2]) * tonumber(ARGV[4]) + tonumber(ARGV[5]))
redis.call('HSET', KEYS[1], 'state', 'PROCESSING', 'attempts', attempts, 'lease', ARGV[2],
  'updated', ARGV[1], 'token', token, 'nonce', ARGV[3])
if released then redis.call('HDEL', KEYS[1], 'released', 'reason') end
local answer = 1
if released or (state and lease == updated) then answer = 2 end -- Replay leaves an empty lease, which no claim has
return {answer, 'PROCESSING', attempts, ARGV[2], ARGV[1], token, false, false}
