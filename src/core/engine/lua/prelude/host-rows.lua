-- Keeps one row for each job, work and host: what the host has, what it lacks, and whether that needs attention.
-- host-rows.ts describes the rows. The hash `hosts JOB` has the list of each host's rows, and the set `lacking JOB` names
-- the hosts that the console has to look at. The hash `changed` of a run has the hosts that it has begun to change, each
-- with 'open' until its result is known.

local PARTS = { 'changed', 'last', 'wanted', 'open' }
-- The verdict 'skipped' means that the host needed no change, and 'held' that the run has left it untouched.
local has_succeeded = { done = true, skipped = true }
local has_failed = { failed = true, interrupted = true }

local function host_of(subject) return string.match(subject, '^%S+ (.*)') end
local function verdict_of(note) return string.match(note or '', '"code":"target%-(%a+)"') end

local function decode_or_empty(json)
  -- cjson refuses half a surrogate pair.
  local is_readable, value = pcall(cjson.decode, json or '{}')
  return is_readable and type(value) == 'table' and value or {}
end

local facts_by_run = {}
local function facts_of(run)
  if facts_by_run[run] then return facts_by_run[run] end
  local job, created_at, options, defaults = unpack(redis.call('HMGET', run_key(run), 'job', 'createdAt', 'options', 'defaults'))
  local work = read_work(run)
  options, work.digest = decode_or_empty(options), nil
  facts_by_run[run] = { job = job, created_at = tonumber(created_at or '0'), work = work, options = options,
    defaults = decode_or_empty(defaults), is_limited = options.onlyHosts ~= nil }
  return facts_by_run[run]
end

local function is_equal(a, b)
  if type(a) ~= 'table' or type(b) ~= 'table' then return a == b end
  for name, value in pairs(a) do if not is_equal(value, b[name]) then return false end end
  for name in pairs(b) do if a[name] == nil then return false end end
  return true
end

-- The same as differingOptions in host-rows.ts.
local function has_same_options(run, other_run)
  local function includes(one, other)
    for _, values in ipairs({ one.options, one.defaults }) do
      for name, value in pairs(values) do
        local theirs = other.options[name]
        if theirs == nil then theirs = other.defaults[name] end
        local is_overridden = values == one.defaults and (one.options[name] ~= nil or theirs == nil)
        local counts = name ~= 'onlyHosts' and name ~= 'outsideWindow' and not is_overridden
        if counts and not is_equal(value, theirs) then return false end
      end
    end
    return true
  end
  return includes(facts_of(run), facts_of(other_run)) and includes(facts_of(other_run), facts_of(run))
end

local function read_host_rows(job, host) return cjson.decode(redis.call('HGET', key('hosts', job), host) or '[]') end

local function write_host_rows(job, host, rows)
  local kept, is_lacking = {}, false
  for _, row in ipairs(rows) do
    if row.changed or row.last or row.wanted or row.open then table.insert(kept, row) end
    if row.open or (row.wanted and row.wanted.why ~= 'skipped') then is_lacking = true end
  end
  if #kept > 0 then redis.call('HSET', key('hosts', job), host, cjson.encode(kept)) else redis.call('HDEL', key('hosts', job), host) end
  redis.call(is_lacking and 'SADD' or 'SREM', key('lacking', job), host)
end

-- Calls `change` with the host's row for the work of the run, and stores it unless that returns false. A manual run can
-- repeat the work of several schedules, whose rows then become one.
local function update_host_row(run, host, change)
  local facts = facts_of(run)
  local own = { work = facts.work }
  local rows = { own }
  for _, row in ipairs(read_host_rows(facts.job, host)) do
    if repeats_work(facts.work, row.work) then
      for _, part in ipairs(PARTS) do
        if row[part] and (not own[part] or row[part].at > own[part].at) then own[part] = row[part] end
      end
    else
      table.insert(rows, row)
    end
  end
  if change(own) ~= false then write_host_rows(facts.job, host, rows) end
end

-- Whether a run with other options has changed the host in the middle of this run's work there.
local function is_mixed(run, row)
  if not row.changed then return false end
  if row.changed.run == run then return row.changed.isMixed end
  return not has_same_options(run, row.changed.run)
end

-- A step is about to change the host. The step may still find that it must not, so the earlier change is kept.
-- `continues` says that the run builds on steps that it has finished there before it was resumed.
local function begin_change(run, host, continues)
  if redis.call('HGET', run_key(run) .. ':changed', host) == 'open' then return end
  redis.call('HSET', run_key(run) .. ':changed', host, 'open')
  update_host_row(run, host, function(row)
    local before = row.changed and { run = row.changed.run, at = row.changed.at }
    row.changed = { run = run, at = now_ms, before = before, isMixed = continues and is_mixed(run, row) or nil }
  end)
end

-- A run on some hosts does not take back what a run on all hosts has asked for.
local function may_replace_wanted(run, wanted)
  return not wanted or not facts_of(run).is_limited or facts_of(wanted.run).is_limited
end

local function is_open(row, host) return row.open and not is_dismissed(row.open.run, host) end

local function record_success(run, host, verdict)
  update_host_row(run, host, function(row)
    if is_open(row, host) then redis.call('HSET', run_key(run), 'hasRepaired', '1') end
    row.last, row.open = { run = run, at = now_ms, outcome = verdict }, nil
    if redis.call('HEXISTS', run_key(run) .. ':changed', host) == 1 and is_mixed(run, row) then
      row.last.outcome = 'unknown'
      return
    end
    if may_replace_wanted(run, row.wanted) or has_same_options(run, row.wanted.run) then row.wanted = nil end
    if row.changed then row.changed.before = nil end
  end)
end

-- Call it before the notes are stored. A success counts at once. Everything else counts when the run ends, so that an
-- earlier failure stays visible until then.
local function record_host_notes(run, notes)
  local changed = run_key(run) .. ':changed'
  for subject, note in pairs(notes or {}) do
    local verdict, host = verdict_of(note), host_of(subject)
    if verdict and verdict ~= 'undecided' and facts_of(run).work.acting then
      local was_open = redis.call('HGET', changed, host) == 'open'
      local is_new = redis.call('HEXISTS', run_key(run) .. ':noted', redis.sha1hex(note)) == 0
      if was_open then redis.call('HSET', changed, host, 'ended') end
      if has_succeeded[verdict] and (is_new or was_open) then record_success(run, host, verdict) end
      if verdict == 'held' and was_open then
        redis.call('HDEL', changed, host)
        update_host_row(run, host, function(row)
          if not row.changed or row.changed.run ~= run then return false end
          row.changed = row.changed.before
        end)
      end
    end
  end
end

-- Returns whether operators have yet to hear of the failure.
local function record_failure(run, host, verdict, at, ending)
  local is_news = false
  update_host_row(run, host, function(row)
    if row.changed and row.changed.run == run then at, row.changed.before = math.max(at, row.changed.at), nil end
    if row.last and row.last.run ~= run and row.last.at > at then return false end
    row.last = { run = run, at = at, outcome = verdict }
    if may_replace_wanted(run, row.wanted) then row.wanted = { run = run, at = at, why = verdict } end
    if ending.is_quiet then return end
    local earlier = is_open(row, host) and row.open.why == 'failed' and row.open or {}
    is_news = not earlier.isReported
    row.open = { run = run, at = at, why = 'failed', since = earlier.since or at,
      count = (earlier.count or 0) + (earlier.run == run and 0 or 1),
      -- A cancelled run raises no alert.
      isReported = earlier.isReported or ending.state ~= 'cancelled' }
  end)
  return is_news
end

-- `why` is 'unreached', 'claim', 'outage' or 'skipped'.
local function record_omission(run, host, why, at, ending)
  update_host_row(run, host, function(row)
    local last, wanted = row.last, row.wanted
    local has_it = last and has_succeeded[last.outcome] and last.at > facts_of(run).created_at and has_same_options(run, last.run)
    if has_it or (last and last.at > at) or (wanted and wanted.run ~= run and wanted.at > at) then return false end
    if why == 'skipped' and wanted and wanted.why ~= 'skipped' then return false end
    if may_replace_wanted(run, wanted) then row.wanted = { run = run, at = at, why = why } end
    if why == 'skipped' or ending.is_quiet or (is_open(row, host) and row.open.why == 'failed') then return end
    row.open = { run = run, at = at, why = why }
  end)
end

-- A run that was killed or lost cannot report on the hosts that it had not finished. See selected-hosts.ts.
local function note_unfinished_hosts(run, selection, changed)
  local job, cause = unpack(redis.call('HMGET', run_key(run), 'job', 'error'))
  local notes = {}
  for _, host in ipairs(selection.names) do
    local subject = selection.noun .. ' ' .. host
    local verdict = verdict_of(redis.call('HGET', run_key(run) .. ':notes', subject))
    local because = '. ' .. string.gsub(cause or 'the run has ended', '^%l', string.upper)
    if changed[host] == 'open' or verdict == 'undecided' then
      notes[subject] = { verdict = 'needs you', code = 'target-interrupted', why = job .. ' was interrupted' .. because }
      redis.call('HSET', run_key(run) .. ':changed', host, 'ended')
    elseif not verdict then
      notes[subject] = { verdict = 'held', code = 'target-held', why = job .. ' changed nothing' .. because,
        unreached = next(changed) ~= nil or nil }
    end
    if notes[subject] then
      notes[subject].subject = subject
      notes[subject] = cjson.encode(notes[subject])
    end
  end
  write_notes(run, notes)
end

local function read_hash(name)
  local flat, fields = redis.call('HGETALL', name), {}
  for i = 1, #flat, 2 do fields[flat[i]] = flat[i + 1] end
  return fields
end

-- A successful run with the same options or schedule no longer selects these hosts, so they have left the inventory.
local function forget_gone_hosts(run, is_noted)
  local facts = facts_of(run)
  for _, host in ipairs(redis.call('SMEMBERS', key('lacking', facts.job))) do
    local rows = is_noted[host] and {} or read_host_rows(facts.job, host)
    for i, row in ipairs(rows) do
      local asker = (row.open or row.wanted or {}).run
      local has_same_selection = asker and
        ((facts.work.schedule and row.work.schedule) or (not facts.is_limited and has_same_options(run, asker)))
      if has_same_selection and repeats_work(facts.work, row.work) then
        rows[i] = {}
        write_host_rows(facts.job, host, rows)
      end
    end
  end
end

-- Applies the end of a run to the rows of its hosts. With `is_quiet`, they need no attention. Returns which verdicts the
-- hosts have, and the subjects whose failure is news.
local function settle_hosts(run, state, is_quiet)
  local hash, hosts = run_key(run), { news = {} }
  if not facts_of(run).work.acting then return hosts end
  local ending, changed = { state = state, is_quiet = is_quiet }, read_hash(hash .. ':changed')
  local selection = redis.call('HGET', key('table', 'selected hosts'), run)
  if state == 'succeeded' then
    write_row('selected hosts', run)
  elseif selection then
    note_unfinished_hosts(run, cjson.decode(selection), changed)
  end

  local is_noted = {}
  for subject, note in pairs(read_hash(hash .. ':notes')) do
    local verdict, host = verdict_of(note), host_of(subject)
    if verdict then is_noted[host] = true end
    if has_succeeded[verdict] then
      hosts.has_succeeded = true
    elseif has_failed[verdict] then
      hosts.has_failed = true
      if record_failure(run, host, verdict, time_of_note(run, note), ending) then table.insert(hosts.news, subject) end
    elseif verdict == 'held' then
      -- Nobody misses the change of a run that was declined, or that has found its window closed.
      local why = string.match(note, '"heldBy":"(%a+)"') or (contains(note, '"unreached":true') and 'unreached')
        or (next(changed) and 'skipped')
      if why then record_omission(run, host, why, time_of_note(run, note), ending) end
    end
  end

  -- A TypeScript job only names the targets of its steps, so their outcome is that of the run.
  for host, progress in pairs(changed) do
    if progress == 'open' and not is_noted[host] then
      redis.call('HSET', hash .. ':changed', host, 'ended')
      update_host_row(run, host, function(row)
        row.last = { run = run, at = now_ms, outcome = state == 'succeeded' and 'done' or 'unknown' }
      end)
    end
  end
  if state == 'succeeded' then forget_gone_hosts(run, is_noted) end
  return hosts
end

-- Hosts that a claim or an outage has held do not count.
local function count_open_hosts(job)
  local count = 0
  for _, host in ipairs(redis.call('SMEMBERS', key('lacking', job))) do
    for _, row in ipairs(read_host_rows(job, host)) do
      if is_open(row, host) and (row.open.why == 'failed' or row.open.why == 'unreached') then count = count + 1 end
    end
  end
  return count
end

-- Iterates over the hosts with a row that names the run, and their rows.
local function rows_naming(run)
  local job, quoted = redis.call('HGET', run_key(run), 'job'), cjson.encode(run)
  local hosts = {}
  if redis.call('EXISTS', key('hosts', job)) == 1 then
    hosts = redis.call('HKEYS', run_key(run) .. ':changed')
    for _, subject in ipairs(redis.call('HKEYS', run_key(run) .. ':notes')) do hosts[#hosts + 1] = host_of(subject) end
  end
  return function()
    while #hosts > 0 do
      local host = table.remove(hosts)
      local stored = redis.call('HGET', key('hosts', job), host)
      if stored and contains(stored, quoted) then return host, cjson.decode(stored) end
    end
  end
end

local function forget_host_rows(run)
  for host, rows in rows_naming(run) do
    for _, row in ipairs(rows) do
      for _, part in ipairs(PARTS) do
        if row[part] and row[part].run == run then row[part] = nil end
      end
      if row.changed and row.changed.before and row.changed.before.run == run then row.changed.before = nil end
    end
    write_host_rows(redis.call('HGET', run_key(run), 'job'), host, rows)
  end
  write_row('selected hosts', run)
end
