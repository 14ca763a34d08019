/** Starts a short run whenever a maintenance or a host of an outage has something due, or a host has news. */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { RunBrief, Runs } from '../../../core/engine/runs/runs.ts';
import { STANDING_RUNS } from '../../../core/engine/runs/standing-runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { findDispute, listAskedBack } from '../reboot/maintenance/disputed-time.ts';
import { describeNextRun, findNextSetRun, findReturnTime, type HostTask } from '../reboot/maintenance/due.ts';
import { listDueHosts, type OpenRuns } from '../reboot/maintenance/host-runs.ts';
import { followServers, judgeHost } from '../reboot/maintenance/judge-host.ts';
import { findBootedHosts } from '../reboot/maintenance/steps/find-booted.ts';
import { findEnabledHosts } from '../reboot/maintenance/steps/find-enabled.ts';
import { inspectHosts } from '../reboot/maintenance/steps/inspect-hosts.ts';
import { listOpenHosts, MAINTENANCES, type Maintenance, narrowTo } from '../tables/maintenances.ts';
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
  let wasFrozen = false;
  let thawedAt: EpochMs = 0;

  async function* findDue(now: EpochMs): AsyncIterable<DueRun> {
    const rows = (await readMaintenances(engineSource(engine(), new Date(now)))).filter(
      (row) => !isWithFirstRun(row),
    );
    for (const run of lastLooks.keys()) if (!rows.some((row) => row.run === run)) lastLooks.delete(run);
    const open = rows.length === 0 ? [] : (await engine().runs.open()).filter(({ outdated }) => !outdated);
    for (const [run, standing] of await engine().control.rows(STANDING_RUNS)) {
      const outdated = standing === 'outdated' ? await engine().control.row(MAINTENANCES, run) : undefined;
      if (outdated !== undefined) yield toRun(outdated, 'outdated');
    }
    const otherTime = rows.length === 0 ? undefined : await engine().disputingTime();
    const isFrozen = rows.length > 0 && (await engine().control.mode()).mode !== '';
    if (wasFrozen && !isFrozen) thawedAt = now;
    wasFrozen = isFrozen;
    const watched = await Promise.all(
      rows.map(async (row) => ({
        row,
        runs: await findOpenRuns(engine().runs, row, open),
        isDisputed: findDispute(row, now, otherTime) !== undefined,
      })),
    );
    for (const { row, runs, isDisputed } of watched) {
      if (isDisputed) continue;
      if (!runs.isSetOpen && findNextSetRun(row) <= now)
        yield toRun(row, [findNextSetRun(row), row.unreported?.run].join(' '));
      // After a thaw, as after a change, a host that was held does not wait for its hourly retry.
      const thawed = { ...row, changedAt: Math.max(row.changedAt, thawedAt) };
      for (const { dueAt, ...ofHost } of listDueHosts(thawed, runs, now))
        yield toRun(row, String(dueAt), ofHost);
    }
    // These come last, because a host that does not answer takes its time.
    for (const { row, runs, isDisputed } of watched)
      yield* await (isDisputed ? findReturns : findNews)(row, runs, now).catch((error: unknown) => {
        log.warn(`could not look at the maintenance of ${row.name}`, { why: String(error) });
        return [];
      });
  }

  function readClients() {
    const site = clientsOf(DRAIN_JOB);
    return { ...site, options: readSiteRules(site) };
  }

  /** While the clocks disagree, no date starts a run. A request and a boot still do. */
  async function findReturns(row: Maintenance, runs: OpenRuns, now: EpochMs): Promise<DueRun[]> {
    const booted = await findBootedHosts(readClients(), row, readOnlyScope(engine(), log).signal);
    const hasNews = row.advancedAt === undefined || row.unreported !== undefined || booted.length > 0;
    const ofSet = hasNews && !runs.isSetOpen ? [toRun(row, [row.unreported?.run, ...booted].join(' '))] : [];
    const asked = narrowTo(row, listAskedBack(row));
    return [...ofSet, ...(await findNews(asked, { ...runs, isSetOpen: true }, now))];
  }

  async function findNews(row: Maintenance, runs: OpenRuns, now: EpochMs): Promise<DueRun[]> {
    const isSetBusy = runs.isSetOpen || findNextSetRun(row) <= now;
    if (row.outage === undefined ? isSetBusy : (row.plannedAt ?? row.advancedAt) === undefined) return [];
    const idle = listOpenHosts(row).filter(
      (name) => !runs.ofHosts.some(({ hypervisor }) => hypervisor === name),
    );
    const lastLook = lastLooks.get(row.run) ?? -Infinity;
    const isRecent = Math.abs(now - lastLook) < LOOK_EVERY_MS && lastLook > (row.advancedAt ?? 0);
    if (isRecent && !idle.some((name) => isExpected(row, name, now))) return [];
    lastLooks.set(row.run, now);
    const clients = readClients();
    const findings = await inspectHosts({
      clients,
      scope: readOnlyScope(engine(), log),
      row: narrowTo(row, idle),
      now,
    });
    const due: DueRun[] = [];
    const forSet: string[] = [];
    for (const [name, finding] of Object.entries(findings)) {
      const verdict = judgeHost(row, name, finding, now);
      const changed = followServers(row, name, finding).map(([id]) => id);
      if (verdict === undefined && changed.length > 0)
        forSet.push([name, finding.kind, ...changed].join(' '));
      if (verdict === undefined) continue;
      const news = [name, finding.kind, finding.claim?.until, row.hosts[name]!.claimedUntil].join(' ');
      if (row.outage === undefined || verdict.kind === 'update') forSet.push(news);
      else due.push(toRun(row, news, { hypervisor: name, task: 'host' }));
    }
    for (const hypervisor of await findEnabledHosts(clients.cloud, narrowTo(row, idle), now))
      due.push(toRun(row, 'enabled', { hypervisor, task: 'host' }));
    return forSet.length === 0 || isSetBusy ? due : [toRun(row, forSet.join()), ...due];
  }

  return { what: 'look for maintenances that have something due', everyMs: MINUTE_MS, findDue };
}

function toRun(row: Maintenance, news: string, ofHost?: HostTask): DueRun {
  return {
    kind: 'new-run',
    key: [row.run, row.changedAt, news, ofHost?.hypervisor, ofHost?.task].join(' '),
    repeatAfterMs: REPEAT_AFTER_MS,
    isOneOfMany: true,
    ...describeNextRun(row, ofHost),
  };
}

async function findOpenRuns(runs: Runs, { run }: Maintenance, open: readonly RunBrief[]): Promise<OpenRuns> {
  const ids = open.flatMap(({ id, job, trigger }) =>
    job === DRAIN_JOB && trigger.kind === 'run' && trigger.by === run ? id : [],
  );
  const own = (await runs.optionsOf(ids)).map((options) => (options ?? {}) as Partial<HostTask>);
  const ofHosts = own.filter((options): options is HostTask => options.task !== undefined);
  return { isSetOpen: ofHosts.length < own.length, ofHosts };
}

function isExpected(row: Maintenance, name: string, now: EpochMs): boolean {
  const { stage, waitsForOperator, claimedUntil } = row.hosts[name]!;
  return (
    findReturnTime(row, name, now) !== undefined && stage !== 'late' && !waitsForOperator && !claimedUntil
  );
}
