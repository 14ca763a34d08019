/** Remembers which advice operators have had, so that the morning mail does not repeat itself. For use inside a step. */
import type { StepScope } from '../../../core/context.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';

const MAILED_REMINDERS = defineTable<string>('update-reminders');

type Scope = Pick<StepScope, 'table'>;

/** The night, such as `2026-11-24`, in which pending updates were first seen or last mailed. */
export function readUpdateReminderNight({ table }: Scope): Promise<string | undefined> {
  return table(MAILED_REMINDERS).get(CAMPAIGN_JOB);
}

export function recordUpdateReminderNight({ table }: Scope, night: string): void {
  table(MAILED_REMINDERS).set(CAMPAIGN_JOB, night);
}

/** A pool with too little room, and the number of hypervisors that its zone has. */
interface FullPool {
  readonly zone?: string | undefined;
  readonly aggregates?: readonly string[];
  readonly cpu?: readonly string[];
  readonly hypervisors: number;
}

/** Whether operators have had the advice on this pool when its zone had as many hypervisors as now. */
export async function wasRoomAdviceMailed({ table }: Scope, full: FullPool): Promise<boolean> {
  return (await table(MAILED_REMINDERS).get(reminderKey(full))) === String(full.hypervisors);
}

export function recordRoomAdvice({ table }: Scope, full: FullPool): void {
  table(MAILED_REMINDERS).set(reminderKey(full), String(full.hypervisors));
}

export function poolKey({ zone = '', aggregates = [], cpu = [] }: FullPool): string {
  return [zone, ...aggregates.toSorted(), ...cpu.toSorted()].join(' ');
}

function reminderKey(full: FullPool): string {
  return `room in ${poolKey(full)}`;
}

/** Returns false if operators have already heard that this kernel was withdrawn. */
export async function recordWithdrawal({ table }: Scope, kernel: string): Promise<boolean> {
  const key = `withdrawal of ${kernel}`;
  const isNews = (await table(MAILED_REMINDERS).get(key)) === undefined;
  table(MAILED_REMINDERS).set(key, kernel);
  return isNews;
}
