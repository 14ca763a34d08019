-- Records a person's answer to a question of a run, possibly before it is asked. The first answer counts,
-- except `invalid`: an early answer that turned out not to fit the question.
local doubt = distrust()
if doubt then return { doubt } end
local answers = run_key(args.run) .. ':answers'
local first = redis.call('HGET', answers, args.key)
if first and first ~= args.invalid then return { 'ANSWERED', 0, first } end
redis.call('HSET', answers, args.key, args.answer)
signal(args.run)
audit(args.run, 'approve', args.by, (args.question or args.key) .. ': ' .. args.answer)
return { 'OK', next_seq() }
