-- Hands out slots, which limit how many runs do the same thing at once.

-- The number of places that a run asked for.
local function places_of(name, run)
  return tonumber(redis.call('HGET', run_key(run), 'places:' .. name) or '1')
end

-- The runs at the head of the queue that may take a slot now. The lowest number of places among them and the
-- holders applies.
local function admitted_to(name)
  local holders = redis.call('ZRANGE', key('slot', name), 0, -1)
  local places, admitted = math.huge, {}
  for _, run in ipairs(holders) do places = math.min(places, places_of(name, run)) end
  for _, run in ipairs(redis.call('ZRANGE', key('slot', name, 'queue'), 0, -1)) do
    places = math.min(places, places_of(name, run))
    if #holders + #admitted >= places then break end
    admitted[#admitted + 1] = run
  end
  return admitted
end

-- A run that has lost its place in the queue has to ask again, so the slot counts as free for it.
local function slot_is_free(name, run)
  local ahead = redis.call('ZRANK', key('slot', name, 'queue'), run)
  return not ahead or ahead < #admitted_to(name)
end

-- Wakes as many queued runs as there are free slots. A run that is about to wait checks again when it parks.
local function wake_next(name)
  for _, run in ipairs(admitted_to(name)) do
    if redis.call('HGET', run_key(run), 'state') == 'waiting' then requeue(run) end
  end
end

-- Releases all slots of a run.
local function release_slots(run)
  for _, name in ipairs(redis.call('SMEMBERS', run_key(run) .. ':slots')) do
    redis.call('ZREM', key('slot', name), run)
    wake_next(name)
  end
  redis.call('DEL', run_key(run) .. ':slots')
end

-- Removes a run from all slot queues except those named in `kept_names`: a run that waits for something else would
-- block those behind it. The set `lined` has the names of the slots for which the run is queued.
local function leave_slot_queues(run, kept_names)
  local stays = {}
  for _, name in ipairs(kept_names or {}) do stays[name] = true end
  for _, name in ipairs(redis.call('SMEMBERS', run_key(run) .. ':lined')) do
    if not stays[name] then
      redis.call('SREM', run_key(run) .. ':lined', name)
      redis.call('ZREM', key('slot', name, 'queue'), run)
      wake_next(name)
    end
  end
end
