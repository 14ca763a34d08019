/** Calculates the earliest start of each part of an update from its notices and the maintenance window. */
import { formatDuration } from '../../../common/format.ts';
import { durationMs } from '../../../common/time/duration.ts';
import { firstStart, type SiteWindow } from '../../../common/time/window.ts';
import { endOfWork, OFFICE_HOURS, parseGrace } from '../../../common/time/working-time.ts';
import type { PlanStep, UpdatePlan } from './plan-format.ts';
import type { SentNotice } from './update-progress.ts';
import { needsWindow, type UpdateNotice, type UpdateSteps } from './update-steps.ts';

export interface Times {
  readonly now: Date;
  readonly zone: string;
  /** Absent if there is none, or it is ignored. */
  readonly window?: SiteWindow;
  /** Notices that were already sent. */
  readonly told: readonly SentNotice[];
}

/** Earliest start by component. */
export type StartTimes = ReadonlyMap<string, Date>;

/** Time for a backup and the last checks before a part, and for its verification afterwards. */
const MARGIN_MS = 30 * 60_000;

/** Replaces the notice periods of the inventory. */
export function withNoticeHours(plan: UpdatePlan, hours: number | undefined): UpdatePlan {
  return hours === undefined
    ? plan
    : { ...plan, tell: plan.tell.map((notice) => ({ ...notice, before: `${hours}h` })) };
}

/** A part has no start time if no window is long enough for it, and neither do the parts after it. */
export function planStartTimes(steps: UpdateSteps, times: Times): StartTimes {
  const startTimes = new Map<string, Date>();
  let previousStart = times.now;
  for (const part of steps.parts) {
    const earliest = new Date(Math.max(previousStart.getTime(), findPromisedStart(part, steps, times)));
    const mustFitWindow = needsWindow(part) && times.window !== undefined;
    const start = mustFitWindow ? firstStart(times.window, earliest, windowMs(part)) : earliest;
    if (start === undefined) break;
    startTimes.set(part.component, start);
    previousStart = start;
  }
  return startTimes;
}

export function findNotices(part: PlanStep, { notices }: UpdateSteps): readonly UpdateNotice[] {
  return notices.filter(({ parts }) => parts.some(({ component }) => component === part.component));
}

/** Returns the earliest start of a part that its notices allow, in ms since the epoch, or 0 if it has none. */
export function findPromisedStart(part: PlanStep, steps: UpdateSteps, times: Times): number {
  return Math.max(0, ...findNotices(part, steps).map((notice) => findEndOfNotice(notice, times).getTime()));
}

/** The record of a notice that is sent now. */
export function recordNotice({ who, parts }: UpdateNotice, startTimes: StartTimes, now: Date): SentNotice {
  const first = Math.min(...parts.map(({ component }) => startTimes.get(component)?.getTime() ?? Infinity));
  const notBefore = Number.isFinite(first) ? new Date(first) : now;
  return {
    who,
    at: now.toISOString(),
    notBefore: notBefore.toISOString(),
    components: parts.map(({ component }) => component),
  };
}

/** Why a part would never start because of its maintenance window; undefined if it would. */
export function whyNoWindow(part: PlanStep, window: SiteWindow | undefined, now: Date): string | undefined {
  if (!needsWindow(part)) return undefined;
  const refuse = (why: string): string =>
    `${part.name} needs a maintenance window, but ${why}. To update without a window, set the \`outsideWindow\` option`;
  if (window === undefined) return refuse('this job has no `window` configured');
  if (part.minutes === undefined) return refuse('the downtime matrix does not say how long its update takes');
  if (firstStart(window, now, windowMs(part)) !== undefined) return undefined;
  return refuse(`the window ${window.name} is too short: the update needs ${formatDuration(windowMs(part))}`);
}

/** Maximum length of a part; 0 if unknown. */
export function longestMs({ minutes }: PlanStep): number {
  return (minutes?.[1] ?? 0) * 60_000;
}

/** Time that a part needs in a window. */
export function windowMs(part: PlanStep): number {
  return longestMs(part) + MARGIN_MS;
}

/** The promised start of an earlier notice, otherwise the end of the last working day of the notice period. */
function findEndOfNotice({ who, before: noticePeriod }: UpdateNotice, { told, now, zone }: Times): Date {
  const sent = told.find((notice) => notice.who === who);
  if (sent !== undefined) return new Date(sent.notBefore);
  if (noticePeriod?.endsWith('h')) return new Date(now.getTime() + durationMs(noticePeriod));
  const days = parseGrace(noticePeriod ?? '');
  return days === undefined ? now : endOfWork(now, days, { ...OFFICE_HOURS, zone });
}
