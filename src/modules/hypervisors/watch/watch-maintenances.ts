/** Starts a short run whenever a maintenance has something due, or one of its hosts has news. */
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { STANDING_RUNS } from '../../../core/engine/runs/standing-runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { describeNextRun, findNextRun } from '../reboot/maintenance/due.ts';
import { judgeHost } from '../reboot/maintenance/judge-host.ts';
import { findEnabledHosts } from '../reboot/maintenance/steps/find-enabled.ts';
import { inspectHosts } from '../reboot/maintenance/steps/inspect-hosts.ts';
import { listHostsIn, MAINTENANCES, type Maintenance } from '../tables/maintenances.ts';
import { isWithFirstRun, readMaintenances } from '../tables/read-holds.ts';
import type { DueRun } from './watch-loop.ts';
import { readOnlyScope } from './watch-waits.ts';

/** Hosts that are returning are looked at every minute, and the others this often. */
const LOOK_EVERY_MS = 5 * MINUTE_MS;
const REPEAT_AFTER_MS = 10 * MINUTE_MS;

/** It asks for no arming, because the runs do so before they disrupt anything, and must undo their work in any case. */
export function maintenanceWatch({
  clientsOf,
  engine,
  log,
}: Pick<BackgroundContext, 'clientsOf' | 'engine' | 'log'>) {
  const lastLooks = new Map<string, EpochMs>();

  async function* findDue(now: EpochMs): AsyncIterable<DueRun> {
    const rows = (await readMaintenances(engineSource(engine(), new Date(now)))).filter(
      (row) => !isWithFirstRun(row),
    );
    for (const run of lastLooks.keys()) if (!rows.some((row) => row.run === run)) lastLooks.delete(run);
    const open = rows.length === 0 ? [] : (await engine().runs.open()).filter(({ outdated }) => !outdated);
    const idle = rows.filter(
      ({ run }) =>
        !open.some(({ job, trigger }) => job === DRAIN_JOB && trigger.kind === 'run' && trigger.by === run),
    );
    const toRun = (row: Maintenance, news: string): DueRun => ({
      kind: 'new-run',
      key: `${row.run} ${row.changedAt} ${news}`,
      repeatAfterMs: REPEAT_AFTER_MS,
      ...describeNextRun(row),
    });
    for (const [run, standing] of await engine().control.rows(STANDING_RUNS)) {
      const outdated = standing === 'outdated' ? await engine().control.row(MAINTENANCES, run) : undefined;
      if (outdated !== undefined) yield toRun(outdated, 'outdated');
    }
    for (const row of idle) if (findNextRun(row) <= now) yield toRun(row, String(findNextRun(row)));
    for (const row of idle) {
      const news = await findNews(row, now).catch((error: unknown) =>
        log.warn(`could not look at the maintenance of ${row.name}`, { why: String(error) }),
      );
      if (news) yield toRun(row, news);
    }
  }

  async function findNews(row: Maintenance, now: EpochMs): Promise<string> {
    const isRecent = now - (lastLooks.get(row.run) ?? -Infinity) < LOOK_EVERY_MS;
    if (isRecent && listHostsIn(row, 'returning').length === 0) return '';
    lastLooks.set(row.run, now);
    const site = clientsOf(DRAIN_JOB);
    const clients = { ...site, options: readSiteRules(site) };
    const findings = await inspectHosts({ clients, scope: readOnlyScope(engine(), log), row, now });
    const enabled = await findEnabledHosts(site.cloud, row, now);
    return Object.entries(findings)
      .flatMap(([name, finding]) =>
        judgeHost(row, name, finding, now)
          ? [name, finding.kind, finding.claim?.until, row.hosts[name]!.claimedUntil].join(' ')
          : [],
      )
      .concat(enabled)
      .join();
  }

  return { what: 'look for maintenances that have something due', everyMs: MINUTE_MS, findDue };
}
