-- Keeps the list of the runs of each job that have failed as a whole. The failures of hosts are in host-rows.lua.

-- The hash `alert` of a job has one such failure for each work. The field is `target `, a tab and the first run that
-- failed. The value is the digest of that run's options, and the latest run that failed. open-failures.ts reads the list.
local FAILURE = 'target \t'

-- Whether an operator has dismissed the failure of a run or of one of its hosts, or the run has been deleted.
local dismissals = {}
local function is_dismissed(run, host)
  if dismissals[run] == nil then
    local stored = redis.call('HGET', key('table', 'dismissed-failures'), run)
    local dismissed = redis.call('EXISTS', run_key(run)) == 0 or (stored and cjson.decode(stored))
    dismissals[run] = dismissed and true
    if type(dismissed) == 'table' then
      dismissals[run] = {}
      for _, name in ipairs(dismissed) do dismissals[run][name] = true end
    end
  end
  if host and type(dismissals[run]) == 'table' then return dismissals[run][host] == true end
  return dismissals[run] ~= false
end

local function forget_dismissal(run)
  write_row('dismissed-failures', run)
  dismissals[run] = nil
end

local function list_failures(job)
  local fields, failures = redis.call('HGETALL', key('alert', job)), {}
  for i = 1, #fields, 2 do
    if string.sub(fields[i], 1, #FAILURE) == FAILURE then
      local digest, run = string.match(fields[i + 1], '(%S+) (.*)')
      table.insert(failures, { field = fields[i], digest = digest, run = run })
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

-- Returns the time at which a run has observed its outcome.
local function observed_at(run)
  local started_at, resumes, ended_at = unpack(redis.call('HMGET', run_key(run), 'startedAt', 'resumes', 'endedAt'))
  return tonumber(resumes and ended_at or started_at or '0')
end

-- Returns 'failed', 'succeeded' or nil for the run as a whole. `code` is the code of its report.
local function outcome_of_run(state, code, hosts)
  if state == 'cancelled' or (state == 'succeeded' and (code == 'held-back' or code == 'held')) then return nil end
  if state == 'succeeded' then return 'succeeded' end
  if code == 'step-failed' or not hosts.has_failed then return 'failed' end
  -- Otherwise, one broken host would keep an old failure of the whole run open, and hide the next one.
  return hosts.has_succeeded and 'succeeded' or nil
end

-- Applies the outcome of a run to the list. Returns whether its failure is news, the number of failures that stay open,
-- and whether the run has repaired any.
local function update_failures(job, run, outcome)
  local list, work = key('alert', job), read_work(run)
  local is_listed, open_count, has_repaired = false, 0, false
  for _, failure in ipairs(list_failures(job)) do
    local own_outcome = repeats_work(work, read_work(failure.run)) and outcome
    local is_repaired = own_outcome == 'succeeded' and observed_at(run) >= observed_at(failure.run)
    has_repaired = has_repaired or is_repaired
    if is_repaired or is_dismissed(failure.run) then
      redis.call('HDEL', list, failure.field)
    else
      open_count = open_count + 1
      if own_outcome == 'failed' then
        is_listed = true
        redis.call('HSET', list, failure.field, failure.digest .. ' ' .. run)
      end
    end
  end
  local is_news = outcome == 'failed' and not is_listed
  if is_news then redis.call('HSET', list, FAILURE .. run, work.digest .. ' ' .. run) end
  return is_news, open_count + (is_news and 1 or 0), has_repaired
end
