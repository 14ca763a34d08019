/** How far each pending kernel has come on each kind of hypervisor. */
import { formatCount, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { isOpenFor } from '../../../../core/breakers/breakers.ts';
import { kernelBreaker } from '../../harm/breakers/reboot-breakers.ts';
import { isBootTried } from '../../harm/crashed-machines/crashes.ts';
import { Verdict } from '../../names/verdict.ts';
import { kernelToBoot } from '../../tables/reboot-need.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import type { StoredFacts } from './stored-facts.ts';

export interface KindProgress {
  readonly kernel: string;
  readonly kind: string;
  /** Those that run the kernel or are to get it. */
  readonly hosts: number;
  readonly running: number;
  readonly state: 'waiting' | 'on trial' | 'tried' | 'stopped';
}

type Facts = Pick<StoredFacts, 'seen' | 'reboot' | 'breakers'>;

/** A kernel is listed until all its hosts run it. */
export function listRollouts(
  observed: ReadonlyMap<string, Facts>,
  machines: WatchedMachines,
  now: EpochMs,
): KindProgress[] {
  const hosts = [...observed].flatMap(([name, facts]) => {
    const kernel = findKernel(facts);
    const { kind } = facts.seen;
    return kernel && kind ? [{ ...kernel, name, kind, breakers: facts.breakers }] : [];
  });
  const pending = new Set(hosts.filter(({ isRunning }) => !isRunning).map(({ kernel }) => kernel));
  const groups = Map.groupBy(
    hosts.filter(({ kernel }) => pending.has(kernel)),
    ({ kernel, kind }) => `${kernel} ${kind}`,
  );
  return [...groups]
    .toSorted(([a], [b]) => byName(a, b))
    .map(([, alike]): KindProgress => {
      const { kernel, kind, breakers } = alike[0]!;
      const running = alike.filter(({ isRunning }) => isRunning);
      const row = { kernel, kind, hosts: alike.length, running: running.length };
      if (isOpenFor(breakers?.[kernelBreaker(kernel)], kind)) return { ...row, state: 'stopped' };
      if (running.length === 0) return { ...row, state: 'waiting' };
      const [trial] = running.flatMap(({ name }) => machines[name]?.boot?.trial ?? []);
      return { ...row, state: isBootTried({ kernel, trial }, machines, now) ? 'tried' : 'on trial' };
    });
}

function findKernel({ seen: { answer }, reboot }: Facts): { kernel: string; isRunning: boolean } | undefined {
  const isKnown = answer !== undefined && answer.need !== 'unclear';
  if (
    reboot !== undefined &&
    (!isKnown || reboot.at >= answer.at) &&
    reboot.verdict !== Verdict.returnedToService
  )
    return { kernel: reboot.kernel, isRunning: reboot.verdict === Verdict.rebooted };
  return isKnown
    ? { kernel: kernelToBoot(answer), isRunning: answer.running === kernelToBoot(answer) }
    : undefined;
}

/** One sentence on the newest kernel, while its kinds differ. */
export function summarizeRollout(rollouts: readonly KindProgress[]): string | undefined {
  const { kernel } = rollouts.at(-1) ?? {};
  const byState = Map.groupBy(
    rollouts.filter((row) => row.kernel === kernel),
    ({ state }) => state,
  );
  if (byState.size < 2) return undefined;
  const parts = [...byState].map(
    ([state, { length }], index) =>
      `${state} on ${index === 0 ? formatCount(length, 'kind of host', 'kinds of host') : length}`,
  );
  return `Kernel ${kernel} is ${formatList(parts)}.`;
}
