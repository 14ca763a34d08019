/** Asks hosts which versions their next boot brings, with what is installed now. Changes nothing. For use inside a step. */

import { mapWithLimit } from '../../../../../../common/concurrency-limit.ts';
import { messageOf } from '../../../../../../common/errors.ts';
import { joinClauses } from '../../../../../../common/text/sentence.ts';
import { BREAKERS } from '../../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../../core/context.ts';
import { findUpdateStop, kernelBreaker } from '../../../../harm/breakers/reboot-breakers.ts';
import { readStopFacts } from '../../../../harm/breakers/steps/read-stop-facts.ts';
import { readMachines } from '../../../../harm/crashed-machines/steps/watch-machine.ts';
import { findTrial } from '../../../../harm/trial/find-trial.ts';
import { isOnTrial } from '../../../../harm/trial/stage.ts';
import { judgeBoot } from '../../../../harm/trial/watched-boots.ts';
import { type BootChange, describeGainOf, type Update } from '../../../../names/update.ts';
import type { RebootSettings } from '../../../../options/reboot-options.ts';
import { LAST_SEEN } from '../../../../tables/last-seen.ts';
import { askPackages } from '../../../../updates/package-managers/steps/ask-packages.ts';
import { findBootVersions } from '../../../../updates/patched/boot-versions.ts';
import { askBootLoader } from '../../../../updates/pins/steps/plan-pin.ts';
import type { NextBoot } from '../next-boots.ts';

const HOSTS_AT_ONCE = 16;

/** Throws if the host does not answer. Only the kernel is known of one that does not list its packages. */
export async function askNextBoot(
  ctx: Context<RebootSettings>,
  name: string,
  signal: AbortSignal,
): Promise<Update & { readonly brings: BootChange }> {
  const { running, next } = await askBootLoader(ctx, name, ctx.options, signal);
  const answer = await askPackages(ctx, name, { names: [], checks: [], refresh: false }, signal);
  const versions = answer.kind === 'unknown' ? { added: [], kept: [] } : findBootVersions(answer.packages, []);
  const isKernelRebuilt = 'isKernelRebuilt' in versions && versions.isKernelRebuilt === true;
  return { kernel: next, brings: { ...versions, isKernelRebuilt, previousKernel: running } };
}

/** Hosts whose boot brings nothing are left out, as are those that do not answer. */
export async function readNextBoots(
  ctx: Context<RebootSettings>,
  scope: StepScope,
  hosts: readonly string[],
): Promise<NextBoot[]> {
  const breakers = Object.fromEntries(await scope.table(BREAKERS).all());
  const machines = await readMachines(scope);
  const facts = await readStopFacts(ctx, scope);
  const boots = await mapWithLimit(hosts, HOSTS_AT_ONCE, async (host): Promise<NextBoot[]> => {
    const update = await askNextBoot(ctx, host, scope.signal).catch((error: unknown) => {
      scope.signal.throwIfAborted();
      scope.log.warn(joinClauses(`The next boot of ${host} is unknown`, messageOf(error)));
    });
    const gain = update && describeGainOf(update);
    if (!update || !gain) return [];
    const stop = findUpdateStop(breakers, update, (await scope.table(LAST_SEEN).get(host))?.kind);
    if (stop !== undefined)
      return [{ host, gain, stage: stop === kernelBreaker(update.kernel) ? 'stopped-kernel' : 'stopped' }];
    const trial = findTrial(host, facts.rules, facts.hosts);
    const { stage } = judgeBoot({ ...update, trial }, machines, facts.now);
    return [{ host, gain, stage: isOnTrial(stage) ? 'untried' : 'tried' }];
  });
  return boots.flat();
}
