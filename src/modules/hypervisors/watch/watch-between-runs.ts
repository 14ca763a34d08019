/**
 * Keeps watching the moved servers and the rebooted machines after their run has ended. The daemon itself changes
 * nothing. If it finds harm or a recovery, it starts a run, which records that, opens the breakers and mails the
 * operators.
 */
import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { PeriodicTask } from '../../../core/engine/upkeep/periodic-tasks.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { isWatched, listCrashes } from '../harm/crashed-machines/crashes.ts';
import { judgeLosses } from '../harm/lost-servers/blame-losses.ts';
import { WATCHED_FOR_MS } from '../harm/lost-servers/judge-servers.ts';
import { isStillDown } from '../harm/lost-servers/still-down.ts';
import { InspectionCache, type InspectionDepth, inspectForHarm } from '../harm/steps/inspect.ts';
import { CHECK_JOB } from '../names/jobs.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { WATCHED_MACHINES } from '../tables/watched-machines.ts';
import { isHostFailure, LOST_SERVERS, WATCHED_SERVERS } from '../tables/watched-servers.ts';
import { mayFollowUp } from './arming.ts';

const EVERY_MS = 5 * MINUTE_MS;
/** A bad kernel may kill its guests one after another, and each alarm is a mail. */
const QUIET_AFTER_LOSS_MS = HOUR_MS;
/** If a run has failed to record the change of a machine, the next one starts after this time. */
const QUIET_AFTER_CHANGE_MS = 15 * MINUTE_MS;

/** A reason to start a run. */
interface RunTrigger {
  readonly key: string;
  /** For this long, the same `key` starts no further run. */
  readonly quietMs: number;
  /** The run that has moved the server or rebooted the machine. */
  readonly run: string;
}

export function harmWatch({ config, clientsOf, engine }: BackgroundContext): PeriodicTask {
  const memory = new InspectionCache();
  const quietUntil = new Map<string, EpochMs>();

  async function findTriggers(now: EpochMs, depth: InspectionDepth): Promise<RunTrigger[]> {
    const { control } = engine();
    const clients = clientsOf(CHECK_JOB);
    const { changes, losses, updatedLosses, watchedCount } = await inspectForHarm(clients, {
      rows: (table) => control.rows(table),
      signal: new AbortController().signal,
      // The run asks again.
      pause: async () => {},
      settings: readSiteRules(clients),
      memory,
      now,
      depth,
    });
    const earlier = [...(await control.rows(LOST_SERVERS)).values()];
    const ofMachines = [
      ...changes.map(({ kind, name, boot }) => ({
        key: `${kind} ${name} ${boot.crashes.length}`,
        run: boot.run,
      })),
      ...losses.filter(isHostFailure).map(({ hypervisor, run }) => ({ key: `outage ${hypervisor}`, run })),
    ];
    // Owners power off some guests every day, so a loss that may be a coincidence is left to the next campaign's report.
    const blamed = judgeLosses(losses, { earlier, watchedCount }).filter(({ isBlamed }) => isBlamed);
    return [
      ...ofMachines.map((trigger) => ({ ...trigger, quietMs: QUIET_AFTER_CHANGE_MS })),
      ...updatedLosses.map((loss) => ({
        key: isStillDown(loss) ? 'server down' : 'server recovered',
        quietMs: QUIET_AFTER_CHANGE_MS,
        run: loss.run,
      })),
      ...blamed.map(({ run }) => ({ key: 'loss', quietMs: QUIET_AFTER_LOSS_MS, run })),
    ];
  }

  /** Returns whether it has started a run. */
  async function startRunFor(all: readonly RunTrigger[], now: EpochMs): Promise<boolean> {
    const triggers = all.filter(({ key }) => now >= (quietUntil.get(key) ?? 0));
    if (triggers[0] === undefined) return false;
    const isArmed = triggers.some(({ run }) => mayFollowUp(config, run));
    await engine().create({
      job: CHECK_JOB,
      options: isArmed ? {} : { onlyReport: true },
      acting: true,
      trigger: { kind: 'run', by: triggers[0].run },
    });
    for (const { key, quietMs } of triggers) quietUntil.set(key, now + quietMs);
    return true;
  }

  async function work(): Promise<void> {
    const { control, clock } = engine();
    const now = clock.now().getTime();
    const machines = Object.fromEntries(await control.rows(WATCHED_MACHINES));
    // A drain records a crash that does not stop it, and goes on.
    const unreported = listCrashes(machines)
      .filter(({ isReported }) => !isReported)
      .map(({ name, run }) => ({ key: `unreported ${name}`, quietMs: QUIET_AFTER_CHANGE_MS, run }));
    if (await startRunFor(unreported, now)) return;
    const isAnythingWatched =
      Object.values(machines).some(({ boot }) => isWatched(boot, now)) ||
      (await control.rows(LOST_SERVERS)).values().some(isStillDown) ||
      (await control.rows(WATCHED_SERVERS)).values().some(({ since }) => now - since < WATCHED_FOR_MS);
    if (!isAnythingWatched) return;
    // The controllers come first, because Nova may have failed with one of them.
    if (await startRunFor(await findTriggers(now, 'controllers'), now)) return;
    await startRunFor(await findTriggers(now, 'routine'), now);
  }

  return {
    what: 'check the servers that were moved and the machines that were rebooted',
    everyMs: EVERY_MS,
    work,
  };
}
