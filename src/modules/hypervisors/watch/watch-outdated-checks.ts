/**
 * A fault that has outlasted the window may have ended a scheduled campaign or defragmentation, or recorded healthy
 * hypervisors as down. Once it is over, the views must not say so any more.
 */

import { SCHEDULED_RUN, timestampForId, topRunOf } from '../../../common/run-names.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { BREAKERS } from '../../../core/breakers/breakers.ts';
import { StepFailed } from '../../../core/engine/errors.ts';
import { DISMISSED_FAILURES } from '../../../core/engine/open-failures.ts';
import { readActivity } from '../../../core/engine/runs/read-activity.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { hasFaultPassed } from '../machine/probes/reach.ts';
import { probeHypervisors } from '../machine/probes/steps/probe-machines.ts';
import { CAMPAIGN_JOB, DEFRAGMENT_JOB, WATCH_JOB } from '../names/jobs.ts';
import { parseForecast } from '../outlook/forecast/parse-forecast.ts';
import { findUnansweredStep } from '../reboot/second-look.ts';
import { listReleasedKernels } from '../tables/bad-kernels.ts';
import { FORECASTS } from '../tables/forecasts.ts';
import { LAST_SEEN } from '../tables/last-seen.ts';
import { listMaintainedServers, MAINTENANCES } from '../tables/maintenances.ts';
import { newsKey, OWNER_NEWS } from '../tables/owner-notices.ts';
import { kernelBreaker } from '../tables/reboot-breakers.ts';
import { WATCHED_MACHINES } from '../tables/watched-machines.ts';
import { isCampaignScheduled } from './arming.ts';
import type { Due, Watch } from './watch-loop.ts';

const HOSTS_ASKED = 5;

export function outdatedCheckWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    yield* findOutdatedFailure(DEFRAGMENT_JOB);
    if (!isCampaignScheduled(config)) return;
    if ((await readActivity(engine(), CAMPAIGN_JOB, new Date(now))).isRunning) return;
    yield* findOutdatedFailure(CAMPAIGN_JOB);
    const outdatedCheckAt =
      (await findOutdatedCheck()) ??
      (await findCheckDuringSilence()) ??
      (await findUnfinishedCheck()) ??
      (await findCheckBeforeCrash()) ??
      (await findResetSinceCheck()) ??
      (await findUsedNoticeSinceForecast());
    if (outdatedCheckAt === undefined) return;
    const key = `${timestampForId(new Date(outdatedCheckAt))}-again`;
    yield { kind: 'new-run', job: WATCH_JOB, key, options: {}, trigger: { kind: 'cron' } };
  }

  /** The next run plans afresh, so nobody has to resume one that has failed only for lack of an answer. */
  async function* findOutdatedFailure(job: string): AsyncIterable<Due> {
    const { control, runs } = engine();
    const [run] = await runs.latest(job, 1);
    if (run?.state !== 'failed' || run.failedStep === undefined || !SCHEDULED_RUN.test(topRunOf(run.id)))
      return;
    if ((await control.row(DISMISSED_FAILURES, run.id)) !== undefined) return;
    const journal = await runs.journal(run.id);
    // A campaign may have left work half done. The reservations of a defragmentation end by themselves.
    const hasBegunWork =
      job === CAMPAIGN_JOB && journal.some(({ key, state }) => key === 'plan' && state === 'done');
    const failure = journal.find(({ key }) => key === run.failedStep);
    if (hasBegunWork || findUnansweredStep(new StepFailed(run.failedStep, failure ?? {})) === undefined)
      return;
    const clients = clientsOf(job);
    const asked = (await clients.cloud.hypervisors())
      .filter(({ up }) => up)
      .slice(0, HOSTS_ASKED)
      .map(({ name }) => name);
    if (asked.length > 0 && hasFaultPassed(await probeHypervisors(clients, asked)))
      yield { kind: 'dismiss', run: run.id, why: 'OpenStack and the hypervisors are answering again' };
  }

  /** The time of the latest check, if it has found a hypervisor in service down that is now up. */
  async function findOutdatedCheck(): Promise<EpochMs | undefined> {
    const seen = await engine().control.rows(LAST_SEEN);
    const down = [...seen].filter(([, { up, disabled }]) => !up && disabled === undefined);
    if (down.length === 0) return undefined;
    const services = await clientsOf(WATCH_JOB).cloud.serviceStates(down.map(([name]) => name));
    return down.find(([name]) => services.get(name)?.up)?.[1].at;
  }

  /** The time of the latest check, if it got no answer from a hypervisor that has answered since. */
  async function findCheckDuringSilence(): Promise<EpochMs | undefined> {
    const seen = (await engine().control.rows(LAST_SEEN)).values();
    return seen.find(({ answer, boot }) => answer?.need === 'unclear' && answer.at < (boot?.at ?? 0))?.answer
      ?.at;
  }

  /** The time of the latest check, if a hypervisor gave no answer about its updates after its reboot, and answers now. */
  async function findUnfinishedCheck(): Promise<EpochMs | undefined> {
    const unanswered = [...(await engine().control.rows(LAST_SEEN))].filter(
      ([, { updatesAfterReboot: updates }]) => updates?.kind === 'unknown' && updates.isUnanswered,
    );
    for (const [name, { at }] of unanswered.slice(0, HOSTS_ASKED))
      if (hasFaultPassed(await probeHypervisors(clientsOf(WATCH_JOB), [name]))) return at;
    return undefined;
  }

  /** The time of the latest check, if a crash has since brought a hypervisor up on another kernel, as its pin intends. */
  async function findCheckBeforeCrash(): Promise<EpochMs | undefined> {
    const { control } = engine();
    for (const [name, { boot }] of await control.rows(WATCHED_MACHINES)) {
      if (boot?.endedAt === undefined || boot.crashes.length === 0) continue;
      const { answer } = (await control.row(LAST_SEEN, name)) ?? {};
      if (answer !== undefined && answer.at < boot.endedAt) return answer.at;
    }
    return undefined;
  }

  /** When the rejection of a kernel was taken back, or a stop was lifted that has caused a pin, if no check has followed. */
  async function findResetSinceCheck(): Promise<EpochMs | undefined> {
    const { control } = engine();
    const breakers = await control.rows(BREAKERS);
    const released = listReleasedKernels(breakers);
    if (released.length === 0) return undefined;
    const seen = [...(await control.rows(LAST_SEEN)).values()];
    const resets = released.flatMap((kernel) => {
      const { since, wasRejected } = breakers.get(kernelBreaker(kernel))!;
      return wasRejected || seen.some(({ pin }) => pin?.insteadOf === kernel) ? since : [];
    });
    const resetAt = Math.max(...resets);
    return seen.some(({ at }) => at < resetAt) ? resetAt : undefined;
  }

  /** When the shutdown for a maintenance has used up the notice of a restart, if the forecast still counts on that date. */
  async function findUsedNoticeSinceForecast(): Promise<EpochMs | undefined> {
    const { control } = engine();
    const stopped = [...(await control.rows(MAINTENANCES)).values()]
      .flatMap(listMaintainedServers)
      .filter(({ off, end }) => off?.kind === 'stopped' && end === undefined);
    const forecast = stopped.length === 0 ? undefined : await control.row(FORECASTS, CAMPAIGN_JOB);
    if (forecast === undefined) return undefined;
    const news = await control.rows(OWNER_NEWS);
    const times = stopped.flatMap(({ id }) => {
      const told = news.get(newsKey('outcome', id));
      return told?.entry.kind === 'called-off' ? told.at : [];
    });
    const usedAt = Math.max(...times);
    return usedAt > parseForecast(forecast).at ? usedAt : undefined;
  }

  return { what: 'check the hypervisors that have come back', everyMs: 5 * MINUTE_MS, findDue };
}
