/** Finds out whether a fault that may pass has ended the work of a campaign, and whether it is over. For use inside a step. */

import { isInTree } from '../../../../../common/run-names.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { BREAKERS, type Breaker } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { CLOUD_UNAVAILABLE } from '../../../../openstack/fleet/no-cloud.ts';
import { silenceCause, withoutCause } from '../../../harm/breakers/causes.ts';
import { isHealthyAgain, readHealthResults } from '../../../harm/cloud-health/steps/wait-until-healthy.ts';
import { isUnrelatedToWork, listSilences } from '../../../harm/crashed-machines/crashes.ts';
import { readMachines } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { readWatchedServers } from '../../../harm/signs/steps/record-signs.ts';
import { missingSignsCause, suspectCause } from '../../../harm/signs/suspects.ts';
import { hasFaultPassed, listUnreachable } from '../../../machine/probes/reach.ts';
import { probeHypervisors, unlessCloudIsAway } from '../../../machine/probes/steps/probe-machines.ts';
import { targetOfBreaker } from '../../../names/breakers.ts';
import { findHypervisor } from '../../../names/find-hypervisor.ts';
import { Verdict } from '../../../names/verdict.ts';
import { isUnchecked } from '../../../obstacles/unchecked.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { readRunStart } from '../../../options/steps/run-start.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { REBOOTS, type RebootRecord, SLOWEST_BOOT_MS } from '../../../tables/reboots.ts';
import { isLeftOffBy, SERVER_MOVES } from '../../../tables/servers.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { isSuspect, type WatchedServer } from '../../../tables/watched-servers.ts';
import { findUpToDate, namesWithVerdict } from '../../campaign-progress.ts';
import type { FinishedCampaign } from '../../steps/run-campaign.ts';
import type { NightFault } from '../night-fault.ts';

/** The latest reboots of the run `campaign` and of the runs below it, by hypervisor. */
export async function readRebootsOf(
  campaign: string,
  { table }: StepScope,
): Promise<[string, RebootRecord][]> {
  return [...(await table(REBOOTS).all())].filter(([, { run }]) => isInTree(run, campaign));
}

/**
 * Returns null if there is nothing to wait for. `night` is undefined if the campaign has failed for lack of an answer.
 * `goesOnUntil` is the last moment at which the night could go on, if it can.
 */
export async function findFault(
  ctx: CampaignContext,
  scope: StepScope,
  night: FinishedCampaign | undefined,
  goesOnUntil: EpochMs | undefined,
): Promise<NightFault | null> {
  const reboots = new Map(await readRebootsOf(ctx.runId, scope));
  const failedTonight = namesWithVerdict(night?.outcomes ?? [], Verdict.failed);
  const hasRecovered = (name: string) => reboots.has(name) && reboots.get(name)?.verdict !== Verdict.failed;
  // The report of a real failure does not wait.
  if (failedTonight.some((name) => !hasRecovered(name) && !reboots.get(name)?.awaitsSecondLook)) return null;

  const moves = [...(await scope.table(SERVER_MOVES).all()).values()];
  const pending = [...reboots].filter(([, { awaitsSecondLook }]) => awaitsSecondLook);
  const failed = pending.map(([name, { why, run }]) => ({
    name,
    why,
    hasServersOff: moves.some((ofServer) => isLeftOffBy(run, ofServer)),
  }));
  const mayGoOn = goesOnUntil !== undefined && (night === undefined || listUnfinished(night).length > 0);
  if (!mayGoOn && failed.length === 0) return null;

  const missed = mayGoOn && night !== undefined ? await listMissedByPlan(scope, night) : [];
  const suspects = await unlessCloudIsAway(async () => {
    if (night === undefined) return listHypervisors(ctx);
    const givenUp = night.outcomes.filter(({ verdict }) => mayGoOn && isGivenUp(verdict));
    return [...new Set([...failed, ...givenUp].map(({ name }) => name).concat(missed))];
  });
  const readings = suspects && (await probeHypervisors(ctx, suspects, scope.signal));
  const silentNow = readings && listUnreachable(readings);
  const watched = mayGoOn ? await listWatchedSilences(scope) : [];
  // A silence that the watch has found holds the night only through its stop, unless most hypervisors share it.
  const areMostAway = night === undefined ? !hasFaultPassed(readings) : missed.length > 0;
  const unreachable = [...new Set([...(silentNow ?? []), ...missed])];
  const fault = {
    failed,
    silent: unreachable.filter((name) => areMostAway || !watched.includes(name)),
    upInNova: readings && [...readings].flatMap(([name, { service }]) => (service?.up ? name : [])),
    watched,
    signStops: mayGoOn && night !== undefined ? await findSignStops(scope, night) : undefined,
    isCloudAway:
      silentNow === undefined ||
      night?.isCloudAway === true ||
      pending.some(([, { reason }]) => reason?.code === CLOUD_UNAVAILABLE),
    isUnhealthy: night?.isUnhealthy === true,
  };
  const hasSign = failedTonight.length + fault.silent.length + watched.length > 0;
  if (!hasSign && !fault.signStops && !fault.isCloudAway && !fault.isUnhealthy) return null;
  const check = nextHealthCheck(night);
  // One outage gets one alarm. A host that we have rebooted may have a fault of its own.
  const reported = listSilences(await readMachines(scope), scope.now().getTime()).map(({ name }) => name);
  const unreported = fault.silent.filter((name) => silentNow?.includes(name) && !reported.includes(name));
  const hasAlarm =
    watched.some((name) => reported.includes(name)) &&
    pending.every(([, { requestedAt }]) => requestedAt === undefined);
  const noticedAt = scope.now().getTime();
  const until = Math.max(mayGoOn ? goesOnUntil : 0, ...pending.map(([, { at }]) => at + SLOWEST_BOOT_MS));
  const urgent = [
    ...(hasAlarm ? [] : unreported),
    ...failed.flatMap(({ name, hasServersOff }) => (hasServersOff ? name : [])),
  ];
  return {
    ...fault,
    health: check === undefined ? [] : await readHealthResults(ctx, scope, check),
    noticedAt,
    until,
    // Without time to wait, the night's report follows at once.
    isUrgent: urgent.length > 0 && noticedAt < until,
    isReported: urgent.every((name) => reboots.get(name)?.owesAllClear) || undefined,
  };
}

/** `failed`: a second look has found a real failure, or a stop can no longer end by itself. */
export async function checkFault(
  ctx: CampaignContext,
  scope: StepScope,
  night: FinishedCampaign | undefined,
  { failed, silent, watched, signStops = [], health }: NightFault,
): Promise<'lasting' | 'passed' | 'failed'> {
  const records = new Map(await readRebootsOf(ctx.runId, scope));
  const stillFailed = failed.flatMap(({ name }) => {
    const record = records.get(name);
    return record?.verdict === Verdict.failed ? [record] : [];
  });
  if (stillFailed.some(({ awaitsSecondLook }) => !awaitsSecondLook)) return 'failed';
  if (stillFailed.length > 0) return 'lasting';
  const breakers = await scope.table(BREAKERS).all();
  const stillOpen = signStops.filter((name) => breakers.get(name)?.state === 'open');
  if (stillOpen.length > 0) {
    const mayEnd = listPassingStops(await readWatchedServers(scope), breakers);
    return stillOpen.every((name) => mayEnd.includes(name)) ? 'lasting' : 'failed';
  }
  const causes = [...breakers.values()].flatMap(
    (breaker) => breaker.causes?.flatMap(({ faults }) => faults) ?? [],
  );
  if (watched.some((name) => causes.includes(silenceCause(name)))) return 'lasting';
  // The next campaign would accept as normal whatever is wrong when it begins.
  const check = nextHealthCheck(night);
  if (check !== undefined && !(await isHealthyAgain(ctx, scope, check, health))) return 'lasting';
  return hasFaultPassed(await probeHypervisors(ctx, silent, scope.signal)) ? 'passed' : 'lasting';
}

/** Undefined if the campaign has recorded no baseline, or has nothing left to do. */
function nextHealthCheck(night: FinishedCampaign | undefined) {
  if (night === undefined || night.plan.order.length === 0) return undefined;
  const [name] = listUnfinished(night);
  return name === undefined ? undefined : { name, baseline: night.baseline };
}

function isGivenUp(verdict: Verdict): boolean {
  return verdict === Verdict.notStarted || verdict === Verdict.returnedToService;
}

/** The hypervisors that may still need a reboot, beginning with the planned ones. */
function listUnfinished({ plan, outcomes }: FinishedCampaign): string[] {
  const upToDate = findUpToDate(outcomes);
  const due = Object.entries(plan.needs ?? {}).flatMap(([name, { need }]) => (need === 'no' ? [] : [name]));
  return [...plan.order.map(({ name }) => name), ...due].filter((name) => !upToDate.has(name));
}

/** The hypervisors that did not answer when the night was planned. A few dead hosts are no reason to wait every night. */
async function listMissedByPlan({ table }: StepScope, { plan }: FinishedCampaign): Promise<string[]> {
  const seen = await table(LAST_SEEN).all();
  const inService = Object.entries(plan.needs ?? {}).filter(
    ([name]) => seen.get(name)?.disabled === undefined,
  );
  const missed = inService.filter(([name, need]) => isUnchecked(need) || seen.get(name)?.up === false);
  return missed.length > inService.length / 2 ? missed.map(([name]) => name) : [];
}

/** The machines that were silent at some time during this run, and may have held it up. One unrelated death has not. */
async function listWatchedSilences(scope: StepScope): Promise<string[]> {
  const startedAt = readRunStart(scope);
  const isOfTonight = (at: EpochMs) => at > startedAt - SLOWEST_BOOT_MS;
  return [...(await scope.table(WATCHED_MACHINES).all())].flatMap(([name, { silence }]) =>
    silence !== undefined &&
    isOfTonight(silence.at) &&
    (silence.endedAt ?? Infinity) > startedAt &&
    (silence.isShared || !isUnrelatedToWork(silence))
      ? [name]
      : [],
  );
}

/** Undefined unless missing signs have cut this night short. Empty if they have already returned. */
async function findSignStops(
  scope: StepScope,
  { outcomes }: FinishedCampaign,
): Promise<string[] | undefined> {
  const startedAt = readRunStart(scope);
  const ofTonight = (await readWatchedServers(scope)).filter(
    ({ suspicion }) => suspicion !== undefined && !suspicion.isLone && suspicion.noticedAt >= startedAt,
  );
  if (ofTonight.length === 0) return undefined;
  const breakers = await scope.table(BREAKERS).all();
  const wasAnyGivenUp = outcomes.some(({ verdict }) => isGivenUp(verdict));
  // A night usually goes on beside a stopped target.
  const holdsNight = (name: string): boolean => wasAnyGivenUp || targetOfBreaker(name) === undefined;
  const stops = listPassingStops(ofTonight, breakers).filter(holdsNight);
  if (stops.length > 0) return stops;
  return [...breakers].some(([name, { closedAt = 0 }]) => closedAt > startedAt && holdsNight(name))
    ? []
    : undefined;
}

/** The open breakers that would close if the signs of these servers returned. */
function listPassingStops(
  servers: readonly WatchedServer[],
  breakers: ReadonlyMap<string, Breaker>,
): string[] {
  const causes = servers
    .filter(isSuspect)
    .flatMap((suspect) => [suspectCause(suspect), missingSignsCause(suspect)]);
  return [...breakers].flatMap(([name, breaker]) => {
    const afterwards = causes.reduce((rest, cause) => withoutCause(rest, cause, 0), breaker);
    return afterwards.state === breaker.state ? [] : name;
  });
}

async function listHypervisors({ cloud, options: { hosts } }: CampaignContext): Promise<string[]> {
  const all = (await cloud.hypervisors()).map(({ name }) => name);
  const named = hosts.map((typed) => findHypervisor(typed, all));
  return all.filter((name) => hosts.length === 0 || named.includes(name));
}
