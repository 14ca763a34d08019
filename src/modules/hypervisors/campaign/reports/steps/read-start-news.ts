/** Reads what the morning mail says about the starts of servers on updated hypervisors. For use inside a step. */

import { parseInstants } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { changeBoot, readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { findUntriedTrial } from '../../../harm/trial/untried-trial.ts';
import type { UntriedStarts } from '../../../names/untried-starts.ts';
import { bringsNothing } from '../../../names/update.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { foreseeUntriedStarts } from '../../../reboot/boot-checks/choose-test-servers.ts';
import { findTestServers } from '../../../reboot/boot-checks/steps/find-test-servers.ts';
import { isWatched } from '../../../tables/watched-machines.ts';
import type { StartNews } from '../start-news.ts';

/** Nova's names of the actions that boot a guest. */
const STARTS = new Set(['create', 'start', 'reboot', 'rebuild', 'unshelve']);

/** The reasons whose cure shows without a test server. */
const FORESEEABLE = new Set<UntriedStarts['code']>(['no-image', 'no-small-image', 'no-flavor', 'no-quota']);

/** A server about which Nova does not answer is left for the next morning. */
export async function readStartNews(ctx: Context<unknown>, scope: StepScope): Promise<StartNews> {
  const { cloud } = ctx;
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
    await forgetCuredReasons(ctx, scope);
  } catch {
    scope.signal.throwIfAborted();
  }
  return { untried: boots.find(({ untriedStarts }) => untriedStarts)?.untriedStarts, failed };
}

/** Otherwise `status` would go on asking for an image or a quota until the next trial. */
async function forgetCuredReasons(ctx: Context<unknown>, scope: StepScope): Promise<void> {
  const machines = await readMachines(scope);
  const { canary } = readSiteRules(ctx);
  const untried = findUntriedTrial(machines);
  if (canary === false || untried === undefined || !FORESEEABLE.has(untried.reason.code)) return;
  const choices = await findTestServers(ctx.cloud, untried.hypervisor, { canary, machines });
  if (foreseeUntriedStarts(choices) !== undefined) return;
  for (const [name, { boot }] of Object.entries(machines))
    if (boot?.untriedStarts?.code === untried.reason.code)
      await changeBoot(scope, name, { untriedStarts: undefined });
}
