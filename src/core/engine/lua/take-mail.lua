-- Takes a sender's share of the mails that are due in a queue, and hides them from other senders for a while.
-- Respects the pace of the queue. While the queue is paused nothing is taken, except one mail as a test when
-- the pause has ended.
local doubt = distrust()
if doubt then return { doubt } end
local due, pace, closed = key('outbox', 'due', args.way), key('outbox', 'pace', args.way), key('outbox', 'closed', args.way)

-- A later mail may replace what an earlier one says, so the mails that the server has blocked keep their order.
local blocked_until = key('outbox', 'blocked-until', args.way)
local retry_at = redis.call('GET', blocked_until)
if retry_at and tonumber(retry_at) <= now_ms then
  for _, id in ipairs(redis.call('ZRANGEBYSCORE', due, retry_at, retry_at)) do
    local place = cjson.decode(redis.call('HGET', key('outbox', 'delayed'), id) or '{}').place
    if place then redis.call('ZADD', due, 'LT', place, id) end
  end
  redis.call('DEL', blocked_until)
end

local waiting = redis.call('ZCOUNT', due, '-inf', now_ms)
if waiting == 0 then return { 'NONE' } end
local count = math.min(args.most, math.ceil(waiting / args.lines))

local opens = tonumber(redis.call('HGET', closed, 'until') or '0')
if opens > now_ms then return { 'CLOSED' } end
if args.perMinute then
  redis.call('ZREMRANGEBYSCORE', pace, '-inf', now_ms - 60000)
  count = math.min(count, args.perMinute - redis.call('ZCARD', pace))
  if count <= 0 then return { 'PACED' } end
end
if opens > 0 then
  count = 1
  redis.call('HSET', closed, 'until', now_ms + args.hideMs)
end

local taken = {}
for i, id in ipairs(redis.call('ZRANGEBYSCORE', due, '-inf', now_ms, 'LIMIT', 0, count)) do
  local place = redis.call('ZSCORE', due, id)
  redis.call('ZADD', due, now_ms + args.hideMs, id)
  local tries = redis.call('HINCRBY', key('outbox', 'tries'), id, 1)
  if args.perMinute then
    redis.call('ZADD', pace, now_ms, id .. ' ' .. tries)
    redis.call('PEXPIRE', pace, 60000)
  end
  local unknown = tonumber(redis.call('HGET', key('outbox', 'unknown'), id) or '0')
  local done = redis.call('HGET', key('outbox', 'done'), id) or '[]'
  taken[i] = { id, redis.call('HGET', key('outbox'), id), tries, unknown, done, place }
end
return { 'OK', redis.call('HGET', key('meta'), 'seq'), unpack(taken) }
