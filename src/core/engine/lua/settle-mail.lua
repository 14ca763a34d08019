-- Records the outcome of a try to send a mail: sent, failed permanently, or due again. A sender that was
-- presumed dead does not reopen a mail that another has settled.
local doubt = distrust()
if doubt then return { doubt } end
local due, closed = key('outbox', 'due', args.way), key('outbox', 'closed', args.way)
-- A problem that affects all mails pauses the whole queue. It resumes when the server replies to a single
-- mail again.
if args.closedMs then
  local failures = redis.call('HINCRBY', closed, 'failures', 1)
  redis.call('HSET', closed, 'until', now_ms + math.min(args.closedMs * 2 ^ math.min(failures - 1, 20), args.mostClosedMs))
elseif args.withdrawn then
  -- The server was not asked, so the next mail takes over the test of a paused queue.
  if redis.call('EXISTS', closed) == 1 then redis.call('HSET', closed, 'until', now_ms) end
else
  redis.call('DEL', closed)
end
if not redis.call('ZSCORE', due, args.id) then return { 'SETTLED' } end
-- Refused recipients are stored in a table that jobs can read, with one time for each of the last days with a refusal.
local EARLIER_DAYS = 6
for address, refusal in pairs(args.refused or {}) do
  local known = redis.call('HGET', key('table', args.refusals), address)
  if known then
    local before, row = cjson.decode(known), cjson.decode(refusal)
    row.earlier = before.earlier
    if before.at:sub(1, 10) ~= row.at:sub(1, 10) then
      row.earlier = row.earlier or {}
      table.insert(row.earlier, before.at)
      if #row.earlier > EARLIER_DAYS then table.remove(row.earlier, 1) end
    end
    refusal = cjson.encode(row)
  end
  write_row(args.refusals, address, refusal)
end
-- A receipt that was deleted, or that is now about a later mail, stays as it is.
local has_receipt = false
if args.receipt then
  local known = redis.call('HGET', key('table', args.receipt.table), args.receipt.key)
  if known and cjson.decode(known).postedAt == cjson.decode(args.receipt.value).postedAt then
    has_receipt = true
    write_row(args.receipt.table, args.receipt.key, args.receipt.value)
  end
end
if args.done then redis.call('HSET', key('outbox', 'done'), args.id, args.done) end
if args.dropped then
  local dropped = key('outbox', 'dropped')
  redis.call('ZREMRANGEBYSCORE', dropped, '-inf', now_ms - args.dropped.keptMs)
  redis.call('ZADD', dropped, now_ms, args.dropped.row)
  redis.call('PEXPIRE', dropped, args.dropped.keptMs)
end

-- `delayed` has the first failure of each waiting mail. `trouble` has the failures since the server last accepted a
-- mail that may affect every mail: one entry for the server itself, and one for each mail that it has blocked.
local delayed, trouble = key('outbox', 'delayed'), key('outbox', 'trouble', args.way)
local blocked_until = key('outbox', 'blocked-until', args.way)
local function note_trouble(field, to)
  local known = redis.call('HGET', trouble, field)
  local since = known and cjson.decode(known).since or args.at
  redis.call('HSET', trouble, field, cjson.encode({ since = since, at = args.at, state = args.state, to = to }))
end
local delay = cjson.decode(redis.call('HGET', delayed, args.id) or '{}')
if args.withdrawn and args.withdrawn.lingerMs and has_receipt and (delay.isHeld or redis.call('EXISTS', trouble) == 1) then
  redis.call('HINCRBY', key('outbox', 'tries'), args.id, -1)
  redis.call('ZADD', due, now_ms + args.withdrawn.lingerMs, args.id)
  return { 'OK', next_seq() }
end
-- A mail that is held until the site configures a relay waits like a blocked one, but no server is in trouble.
local is_held = args.blocked and not args.blocked.to
if delay.isHeld and not is_held then delay = {} end
delay.isHeld = is_held or nil
delay.since = delay.since or args.at
if args.blocked and not args.isAccepted and (is_held or not delay.blockedMs or redis.call('HEXISTS', trouble, args.id) == 1) then
  -- As in an outage, the try does not count, and the pause doubles.
  if not is_held then note_trouble(args.id, args.blocked.to) end
  redis.call('HINCRBY', key('outbox', 'tries'), args.id, -1)
  args.retryMs = math.min(math.max(now_ms - (delay.blockedMs or now_ms), args.blocked.firstMs), args.blocked.maxMs)
  -- All such mails wait for one moment, at which take-mail puts them back into their places.
  redis.call('SET', blocked_until, text(now_ms + args.retryMs), 'NX')
  args.retryMs = tonumber(redis.call('GET', blocked_until)) - now_ms
  delay.place = args.blocked.place
elseif args.isAccepted then
  redis.call('DEL', trouble)
elseif not args.closedMs then
  redis.call('HDEL', trouble, args.id)
end
if args.closedMs then note_trouble('server') elseif not args.withdrawn then redis.call('HDEL', trouble, 'server') end
if args.blocked and not is_held then delay.blockedMs = delay.blockedMs or now_ms end
if args.closedMs or args.retryMs then
  redis.call('HSET', delayed, args.id, cjson.encode(delay))
else
  redis.call('HDEL', delayed, args.id)
end

if args.closedMs then
  redis.call('HINCRBY', key('outbox', 'tries'), args.id, -1)
  redis.call('ZADD', due, args.place or now_ms, args.id)
elseif args.retryMs then
  redis.call('ZADD', due, now_ms + args.retryMs, args.id)
  if args.unknown then redis.call('HINCRBY', key('outbox', 'unknown'), args.id, 1) end
else
  redis.call('ZREM', due, args.id)
  redis.call('ZADD', key('outbox', 'settled'), now_ms, args.id)
  redis.call('HSET', key('outbox', 'settled-at'), args.id, args.at)
  redis.call('HDEL', key('outbox', 'tries'), args.id)
  redis.call('HDEL', key('outbox', 'unknown'), args.id)
  redis.call('HDEL', key('outbox', 'done'), args.id)
end
redis.call('HSET', key('outbox', 'state'), args.id, args.state)
return { 'OK', next_seq() }
