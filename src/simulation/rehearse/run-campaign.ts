/** Runs a campaign on one simulated cloud, night after night. */

import { byName } from '../../common/names.ts';
import { rootJobOf } from '../../common/run-names.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { DAY_MS } from '../../common/time/duration.ts';
import { instantOf, wallClockAt } from '../../common/time/local-time.ts';
import { formatText, joinSentences } from '../../core/reports/text.ts';
import { describeVerdict } from '../../core/reports/verdicts.ts';
import { listHypervisors } from '../../modules/hypervisors/actions/hypervisors.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { stateName } from '../../modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import { describeObstacles } from '../../modules/hypervisors/outlook/fleet/obstructed.ts';
import { FORECASTS } from '../../modules/hypervisors/tables/forecasts.ts';
import type { SimulatedHypervisor } from '../cloud/state.ts';
import type { World } from '../cloud/world.ts';
import { countOutcome, type OutcomeCounts } from './count-outcome.ts';
import type { Environment } from './environment.ts';
import type { RehearsalOutcome, Unfinished } from './forecast.ts';
import { simulateOperator } from './simulated-operator.ts';
import type { RehearsedSite } from './site.ts';

export interface CampaignRunOptions {
  readonly seed: number;
  readonly site: RehearsedSite;
  /** Maximum number of nights. */
  readonly nights: number;
  readonly signal: AbortSignal | undefined;
  /** Called after each reboot and each night. */
  readonly progress: (night: number, done: number, needed: number) => void;
}

/** The job whose notes explain why a hypervisor is not rebooted. Notes of other jobs may concern something else. */
const REBOOTS = 'reboot-hypervisors';
/** Ends after this many nights without change; long enough for servers that end after a weekend. */
const QUIET_NIGHTS = 5;

/** Ends when nothing needs a reboot, only blocked hypervisors remain, nothing changes any more, or `nights` have passed. */
export async function runCampaignOn(
  environment: Environment,
  { seed, site, nights, signal, progress }: CampaignRunOptions,
): Promise<RehearsalOutcome> {
  const { engine, simulator } = environment;
  const { world } = simulator;
  const from = world.now;
  const needed = needingReboot(world).length;
  let night = 0;
  let quietNights = 0;
  let operatorActions = 0;
  const report = (current: number): void => progress(current, needed - needingReboot(world).length, needed);
  const tally = countOutcome(world, () => report(night + 1));
  let before = tally();
  let hasStalled = false;
  while (night < nights && !hasStalled) {
    // The first night is played even if no hypervisor needs a reboot.
    if (night > 0 && needingReboot(world).length === 0) break;
    const nextStart = engine.cron.forecast(new Date(world.now), 1)[0];
    if (nextStart === undefined) break;
    await environment.play({
      upTo: noonAfter(Date.parse(nextStart.at), site.timezone),
      ...(signal !== undefined && { signal }),
    });
    const actions = await simulateOperator(engine, world.state);
    operatorActions += actions;
    night += 1;
    const after = tally();
    quietNights = after.changes === before.changes ? quietNights + 1 : 0;
    before = after;
    // A person, another job or the end of a server may yet unblock a hypervisor.
    const mayOtherJobHelp = site.schedules.length > 1 && quietNights === 0;
    const mayChange = actions > 0 || mayOtherJobHelp || willBlockingServerEnd(world);
    hasStalled = quietNights === QUIET_NIGHTS || (!mayChange && (await areAllBlocked(engine)));
    report(night);
  }
  const unfinished = await unfinishedOn(environment, site);
  const blocked = Math.min(
    (await engine.control.row(FORECASTS, CAMPAIGN_JOB))?.blocked ?? 0,
    unfinished.length,
  );
  const whyUnfinished = hasStalled ? 'nothing changes' : 'no more nights';
  const end = needingReboot(world).length === 0 ? 'done' : whyUnfinished;
  return {
    seed,
    from: new Date(from).toISOString(),
    nights: night - (end === 'nothing changes' ? quietNights : 0),
    end,
    needed,
    done: needed - unfinished.length,
    unfinished,
    blocked,
    ...figuresOf(tally()),
    ...(await mailsOf(environment, site)),
    calls: operatorActions,
  };
}

/** According to the campaign's own forecast. */
async function areAllBlocked({ control }: Environment['engine']): Promise<boolean> {
  const forecast = await control.row(FORECASTS, CAMPAIGN_JOB);
  return forecast !== undefined && forecast.blocked === forecast.remaining;
}

/** Whether a server on a disabled hypervisor will end soon enough for the rehearsal to see it. */
function willBlockingServerEnd(world: World): boolean {
  return world.state.events.some(({ what, of, at }) => {
    const host = what === 'server ends' ? world.server(of)?.host : undefined;
    return host != null && world.hypervisor(host).disabled && at < world.now + QUIET_NIGHTS * DAY_MS;
  });
}

function needingReboot({ state }: World): SimulatedHypervisor[] {
  return Object.values(state.hypervisors).filter(({ boot, kernels }) => kernels.at(-1) !== boot.kernel);
}

/** Hypervisors that still need a reboot or are not back in service after it, each with the latest reason. */
async function unfinishedOn({ engine, simulator }: Environment, site: RehearsedSite): Promise<Unfinished[]> {
  const notBack = Object.values(simulator.world.state.hypervisors).filter(
    ({ disabled, boots, power }) => boots > 0 && (disabled || power === 'off'),
  );
  const names = new Set([...needingReboot(simulator.world), ...notBack].map(({ name }) => name));
  const whyNotReached = joinClauses('the campaign had not reached it yet', ...(await whyPostponed(engine)));
  const statuses = await listHypervisors(engine, new Date(simulator.world.now), site.clientsOf(CAMPAIGN_JOB));
  const found = [...names].toSorted(byName).map(async (hypervisor): Promise<Unfinished> => {
    const status = statuses.find(({ name }) => name === hypervisor);
    if (status !== undefined && status.obstacles.length > 0) {
      const obstacles = formatText(joinSentences(describeObstacles(status.obstacles)), site.timezone);
      return { hypervisor, why: obstacles, state: stateName(status) };
    }
    const latest = await engine.runs.why(`hypervisor ${hypervisor}`);
    if (latest === undefined || rootJobOf(latest.run) !== REBOOTS) return { hypervisor, why: whyNotReached };
    return { hypervisor, why: describeVerdict(latest.note) };
  });
  return Promise.all(found);
}

/** The reasons that the last campaign reported. */
async function whyPostponed({ runs }: Environment['engine']): Promise<string[]> {
  const [last] = await runs.list({ job: REBOOTS, limit: 1 });
  const report = last === undefined ? undefined : (await runs.get(last.id))?.report;
  const postponed = report?.sections?.find(({ key }) => key === 'postponed')?.items ?? [];
  return postponed.flatMap(({ facts }) => (typeof facts?.why === 'string' ? [facts.why] : []));
}

function figuresOf({
  moves,
  movedMb,
  restarts,
  coldMoves,
  fullestShare,
  died,
  headroom,
  lastBackAt,
}: OutcomeCounts) {
  return {
    moves,
    movedGib: Math.round(movedMb / 1024),
    restarts,
    coldMoves,
    fullestShare,
    died,
    ...(headroom !== undefined && { headroom }),
    ...(lastBackAt !== undefined && { lastBackAt: new Date(lastBackAt).toISOString() }),
  };
}

async function mailsOf(environment: Environment, { operators }: RehearsedSite) {
  const mails = await environment.mails();
  const owners = mails.flatMap(({ to }) => to.filter((address) => !operators.includes(address)));
  return { mails: mails.length, ownersMailed: new Set(owners).size };
}

/** The end of the night that is in progress: the next noon. */
export function noonAfter(instant: number, zone: string): number {
  const wall = wallClockAt(instant, zone);
  const noon = Math.floor((wall + DAY_MS / 2) / DAY_MS) * DAY_MS + DAY_MS / 2;
  return instantOf(noon, zone);
}
