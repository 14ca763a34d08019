/** Saves what a campaign did for the page of its night and for its hypervisors, and deletes the records that have expired. */

import { isInTree } from '../../../../../common/run-names.ts';
import { DAY_MS } from '../../../../../common/time/duration.ts';
import { windowAt } from '../../../../../common/time/window.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import { closeSupersededBreakers } from '../../../harm/breakers/steps/stopped-kernels.ts';
import { rootOfReport } from '../../../names/continued-night.ts';
import { CAMPAIGN_JOB, ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { countNight } from '../../../outlook/fleet/steps/count-night.ts';
import { controllersOf } from '../../../tables/controllers.ts';
import { FINISHED_MAINTENANCES } from '../../../tables/finished-maintenances.ts';
import { FORECASTS } from '../../../tables/forecasts.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import {
  type CampaignEntry,
  NIGHTS,
  type NightEntry,
  type NotRebooted,
  nightOf,
  nightTable,
  splitByDay,
} from '../../../tables/nights.ts';
import { isDueForNewSystem } from '../../../tables/reboot-need.ts';
import { addNightEntry, beganByDay, NIGHT_RECORD_STEP } from '../../../tables/steps/add-night-entry.ts';
import { deleteHostEvents, setHostEvent } from '../../../tables/steps/record-events.ts';
import { refreshServers } from '../../../tables/steps/record-servers.ts';
import type { CampaignResult } from '../../campaign-result.ts';
import { type NightSummary, summariseNight } from '../night-summary.ts';
import { listNotRebooted } from '../not-rebooted.ts';

const MAX_NIGHTS_DELETED_AT_ONCE = 50;
const MAX_HOSTS_TRIMMED_AT_ONCE = 200;

type SavedNight = NightSummary & {
  readonly date: string;
  readonly isByDay?: true | undefined;
  /** The part of `moves` that other runs have made. */
  readonly otherMoves: NightSummary['moves'];
};

/** Returns the summary of the whole night, as its page shows it. It is undefined if the campaign had no work, or if it could not be saved. */
export async function recordCampaign(
  ctx: CampaignContext,
  result: CampaignResult,
): Promise<SavedNight | undefined> {
  const notRebooted = listNotRebooted(result);
  if (result.outcomes.length === 0 && notRebooted.length === 0) return undefined;
  const saved = await tryStep(() =>
    ctx.step('save the night', { ...NIGHT_RECORD_STEP, label: 'Save the record of the night' }, (scope) =>
      saveNight(ctx, scope, result, notRebooted),
    ),
  );
  return saved.ok ? saved.value : undefined;
}

async function saveNight(
  ctx: CampaignContext,
  scope: StepScope,
  result: CampaignResult,
  notRebooted: readonly NotRebooted[],
): Promise<SavedNight | undefined> {
  const plannedAt = scope.journal().find(({ key }) => key === 'plan')?.startedAt;
  const start = plannedAt === undefined ? scope.now() : new Date(plannedAt);
  const date = nightOf(start, ctx.zone);
  const isByDay = beganByDay(ctx, start.getTime());
  const isOwn = ({ run }: NightEntry): boolean => isInTree(run, rootOfReport(ctx));
  const readEntries = async (): Promise<NightEntry[]> =>
    splitByDay((await scope.table(nightTable(date)).all()).values())[isByDay ? 'byDay' : 'atNight'];
  const earlier = await readEntries();
  // A run that has done nothing replaces no record, and begins none by day.
  if (!earlier.some(isOwn) && (isByDay || earlier.some(({ kind }) => kind === 'campaign'))) return undefined;
  const due = notRebooted
    .flatMap(({ names }) => names)
    .filter((name) => isDueForNewSystem(result.plan.needs?.[name]));
  const forecast = await scope.table(FORECASTS).get(CAMPAIGN_JOB);
  await addNightEntry(scope, date, {
    kind: 'campaign',
    run: ctx.runId,
    isByDay,
    endedAt: scope.now().getTime(),
    window: findOpenWindow(ctx, start),
    notRebooted,
    dueForNewSystem: due.length > 0 ? due : undefined,
    forecast: forecast?.run === ctx.runId ? forecast : undefined,
  });
  if (!isByDay) await recordLeftOut(scope, { run: ctx.runId, night: date }, notRebooted);
  const entries = await readEntries();
  if (!isByDay) await countNight(scope, date, ctx.zone);
  await deleteExpired(ctx, scope);
  if (result.outcomes.length > 0) {
    await refreshServers(ctx, scope);
    // The night may have replaced a stopped update on its last host, and the next check of the fleet may be days away.
    const hypervisors = [...(await scope.table(LAST_SEEN).all()).keys()];
    if (ctx.options.hosts.length === 0)
      await closeSupersededBreakers(scope, controllersOf(ctx.optionsOf?.(ROLL_SERVICES_JOB), hypervisors));
  }
  const ofOthers = entries.filter((entry) => !isOwn(entry));
  return { date, isByDay, ...summariseNight(entries), otherMoves: summariseNight(ofOthers).moves };
}

/** A host that has failed or was given back has its outcome, and one that waits for its turn was not left out. */
async function recordLeftOut(
  scope: StepScope,
  { run, night }: { readonly run: string; readonly night: string },
  notRebooted: readonly NotRebooted[],
): Promise<void> {
  const at = scope.now().getTime();
  for (const { names, state, awaitsRing, why } of notRebooted) {
    if (awaitsRing || state === 'postponed' || state === 'failed' || state === 'returned') continue;
    const event = { at, run, code: 'left-out', facts: { nights: [night], why } } as const;
    // A second campaign in the night replaces the event of the first.
    for (const name of names) await setHostEvent(scope, name, `night ${night}`, event);
  }
}

async function deleteExpired(
  { options: { keepDays }, zone }: CampaignContext,
  scope: StepScope,
): Promise<void> {
  if (keepDays === undefined) return;
  const { table, now } = scope;
  const keptFrom = now().getTime() - keepDays * DAY_MS;
  const oldestKept = nightOf(keptFrom, zone);
  const expired = [...(await table(NIGHTS).all()).keys()].filter((date) => date < oldestKept);
  // A site that sets the option after years catches up over several nights, so that no single write is huge.
  for (const date of expired.toSorted().slice(0, MAX_NIGHTS_DELETED_AT_ONCE)) {
    const entries = table(nightTable(date));
    for (const key of (await entries.all(() => true)).keys()) entries.delete(key);
    table(NIGHTS).delete(date);
  }
  await deleteHostEvents(scope, keptFrom, MAX_HOSTS_TRIMMED_AT_ONCE);
  for (const [run, endedAt] of await table(FINISHED_MAINTENANCES).all((row) => row.endedAt))
    if (endedAt < keptFrom) table(FINISHED_MAINTENANCES).delete(run);
}

function findOpenWindow({ window }: Context<unknown>, at: Date): CampaignEntry['window'] {
  const current = window && windowAt(window.times, window.zone, at).current;
  if (current === undefined) return undefined;
  return {
    opensAt: current.opensAt.getTime(),
    startBy: current.startBy.getTime(),
    backBy: current.backBy.getTime(),
  };
}
