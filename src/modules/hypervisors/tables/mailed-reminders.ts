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

/** An availability zone with too little room, and the number of hypervisors that it has. */
interface FullZone {
  readonly zone?: string | undefined;
  readonly hypervisors: number;
}

/** Whether operators were advised to add a hypervisor to the zone when it had as many as now. */
export async function wasRoomAdviceMailed({ table }: Scope, full: FullZone): Promise<boolean> {
  return (await table(MAILED_REMINDERS).get(zoneKey(full))) === String(full.hypervisors);
}

export function recordRoomAdvice({ table }: Scope, full: FullZone): void {
  table(MAILED_REMINDERS).set(zoneKey(full), String(full.hypervisors));
}

function zoneKey({ zone = '' }: FullZone): string {
  return `room in ${zone}`;
}
