/**
 * A fault that passes may have ended a night early, or have made a check record healthy hypervisors as down. Once it is
 * over, the night goes on if its window is still open. Otherwise a new check corrects what the views say.
 */
import { lastPartOf, timestampForId } from '../../../common/run-names.ts';
import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { windowAt } from '../../../common/time/window.ts';
import { BREAKERS } from '../../../core/breakers/breakers.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { readActivity } from '../../../core/engine/runs/read-activity.ts';
import type { RunDetails } from '../../../core/engine/runs/runs.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { CLOUD_UNAVAILABLE, CREDENTIAL_REFUSED } from '../../openstack/fleet/no-cloud.ts';
import { ALL_REBOOTS } from '../names/breakers.ts';
import { CAMPAIGN_JOB, WATCH_JOB } from '../names/jobs.ts';
import { Verdict } from '../names/verdict.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { LAST_SEEN } from '../tables/last-seen.ts';
import { nightOf, nightTable, type RebootEntry } from '../tables/nights.ts';
import { STOP_REQUESTS } from '../tables/stop-requests.ts';
import { WATCHED_MACHINES } from '../tables/watched-machines.ts';
import type { Due, Watch } from './watch-loop.ts';

export function interruptedNightWatch({ config, clientsOf, engine }: BackgroundContext): Watch {
  async function* findDue(now: EpochMs): AsyncIterable<Due> {
    const { armed, schedule } = config.jobs[CAMPAIGN_JOB] ?? {};
    if (config.dryRun || !armed || schedule === undefined) return;
    const { isRunning, stoppedBy } = await readActivity(engine(), CAMPAIGN_JOB, new Date(now));
    if (isRunning) return;
    const outdatedCheckAt = await findOutdatedCheck();
    const isHeld = stoppedBy.some(({ kind }) => kind === 'freeze' || kind === 'pause');
    const campaign = isHeld ? undefined : await findTonightsCampaign(now);
    if (campaign !== undefined) yield* continueNight(campaign, now, outdatedCheckAt !== undefined);
    if (outdatedCheckAt === undefined) return;
    const key = `${timestampForId(new Date(outdatedCheckAt))}-again`;
    yield { kind: 'new-run', job: WATCH_JOB, key, options: {}, trigger: { kind: 'cron' } };
  }

  /** The time of the latest check, if it has found a hypervisor in service down that is now up. */
  async function findOutdatedCheck(): Promise<EpochMs | undefined> {
    const seen = await engine().control.rows(LAST_SEEN);
    const down = [...seen].filter(([, { up, disabled }]) => !up && disabled === undefined);
    if (down.length === 0) return undefined;
    const services = await clientsOf(WATCH_JOB).cloud.serviceStates(down.map(([name]) => name));
    return down.find(([name]) => services.get(name)?.up)?.[1].at;
  }

  /** The latest campaign, if the main schedule has started it in the window that is open now, and nobody has stopped it. */
  async function findTonightsCampaign(now: EpochMs): Promise<RunDetails | undefined> {
    const { control, runs } = engine();
    const { window } = clientsOf(CAMPAIGN_JOB);
    const { current, mayStart } = window
      ? windowAt(window.times, window.zone, now)
      : { current: undefined, mayStart: false };
    if (current === undefined || !mayStart) return undefined;
    const [latest] = await runs.latest(CAMPAIGN_JOB, 1);
    if (!latest?.acting || latest.state === 'cancelled') return undefined;
    const { instant, schedule } = latest.trigger;
    if (instant === undefined || schedule !== undefined || new Date(instant) < current.opensAt)
      return undefined;
    return (await control.row(STOP_REQUESTS, latest.id)) === undefined
      ? runs.getWithoutChildren(latest.id)
      : undefined;
  }

  /** A night goes on only once, and with what is left of its limits. */
  async function* continueNight(
    campaign: RunDetails,
    now: EpochMs,
    haveHostsReturned: boolean,
  ): AsyncIterable<Due> {
    const { control } = engine();
    if ((await control.row(BREAKERS, ALL_REBOOTS))?.state === 'open') return;
    const entries = await control.rows(nightTable(nightOf(now, config.timezone)));
    const reboots = [...entries.values()].filter((entry) => entry.kind === 'reboot');
    if (!haveHostsReturned && !(await hasMetFaultThatPassed(engine(), campaign, reboots))) return;

    const clients = clientsOf(CAMPAIGN_JOB);
    const rules = readSiteRules(clients);
    const count = (verdict: string) => reboots.filter((entry) => entry.verdict === verdict).length;
    const limit = rules.limit - count(Verdict.rebooted) - count(Verdict.failed);
    // Only the scheduled campaign knows whether the customers' notice period has ended.
    const mayBeInNoticePeriod = rules.customers !== undefined && reboots.length === 0;
    if (limit <= 0 || mayBeInNoticePeriod) return;
    // This throws while OpenStack is still away.
    await clients.cloud.disableReasons();
    const maxFailed = Math.max(0, rules.maxFailed - count(Verdict.failed));
    yield {
      kind: 'new-run',
      job: CAMPAIGN_JOB,
      key: `${lastPartOf(campaign.id)}-again`,
      options: { ...config.jobs[CAMPAIGN_JOB]?.options, limit, maxFailed },
      trigger: { kind: 'run', by: campaign.id },
    };
  }

  return { what: 'continue a night that a fault has interrupted', everyMs: 5 * MINUTE_MS, findDue };
}

/** OpenStack was away, a failed reboot has recovered by itself, or a silent machine has answered again. */
async function hasMetFaultThatPassed(
  { control }: Engine,
  { steps, trigger }: RunDetails,
  reboots: readonly RebootEntry[],
): Promise<boolean> {
  if (steps.some(({ code }) => code === CLOUD_UNAVAILABLE || code === CREDENTIAL_REFUSED)) return true;
  for (const { run, verdict } of reboots)
    if (verdict !== Verdict.failed && (await control.retriedFor(run)).length > 0) return true;
  const startedAt = Date.parse(trigger.instant!);
  return (await control.rows(WATCHED_MACHINES))
    .values()
    .some(({ silence }) => silence?.told === 'end' && silence.endedAt! > startedAt);
}
