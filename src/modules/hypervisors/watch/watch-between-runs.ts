/**
 * Keeps watching the moved servers and the rebooted machines after their run has ended. Where Nightshift may drain, it
 * also looks for dead hypervisors. The daemon itself changes nothing. If it finds harm or a recovery, it starts a run,
 * which records that, opens the breakers and mails the operators.
 */

import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { mayDrain } from '../../openstack/fleet/may-drain.ts';
import { listCrashes, listUntoldSilences, stateOfMachine } from '../harm/crashed-machines/crashes.ts';
import { isFollowedAfterDeath } from '../harm/crashed-machines/dead-hosts.ts';
import { judgeLosses } from '../harm/lost-servers/blame-losses.ts';
import { WATCHED_FOR_MS } from '../harm/lost-servers/judge-servers.ts';
import { isStillDown } from '../harm/lost-servers/still-down.ts';
import { changesSuspicion } from '../harm/signs/steps/record-signs.ts';
import { listUntoldSuspects } from '../harm/signs/suspects.ts';
import {
  type Findings,
  type Inspection,
  InspectionCache,
  type InspectionDepth,
  inspectForHarm,
} from '../harm/steps/inspect.ts';
import { listHourlyGuests } from '../harm/trial/guests-to-read.ts';
import { isOnTrial } from '../harm/trial/stage.ts';
import type { TrialChange } from '../harm/trial/steps/inspect-trials.ts';
import { HourlyReadings } from '../harm/trial/steps/read-hourly.ts';
import { stageOn } from '../harm/trial/watched-boots.ts';
import { CHECK_JOB } from '../names/jobs.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { LAST_SEEN } from '../tables/last-seen.ts';
import { listKinds } from '../tables/steps/read-kinds.ts';
import { WATCHED_MACHINES, type WatchedMachines } from '../tables/watched-machines.ts';
import { isHostFailure, isSuspect, LOST_SERVERS, WATCHED_SERVERS } from '../tables/watched-servers.ts';
import { mayFollowUp } from './arming.ts';
import { lookAtCloud } from './look-at-cloud.ts';
import type { Due, Watch } from './watch-loop.ts';

const EVERY_MS = 5 * MINUTE_MS;
/** A bad kernel may kill its guests one after another, and each alarm is a mail. */
const QUIET_AFTER_LOSS_MS = HOUR_MS;
/** If a run has failed to record the change of a machine, the next one starts after this time. */
const QUIET_AFTER_CHANGE_MS = 15 * MINUTE_MS;

/** Stands for the run of a finding that no run has caused or recorded. */
const NO_RUN = '';

/** Something that a run has to record. */
interface Finding {
  readonly key: string;
  /** The run that has moved the server or rebooted the machine. */
  readonly run: string;
}

/** A run records the guests that it has brought. After a trial, the next run is early enough for all others too. */
function cannotWaitForRun(
  { kind, name, boot }: TrialChange,
  machines: WatchedMachines,
  now: EpochMs,
): boolean {
  if (kind === 'rings edited') return true;
  return kind !== 'got guests' && boot.trial !== undefined && isOnTrial(stageOn(name, machines, now));
}

export function harmWatch(installation: BackgroundContext): Watch {
  const { config, clientsOf, engine } = installation;
  const memory = new InspectionCache();
  const readings = new HourlyReadings();
  let lastTrialChanges = new Set<string>();

  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const { control } = engine();
    const machines = Object.fromEntries(await control.rows(WATCHED_MACHINES));
    const servers = [...(await control.rows(WATCHED_SERVERS)).values()];
    // A drain records a crash that does not stop it, and goes on.
    const unreported = listCrashes(machines).filter(({ isReported }) => !isReported);
    yield* checkFor([
      ...unreported.map(({ name, run }) => ({ key: `unreported ${name}`, run })),
      ...listUntoldSuspects(servers, now).map(({ id, suspicion, run }) => ({
        key: `told ${suspicion.told} of ${id}`,
        run,
      })),
      ...listUntoldSilences(machines, now).map(({ name, told, run }) => ({
        key: `told ${told} of ${name}`,
        run,
      })),
    ]);
    const isAnythingWatched =
      Object.values(machines).some((machine) => stateOfMachine(machine, now) !== 'unwatched') ||
      (await control.rows(LOST_SERVERS))
        .values()
        .some((loss) => isStillDown(loss) || isFollowedAfterDeath(loss, machines, now)) ||
      servers.some((server) => now - server.since < WATCHED_FOR_MS || isSuspect(server));
    // The controllers come first, because Nova may have failed with one of them.
    if (isAnythingWatched) yield* inspect(now, 'controllers');
    const mayHaveDeadHost = yield* lookAtCloud(installation, prepareInspection(now, 'routine'));
    if (!isAnythingWatched && !mayHaveDeadHost) return;
    const { listed, trialChanges } = yield* inspect(now, 'routine');
    yield* checkFor(selectLasting(trialChanges.filter((change) => cannotWaitForRun(change, machines, now))));
    if (servers.length === 0) return;
    const kinds = listKinds(await control.rows(LAST_SEEN));
    const silent = await readings.findSilent(
      clientsOf(CHECK_JOB),
      listHourlyGuests({ servers, listed, machines, kinds, now }),
      now,
    );
    yield* checkFor(silent.map(({ id, run }) => ({ key: `silent ${id}`, run })));
  }

  function prepareInspection(now: EpochMs, depth: InspectionDepth): Inspection {
    return {
      rows: (table) => engine().control.rows(table),
      signal: new AbortController().signal,
      // The run asks again.
      pause: async () => {},
      settings: readSiteRules(clientsOf(CHECK_JOB)),
      memory,
      now,
      depth,
      run: NO_RUN,
      coversEveryHost: mayDrain(config),
    };
  }

  async function* inspect(now: EpochMs, depth: InspectionDepth): AsyncGenerator<Due, Findings> {
    const { control } = engine();
    const findings = await inspectForHarm(clientsOf(CHECK_JOB), prepareInspection(now, depth));
    const { changes, losses, updatedLosses, checked, watchedCount } = findings;
    yield* checkFor([
      ...changes.map(({ kind, name, boot, run }) => ({
        key: `${kind} ${name} ${boot?.crashes.length}`,
        run,
      })),
      ...checked.filter(changesSuspicion).map(({ id, signs, run }) => ({ key: `${signs.state} ${id}`, run })),
      ...losses.filter(isHostFailure).map(({ hypervisor, run }) => ({ key: `outage ${hypervisor}`, run })),
    ]);
    yield* checkFor(
      updatedLosses.map((loss) => ({
        key: isStillDown(loss) ? 'server down' : 'server recovered',
        run: loss.run,
      })),
    );
    const earlier = [...(await control.rows(LOST_SERVERS)).values()];
    const machines = Object.fromEntries(await control.rows(WATCHED_MACHINES));
    // Owners power off some guests every day, so a loss that may be a coincidence is left to the next campaign's report.
    const blamed = judgeLosses(losses, { earlier, watchedCount, machines }).filter(
      ({ isBlamed }) => isBlamed,
    );
    yield* checkFor(
      blamed.map(({ run }) => ({ key: 'loss', run })),
      QUIET_AFTER_LOSS_MS,
    );
    return findings;
  }

  /** A guest that a drain has only just brought is not on record yet, so a change must be there at two looks in a row. */
  function selectLasting(changes: readonly TrialChange[]): Finding[] {
    const findings = changes.map(({ kind, name, boot }) => ({
      key: `${kind} ${name} ${boot.earlierGuests?.length} ${boot.siteRings}`,
      run: boot.run,
    }));
    const lasting = findings.filter(({ key }) => lastTrialChanges.has(key));
    lastTrialChanges = new Set(findings.map(({ key }) => key));
    return lasting;
  }

  /** One run records all findings. */
  function checkFor(findings: readonly Finding[], repeatAfterMs = QUIET_AFTER_CHANGE_MS): Due[] {
    if (findings[0] === undefined) return [];
    const key = [...new Set(findings.map((finding) => finding.key))].toSorted().join();
    // The trigger decides whether the check may do more than tell the operators.
    const { run: by } = findings.find(({ run }) => mayFollowUp(config, run)) ?? findings[0];
    const trigger = by === NO_RUN ? ({ kind: 'cron' } as const) : ({ kind: 'run', by } as const);
    return [{ kind: 'new-run', job: CHECK_JOB, key, repeatAfterMs, options: {}, trigger }];
  }

  return {
    what: 'check the hypervisors, the servers that were moved and the machines that were rebooted',
    everyMs: EVERY_MS,
    findDue,
  };
}
