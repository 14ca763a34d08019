/** When a maintenance reminds operators of its end, and when it ends. */
import type { EpochMs } from '../../../../common/time/instant.ts';

export interface MaintenanceEvent {
  readonly what: 'reminder' | 'end';
  readonly at: EpochMs;
}

/** The events of a maintenance whose end was set at `now`. The reminder of a short one comes half-way. */
export function listMaintenanceEvents(
  until: EpochMs | null,
  now: EpochMs,
  remindMinutes: number,
): MaintenanceEvent[] {
  if (until === null) return [];
  const leadMs = Math.min(remindMinutes * 60_000, (until - now) / 2);
  const end = { what: 'end', at: until } as const;
  return leadMs > 0 ? [{ what: 'reminder', at: until - leadMs }, end] : [end];
}
