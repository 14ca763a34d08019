/** Asks hosts which versions their next boot brings, with what is installed now. Changes nothing. For use inside a step. */

import { mapWithLimit } from '../../../../../../common/concurrency-limit.ts';
import { messageOf } from '../../../../../../common/errors.ts';
import { formatList } from '../../../../../../common/format.ts';
import { joinClauses } from '../../../../../../common/text/sentence.ts';
import { BREAKERS } from '../../../../../../core/breakers/breakers.ts';
import type { Clients, Context, StepScope } from '../../../../../../core/context.ts';
import { withOneLogin } from '../../../../../../core/engine/one-login.ts';
import { readStopFacts } from '../../../../harm/breakers/steps/read-stop-facts.ts';
import { readMachines } from '../../../../harm/crashed-machines/steps/watch-machine.ts';
import { findTrial } from '../../../../harm/trial/find-trial.ts';
import { isOnTrial } from '../../../../harm/trial/stage.ts';
import { judgeBoot } from '../../../../harm/trial/watched-boots.ts';
import { askBoot } from '../../../../machine/probes/steps/ask-host.ts';
import { asKernelVersion, describeGainOf, describeVersion, type Update } from '../../../../names/update.ts';
import type { RebootSettings } from '../../../../options/reboot-options.ts';
import { askBootLoader } from '../../../../updates/pins/steps/plan-pin.ts';
import { type LastBoot, listStoppedNews } from '../../../boot-checks/new-boot.ts';
import { askBootVersions } from '../../../boot-checks/steps/judge-new-boot.ts';
import type { NextBoot } from '../next-boots.ts';

const HOSTS_AT_ONCE = 16;

/** Throws if the host does not answer. Only the kernel is known of one that does not list its packages. */
async function askNextBoot(ctx: Context<RebootSettings>, name: string, signal: AbortSignal): Promise<Update> {
  const { running, next } = await askBootLoader(ctx, name, ctx.options, signal);
  const { added = [], kept = [], isKernelRebuilt = false } = (await askBootVersions(ctx, name, signal)) ?? {};
  return { kernel: next, brings: { added, kept, isKernelRebuilt, previousKernel: running } };
}

/** What the boot after a maintenance is compared with. Undefined if the host does not answer. */
export async function askLastBoot(
  ctx: Clients,
  name: string,
  signal: AbortSignal,
): Promise<LastBoot | undefined> {
  const boot = await askBoot(ctx, name, signal);
  if ('away' in boot) return undefined;
  const { kept, isKernelRebuilt } = (await askBootVersions(ctx, name, signal)) ?? {};
  return { bootId: boot.bootId, kernel: boot.running, kept, isKernelRebuilt };
}

/** Hosts whose boot brings nothing are left out, as are those that do not answer. */
export async function readNextBoots(
  ctx: Context<RebootSettings>,
  scope: StepScope,
  hosts: readonly string[],
): Promise<NextBoot[]> {
  const readNextBoot = await openNextBoots(ctx, scope);
  const boots = await mapWithLimit(hosts, HOSTS_AT_ONCE, (host) => withOneLogin(() => readNextBoot(host)));
  return boots.flat();
}

/** The same for one host at a time, so that a caller can ask it more in the same login. */
export async function openNextBoots(
  ctx: Context<RebootSettings>,
  scope: StepScope,
): Promise<(host: string) => Promise<NextBoot[]>> {
  const breakers = Object.fromEntries(await scope.table(BREAKERS).all());
  const machines = await readMachines(scope);
  const facts = await readStopFacts(ctx, scope);
  return async (host): Promise<NextBoot[]> => {
    const update = await askNextBoot(ctx, host, scope.signal).catch((error: unknown) => {
      scope.signal.throwIfAborted();
      scope.log.warn(joinClauses(`The next boot of ${host} is unknown`, messageOf(error)));
    });
    const gain = update && describeGainOf(update);
    if (!update || !gain) return [];
    const stopped = listStoppedNews(breakers, update, facts.hosts.get(host)?.kind);
    if (stopped.includes(asKernelVersion(update.kernel))) return [{ host, gain, stage: 'stopped-kernel' }];
    if (stopped.length > 0)
      return [{ host, gain: formatList(stopped.map(describeVersion)), stage: 'stopped' }];
    const trial = findTrial(host, facts.rules, facts.hosts);
    const { stage } = judgeBoot({ ...update, trial }, machines, facts.now);
    return [{ host, gain, stage: isOnTrial(stage) ? 'untried' : 'tried' }];
  };
}
