-- Deletes those of `runs` that ended long ago, each with its children, recursively: a run tree is deleted
-- completely or not at all. Stops after `most` runs, and returns the number deleted and the number examined
-- that stay. Safe to repeat.
local doubt = distrust()
if doubt then return { doubt } end
local before = now_ms - args.keptMs

local is_needed = {}
for _, run in ipairs(args.needed) do is_needed[run] = true end

-- Whether the run has an open failure, or is the latest word on one of its hosts.
local function is_current(job, run)
  for _, failure in ipairs(list_failures(job)) do
    if failure.run == run and not is_dismissed(run) then return true end
  end
  return not is_dismissed(run) and rows_naming(run)() ~= nil
end

-- Whether a run has expired, is not `needed` or among the newest of its job, and has no unsent mail.
local function is_expired(run)
  local is = redis.call('HMGET', run_key(run), 'state', 'endedAt', 'job')
  if is_needed[run] or not terminal[is[1]] or tonumber(is[2]) >= before then return false end
  if (redis.call('ZREVRANK', key('runs', is[3]), run) or args.newest) < args.newest then return false end
  if args.sparesCurrent and is_current(is[3], run) then return false end
  -- The id of an unsent mail is needed to settle it.
  for _, mail in ipairs(redis.call('SMEMBERS', run_key(run) .. ':mails')) do
    if redis.call('ZSCORE', key('outbox', 'due'), mail) or redis.call('ZSCORE', key('outbox', 'due', 'channels'), mail) then return false end
  end
  return true
end

-- The run and all its descendants, parents first; nil if one of them is still needed.
local function run_tree(root)
  local tree, i = { root }, 1
  while tree[i] do
    if not is_expired(tree[i]) then return nil end
    for _, child in ipairs(redis.call('LRANGE', run_key(tree[i]) .. ':children', 0, -1)) do
      if redis.call('EXISTS', run_key(child)) == 1 then tree[#tree + 1] = child end
    end
    i = i + 1
  end
  return tree
end

local function forget(run)
  local hash = run_key(run)
  for _, mail in ipairs(redis.call('SMEMBERS', hash .. ':mails')) do
    redis.call('HDEL', key('outbox'), mail)
    redis.call('HDEL', key('outbox', 'state'), mail)
    redis.call('HDEL', key('outbox', 'settled-at'), mail)
    redis.call('ZREM', key('outbox', 'settled'), mail)
  end
  forget_host_rows(run)
  forget_dismissal(run)
  -- Its notes are deleted with it, unless another run has replaced them.
  for _, subject in ipairs(redis.call('HKEYS', hash .. ':notes')) do
    local latest = redis.call('HGET', key('why'), subject)
    if latest and cjson.decode(latest).run == run then redis.call('HDEL', key('why'), subject) end
  end
  redis.call('ZREM', key('runs'), run)
  redis.call('ZREM', key('runs', redis.call('HGET', hash, 'job')), run)
  for _, blob in ipairs(redis.call('SMEMBERS', hash .. ':blobs')) do redis.call('UNLINK', hash .. ':blob:' .. blob) end
  -- Its leases, slots and queue entries were removed when it ended.
  redis.call('UNLINK', hash, hash .. ':journal', hash .. ':blobs', hash .. ':notes', hash .. ':children', hash .. ':answers',
    hash .. ':changed', hash .. ':noted', hash .. ':mails', hash .. ':end-mails', hash .. ':released', hash .. ':log', hash .. ':log:sources')
end

local forgotten, stay = 0, 0
for _, run in ipairs(args.runs) do
  if forgotten >= args.most then break end
  local is = redis.call('HMGET', run_key(run), 'state', 'parent')
  -- Children are deleted with their parent.
  if is[1] and not (is[2] and redis.call('EXISTS', run_key(is[2])) == 1) then
    local tree = run_tree(run)
    for _, one in ipairs(tree or {}) do
      forget(one)
      forgotten = forgotten + 1
    end
  end
  if redis.call('ZSCORE', key('runs'), run) then stay = stay + 1 end
end
return { 'OK', forgotten > 0 and next_seq() or redis.call('HGET', key('meta'), 'seq'), forgotten, stay }
