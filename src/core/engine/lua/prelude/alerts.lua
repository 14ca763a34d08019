-- Decides when operators hear that a job is failing or has recovered.

-- Raises an alert for operators. It is kept until a daemon has turned it into a mail.
local function raise(kind, alert)
  local id = (alert.run or alert.job) .. ' ' .. kind .. ' ' .. text(now_ms)
  alert.kind, alert.at = kind, now_ms
  redis.call('HSET', key('alerts'), id, cjson.encode(alert))
  return id
end

-- While a job keeps failing, reminders follow after one, two and four days, then weekly. Each is due an hour
-- early, so that a nightly run that fails slightly earlier than the day before still counts as a day later.
local function remind_at(reminders)
  return now_ms + math.min(2 ^ reminders, 7) * 86400000 - 3600000
end

-- Raises the alert for a failed run if it begins a series of failures or has `news`, or if a reminder is due. The field
-- `reported` says that all runs of the series have mailed their failures themselves.
local function alert_failure(alert, news)
  local series = key('alert', alert.job)
  local state, since, due, thread = unpack(redis.call('HMGET', series, 'state', 'since', 'remindAt', 'thread'))
  alert.failures = redis.call('HINCRBY', series, 'failures', 1)
  redis.call('HSET', series, 'run', alert.run, 'error', alert.why or '')
  -- The daemon's retry of a run fails for a reason that the run has reported before.
  local is_retry = redis.call('HEXISTS', run_key(alert.run), 'isRetry') == 1
  local is_first_unreported = not alert.isReported and not is_retry and redis.call('HDEL', series, 'reported') == 1
  if state ~= 'failing' then
    alert.since = now_ms
    if alert.isReported then redis.call('HSET', series, 'reported', '1') end
    redis.call('HSET', series, 'state', 'failing', 'since', now_ms, 'reminders', 0, 'remindAt', text(remind_at(0)))
    redis.call('HSET', series, 'thread', raise('failing', alert))
    return
  end
  alert.since, alert.thread = tonumber(since), thread
  if #news > 0 then
    -- The error of the run may be that of a target whose failure is already known.
    table.sort(news)
    local has_note, note = pcall(cjson.decode, redis.call('HGET', run_key(alert.run) .. ':notes', news[1]))
    alert.news, alert.why = news, has_note and note.why or alert.why
    raise('failing', alert)
  elseif is_first_unreported or tonumber(due) <= now_ms then
    redis.call('HSET', series, 'remindAt', text(remind_at(redis.call('HINCRBY', series, 'reminders', 1))))
    raise('reminder', alert)
  end
end

-- `is_proven` says that a successful run has repeated the failed work. Failures also end when they are dismissed.
local function alert_recovery(job, run, is_proven)
  local series = key('alert', job)
  local since, failures, thread, reported = unpack(redis.call('HMGET', series, 'since', 'failures', 'thread', 'reported'))
  redis.call('DEL', series)
  redis.call('HSET', series, 'state', 'ok', 'since', now_ms)
  raise('recovered', { job = job, run = run, since = tonumber(since), failures = tonumber(failures), thread = thread,
    isReported = reported and true or nil, isUnproven = not is_proven or nil })
end

-- Updates the open failures of a job after one of its runs has ended, and raises an alert if that is news. Manual dry
-- runs and refused commands do not count, because the person sees their result. The failure of an attached child is
-- its parent's responsibility. `is_reported`: the run has mailed its failure itself.
local function update_health(run, state, is_reported)
  local hash = run_key(run)
  -- A run may be cancelled before the data is migrated, when its failures still have an older shape. The scripts
  -- of a migration pass no format.
  local format, migrating = unpack(redis.call('HMGET', key('meta'), 'format', 'migrating'))
  if migrating or tonumber(format or '1') < (args.format or math.huge) then return end
  local job, acting, trigger, parent, attached, why, step =
    unpack(redis.call('HMGET', hash, 'job', 'acting', 'trigger', 'parent', 'attached', 'error', 'failedStep'))
  local started_by = cjson.decode(trigger or '{}').kind
  -- cjson refuses half a surrogate pair, in which a shortened text may end.
  local is_readable, report = pcall(cjson.decode, redis.call('HGET', hash, 'report') or '{}')
  if not is_readable then report = {} end
  local is_seen_by_person = (acting ~= '1' and started_by ~= 'cron') or (started_by == 'cli' and report.code == 'refused')
  local is_quiet = is_seen_by_person or (attached and state ~= 'succeeded') or redis.call('HEXISTS', hash, 'withoutAlerts') == 1
  local hosts = settle_hosts(run, state, is_quiet)
  local has_repaired_hosts = redis.call('HDEL', hash, 'hasRepaired') == 1
  if is_quiet then return end

  local is_news, open_count, has_repaired = update_failures(job, run, outcome_of_run(state, report.code, hosts))
  if is_news then table.insert(hosts.news, '') end
  -- A dismissal does not cover what a run has done since it was resumed.
  forget_dismissal(run)
  if state == 'failed' or state == 'quarantined' then
    alert_failure({ job = job, run = run, state = state, why = why or nil, failedStep = step or nil,
      hasTargets = not parent and hosts.has_failed or nil, isReported = is_reported or nil }, hosts.news)
  elseif open_count == 0 and redis.call('HGET', key('alert', job), 'state') == 'failing' and count_open_hosts(job) == 0 then
    alert_recovery(job, run, (has_repaired or has_repaired_hosts) and state == 'succeeded')
  elseif state == 'succeeded' and args.alertOnSuccess and acting == '1' and not parent then
    raise('succeeded', { job = job, run = run, headline = report.headline })
  end
end
