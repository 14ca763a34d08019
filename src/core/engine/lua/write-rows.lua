-- Writes the rows of an observation together. It is not counted in `seq`, because a Redis that loses it has lost no work.
local doubt = distrust()
if doubt then return { doubt } end
local conflict = find_conflict(args.writes)
if conflict then return conflict end
write_rows(args.writes)
return { 'OK', redis.call('HGET', key('meta'), 'seq') }
