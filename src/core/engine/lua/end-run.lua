-- Ends a run; its leases pass to the runs that wait for them.
local held = redis.call('HMGET', run_key(args.run), 'fence', 'state')
-- A stray error of the job decides how it ends, even if its owner has not heard of it yet.
local fault = redis.call('HGET', run_key(args.run), 'fault')
if fault then args.state, args.error, args.result, args.failedStep = 'failed', fault, nil, nil end
-- Repeated because the reply was lost.
if held[1] == args.fence and held[2] == args.state then return { 'OK', redis.call('HGET', key('meta'), 'seq') } end
local stop = fenced(args.run)
if stop then return { stop } end
post(args.mails)
local fields = {}
if args.error then fields = { 'error', args.error } end
if args.result then fields = { 'result', args.result } end
if args.failedStep then fields[#fields + 1] = 'failedStep'; fields[#fields + 1] = args.failedStep end
close_run(args.run, args.state, fields)
audit(args.run, args.state, '', args.error)
return { 'OK', next_seq() }
