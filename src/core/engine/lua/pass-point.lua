-- Journals that a step is passing its point of no return, unless its run is frozen, halted or cancelled.
local stop = fenced(args.run)
if stop then return { stop } end
local journal = run_key(args.run) .. ':journal'
local refusal = refuse_disruption(args.run)
-- A refusal restores the record, which this same call may have replaced before its reply was lost.
redis.call('HSET', journal, args.key, refusal and args.recordBefore or args.record)
return refusal or { 'OK', next_seq() }
