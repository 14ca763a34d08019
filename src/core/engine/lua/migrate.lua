-- The lease and the progress of a migration. `act` is 'begin', 'renew', 'record', 'finish' or 'release'.
-- Every act is safe to repeat if its reply was lost.
local doubt = distrust()
if doubt then return { doubt } end
local meta, lease, done = key('meta'), key('migration', 'lease'), key('migration', 'done')
local holder = redis.call('GET', lease)

-- Daemons, and commands that are executing a run. Those of this release do neither until the data is migrated.
local function live_processes()
  local nodes = live_daemons()
  for _, run in ipairs(redis.call('ZRANGEBYSCORE', key('open'), now_ms, '(+inf')) do
    local state, owner = unpack(redis.call('HMGET', run_key(run), 'state', 'owner'))
    if state == 'running' and owner and owner ~= '' then nodes[#nodes + 1] = owner end
  end
  return nodes
end

if args.act == 'begin' then
  if holder and holder ~= args.node then return { 'BUSY', 0, { holder } } end
  local format, migrating = unpack(redis.call('HMGET', meta, 'format', 'migrating'))
  -- The mark holds the format with which the migration began, even if an earlier release began it.
  local from = tonumber(migrating or format or '1')
  local is_unmigrated = migrating or from < args.format
  local older = is_unmigrated and live_processes() or {}
  if #older > 0 then return { 'OLDER', 0, older } end
  redis.call('SET', lease, args.node, 'PX', args.leaseMs)
  if not is_unmigrated then return { 'OK', 0, {}, from } end
  redis.call('HSET', meta, 'format', args.format, 'migrating', from)
  return { 'OK', next_seq(), redis.call('SMEMBERS', done), from }
end

if holder ~= args.node then return { 'LOST', 0 } end
if args.act == 'release' then redis.call('DEL', lease) else redis.call('PEXPIRE', lease, args.leaseMs) end
if args.act == 'record' then
  redis.call('SADD', done, args.step)
elseif args.act == 'finish' then
  redis.call('DEL', done)
  if redis.call('HDEL', meta, 'migrating') == 1 then audit('', 'migrate', args.node, 'to format ' .. args.format) end
else
  return { 'OK', 0 }
end
return { 'OK', next_seq() }
