-- Writes one row of a table for a person; without a value the row is deleted. With ifAbsent, an existing row is kept.
local doubt = distrust()
if doubt then return { doubt } end
if args.ifAbsent and redis.call('HEXISTS', key('table', args.table), args.row) == 1 then return { 'EXISTS', 0 } end
if redis.call('HGET', key('table', args.table), args.row) == (args.value or false) then return { 'SAME', 0 } end
write_row(args.table, args.row, args.value)
post(args.mails)
local verb = args.value and 'set ' or 'delete '
audit('', verb .. args.table .. ' ' .. args.row, args.by, args.why, args['until'])
return { 'OK', next_seq() }
