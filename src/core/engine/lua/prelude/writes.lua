-- Commits the table writes of a step or an observation.

-- Returns the answer for the caller if a row has changed from which a write was derived.
local function find_conflict(writes)
  for _, write in ipairs(writes) do
    if write.basis then
      local stored = redis.call('HGET', key('table', write.table), write.key)
      if redis.sha1hex(stored or '') ~= write.basis then return { 'CHANGED', 0, write.table } end
    end
  end
end

-- Whether the table already has a later observation. Only the writes of `setUnlessOlder` have an `at`.
local function is_older(write)
  local stored = write.at and redis.call('HGET', key('table', write.table), write.key)
  if not stored then return false end
  local is_readable, row = pcall(cjson.decode, stored)
  return is_readable and (row.at or '') > write.at
end

local function write_rows(writes)
  for _, write in ipairs(writes) do
    if not write.isCheck and not is_older(write) then write_row(write.table, write.key, write.value) end
  end
end
