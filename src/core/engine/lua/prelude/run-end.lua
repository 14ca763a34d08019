-- Closes and cancels runs.

-- Whether a command of the run may be running on its host. Reads the whole journal, so it is for rare cases.
local function has_running_command(run)
  for _, record in ipairs(redis.call('HVALS', run_key(run) .. ':journal')) do
    if contains(record, '"running":{') then
      local readable, step = pcall(cjson.decode, record)
      if not readable or step.running then return true end
    end
  end
  return false
end

-- Whether a person's request is repeated because the reply was lost. The field `said` has the nonce of the last request.
local function is_repeated(run)
  return redis.call('HGET', run_key(run), 'said') == args.nonce
end

local function close_run(run, state, fields)
  local hash = run_key(run)
  local ended_as = redis.call('HGET', hash, 'endedAs')
  redis.call('HDEL', hash, 'owner', 'leaseUntil', 'waitingFor', 'waitingCode', 'waitingSince', 'waitingUntil', 'frozen', 'endedAs')
  redis.call('ZREM', key('open'), run)
  write_row('undecided targets', run)
  -- The run was reopened only to stop its commands, and its end has already been recorded.
  if ended_as then
    redis.call('HSET', hash, 'state', ended_as)
    redis.call('DEL', hash .. ':steps')
    return
  end
  redis.call('HSET', hash, 'state', state, 'endedAt', now_ms, unpack(fields or {}))
  redis.call('HINCRBY', key('ended'), redis.call('HGET', hash, 'job') .. ' ' .. state, 1)
  for _, name in ipairs(redis.call('SMEMBERS', hash .. ':leases')) do release(run, name) end
  for _, name in ipairs(redis.call('SMEMBERS', hash .. ':queued')) do release(run, name) end
  for _, mail in ipairs(redis.call('HVALS', hash .. ':end-mails')) do post({ cjson.decode(mail) }, run) end
  release_slots(run)
  leave_slot_queues(run)
  redis.call('DEL', hash .. ':leases', hash .. ':queued', hash .. ':steps')
  local parent = redis.call('HGET', hash, 'parent')
  if parent then signal(parent) end
  update_health(run, state, redis.call('HDEL', hash, 'failureReported') == 1)
end

-- Whether the journal must not be replayed, not even to clean up: Redis has lost data, or an upgrade has retired the run.
local function is_outdated(run)
  return redis.call('HEXISTS', run_key(run), 'outdated') == 1
end

-- Ends such a run without cleanup. Its changes remain as orphans.
local function close_outdated(run, why)
  local is_retired = redis.call('HEXISTS', run_key(run), 'retired') == 1
  -- The run may have replaced these mails in the time that was lost.
  if not is_retired then redis.call('DEL', run_key(run) .. ':end-mails') end
  why = why or (is_retired and 'an upgrade has retired the run, so it cannot continue' or 'Redis lost data, so the run cannot continue')
  close_run(run, 'cancelled', { 'error', why, 'killed', '1' })
end

local cancel
-- Cancels the attached children of a run.
local function cancel_called(run, by, why, interrupt)
  for _, child in ipairs(redis.call('LRANGE', run_key(run) .. ':children', 0, -1)) do
    if redis.call('HGET', run_key(child), 'attached') then cancel(child, by, why, interrupt) end
  end
end

-- Asks a run to clean up and stop, after its attached children have ended. A run that never started ends at
-- once, and so does one whose journal is outdated.
-- With `interrupt`, the run also stops its commands. It is a JSON list of the protected commands that may be stopped too.
function cancel(run, by, why, interrupt)
  local hash = run_key(run)
  -- The field `claims` counts how often a process has acquired the run.
  local state, claims = unpack(redis.call('HMGET', hash, 'state', 'claims'))
  if not state or terminal[state] then return end
  redis.call('HSET', hash, 'cancel', with_reason(by, why))
  if interrupt then redis.call(interrupt == '[]' and 'HSETNX' or 'HSET', hash, 'interrupt', interrupt) end
  redis.call('HDEL', hash, 'declinedUntil')
  audit(run, 'cancel', by, why)
  cancel_called(run, by, why, interrupt)
  if is_outdated(run) then
    close_outdated(run, with_reason('cancelled by ' .. by, why))
  elseif claims == '0' then
    close_run(run, 'cancelled', { 'error', with_reason('cancelled by ' .. by, why) })
  elseif state == 'waiting' or state == 'needs-decision' then
    requeue(run)
  end
end

-- Returns when the run exceeded its time limit, or nil if it has not.
-- That time is recorded only once, so that there is time for cleanup.
local function expire(run)
  local deadline = redis.call('HGET', run_key(run), 'deadline')
  if not deadline or tonumber(deadline) > confirmed_now() then return nil end
  if redis.call('HSETNX', run_key(run), 'expiredAt', now_ms) == 1 then
    cancel_called(run, 'Nightshift', run .. ' exceeded its time limit', '[]')
  end
  return tonumber(redis.call('HGET', run_key(run), 'expiredAt'))
end
