-- Journals the end of a step, atomically with its mails and table writes.
local stop, losses = fenced(args.run)
if stop then return { stop } end
local hash = run_key(args.run)
-- A call that is repeated after a lost reply writes nothing, because others may have changed its rows since.
if redis.call('HGET', hash .. ':journal', args.key) == args.record then
  return { 'OK', redis.call('HGET', key('meta'), 'seq') }
end
for _, write in ipairs(args.writes or {}) do
  if write.basis then
    local stored = redis.call('HGET', key('table', write.table), write.key)
    if redis.sha1hex(stored or '') ~= write.basis then return { 'CHANGED', 0, write.table } end
  end
end
if args.blob then
  redis.call('SET', hash .. ':blob:' .. args.blob, ARGV[2])
  redis.call('SADD', hash .. ':blobs', args.blob)
end
redis.call('HSET', hash .. ':journal', args.key, args.record)
redis.call('ZREM', hash .. ':steps', args.key)
if args.extendsGrace then extend_grace(args.run, now_ms) end
if losses then redis.call('HDEL', hash, 'losses') end
post(args.mails)
-- Whether the table already has a later observation. Only the writes of `setUnlessOlder` have an `at`.
local function is_older(write)
  local stored = write.at and redis.call('HGET', key('table', write.table), write.key)
  if not stored then return false end
  local is_readable, row = pcall(cjson.decode, stored)
  return is_readable and (row.at or '') > write.at
end
for _, write in ipairs(args.writes or {}) do
  if not write.isCheck and not is_older(write) then write_row(write.table, write.key, write.value) end
end
return { 'OK', next_seq() }
