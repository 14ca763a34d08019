/** Retires the runs of built-in jobs whose journals this release cannot replay. Their steps and logs stay. */

import { PRELUDE } from '../../../core/engine/redis/scripts.ts';
import type { StoredData } from '../../stored-data.ts';
import { decideFate } from './fates.ts';
import { forEachRun, mayContinue, readJournal } from './stored-runs.ts';

const WAIT =
  'an operator: an upgrade has retired this run. Check what it has done, then resume it to start its job again from the first step, or cancel it';

/** Applies a `Fate` to one run, all at once. */
const RETIRE = `${PRELUDE}
local run, hash = args.run, run_key(args.run)
redis.call('HSET', hash, 'outdated', '1', 'retired', args.cleanup and 'with-cleanup' or 'without-cleanup', 'fence', next_fence(run))
audit(run, 'retire', 'Nightshift', '')
if args.tells or args.kind == 'asks' then
  raise('retired', { job = redis.call('HGET', hash, 'job'), run = run, isOpen = args.kind == 'asks' })
end
if args.kind == 'ends' then
  -- Children that go on are next in line for its leases. Otherwise, other work would start beside their drains.
  for _, child in ipairs(redis.call('LRANGE', hash .. ':children', 0, -1)) do
    local state, attached = unpack(redis.call('HMGET', run_key(child), 'state', 'attached'))
    for _, name in ipairs(attached and not terminal[state] and redis.call('SMEMBERS', hash .. ':leases') or {}) do
      redis.call('ZADD', key('lease', name, 'queue'), 0, child)
      redis.call('HSET', key('lease', name, 'why'), child, 'finishes the work of a retired run')
      redis.call('SADD', run_key(child) .. ':queued', name)
    end
  end
  close_outdated(run, args.why)
end
if args.kind ~= 'asks' then return end
disown(run)
redis.call('HSET', hash, 'state', 'needs-decision', 'waitingFor', args.why, 'waitingCode', 'other', 'waitingSince', now_ms)
redis.call('HDEL', hash, 'waitingUntil', 'questions', 'frozen', 'conflict', 'deadline')
wake(run, '+inf')
release_slots(run)
leave_slot_queues(run)
for _, name in ipairs(redis.call('SMEMBERS', hash .. ':queued')) do
  if not holds_lease(run, name) then release(run, name) end
end
`;

export async function retireRuns(data: StoredData): Promise<void> {
  await forEachRun(data, async (run) => {
    if (!mayContinue(run)) return;
    const fate = decideFate(run, await readJournal(data, run));
    if (fate.kind === 'continues') return;
    await data.redis.eval(RETIRE, 1, data.prefix, JSON.stringify({ run: run.id, why: WAIT, ...fate }));
  });
}
