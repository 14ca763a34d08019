/** Applies the open breakers to the machines that are running or would boot a kernel. For use inside a step. */

import { BREAKERS, isOpenFor, whyOpen } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { ALL_REBOOTS, targetOfBreaker } from '../../../names/breakers.ts';
import { Verdict } from '../../../names/verdict.ts';
import { CONTROLLERS } from '../../../tables/controllers.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { isHostFailure, LOST_SERVERS } from '../../../tables/watched-servers.ts';
import { isSuperseded, kernelBreaker, listStoppedKernels } from '../reboot-breakers.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

/** The hypervisors that were last seen running a kernel whose breaker is open. */
export async function readHostsOnStoppedKernels(scope: Scope): Promise<string[]> {
  return (await readStoppedKernelsInUse(scope)).map(({ name }) => name);
}

/** The same hypervisors, each with its kernel and whether that has harmed a guest that was migrated to it. */
export async function readStoppedKernels(scope: Scope) {
  const inUse = await readStoppedKernelsInUse(scope);
  if (inUse.length === 0) return {};
  const breakers = await scope.table(BREAKERS).all();
  // A breaker that an earlier release has opened is never strict.
  const lostArrivals = [...(await scope.table(LOST_SERVERS).all()).values()].filter(
    (loss) => loss.isBlamed && loss.work === 'moved' && !isHostFailure(loss),
  );
  const isHarmful = (kernel: string): boolean =>
    breakers.get(kernelBreaker(kernel))?.isStrict === true ||
    lostArrivals.some((loss) => loss.kernel === kernel);
  return Object.fromEntries(
    inUse.map(({ name, kernel }) => [name, { kernel, hasHarmedArrivals: isHarmful(kernel) }]),
  );
}

async function readStoppedKernelsInUse({ table }: Scope): Promise<{ name: string; kernel: string }[]> {
  const breakers = await table(BREAKERS).all();
  if (listStoppedKernels(breakers).length === 0) return [];
  const lastSeen = await table(LAST_SEEN).all();
  const reboots = await table(REBOOTS).all();
  return [...new Set([...lastSeen.keys(), ...reboots.keys()])].flatMap((name) => {
    const answer = lastSeen.get(name)?.answer;
    const reboot = reboots.get(name);
    const isRebootNewer =
      reboot?.verdict === Verdict.rebooted && (answer?.running === undefined || reboot.at >= answer.at);
    const kernel = isRebootNewer ? reboot.kernel : answer?.running;
    return kernel !== undefined && isOpenFor(breakers.get(kernelBreaker(kernel)), lastSeen.get(name)?.kind)
      ? [{ name, kernel }]
      : [];
  });
}

/** Without `hypervisor`, as for a controller, the stop of any kind counts. */
export async function whyKernelIsStopped(
  { zone = 'UTC' }: Context<unknown>,
  { table }: Scope,
  kernel: string,
  hypervisor?: string,
): Promise<string | undefined> {
  const seen = hypervisor === undefined ? undefined : await table(LAST_SEEN).get(hypervisor);
  return whyOpen(Object.fromEntries(await table(BREAKERS).all()), kernelBreaker(kernel), zone, seen?.kind);
}

export async function whySiteIsStopped(
  { zone = 'UTC' }: Context<unknown>,
  { table }: Scope,
): Promise<string | undefined> {
  return whyOpen(Object.fromEntries(await table(BREAKERS).all()), ALL_REBOOTS, zone);
}

/** Call it after a check of all machines. */
export async function closeSupersededBreakers(
  { table, now }: Scope,
  controllers: readonly string[],
): Promise<void> {
  for (const kernel of listStoppedKernels(await table(BREAKERS).all())) {
    const seen = await table(CONTROLLERS).all();
    const machines = [
      ...(await table(LAST_SEEN).all()).values(),
      ...controllers.map((name) => seen.get(name)),
    ];
    const answers = machines.map((machine) => machine?.answer);
    if (!isSuperseded(kernel, answers)) continue;
    const why = 'a newer kernel has replaced it on every machine';
    table(BREAKERS).set(kernelBreaker(kernel), {
      state: 'closed',
      since: now().getTime(),
      why,
      by: 'nightshift',
    });
  }
}

/** As `readStoppedKernels`, together with the hypervisors that a breaker of their own keeps all servers off. */
export async function readStoppedTargets(scope: Scope) {
  const stopped = await readStoppedKernels(scope);
  const held = [...(await scope.table(BREAKERS).all())].flatMap(([breaker, { state }]) => {
    const name = state === 'open' ? targetOfBreaker(breaker) : undefined;
    return name === undefined
      ? []
      : [[name, { kernel: stopped[name]?.kernel ?? '', hasHarmedArrivals: true, breaker }] as const];
  });
  return { ...stopped, ...Object.fromEntries(held) };
}
