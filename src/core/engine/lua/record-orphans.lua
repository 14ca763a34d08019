-- Stores orphans, and raises one alert for all that are new. Of several daemons that find one, the first reports it.
local doubt = distrust()
if doubt then return { doubt } end
local new, has_stored = {}, false
for _, orphan in ipairs(args.orphans) do
  local stored = redis.call('HGET', key('table', args.table), orphan.id)
  if not stored or cjson.decode(stored).run ~= orphan.run then
    write_row(args.table, orphan.id, cjson.encode(orphan))
    has_stored = true
    -- The daemon undoes these changes by itself, and reports it if that fails.
    if redis.call('HGET', run_key(orphan.run), 'retired') ~= 'with-cleanup' then new[#new + 1] = orphan end
  end
end
if not has_stored then return { 'SAME', 0 } end
if #new > 0 then raise('orphans', { job = string.match(new[1].run, '^[^~]*'), orphans = new }) end
return { 'OK', next_seq() }
