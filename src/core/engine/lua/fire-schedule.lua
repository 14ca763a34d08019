-- Turns an instant of a schedule into one run, or into a history entry that says why there is no run. Safe to
-- repeat, by any daemon.
local doubt = distrust()
if doubt then return { doubt } end
local history = key('ledger', args.ledger)
local floor = tonumber(redis.call('HGET', key('floor'), args.ledger) or '0')
local history_entry = redis.call('HGET', history, args.instant)
-- A daemon that recorded the instant as missed before it was due had a clock that was ahead.
if args.onTime and history_entry and history_entry:match('^missed: ') then history_entry = nil end
if tonumber(args.instantMs) <= floor or history_entry then return { 'KNOWN', 0 } end
redis.call('ZADD', key('ledger', args.ledger, 'order'), args.instantMs, args.instant)
redis.call('HSET', key('cursor'), args.cursor, args.instantMs)

-- Two schedules of a job do different work, so neither makes the other skip a run. If the job allows only one run at
-- a time, the later run waits.
local own_schedule = cjson.decode(args.trigger).schedule
local function is_of_other_schedule(run)
  local trigger = cjson.decode(redis.call('HGET', run_key(run), 'trigger') or '{}')
  return trigger.instant and trigger.schedule ~= own_schedule
end

-- Raises at most one alert for each run that is in the way. Some jobs often outlast their interval, so for a month after an
-- alert, a run is news only if it needs a decision or has cost more than twice as many runs.
local function alert_skipped(run)
  local hash, last_alert = run_key(run), key('skipped', args.job)
  local skipped = redis.call('HINCRBY', hash, 'skippedRuns', 1)
  local state, why, questions = unpack(redis.call('HMGET', hash, 'state', 'waitingFor', 'questions'))
  local is_news = state == 'needs-decision' or skipped > 2 * tonumber(redis.call('GET', last_alert) or '0')
  if not is_news or redis.call('HSETNX', hash, 'skipAlerted', '1') == 0 then return end
  redis.call('SET', last_alert, skipped, 'EX', 31 * 86400)
  raise('skipped', { job = args.job, run = run, skipped = skipped, why = why or nil,
    needsPerson = (state == 'needs-decision' or (state == 'waiting' and questions)) and true or nil })
end

local open_run
for _, run in ipairs(redis.call('ZREVRANGE', key('runs', args.job), 0, 99)) do
  local state = redis.call('HGET', run_key(run), 'state')
  if state and not terminal[state] and not stands_aside(run) and not is_of_other_schedule(run) then open_run = run end
end
local pause = cjson.decode(redis.call('HGET', key('table', 'paused schedules'), args.job) or '{}')
local is_paused = pause.by and (not pause['until'] or args.instant < pause['until'])
local why = args.missed and 'missed: ' .. args.missed
if is_paused then why = with_reason('paused by ' .. pause.by, pause.why) end
local blocking_run = args.overlap == 'skip' and open_run or overlapped_run(is_of_other_schedule)
if not why and blocking_run then
  why = 'skipped: ' .. blocking_run .. ' had not ended'
  alert_skipped(blocking_run)
end
-- The first missed instant of an outage raises one alert for all of them.
local outage = not is_paused and args.outage
if args.missed and outage and tonumber(args.instantMs) > tonumber(redis.call('HGET', key('missed'), args.ledger) or '0') then
  redis.call('HSET', key('missed'), args.ledger, text(outage.last))
  raise('missed', { job = args.job, first = outage.first, last = outage.last, missed = outage.missed, late = outage.late })
end
if why then
  redis.call('HSET', history, args.instant, why)
  audit('', 'leave out', args.by, args.job .. ' ' .. args.instant .. ' ' .. why)
  return { 'LEFT_OUT', next_seq(), why }
end
redis.call('HSET', history, args.instant, args.run)
create_run()
return { 'OK', next_seq() }
