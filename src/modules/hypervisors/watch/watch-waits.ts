/**
 * Follows the hypervisors that wait for their servers. It starts `check-waits` when a wait has news, a mail is due or the
 * wait is over, and a reboot in the first window or at the next scheduled time once no server blocks a hypervisor any more.
 */
import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { REAL_TIMERS } from '../../../core/engine/clock.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { OpenTable } from '../../../core/engine/job.ts';
import { readActivity } from '../../../core/engine/runs/read-activity.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { CAMPAIGN_JOB, REBOOT_JOB, WAITS_JOB } from '../names/jobs.ts';
import { longestBootTimeout } from '../options/boot-timeout.ts';
import { inspectWait } from '../reboot/waits/steps/inspect-wait.ts';
import { isLeftToSchedule } from '../reboot/waits/turn-without-window.ts';
import { toWait, type Wait, type WaitScope } from '../reboot/waits/wait-terms.ts';
import { WAITING_HYPERVISORS } from '../tables/waiting-hypervisors.ts';
import { findRunInFirstWindow, type ReadyMachines } from './first-window.ts';
import type { Due, Watch } from './watch-loop.ts';

/** While the servers of a hypervisor do not change, the rest of the cloud is read once in this many looks. */
const LOOKS_PER_READING = 12;
const LOOK_TIMEOUT_MS = 5 * MINUTE_MS;

export function waitWatch(installation: Pick<BackgroundContext, 'clientsOf' | 'engine' | 'log'>): Watch {
  const { clientsOf, engine, log } = installation;
  let lastLook = -Infinity;

  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const rows = await engine().control.rows(WAITING_HYPERVISORS);
    if (rows.size === 0) return;
    const clients = clientsOf(WAITS_JOB);
    if (clients.scheduleOf?.(WAITS_JOB).isDryRun) return;
    const waits = Array.from(rows, ([name, row]) => toWait(clients, name, row));
    const news: { readonly wait: Wait; readonly key: string }[] = [];
    for (const wait of waits) {
      const key = await findNews(wait, now).catch((error: unknown) =>
        log.warn(`could not check the wait of ${wait.name}`, { why: String(error) }),
      );
      if (key !== undefined) news.push({ wait, key });
    }
    lastLook = now;
    if (news[0] !== undefined)
      yield {
        kind: 'new-run',
        job: WAITS_JOB,
        key: news.map(({ key }) => key).join(),
        repeatAfterMs: HOUR_MS,
        options: { hypervisors: news.map(({ wait }) => wait.name) },
        trigger: { kind: 'run', by: news[0].wait.row.run },
      };
    for (const machines of listReady(waits, now)) {
      const run = await findRunInFirstWindow(installation, machines, now);
      if (run !== undefined) yield run;
    }
  }

  /** Nova is asked every `waitPollSeconds`, and the host itself once an hour. Returns a key for what a run has to do. */
  async function findNews(wait: Wait, now: EpochMs): Promise<string | undefined> {
    const hasBegunAnew = (periodMs: number) => lastLook < now - (now % periodMs);
    const everyMs = wait.site.options.waitPollSeconds * 1000;
    if (!hasBegunAnew(everyMs)) return undefined;
    const {
      end,
      isMailDue,
      seen = wait.row.seen,
    } = await inspectWait(wait, readOnlyScope(engine(), log), {
      asksHost: hasBegunAnew(HOUR_MS),
      maxAgeMs: LOOKS_PER_READING * everyMs,
    });
    const hasNews = end !== undefined || isMailDue || seen !== wait.row.seen;
    return hasNews ? [wait.row.run, wait.row.seen, seen, end?.code, isMailDue].join(' ') : undefined;
  }

  return { what: 'check the hypervisors that wait for their servers', everyMs: MINUTE_MS, findDue };
}

function listReady(waits: readonly Wait[], now: EpochMs): ReadyMachines[] {
  const ready = waits.filter(
    ({ site, row }) => row.readySince !== undefined && !isLeftToSchedule(site, row, now),
  );
  const toRun = (job: string, group: readonly Wait[], only: ReadyMachines['only']): ReadyMachines => ({
    job,
    only,
    since: Math.max(...group.map(({ row }) => row.readySince!)),
    needMs: longestBootTimeout(group[0]!.site.options) * MINUTE_MS,
  });
  const ofCampaigns = ready.filter(({ row }) => row.rebootedBy === 'campaign');
  const hosts = ofCampaigns.map(({ name }) => name);
  return [
    ...(hosts.length === 0 ? [] : [toRun(CAMPAIGN_JOB, ofCampaigns, { hosts })]),
    ...ready
      .filter(({ row }) => row.rebootedBy === 'new run')
      .map((wait) => toRun(REBOOT_JOB, [wait], { ...wait.row.options, wait: false })),
  ];
}

/** Only runs store anything, so writes to these tables are dropped. */
export function readOnlyScope({ control, runs, clock }: Engine, log: BackgroundContext['log']): WaitScope {
  const [signal, ignore] = [AbortSignal.timeout(LOOK_TIMEOUT_MS), () => {}];
  const table = (name: Parameters<typeof control.rows>[0]) => ({
    get: (key: string) => control.row(name, key),
    all: () => control.rows(name),
    set: ignore,
    setUnlessOlder: ignore,
    update: async () => {},
    delete: ignore,
  });
  return {
    signal,
    revoked: signal,
    since: clock.now(),
    now: () => clock.now(),
    timers: REAL_TIMERS,
    log,
    table: table as OpenTable,
    answer: (key, run = '') => control.answerTo(run, key),
    hasEnded: async (run) => isOver((await runs.state(run)) ?? 'running'),
    isKnownRun: async (run) => (await runs.state(run)) !== undefined,
    activityOf: (job) => readActivity({ control, runs }, job, clock.now()),
  };
}
