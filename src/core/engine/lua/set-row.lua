-- Writes one row of a table for a person; without a value the row is deleted. With ifAbsent, an existing row is kept.
local doubt = distrust()
if doubt then return { doubt } end
local rows = key('table', args.table)
if args.ifAbsent and redis.call('HEXISTS', rows, args.row) == 1 then return { 'EXISTS', 0 } end
if redis.call('HGET', rows, args.row) == (args.value or false) then return { 'SAME', 0 } end
if args.value then
  redis.call('HSET', rows, args.row, args.value)
else
  redis.call('HDEL', rows, args.row)
end
post(args.mails)
local verb = args.value and 'set ' or 'delete '
audit('', verb .. args.table .. ' ' .. args.row, args.by, args.why, args['until'])
return { 'OK', next_seq() }
