-- Creates a run, or finds it: a repeated nonce means that the same caller repeats its request.
local doubt = distrust()
if doubt then return { doubt } end
local request = args.request and key('request', args.request.key)
if request then
  local made = redis.call('HMGET', request, 'run', 'digest')
  if made[1] and redis.call('EXISTS', run_key(made[1])) == 1 then return { 'ASKED', 0, made[1], made[2] } end
end
local hash = run_key(args.run)
if redis.call('EXISTS', hash) == 1 then
  if redis.call('HGET', hash, 'nonce') == args.nonce then return { 'OK', redis.call('HGET', key('meta'), 'seq') } end
  return { 'EXISTS' }
end
-- A run can start others only while the caller owns it and it has not been cancelled.
if args.parent then
  local stop = fenced(args.parent)
  if stop then return { stop } end
  local cancel = redis.call('HGET', run_key(args.parent), 'cancel')
  if cancel then return { 'CANCELLED', 0, cancel } end
end
local overlapped = overlapped_run()
if overlapped then return { 'OVERLAP', 0, overlapped } end
-- A dry run repairs nothing.
local is_retry = args.retry and args.acting == '1'
if is_retry and not count_retry(args.job, args.retry.seen) then return { 'RETRIED' } end
create_run()
if args.retry then redis.call('HSET', hash, 'retryOf', args.retry.of) end
if is_retry then list_retry(args.run, args.retry.of) end
if request then
  redis.call('HSET', request, 'run', args.run, 'digest', args.request.digest)
  redis.call('PEXPIRE', request, args.request.keptMs)
end
return { 'OK', next_seq() }
