-- Keeps the list of open failures of each job.

-- The hash `alert` of a job lists its open failures, one for each work and subject. The subject is a target, or
-- WHOLE_RUN. The field is `target SUBJECT`, a tab and the first run that failed. The value is the digest of that run's
-- options, and the latest run that failed. open-failures.ts reads the list. A target that a run has skipped after
-- its failures is listed too, with UNREACHED at the end of its field, but raises no alert.
local UNREACHED = '\tunreached'
local WHOLE_RUN = ''
-- Maps the verdict of a target to its outcome. The verdict 'skipped' means that the target needed no change.
local target_outcome = { failed = 'failed', interrupted = 'failed', done = 'succeeded', skipped = 'succeeded' }

-- Whether an operator has dismissed what a run left unfinished, or the run has been deleted.
local function is_dismissed(run)
  return redis.call('HEXISTS', key('table', 'dismissed-failures'), run) == 1 or redis.call('EXISTS', run_key(run)) == 0
end

local function list_failures(job)
  local fields, failures = redis.call('HGETALL', key('alert', job)), {}
  for i = 1, #fields, 2 do
    local subject = string.match(fields[i], '^target ([^\t]*)')
    if subject then
      local digest, run = string.match(fields[i + 1], '(%S+) (.*)')
      local is_unreached = string.sub(fields[i], -#UNREACHED) == UNREACHED
      table.insert(failures, { field = fields[i], subject = subject, digest = digest, run = run, is_unreached = is_unreached })
    end
  end
  return failures
end

-- Returns what tells the work of a run from other work of its job. Only a scheduled run has a `schedule`.
local function read_work(run)
  local trigger_json, choices, acting, options =
    unpack(redis.call('HMGET', run_key(run), 'trigger', 'choices', 'acting', 'options'))
  local trigger = cjson.decode(trigger_json or '{}')
  return {
    schedule = trigger.instant and (trigger.schedule or ''),
    choices = cjson.decode(choices or '{}'),
    acting = acting == '1',
    digest = redis.sha1hex(options or ''),
  }
end

-- Whether a run has repeated the work of a failed one. Scheduled runs are told apart by their schedule, and others by
-- their choices (see run-choices.ts).
local function repeats_work(work, failed)
  if failed.acting and not work.acting then return false end
  if work.schedule and failed.schedule then return work.schedule == failed.schedule end
  for name, value in pairs(failed.choices) do
    if (work.choices[name] or value) ~= value then return false end
  end
  return true
end

-- Returns the time at which a run observed what it says about a subject.
local function observed_at(run, subject)
  local note = redis.call('HGET', run_key(run) .. ':notes', subject)
  if note then return (time_of_note(run, note)) end
  local started_at, resumes, ended_at = unpack(redis.call('HMGET', run_key(run), 'startedAt', 'resumes', 'endedAt'))
  return tonumber(resumes and ended_at or started_at or '0')
end

-- Returns 'failed', 'succeeded', 'unreached' or 'untouched' for each subject, and whether a target has failed. `code`
-- is the code of the run's report.
local function read_outcomes(run, state, code)
  local outcomes, has_outcome = {}, {}
  local notes = redis.call('HGET', run_key(run), 'acting') == '1' and redis.call('HGETALL', run_key(run) .. ':notes') or {}
  for i = 1, #notes, 2 do
    local verdict = string.match(notes[i + 1], '"code":"target%-(%a+)"')
    if verdict then
      local is_unreached = string.find(notes[i + 1], '"unreached":true', 1, true)
      local outcome = target_outcome[verdict] or (is_unreached and 'unreached' or 'untouched')
      outcomes[notes[i]], has_outcome[outcome] = outcome, true
    end
  end
  if state == 'cancelled' or (state == 'succeeded' and (code == 'held-back' or code == 'held')) then
    outcomes[WHOLE_RUN] = 'untouched'
  elseif state == 'succeeded' then
    outcomes[WHOLE_RUN] = 'succeeded'
  elseif code == 'step-failed' or not has_outcome.failed then
    outcomes[WHOLE_RUN] = 'failed'
  elseif has_outcome.succeeded then
    -- Otherwise, one broken host would keep an old failure of the whole run open, and hide the next one.
    outcomes[WHOLE_RUN] = 'succeeded'
  end
  return outcomes, has_outcome.failed
end

-- Applies the outcomes of a run to the list. Returns the subjects whose failure is news, the number of failures that
-- stay open, and whether the run has repaired any.
local function update_failures(job, run, state, outcomes)
  local list, work = key('alert', job), read_work(run)
  local is_listed, is_known, news, open_count, has_repaired = {}, {}, {}, 0, false
  for _, failure in ipairs(list_failures(job)) do
    local subject, failed = failure.subject, read_work(failure.run)
    local is_same_work = repeats_work(work, failed)
    local outcome = is_same_work and outcomes[subject]
    local is_repaired = outcome == 'succeeded' and observed_at(run, subject) >= observed_at(failure.run, subject)
    -- The same options or schedule no longer select the target, so it has left the inventory.
    local has_same_selection = failure.digest == work.digest or (work.schedule and failed.schedule)
    local is_gone = is_same_work and has_same_selection and state == 'succeeded' and not outcome
    has_repaired = has_repaired or is_repaired
    local is_replaced = failure.is_unreached and (outcome == 'failed' or outcome == 'unreached')
    if is_repaired or is_gone or is_replaced or is_dismissed(failure.run) then
      redis.call('HDEL', list, failure.field)
    else
      if outcome == 'failed' then
        is_listed[subject] = true
        -- A cancelled run raises no alert, so operators have not heard of its failure.
        is_known[subject] = redis.call('HGET', run_key(failure.run), 'state') ~= 'cancelled'
        failure.run = run
      end
      if outcome == 'unreached' then is_listed[subject] = true end
      redis.call('HSET', list, failure.field, failure.digest .. ' ' .. failure.run)
      open_count = open_count + 1
    end
  end
  for subject, outcome in pairs(outcomes) do
    if (outcome == 'failed' or outcome == 'unreached') and not is_listed[subject] then
      local field = 'target ' .. subject .. '\t' .. run .. (outcome == 'unreached' and UNREACHED or '')
      redis.call('HSET', list, field, work.digest .. ' ' .. run)
      open_count = open_count + 1
    end
    if outcome == 'failed' and not is_known[subject] then table.insert(news, subject) end
  end
  -- A dismissal does not cover what a run has done since it was resumed.
  if is_dismissed(run) then write_row('dismissed-failures', run) end
  return news, open_count, has_repaired
end
