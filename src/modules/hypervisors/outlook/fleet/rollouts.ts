/** How far each pending update has come on each kind of hypervisor. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { beginSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { isOnTrial } from '../../harm/trial/stage.ts';
import { judgeBoot } from '../../harm/trial/watched-boots.ts';
import {
  asKernelVersion,
  describeVersion,
  listNewVersions,
  listVersions,
  type Update,
} from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import { findUpdateStop } from '../../tables/reboot-breakers.ts';
import { updateOf } from '../../tables/reboot-need.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import type { StoredFacts } from './stored-facts.ts';

export interface KindProgress {
  /** Its weightiest version, such as `kernel 6.1.0-51-amd64` or `qemu 1:7.2+dfsg-7`. */
  readonly update: string;
  readonly kind: string;
  /** Those that run the update or are to get it. */
  readonly hosts: number;
  readonly running: number;
  readonly state: 'waiting' | 'on trial' | 'tried' | 'stopped';
  /** The breaker that has stopped it. */
  readonly breaker?: string;
  readonly stop?: Breaker | undefined;
  /** When its trial ends, if that is known. */
  readonly triedAt?: EpochMs | undefined;
}

/** People take "tried" for "attempted". */
export const STATE_LABELS: Readonly<Record<KindProgress['state'], string>> = {
  waiting: 'waiting',
  'on trial': 'on trial',
  tried: 'trial passed',
  stopped: 'stopped',
};

type Facts = Pick<StoredFacts, 'seen' | 'reboot' | 'breakers'>;

/** An update is listed until all its hosts run it. */
export function listRollouts(
  observed: ReadonlyMap<string, Facts>,
  machines: WatchedMachines,
  now: EpochMs,
): KindProgress[] {
  const hosts = [...observed].flatMap(([name, facts]) => {
    const { kind } = facts.seen;
    const state = findVersions(facts, machines[name]?.boot);
    return state && kind ? [{ ...state, name, kind, breakers: facts.breakers ?? {} }] : [];
  });
  const pending = new Set(
    hosts.flatMap(({ update, lacking }) => (update.brings?.isReturn ? [] : (lacking[0] ?? []))),
  );
  return [...pending].toSorted(byName).flatMap((version) => {
    const concerned = hosts.filter(({ update }) => listVersions(update).includes(version));
    return [...Map.groupBy(concerned, ({ kind }) => kind)]
      .toSorted(([a], [b]) => byName(a, b))
      .map(([kind, alike]): KindProgress => {
        const running = alike.filter(({ lacking }) => !lacking.includes(version));
        const { update, breakers } = alike.find(({ lacking }) => lacking.includes(version)) ?? alike[0]!;
        const row = { update: version, kind, hosts: alike.length, running: running.length };
        const breaker = findUpdateStop(breakers, update, kind);
        if (breaker !== undefined) return { ...row, state: 'stopped', breaker, stop: breakers[breaker] };
        if (running.length === 0) return { ...row, state: 'waiting' };
        const [trial] = running.flatMap(({ name }) => machines[name]?.boot?.trial ?? []);
        const { stage, triedAt } = judgeBoot({ ...update, trial }, machines, now);
        return isOnTrial(stage) ? { ...row, state: 'on trial', triedAt } : { ...row, state: 'tried' };
      });
  });
}

/** The update that the host awaits or has had last, and those of its versions that it does not run yet. */
function findVersions(
  { seen: { answer }, reboot }: Facts,
  boot: Update | undefined,
): { readonly update: Update; readonly lacking: readonly string[] } | undefined {
  const isKnown = answer !== undefined && answer.need !== 'unclear';
  if (
    reboot !== undefined &&
    (!isKnown || reboot.at >= answer.at) &&
    reboot.verdict !== Verdict.returnedToService
  )
    return { update: reboot, lacking: reboot.verdict === Verdict.rebooted ? [] : listNewVersions(reboot) };
  if (!isKnown) return undefined;
  if (answer.need === 'no' && boot?.kernel === answer.running) return { update: boot, lacking: [] };
  const update = updateOf(answer);
  return {
    update,
    lacking: listNewVersions(update).filter((version) => version !== asKernelVersion(answer.running)),
  };
}

/** One sentence on the newest update, while its kinds differ. */
export function summarizeRollout(rollouts: readonly KindProgress[]): string | undefined {
  const { update = '' } = rollouts.at(-1) ?? {};
  const byState = Map.groupBy(
    rollouts.filter((row) => row.update === update),
    ({ state }) => state,
  );
  if (byState.size < 2) return undefined;
  const parts = [...byState].map(
    ([state, { length }], index) =>
      `${state === 'tried' ? 'has passed its trial' : `is ${state}`} on ${index === 0 ? formatCount(length, 'kind of host', 'kinds of host') : length}`,
  );
  return `${beginSentence(describeVersion(update))} ${formatList(parts)}.`;
}
