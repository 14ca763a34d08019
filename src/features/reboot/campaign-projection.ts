/** The course of a campaign, run by run, under its own admission rules and with average durations. Assumes no failure. */
import { type SiteWindow, windowAt } from '../../common/window.ts';
import type { ParallelLimits } from '../drain/parallel-limits.ts';
import { admissionRules } from './admission-rules.ts';
import type { Budget } from './budgets.ts';
import type { Backlog, CampaignQuestion } from './campaign-backlog.ts';
import { batchesOf, type ParallelEmpty } from './parallel-batches.ts';
import { whyTooManyOut } from './parallel-scheduler.ts';
import { type AveragePace, predictorFor } from './prediction.ts';
import type { HeldHypervisor, PlannedReboot } from './reboot-plan.ts';
import { type RebootRecord, type RebootRecords, recordOf } from './reboot-record.ts';

/** The settings that decide how fast a campaign is. Times are in ms since 1970. */
export interface Scenario {
  /** When its runs start. */
  readonly starts: readonly number[];
  readonly window: SiteWindow | undefined;
  readonly limit: number;
  readonly budgets: readonly Budget[];
  readonly ringDays: number;
  readonly parallel: ParallelLimits;
  readonly parallelEmpty: ParallelEmpty;
}

export interface Projection {
  /** When each hypervisor is back in service, the earliest first. */
  readonly ends: readonly number[];
  /** Hypervisors that no run reaches. */
  readonly blocked: readonly HeldHypervisor[];
}

export interface Course extends Scenario {
  readonly question: CampaignQuestion;
  readonly pace: AveragePace;
  /** Time of a hypervisor's run besides its drain and boot. */
  readonly otherSeconds: number;
  /** Number of drains for which the cloud has room, and for which the network has bandwidth as well. */
  readonly possible: { readonly out: number; readonly moving: number };
}

interface Outage {
  readonly planned: PlannedReboot;
  readonly drained: number;
  readonly end: number;
}

interface RunTimes {
  readonly start: number;
  readonly startBy: number;
  readonly backBy: number;
}

export const HORIZON_DAYS = 180;

export function projectCampaign(backlog: Backlog, given: Course): Projection {
  const { fleet, needs, holds } = given.question;
  // Admission looks only at servers in ERROR, but often.
  const errors = fleet.servers.filter(({ status }) => status === 'ERROR');
  const current = { ...needs };
  const course = {
    ...given,
    question: { ...given.question, needs: current, fleet: { ...fleet, servers: errors } },
  };
  const records: Record<string, RebootRecord> = { ...holds.records };
  const left = new Map(backlog.queue.map((one) => [one.name, one]));
  const whys = new Map<string, string>();
  const ends: number[] = [];

  for (const start of course.starts) {
    if (left.size === 0) break;
    const times = start < (ends.at(-1) ?? 0) ? undefined : timesOf(course.window, start);
    if (times === undefined) continue;
    const queue = [...left.values()].filter(({ notBefore }) => notBefore <= start);
    const outages = projectRun(admitted(queue, course, { times, records, whys }), course, times);
    for (const { planned, end } of outages.toSorted((a, b) => a.end - b.end)) {
      const { name, drainSeconds: plannedSeconds } = planned;
      const need = needs[name];
      const { drainFactor, bootSeconds } = course.pace;
      records[name] = recordOf(records[name], {
        at: new Date(end).toISOString(),
        verdict: 'done',
        why: 'projected',
        run: '',
        kernel: need?.need === 'yes' ? need.next : '',
        errors: errors.length,
        took: { plannedSeconds, drainSeconds: plannedSeconds * drainFactor, bootSeconds },
      });
      delete current[name];
      left.delete(name);
      ends.push(end);
    }
  }
  const never = `no scheduled run reaches it within ${HORIZON_DAYS} days`;
  const unreached = [...left.keys()].map((name) => ({ name, why: whys.get(name) ?? never }));
  return { ends, blocked: [...backlog.blocked, ...unreached] };
}

/** Undefined if the window is closed at `start`. */
function timesOf(window: SiteWindow | undefined, start: number): RunTimes | undefined {
  if (window === undefined) return { start, startBy: Infinity, backBy: Infinity };
  const { current, mayStart } = windowAt(window.times, window.zone, new Date(start));
  if (current === undefined || !mayStart) return undefined;
  return { start, startBy: current.startBy.getTime(), backBy: current.backBy.getTime() };
}

/** The plan of one run. Puts the reasons for refusals into `whys`. */
function admitted(
  queue: readonly PlannedReboot[],
  { question, limit, window, budgets, ringDays }: Course,
  { times, records, whys }: { times: RunTimes; records: RebootRecords; whys: Map<string, string> },
): PlannedReboot[] {
  const admission = { ...question.admission, window, budgets, ringDays };
  const holds = { ...question.holds, records, now: new Date(times.start) };
  const { rings, budget } = admissionRules(
    { ...question, admission, holds },
    queue.map(({ name }) => name),
  );
  const predict = predictorFor(records);
  const order: PlannedReboot[] = [];
  whys.clear();
  for (const one of queue) {
    if (order.length === limit) break;
    const planned = { ...one, needSeconds: predict({ ...one, backSeconds: admission.backSeconds }) };
    const why = fits(planned, times.start, times)
      ? (budget.whyNot(planned) ?? rings.whyNot(planned))
      : 'its drain and reboot may take longer than the window';
    if (why !== undefined) whys.set(one.name, why);
    else {
      order.push(planned);
      for (const gate of [rings, budget]) gate.take(planned);
    }
  }
  return order;
}

function fits({ needSeconds }: PlannedReboot, at: number, { startBy, backBy }: RunTimes): boolean {
  return at < startBy && at + needSeconds * 1000 <= backBy;
}

function projectRun(order: readonly PlannedReboot[], course: Course, times: RunTimes): Outage[] {
  const outages: Outage[] = [];
  const together: PlannedReboot[] = [];
  let start = times.start;
  for (const batch of batchesOf(order, course.parallelEmpty)) {
    if (course.parallel.hypervisors > 1 && batch.length === 1) together.push(...batch);
    else if (!batch.every((planned) => fits(planned, start, times))) return outages;
    else {
      outages.push(...batch.map((planned) => outageOf(planned, start, course)));
      start = outages.at(-1)!.end;
    }
  }
  return [...outages, ...projectParallel(together, course, { ...times, start })];
}

function* projectParallel(
  order: readonly PlannedReboot[],
  course: Course,
  times: RunTimes,
): Generator<Outage> {
  const { parallel: limits, possible } = course;
  const queue = new Set(order);
  let [now, out]: [number, Outage[]] = [times.start, []];
  const mayStart = (planned: PlannedReboot): boolean => {
    const isFull =
      out.length >= possible.out || out.filter(({ drained }) => drained > now).length >= possible.moving;
    if (!fits(planned, now, times) || (planned.guests > 0 && isFull)) return false;
    return (
      whyTooManyOut(
        planned.domains,
        out.map((one) => one.planned.domains),
        { limits },
      ) === undefined
    );
  };
  for (;;) {
    const next = out.length < limits.hypervisors ? queue.values().find(mayStart) : undefined;
    if (next !== undefined) {
      const outage = outageOf(next, now, course);
      queue.delete(next);
      out.push(outage);
      yield outage;
    } else if (out.length === 0) return;
    else {
      now = Math.min(...out.map(({ drained, end }) => (drained > now ? drained : end)));
      out = out.filter(({ end }) => end > now);
    }
  }
}

function outageOf(planned: PlannedReboot, start: number, { pace, otherSeconds }: Course): Outage {
  const drained = start + Math.round(planned.drainSeconds * pace.drainFactor * 1000);
  return { planned, drained, end: drained + Math.round((pace.bootSeconds + otherSeconds) * 1000) };
}
