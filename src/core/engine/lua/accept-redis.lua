-- Accepts a Redis that lost data: a new epoch begins. Open runs may have done more than their journals say,
-- even those that had not started in this copy, so each waits for a person. None of them is replayed again, and
-- neither is an ended run that could be resumed: that may have happened since the copy was made.
-- Safe to repeat if the reply was lost.
if distrust() == 'FORMAT' then return { 'FORMAT' } end
local meta = redis.call('HMGET', key('meta'), 'epoch', 'replaces')
local replaces = meta[2] and cjson.decode(meta[2]) or {}
for _, epoch in ipairs(args.replaces) do replaces[#replaces + 1] = epoch end
if meta[1] and meta[1] ~= args.newEpoch then replaces[#replaces + 1] = meta[1] end
redis.call('HSET', key('meta'), 'epoch', args.newEpoch, 'replaces', cjson.encode(replaces))
redis.call('HSETNX', key('meta'), 'seq', 0)
-- A flushed Redis has nothing to migrate. A restored one keeps the format of its backup.
if not meta[1] then redis.call('HSETNX', key('meta'), 'format', args.format) end
-- Scheduled runs since the copy was made may have happened, so schedules begin now and catch up on nothing.
for _, schedule in ipairs(redis.call('HKEYS', key('cursor'))) do redis.call('HSET', key('cursor'), schedule, now_ms) end
-- A freeze, a claim or a pause may be among what was lost, so a person must allow work again.
if (redis.call('HGET', key('meta'), 'mode') or '') == '' then
  redis.call('HSET', key('meta'), 'mode', 'freeze', 'modeWhy', args.by .. ': Redis lost data', 'modeSince', now_ms)
end
for _, run in ipairs(redis.call('ZRANGE', key('runs'), 0, -1)) do
  local is = redis.call('HMGET', run_key(run), 'state', 'killed')
  if is[1] and is[1] ~= 'succeeded' and (is[1] ~= 'cancelled' or is[2]) then
    redis.call('HSET', run_key(run), 'outdated', '1')
    -- Somebody may have taken care of a retired run since, so the daemon must not undo its changes any more.
    redis.call('HDEL', run_key(run), 'retired')
  end
end
-- What a run has stored for later may have been called off since.
for _, run in ipairs(redis.call('HKEYS', key('table', 'standing runs'))) do
  write_row('standing runs', run, '"outdated"')
  if redis.call('EXISTS', run_key(run)) == 1 then redis.call('HSET', run_key(run), 'outdated', '1') end
end
local parked = 0
for _, run in ipairs(redis.call('ZRANGE', key('open'), 0, -1)) do
  local hash = run_key(run)
  redis.call('HSET', hash, 'fence', next_fence(run), 'state', 'needs-decision', 'waitingSince', now_ms, 'waitingFor', args.waitingFor, 'waitingCode', 'data-loss')
  redis.call('HDEL', hash, 'owner', 'leaseUntil', 'waitingUntil', 'frozen')
  redis.call('DEL', hash .. ':steps')
  wake(run, '+inf')
  release_slots(run)
  leave_slot_queues(run)
  for _, name in ipairs(redis.call('SMEMBERS', hash .. ':queued')) do release(run, name) end
  parked = parked + 1
end
-- Their leases would keep out the runs that put things right. No run is left in the queues that could inherit one.
for _, run in ipairs(redis.call('ZRANGE', key('open'), 0, -1)) do
  for _, name in ipairs(redis.call('SMEMBERS', run_key(run) .. ':leases')) do release(run, name) end
end
audit('', 'accept-redis', args.by, '')
return { 'OK', next_seq(), parked }
