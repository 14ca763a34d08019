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
import { bringsNothing, findNewSystem, isSameUpdate, type Update } from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import { isRingOfKinds } from '../../options/start-limit-options.ts';
import type { StopRules } from '../../options/stop-rules.ts';
import { isRejected } from '../../tables/bad-kernels.ts';
import { nightOf } from '../../tables/nights.ts';
import { nameInOwnStop, runsAccused, updateBreaker } from '../../tables/reboot-breakers.ts';
import { hasMissedUpdate, type RebootRecord } from '../../tables/reboots.ts';
import { findTrial, type KnownHosts } from '../trial/find-trial.ts';
import { isOnTrial, judgeTrial, type Pass, type Stage } from '../trial/stage.ts';
import { causedBy, failureCause, isSinceLastReset, type Opening, updateFailureCause } from './causes.ts';

export interface StopFacts {
  readonly rules: StopRules;
  /** The latest reboot of each hypervisor, including the failure in question. */
  readonly reboots: readonly Reboot[];
  readonly hosts: KnownHosts;
  readonly breakers: Breakers;
  readonly now: EpochMs;
  readonly zone?: string | undefined;
}

export type Reboot = Omit<RebootRecord, 'why' | 'took'> & { readonly name: string };

export type Stop = Opening & { readonly breaker: string };

const NAMES_SHOWN = 5;
/** Without `perKind`, so many hosts of a kind must have booted an update before they speak for the others. */
const ENOUGH_PASSES = 2;

/** The hypervisor itself stays out of service in any case. */
export function decideStops(hypervisor: string, facts: StopFacts): Stop[] {
  const failure = facts.reboots.find(({ name }) => name === hypervisor);
  if (failure?.verdict !== Verdict.failed) return [];
  return [stopAfterBadWeek, stopAfterBadNight, stopUpdate].flatMap((rule) => rule(failure, facts) ?? []);
}

/** Those that nobody has repaired, or accepted by resetting this breaker or by rejecting their kernel. */
function listFailures(breaker: string, { reboots, breakers }: StopFacts): Reboot[] {
  return reboots.filter(
    ({ verdict, at, kernel, requestedAt }) =>
      verdict === Verdict.failed &&
      !(requestedAt && isRejected(breakers, kernel)) &&
      isSinceLastReset(breakers[breaker], at),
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
    (other) => other.isUnattended && isSameNight(other) && !isOutweighed(other, facts),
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

/** Among hundreds of reboots, some fail by chance. A pass counts only if its reboot began after the failure had shown. */
function isOutweighed({ at }: Reboot, { reboots, rules }: StopFacts): boolean {
  const later = reboots.filter(
    ({ verdict, requestedAt = 0 }) => verdict === Verdict.rebooted && requestedAt > at,
  );
  return later.length >= rules.chance.outweighingPasses;
}

function describeTooMany(failed: readonly string[], maxFailed: number): string {
  const excess = failed.length - maxFailed;
  const some = `${excess} of them ${excess === 1 ? 'is' : 'are'}`;
  const [were, they] =
    failed.length === 1 ? ['was', `${failed[0]} is`] : ['were', maxFailed === 0 ? 'they are' : some];
  return joinClauses(
    `${formatList(failed)} ${were} left disabled, and the option maxFailed allows ${maxFailed}`,
    `the stop ends by itself once ${they} back in service`,
  );
}

function stopUpdate(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { name, at, hostDid, hasStoppedServers } = failure;
  const breaker = updateBreaker(failure);
  if (!listFailures(breaker, facts).includes(failure) || !accusesUpdate(failure)) return undefined;
  if (findNewSystem(failure) !== undefined) return stopReinstallation(failure, facts);
  const isInFirstRing = findStage(failure, facts) === 'first ring';
  // Such a host has run nothing new, and has cost no server.
  if (hostDid === 'failed-installation' && !hasStoppedServers)
    return stopInstallations(failure, facts) ?? (isInFirstRing ? undefined : stopKind(failure, facts));
  if (!isInFirstRing) return stopKind(failure, facts);
  // How the hypervisor has failed is told once, in its own item.
  const why = `${name} failed during its update to ${nameInOwnStop(failure)}`;
  return { breaker, since: at, why, causes: causedBy([updateFailureCause(name, failure)]) };
}

/** Unlike a failed installation, a failed reinstallation costs a host. */
function stopReinstallation(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { name, at: since, hostDid } = failure;
  const breaker = updateBreaker(failure);
  // No repair of this host shows that the command is safe, so only a person lifts this stop.
  if (hostDid === 'never-went-down')
    return {
      breaker,
      since,
      why: `${name} never went down during its reinstallation, so the command may have erased another machine`,
    };
  if (hostDid !== 'interrupted' && !isOnTrial(findStage(failure, facts))) return stopKind(failure, facts);
  const why = `${name} failed during its reinstallation with ${nameInOwnStop(failure)}`;
  return { breaker, since, why, causes: causedBy([updateFailureCause(name, failure)]) };
}

function findStage(failure: Reboot, facts: StopFacts): Stage {
  const trial = findTrial(failure.name, facts.rules, facts.hosts);
  return judgeTrial({ ...failure, trial }, listPassedReboots(facts), failure.at).stage;
}

/** Two hosts of its rings, of any kinds, that cannot install an update stop it. */
function stopInstallations(failure: Reboot, facts: StopFacts): Stop | undefined {
  const breaker = updateBreaker(failure);
  const failures = listFailures(breaker, facts).filter(
    (other) =>
      other.hostDid === 'failed-installation' &&
      accusesUpdate(other) &&
      isSameUpdate(other, failure) &&
      ['first ring', 'later ring'].includes(findStage(other, facts)),
  );
  const causes = causedBy(failures.map((one) => updateFailureCause(one.name, one)).toSorted(byName), 1);
  if (causes.length === 0 || !failures.includes(failure)) return undefined;
  const why = `${formatList(namesOf(failures), NAMES_SHOWN)} failed to install ${nameInOwnStop(failure)}`;
  return { breaker, since: failure.at, why, causes };
}

function listPassedReboots({ reboots, hosts }: StopFacts): (Reboot & Pass)[] {
  return reboots
    .filter(({ verdict }) => verdict === Verdict.rebooted)
    .map((reboot) => ({ ...reboot, kind: hosts.get(reboot.name)?.kind }));
}

interface KindRecord {
  readonly kind: string | undefined;
  readonly passes: Reboot[];
  readonly failures: Reboot[];
  /** Too few have passed to speak for the others. */
  readonly isInRing: boolean;
}

/** How the update has fared on the hosts that are like this one. */
function compareWithKind(reboot: Update & Pick<Reboot, 'name'>, facts: StopFacts): KindRecord {
  const kind = facts.hosts.get(reboot.name)?.kind;
  const isAlike = ({ name }: Reboot): boolean => facts.hosts.get(name)?.kind === kind;
  const hosts = facts.rules.rings.find(isRingOfKinds)?.perKind ?? ENOUGH_PASSES;
  const passes = listPassedReboots(facts).filter(isAlike);
  const { stage } = judgeTrial({ ...reboot, trial: { kind, hosts, guestsMs: 0 } }, passes, facts.now);
  return {
    kind,
    passes: passes.filter((pass) => runsAccused(pass, updateBreaker(reboot))),
    failures: listFailures(updateBreaker(reboot), facts).filter(
      (other) => accusesUpdate(other) && isAlike(other) && isSameUpdate(other, reboot),
    ),
    isInRing: stage === 'later ring',
  };
}

function stopKind(failure: Reboot, facts: StopFacts): Stop | undefined {
  const { at, hasStoppedServers } = failure;
  const { kind, passes, failures, isInRing } = compareWithKind(failure, facts);
  const { breaker, chance } = facts.rules;
  const share = Math.ceil((passes.length * breaker.percent) / 100);
  const limits: [counted: Reboot[], tolerated: number][] = isInRing
    ? [
        [failures, 1],
        [hasStoppedServers ? [failure] : [], 0],
      ]
    : [
        [failures, Math.max(chance.failuresOfKind, share)],
        [failures.filter((other) => areInARow(failure, other, passes)), 1],
      ];
  const causes = limits.flatMap(([counted, tolerated]) =>
    causedBy(counted.map((one) => updateFailureCause(one.name, one)).toSorted(byName), tolerated, kind),
  );
  if (causes.length === 0) return undefined;
  const names = formatList(namesOf(failures), NAMES_SHOWN);
  const why = `${names} failed during the update to ${nameInOwnStop(failure)}${kind ? ', which stops it on that kind of host' : ''}`;
  return { breaker: updateBreaker(failure), since: at, why, causes };
}

/** A failure takes longer to show than a pass, so the last ones of a parallel night would always end in a row. */
function areInARow(one: Reboot, other: Reboot, passes: readonly Reboot[]): boolean {
  const turnOf = ({ requestedAt, at }: Reboot): EpochMs => requestedAt ?? at;
  const turns = [one, other].map(turnOf);
  return !passes.map(turnOf).some((turn) => Math.min(...turns) < turn && turn < Math.max(...turns));
}

/**
 * The kind whose hosts must boot the update one at a time, if this hypervisor is of it. That holds until two have passed,
 * after a failure and for empty hosts, which no ring may be holding back.
 */
export function findDoubtedKind(
  reboot: Update & Pick<Reboot, 'name'> & { readonly isEmpty: boolean },
  facts: StopFacts,
): string | undefined {
  const { kind, isInRing, failures } = compareWithKind(reboot, facts);
  return isInRing && (failures.length > 0 || reboot.isEmpty) ? kind : undefined;
}

function accusesUpdate(reboot: Reboot): boolean {
  if (bringsNothing(reboot) || hasMissedUpdate(reboot)) return false;
  const { hostDid, hasFailedBeforeUpdate, reason } = reboot;
  if (reason?.code === 'cloud-unavailable' || reason?.code === ONLY_SERVERS) return false;
  if (hostDid === 'awaits-reboot') return false;
  return hostDid !== undefined || !hasFailedBeforeUpdate;
}
