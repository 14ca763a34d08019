-- Makes mails that were taken but not tried visible to other senders at once, in their former places.
local doubt = distrust()
if doubt then return { doubt } end
for i, id in ipairs(args.ids) do
  if redis.call('ZSCORE', key('outbox', 'due', args.way), id) then
    redis.call('ZADD', key('outbox', 'due', args.way), args.places[i], id)
    redis.call('HINCRBY', key('outbox', 'tries'), id, -1)
  end
end
return { 'OK', next_seq() }
