-- Ends a run whose journal is outdated, and creates a successor with the same job and options. `records` are the
-- first entries of its journal. A child run gets no successor, because it has its permissions from its parent.
-- The field `repeats` makes the successor and its children ask before each step that must run only once.
local doubt = distrust()
if doubt then return { doubt } end
local old = args.run
local hash = run_key(old)
local was = redis.call('HMGET', hash, 'state', 'successor', 'parent')
if not was[1] then return { 'GONE' } end
if is_repeated(old) then return { 'OK', redis.call('HGET', key('meta'), 'seq') } end
if was[2] then return { 'REPLACED', 0, was[2] } end
redis.call('HSET', hash, 'said', args.nonce)
audit(old, 'resume', args.by, args.why)
if not terminal[was[1]] then
  cancel_called(old, args.by, args.why)
  close_outdated(old)
end
if was[3] then return { 'OK', next_seq() } end

redis.call('HSET', hash, 'successor', args.successor)
for _, field in ipairs({ 'job', 'options', 'acting', 'definition', 'timeoutMs', 'alone', 'choices', 'startsAt', 'jobVersion', 'defaults', 'ownOptions' }) do
  args[field] = redis.call('HGET', hash, field)
end
args.timeoutMs = tonumber(args.timeoutMs)
args.run, args.why, args.did = args.successor, 'in place of ' .. old, nil
create_run()
count_retry(args.job)
-- A run whose start time has not come yet cannot have done anything.
if not is_deferred(old) then redis.call('HSET', run_key(args.run), 'repeats', old) end
for step, record in pairs(args.records) do redis.call('HSET', run_key(args.run) .. ':journal', step, record) end
return { 'OK', next_seq() }
