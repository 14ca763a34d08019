/** Decides what the failure of a hypervisor stops. The step that records the failure stores the answer. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { topRunOf } from '../../../../common/run-names.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breakers } from '../../../../core/breakers/breakers.ts';
import { ALL_REBOOTS } from '../../names/breakers.ts';
import { ONLY_SERVERS } from '../../names/reason.ts';
import { Verdict } from '../../names/verdict.ts';
import type { StopRules } from '../../options/stop-rules.ts';
import { nightOf } from '../../tables/nights.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import { isProven, isSinceLastReset } from '../crashed-machines/crashes.ts';
import { causedBy, failureCause, kernelFailureCause, type Opening, withoutCauses } from './causes.ts';
import { kernelBreaker } from './reboot-breakers.ts';
import { findTrial, type KnownHosts } from './trials.ts';

export interface StopFacts {
  readonly rules: StopRules;
  /** The latest reboot of each hypervisor, including the failure in question. */
  readonly reboots: readonly Reboot[];
  readonly hosts: KnownHosts;
  readonly breakers: Breakers;
  readonly machines: WatchedMachines;
  readonly now: EpochMs;
  readonly zone?: string | undefined;
}

export type Reboot = Omit<RebootRecord, 'why' | 'errors' | 'took'> & { readonly name: string };

export type Stop = Opening & { readonly breaker: string };

const NAMES_SHOWN = 5;
/** So many hosts of a kind must have booted a kernel before they speak for the others. */
const ENOUGH_PASSES = 2;

/** The hypervisor itself stays out of service in any case. */
export function decideStops(hypervisor: string, facts: StopFacts): Stop[] {
  const failure = facts.reboots.find(({ name }) => name === hypervisor);
  if (failure?.verdict !== Verdict.failed) return [];
  return [stopAfterBadWeek, stopAfterBadNight, stopKernel].flatMap((rule) => rule(failure, facts) ?? []);
}

/** Those that nobody has repaired, or accepted by resetting this breaker. */
function listFailures(breaker: string, { reboots, breakers }: StopFacts): Reboot[] {
  const lastDecision = withoutCauses(breakers[breaker]);
  return reboots.filter(
    ({ verdict, at }) => verdict === Verdict.failed && isSinceLastReset(lastDecision, at),
  );
}

function namesOf(reboots: readonly Reboot[]): string[] {
  return reboots.map(({ name }) => name).toSorted(byName);
}

function stopAfterBadWeek(_: Reboot, facts: StopFacts): Stop | undefined {
  const { failures, days } = facts.rules.breaker;
  const recent = listFailures(ALL_REBOOTS, facts).filter(({ at }) => at > facts.now - days * DAY_MS);
  if (recent.length < failures) return undefined;
  const names = namesOf(recent);
  const summary = `${formatCount(names.length, 'hypervisor')} left disabled within ${formatDuration(days * DAY_MS)}`;
  return {
    breaker: ALL_REBOOTS,
    since: Math.max(...recent.map(({ at }) => at)),
    why: `${summary}: ${formatList(names, NAMES_SHOWN)}`,
    causes: causedBy(names.map(failureCause), failures - 1),
  };
}

function stopAfterBadNight(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { rules, zone } = facts;
  // A night ends at noon, but a campaign without a window may not.
  const isSameNight = ({ at, run }: Reboot): boolean =>
    nightOf(at, zone) === nightOf(failure.at, zone) ||
    (topRunOf(run) === topRunOf(failure.run) && failure.at - at < DAY_MS / 2);
  const tonight = listFailures(ALL_REBOOTS, facts).filter(
    (other) => other.isUnattended && isSameNight(other),
  );
  if (!tonight.includes(failure) || tonight.length <= rules.maxFailed) return undefined;
  const names = namesOf(tonight);
  return {
    breaker: ALL_REBOOTS,
    since: failure.at,
    why: describeTooMany(names, rules.maxFailed),
    causes: causedBy(names.map(failureCause), rules.maxFailed),
  };
}

function describeTooMany(failed: readonly string[], maxFailed: number): string {
  const excess = failed.length - maxFailed;
  const some = `${excess} of them ${excess === 1 ? 'is' : 'are'}`;
  const [were, they] =
    failed.length === 1 ? ['was', `${failed[0]} is`] : ['were', maxFailed === 0 ? 'they are' : some];
  return joinClauses(
    `${formatList(failed)} ${were} left disabled, and the option maxFailed allows ${maxFailed}`,
    `the breaker closes by itself once ${they} back in service`,
    maxFailed === 0 ? 'Set maxFailed to 2, so that one broken host does not stop the others' : undefined,
  );
}

function stopKernel(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { name, kernel, at } = failure;
  const breaker = kernelBreaker(kernel);
  if (!listFailures(breaker, facts).includes(failure) || !accusesKernel(failure)) return undefined;
  const { rules, machines, hosts } = facts;
  const { percent } = rules.breaker;
  if (percent === undefined) {
    if (rules.rings.length === 0 || isProven(kernel, machines, at, findTrial(name, rules, hosts)))
      return undefined;
  } else if (!isInFirstRing(failure, facts)) return stopKind(failure, percent, facts);
  // How the hypervisor has failed is told once, in its own item.
  const why = `${name} failed during its update to this kernel`;
  return { breaker, since: at, why, causes: causedBy([kernelFailureCause(name, kernel)]) };
}

function isInFirstRing(failure: Reboot, facts: StopFacts): boolean {
  const [ring = 'all'] = facts.rules.rings;
  if (ring === 'all') return false;
  if ('perKind' in ring) return compareWithKind(failure, facts).passes.length < ring.perKind;
  if ('hypervisors' in ring) return listPasses(failure.kernel, facts).length < ring.hypervisors;
  return facts.hosts.get(failure.name)?.aggregates.includes(ring.aggregate) ?? true;
}

function listPasses(kernel: string, { reboots }: StopFacts): Reboot[] {
  return reboots.filter((reboot) => reboot.kernel === kernel && reboot.verdict === Verdict.rebooted);
}

/** How the kernel has fared on the hosts that are like this one. */
function compareWithKind(
  { name, kernel }: Pick<Reboot, 'name' | 'kernel'>,
  facts: StopFacts,
): { readonly kind: string | undefined; readonly passes: Reboot[]; readonly failures: Reboot[] } {
  const kind = facts.hosts.get(name)?.kind;
  const isAlike = (other: Reboot): boolean =>
    other.kernel === kernel && facts.hosts.get(other.name)?.kind === kind;
  const failures = listFailures(kernelBreaker(kernel), facts).filter(accusesKernel).filter(isAlike);
  return { kind, passes: listPasses(kernel, facts).filter(isAlike), failures };
}

function stopKind(failure: Reboot, percent: number, facts: StopFacts): Stop | undefined {
  const { kernel, at, hasStoppedServers } = failure;
  const { kind, passes, failures } = compareWithKind(failure, facts);
  const limits: [counted: Reboot[], tolerated: number][] =
    passes.length < ENOUGH_PASSES
      ? [
          [failures, 1],
          [hasStoppedServers ? [failure] : [], 0],
        ]
      : [
          [failures, Math.ceil((passes.length * percent) / 100)],
          [failures.filter((other) => areInARow(failure, other, passes)), 1],
        ];
  const causes = limits.flatMap(([counted, tolerated]) =>
    causedBy(
      namesOf(counted).map((name) => kernelFailureCause(name, kernel)),
      tolerated,
      kind,
    ),
  );
  if (causes.length === 0) return undefined;
  const names = formatList(namesOf(failures), NAMES_SHOWN);
  const why = `${names} failed during the update to this kernel${kind ? `, which stops it on the kind "${kind}"` : ''}`;
  return { breaker: kernelBreaker(kernel), since: at, why, causes };
}

/** A failure takes longer to show than a pass, so the last ones of a parallel night would always end in a row. */
function areInARow(one: Reboot, other: Reboot, passes: readonly Reboot[]): boolean {
  const turnOf = ({ requestedAt, at }: Reboot): EpochMs => requestedAt ?? at;
  const turns = [one, other].map(turnOf);
  return !passes.map(turnOf).some((turn) => Math.min(...turns) < turn && turn < Math.max(...turns));
}

/**
 * The kind whose hosts must boot the kernel one at a time, if this hypervisor is of it. That holds until two have passed,
 * after a failure and for empty hosts, which no ring may be holding back.
 */
export function findDoubtedKind(
  reboot: Pick<Reboot, 'name' | 'kernel'> & { readonly isEmpty: boolean },
  facts: StopFacts,
): string | undefined {
  const { kind, passes, failures } = compareWithKind(reboot, facts);
  return passes.length < ENOUGH_PASSES && (failures.length > 0 || reboot.isEmpty) ? kind : undefined;
}

function accusesKernel({ isKernelUntried, reason }: Reboot): boolean {
  return !(isKernelUntried || reason?.code === 'cloud-unavailable' || reason?.code === ONLY_SERVERS);
}
