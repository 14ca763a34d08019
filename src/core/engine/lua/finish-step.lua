-- Journals the end of a step, atomically with its mails and table writes.
local stop, losses = fenced(args.run)
if stop then return { stop } end
local hash = run_key(args.run)
-- A call that is repeated after a lost reply writes nothing, because others may have changed its rows since.
if redis.call('HGET', hash .. ':journal', args.key) == args.record then
  return { 'OK', redis.call('HGET', key('meta'), 'seq') }
end
local conflict = find_conflict(args.writes or {})
if conflict then return conflict end
if args.blob then
  redis.call('SET', hash .. ':blob:' .. args.blob, ARGV[2])
  redis.call('SADD', hash .. ':blobs', args.blob)
end
redis.call('HSET', hash .. ':journal', args.key, args.record)
redis.call('ZREM', hash .. ':steps', args.key)
if args.extendsGrace then extend_grace(args.run, now_ms) end
if losses then redis.call('HDEL', hash, 'losses') end
post(args.mails)
write_rows(args.writes or {})
return { 'OK', next_seq() }
