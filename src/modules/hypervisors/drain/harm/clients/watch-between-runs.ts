/**
 * Keeps watching the moved servers after their run has ended. The daemon only looks. If it finds a loss that is blamed
 * on Nightshift's work, it starts a run, which records the loss, opens the breakers and mails the operators.
 *
 * A loss that may be a coincidence is left to the next campaign's report. On a large cloud, owners power off some of
 * the watched guests every day.
 */
import { HOUR_MS, MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { PeriodicTask } from '../../../../../core/engine/upkeep/periodic-tasks.ts';
import type { BackgroundContext } from '../../../../../core/installation/background-work.ts';
import type { ServerAction } from '../../../../openstack/fleet/cloud.ts';
import { CHECK_JOB } from '../../../names/jobs.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { LOST_SERVERS, type LostServer, WATCHED_SERVERS } from '../../../tables/watched-servers.ts';
import { inspectServers } from '../inspect-servers.ts';
import { judgeLosses, WATCHED_FOR_MS } from '../judge-servers.ts';

const EVERY_MS = 5 * MINUTE_MS;
/** A bad kernel may kill its guests one after another, and each alarm is a mail. */
const QUIET_AFTER_ALARM_MS = HOUR_MS;

export function harmWatch({ clientsOf, engine }: BackgroundContext): PeriodicTask {
  let quietUntil = 0;
  /** Nova's actions by server and state, so that a server which stays stopped costs only one request. */
  let knownActions = new Map<string, readonly ServerAction[]>();

  async function findBlamedLoss(now: Date): Promise<LostServer | undefined> {
    const { control } = engine();
    const watchList = await control.rows(WATCHED_SERVERS);
    if (watchList.values().every(({ since }) => now.getTime() - Date.parse(since) >= WATCHED_FOR_MS))
      return undefined;

    const clients = clientsOf(CHECK_JOB);
    const earlierActions = knownActions;
    knownActions = new Map();
    const { losses } = await inspectServers(watchList, {
      servers: await clients.cloud.trackedServers(),
      async readActions({ id, status, task }) {
        const key = `${id} ${status} ${task ?? ''}`;
        const actions = earlierActions.get(key) ?? (await clients.cloud.actions(id));
        // While a task is set, Nova may not have recorded its action yet.
        if (task === undefined) knownActions.set(key, actions);
        return actions;
      },
      now: now.getTime(),
      settings: readSiteRules(clients),
    });
    const earlier = [...(await control.rows(LOST_SERVERS)).values()];
    return judgeLosses(losses, { earlier, watchedCount: watchList.size }).find(({ isBlamed }) => isBlamed);
  }

  async function work(): Promise<void> {
    const now = engine().clock.now();
    if (now.getTime() < quietUntil) return;
    const loss = await findBlamedLoss(now);
    if (loss === undefined) return;
    // This completes the work of the run that moved the server, so it needs no arming of its own.
    await engine().create({
      job: CHECK_JOB,
      options: {},
      acting: true,
      trigger: { kind: 'run', by: loss.run },
    });
    quietUntil = now.getTime() + QUIET_AFTER_ALARM_MS;
  }

  return { what: 'check the servers that were moved', everyMs: EVERY_MS, work };
}
