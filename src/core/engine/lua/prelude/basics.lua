-- The arguments, the time and the helpers that every script needs. KEYS[1] is the key prefix, with one hash tag for
-- all keys. ARGV[1] contains the named arguments as JSON, and ARGV[2] an optional blob.
-- A script returns {verdict, seq, ...}. Numbers that may exceed 2^53 never leave Lua as numbers.
local prefix = KEYS[1]
local args = cjson.decode(ARGV[1])

local function key(...) return prefix .. ':' .. table.concat({...}, ':') end
local function run_key(id) return key('run', id) end

local time = redis.call('TIME')
local now_ms = tonumber(time[1]) * 1000 + math.floor(tonumber(time[2]) / 1000)
local now_us = tonumber(time[1]) * 1000000 + tonumber(time[2])
local function text(number) return string.format('%.0f', number) end

-- Returns a verdict if the caller must not use this Redis, and otherwise nil. A flushed Redis has no epoch or a new
-- one. In a rolled-back Redis, the count of writes (`seq`) is lower than the count that the caller saw (`mark`).
local function distrust()
  local epoch, seq, format = unpack(redis.call('HMGET', key('meta'), 'epoch', 'seq', 'format'))
  if (tonumber(format or '1') or math.huge) > args.format then return 'FORMAT' end
  if epoch ~= args.epoch then return 'EPOCH' end
  if tonumber(seq or '0') < args.mark then return 'ROLLBACK' end
  return nil
end

-- The same as withReason in common/text/no-reason.ts.
local function with_reason(text, why)
  return why == 'no reason given' and text or text .. ': ' .. why
end

local function next_seq() return redis.call('HINCRBY', key('meta'), 'seq', 1) end

-- Writes a row of a table, or deletes it if there is no value. Every write to a table must be made here, because
-- processes keep a table in memory until its version in `meta` changes (kept-tables.ts). The version includes the time,
-- because a Redis that has lost its last writes reaches the same count again.
local has_new_version = {}
local function write_row(name, row, value)
  if value then
    redis.call('HSET', key('table', name), row, value)
  elseif redis.call('HDEL', key('table', name), row) == 0 then
    return
  end
  if has_new_version[name] then return end
  has_new_version[name] = true
  local count = redis.call('HINCRBY', key('meta'), 'tableWrites', 1)
  redis.call('HSET', key('meta'), 'table:' .. name, text(count) .. ' ' .. text(now_us))
end

-- What people did is also kept apart, for a year, so that the events of busy runs cannot displace it.
local function audit(run, act, by, why, ends)
  local entry = { 'run', run, 'act', act, 'by', by or '', 'why', why or '', 'via', args.via or '' }
  -- Fields are read by their position. The person's sentence is about one run, and not about those that follow it.
  local did = run == (args.run or '') and args.did
  if ends or did then entry[11], entry[12] = 'until', ends or '' end
  if did then entry[13], entry[14] = 'did', cjson.encode(did) end
  redis.call('XADD', key('audit'), 'MAXLEN', '~', 100000, '*', unpack(entry))
  if args.via then redis.call('XADD', key('activity'), 'MINID', text(now_ms - 365 * 86400000), '*', unpack(entry)) end
end

local terminal = { succeeded = true, failed = true, cancelled = true, quarantined = true }
-- A run in any other state belongs to a newer release, and is left alone.
local open_state = { queued = true, running = true, waiting = true, ['needs-decision'] = true }

local function contains(whole, part) return string.find(whole, part, 1, true) ~= nil end
