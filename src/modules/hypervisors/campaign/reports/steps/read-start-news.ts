/** Reads what the morning mail says about the starts of servers on updated hypervisors. For use inside a step. */

import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { bringsNothing } from '../../../names/update.ts';
import { isWatched } from '../../../tables/watched-machines.ts';
import type { StartNews } from '../start-news.ts';

/** Nova's names of the actions that boot a guest. */
const STARTS = new Set(['create', 'start', 'reboot', 'rebuild', 'unshelve']);

/** A server about which Nova does not answer is left for the next morning. */
export async function readStartNews({ cloud }: Context<unknown>, scope: StepScope): Promise<StartNews> {
  const boots = Object.entries(await readMachines(scope))
    .flatMap(([name, { boot }]) => (isWatched(boot, scope.now().getTime()) ? { ...boot, name } : []))
    .filter(({ kind }) => kind === 'hypervisor')
    .toSorted((a, b) => b.since - a.since);
  const updatedAt = new Map(
    boots.filter((boot) => !bringsNothing(boot)).map(({ name, since }) => [name, since]),
  );
  const failed: StartNews['failed'][number][] = [];
  try {
    const servers = updatedAt.size === 0 ? [] : await cloud.allServers({ statuses: ['ERROR'] });
    for (const { id, name, hypervisor, status } of servers) {
      const since = updatedAt.get(hypervisor);
      if (status !== 'ERROR' || since === undefined) continue;
      const [latest] = parseInstants(await cloud.actions(id), { at: true });
      if (latest && STARTS.has(latest.action) && !latest.ours && (latest.at ?? 0) >= since)
        failed.push({ id, name, hypervisor });
    }
  } catch {
    scope.signal.throwIfAborted();
  }
  return { untried: boots.find(({ untriedStarts }) => untriedStarts)?.untriedStarts, failed };
}
