-- Stores the notes of runs, and the recent history of each subject.

-- Returns when the run first published this note, and whether that is now. A replay publishes its notes again.
local function time_of_note(run, note)
  local hash, digest = run_key(run), redis.sha1hex(note)
  local first = redis.call('HGET', hash .. ':noted', digest)
  if first then return tonumber(first), false end
  redis.call('HSET', hash .. ':noted', digest, text(now_ms))
  return now_ms, true
end

-- Returns nil for an unreadable note: cjson refuses half a surrogate pair, in which a shortened text may end.
local function event_of_note(entry)
  local is_readable, note = pcall(cjson.decode, entry.note)
  return is_readable and { run = entry.run, at = entry.at, verdict = note.verdict, code = note.code, why = note.why } or nil
end

-- The last ten events before a new entry, newest first. Previews, progress within one verdict and repetitions are not events.
local function events_before(entry, latest)
  local new, old, events = event_of_note(entry) or {}, event_of_note(latest), latest.earlier or {}
  local is_same = old and old.verdict == new.verdict and (old.run == new.run or old.why == new.why)
  if old and not is_same and redis.call('HGET', run_key(old.run), 'acting') == '1' then table.insert(events, 1, old) end
  local kept = {}
  for _, event in ipairs(events) do
    local is_new_entry = event.run == new.run and event.at == new.at and event.verdict == new.verdict
    if not is_new_entry and #kept < 10 then kept[#kept + 1] = event end
  end
  return #kept > 0 and kept or nil
end

-- Stores notes of a run, by subject. The hash `why` has the latest note of any run about each subject.
local function write_notes(run, notes)
  for subject, note in pairs(notes or {}) do
    local at, is_first = time_of_note(run, note)
    redis.call('HSET', run_key(run) .. ':notes', subject, note)
    local stored = redis.call('HGET', key('why'), subject)
    local latest = stored and cjson.decode(stored)
    local is_own = latest and latest.run == run
    if not latest or is_first or (is_own and latest.note ~= note) then
      local entry = { run = run, note = note, at = at }
      entry.earlier = latest and events_before(entry, latest) or nil
      redis.call('HSET', key('why'), subject, cjson.encode(entry))
    end
  end
end
