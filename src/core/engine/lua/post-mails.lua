-- Posts mails that belong to no run. The outbox accepts each id only once.
local doubt = distrust()
if doubt then return { doubt } end
post(args.mails)
return { 'OK', next_seq() }
