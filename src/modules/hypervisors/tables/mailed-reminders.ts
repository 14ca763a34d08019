/** Remembers what operators have been told, so that mails and stops do not repeat themselves. For use inside a step. */
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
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

/** For each standing fact, the night whose morning mail last told it. */
export type MailedFacts = Readonly<Record<string, string>>;

const MORNING_MAIL = 'morning mail';

export async function readMailedFacts({ table }: Scope): Promise<MailedFacts> {
  return JSON.parse((await table(MAILED_REMINDERS).get(MORNING_MAIL)) ?? '{}') as MailedFacts;
}

export function recordMailedFacts({ table }: Scope, facts: MailedFacts): void {
  table(MAILED_REMINDERS).set(MORNING_MAIL, JSON.stringify(facts));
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

const WITHDRAWN = 'withdrawn ';

/** The withdrawn kernels for which operators have had a stop, with its time. They stay listed after a reset. */
export async function readWithdrawals({ table }: Scope): Promise<Map<string, EpochMs>> {
  const rows = [...(await table(MAILED_REMINDERS).all())].filter(([key]) => key.startsWith(WITHDRAWN));
  return new Map(rows.map(([key, since]) => [key.slice(WITHDRAWN.length), Date.parse(since)]));
}

export function recordWithdrawal({ table }: Scope, kernel: string, since: EpochMs): void {
  table(MAILED_REMINDERS).set(WITHDRAWN + kernel, toIso(since));
}

export function forgetWithdrawal({ table }: Scope, kernel: string): void {
  table(MAILED_REMINDERS).delete(WITHDRAWN + kernel);
}
