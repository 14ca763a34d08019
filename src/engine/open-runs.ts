/** Current summaries of all open runs, for frequent callers. Only runs that may have changed are read again. */
import type { Redis } from 'ioredis';

/**
 * Returns each open run with its fence if it is parked, and otherwise with ''. The summary of a parked run changes only
 * with its state, and only an owner can park it again, who has a new fence.
 */
const OPEN_WITH_FENCES = `
local call, prefix = redis.call, KEYS[1]
local runs, fences = call('ZRANGE', prefix .. ':open', 0, -1), {}
for i, run in ipairs(runs) do
  local is = call('HMGET', prefix .. ':run:' .. run, 'state', 'fence')
  fences[i] = (is[1] == 'waiting' or is[1] == 'needs-decision') and is[2] or ''
end
return { table.concat(runs, '\\n'), table.concat(fences, '\\n') }`;

interface ParkedRun<Brief> {
  readonly fence: string;
  readonly brief: Brief;
}

/** The returned function lists the runs in the order in which they are due. */
export function openRunsReader<Brief extends { readonly id: string }>(
  redis: Redis,
  prefix: string,
  readBriefs: (ids: readonly string[]) => Promise<Brief[]>,
): () => Promise<Brief[]> {
  let parked = new Map<string, ParkedRun<Brief>>();
  return async () => {
    const [runs, fences] = (await redis.eval(OPEN_WITH_FENCES, 1, prefix)) as [string, string];
    const [ids, fenceAt] = [runs === '' ? [] : runs.split('\n'), fences.split('\n')];
    const unchanged = ids.map((id, i) => {
      const known = parked.get(id);
      return known?.fence === fenceAt[i] ? known : undefined;
    });
    const read = await readBriefs(ids.filter((_, i) => unchanged[i] === undefined));
    const fresh = new Map(read.map((brief) => [brief.id, brief]));

    parked = new Map();
    return ids.flatMap((id, i) => {
      const [fence = '', brief] = [fenceAt[i], unchanged[i]?.brief ?? fresh.get(id)];
      if (brief === undefined) return [];
      if (fence !== '') parked.set(id, { fence, brief });
      return brief;
    });
  };
}
