-- Decides when a run is due, and when its time is over.

-- Whether a run was created for a time that has not come yet.
local function is_deferred(run)
  return tonumber(redis.call('HGET', run_key(run), 'startsAt') or '0') > now_ms
end

-- Starts the time limit of a run. It does not include the wait for its start time.
local function set_deadline(run)
  local hash = run_key(run)
  local timeout_ms = redis.call('HGET', hash, 'timeoutMs')
  redis.call('HDEL', hash, 'expiredAt', 'graceFrom', 'deadline')
  if not timeout_ms then return end
  local from = math.max(now_ms, tonumber(redis.call('HGET', hash, 'startsAt') or '0'))
  redis.call('HSET', hash, 'deadline', text(from + timeout_ms))
end

-- If the run exceeds its time limit, its time for cleanup is not counted before `from_ms`.
local function extend_grace(run, from_ms)
  local earlier = tonumber(redis.call('HGET', run_key(run), 'graceFrom') or '0')
  if from_ms > earlier then redis.call('HSET', run_key(run), 'graceFrom', text(from_ms)) end
end

-- Makes a run due. The sorted set `open` has each run that has not ended, with the time at which it is next due.
local function wake(run, at)
  redis.call('ZADD', key('open'), at or now_ms, run)
end

-- The runs that this script has queued. They are added to its reply, so that the caller tells the workers at once.
local woken = {}

-- Queues a waiting run. Its next owner replays it, and either finds what it waited for or waits again.
local function requeue(run)
  redis.call('HSET', run_key(run), 'state', 'queued')
  redis.call('HDEL', run_key(run), 'waitingFor', 'waitingCode', 'waitingSince', 'waitingUntil', 'frozen')
  wake(run)
  woken[#woken + 1] = run
end

-- Signals an event that a run may be waiting for. A run that is still running gets the field `stirred`, which
-- makes park-run.lua queue it again.
local function signal(run)
  local state = redis.call('HGET', run_key(run), 'state')
  if state == 'waiting' then requeue(run) end
  if state == 'running' then redis.call('HSET', run_key(run), 'stirred', '1') end
end

-- The time against which deadlines and leases are checked. If Redis's clock was set forward, the next
-- reconciliation shifts them. Until then, only the time counts that has passed by the caller's steady clock.
local function confirmed_now()
  local looked_at = args.sinceMs and redis.call('HGET', key('meta'), 'lookedAt')
  return looked_at and math.min(now_ms, looked_at + args.sinceMs) or now_ms
end
