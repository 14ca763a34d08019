-- Gives a run to one owner at a time. Refuses runs that have ended or are waiting, and those whose owner
-- renewed recently. A worker that has declined the run is refused until it is time to ask a person.
-- `kept` names the state in which the caller parked the run. If that is still its state, only the fence is returned.
local doubt = distrust()
if doubt then return { doubt } end
local hash = run_key(args.run)
local was = redis.call('HMGET', hash, 'state', 'owner', 'declinedBy', 'declinedUntil', 'fence', 'said', 'cancel')
local state, owner = was[1], was[2]
if not state then return { 'GONE' } end
if not open_state[state] or state == 'needs-decision' then return { 'NOT_DUE', 0, state } end
if is_outdated(args.run) then
  close_outdated(args.run)
  return { 'NOT_DUE', next_seq(), 'cancelled' }
end
local due = tonumber(redis.call('ZSCORE', key('open'), args.run) or '+inf')
if state == 'waiting' and due > now_ms then return { 'NOT_DUE', 0, state } end
-- Whatever woke it, such as an answer given in advance, does not start it early.
if state ~= 'running' and redis.call('HGET', hash, 'claims') == '0' and is_deferred(args.run) then
  wait_for_start(args.run)
  return { 'NOT_DUE', next_seq(), 'waiting' }
end
if state == 'running' and owner ~= args.node then
  -- While Redis was down a live owner could not renew, so it gets `patienceMs` to return first.
  local left = math.max(due - confirmed_now(), args.patienceMs)
  if left > 0 then return { 'BUSY', 0, text(left) } end
end
if not contains(was[3] or '', args.node) then
  redis.call('HDEL', hash, 'declinedUntil')
elseif tonumber(was[4] or '0') > now_ms then
  -- Otherwise this daemon would seem to neglect a run that has long been due.
  wake(args.run)
  return { 'DECLINED', 0 }
end
local fence = next_fence(args.run)
redis.call('HSET', hash, 'state', 'running', 'owner', args.node, 'fence', fence)
redis.call('HSETNX', hash, 'startedAt', now_ms)
redis.call('HDEL', hash, 'waitingFor', 'waitingCode', 'waitingSince', 'waitingUntil', 'frozen', 'stirred', 'conflict')
redis.call('DEL', hash .. ':steps')
redis.call('HINCRBY', hash, 'claims', 1)
-- The previous owner was lost with no step completed since the one before it, so the run itself may be what
-- kills them. Does not count if that owner is the caller, which could not renew because Redis did not
-- respond.
if state == 'running' and not (args.cutOff and owner == args.node) then
  local losses = redis.call('HINCRBY', hash, 'losses', 1)
  if losses > args.mostLosses then
    local why = 'the run lost its process ' .. losses .. ' times in a row without completing a step'
    -- Ending the run would free the host of its command for other runs.
    if has_running_command(args.run) then
      why = 'an operator: ' .. why .. ', and a command may still be running'
      disown(args.run)
      redis.call('HSET', hash, 'state', 'needs-decision', 'waitingFor', why, 'waitingCode', 'other', 'waitingSince', now_ms)
      wake(args.run, '+inf')
      release_slots(args.run)
      raise('undecided', { job = redis.call('HGET', hash, 'job'), run = args.run, why = why })
    else
      close_run(args.run, 'quarantined', { 'error', why })
    end
    audit(args.run, 'quarantined', args.node, '')
    return { 'QUARANTINED', next_seq() }
  end
  redis.call('HSET', hash, 'recoveredAt', now_ms)
end
-- Every new owner of a run that exceeded its time limit gets the full time to clean up.
local expired = expire(args.run)
if expired then redis.call('HSET', hash, 'expiredAt', now_ms) end
extend_lease(args.run)
audit(args.run, 'claim', args.node, '')
-- Every other owner changes the fence, and every decision of a person changes `said`.
local is_untouched = args.kept and args.kept.fence == was[5] and args.kept.said == (was[6] or '')
if is_untouched and state ~= 'running' and not was[7] and not expired then return { 'OK', next_seq(), fence } end
return { 'OK', next_seq(), fence, redis.call('HGETALL', hash), redis.call('HGETALL', hash .. ':journal') }
