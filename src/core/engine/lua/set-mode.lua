-- Freezes, halts or thaws the whole installation. A Redis that lost data takes a freeze or a halt too, but does
-- not count that write: the count is what shows the loss.
local doubt = distrust()
if doubt == 'FORMAT' or (doubt and args.mode == '') then return { doubt } end
redis.call('HSET', key('meta'), 'mode', args.mode, 'modeWhy', args.mode == '' and '' or args.why, 'modeSince', now_ms)
audit('', args.mode == '' and 'thaw' or args.mode, args.by, args.why)
if doubt then return { 'OK', 0 } end
if args.mode == '' then
  for _, run in ipairs(redis.call('ZRANGE', key('open'), 0, -1)) do
    if redis.call('HGET', run_key(run), 'frozen') then requeue(run) end
  end
end
return { 'OK', next_seq() }
