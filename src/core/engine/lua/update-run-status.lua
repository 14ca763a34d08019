-- Stores notes, report, progress and scheduled mails that a run publishes while it is running.
local stop = fenced(args.run)
if stop then return { stop } end
local hash = run_key(args.run)
record_host_notes(args.run, args.notes)
write_notes(args.run, args.notes)
if args.report then redis.call('HSET', hash, 'report', args.report) end
if args.progress then redis.call('HSET', hash, 'progress', args.progress) end
post(args.mails)
return { 'OK', next_seq() }
