/** Ends the reservations that no campaign has used, whatever has become of the run that made them. */
import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import type { BackgroundContext } from '../../../core/installation/background-work.ts';
import { RETURN_RESERVED_JOB as job } from '../names/jobs.ts';
import { RESERVATIONS } from '../tables/reservations.ts';
import type { DueRun } from './watch-loop.ts';

/** It asks for no arming, because it only undoes what an armed run has done. */
export function reservationWatch({ engine }: Pick<BackgroundContext, 'engine'>) {
  async function* findDue(now: EpochMs): AsyncIterable<DueRun> {
    const { control, runs } = engine();
    const ended = [...(await control.rows(RESERVATIONS)).values()].filter(({ until }) => until <= now);
    const returning = ended.length === 0 ? [] : (await runs.open()).filter((open) => open.job === job);
    for (const [run, until] of new Map(ended.map((row) => [row.run, toIso(row.until)]))) {
      if (returning.some(({ trigger }) => trigger.kind === 'run' && trigger.by === run)) continue;
      const trigger = { kind: 'run', by: run } as const;
      yield { kind: 'new-run', job, key: run, repeatAfterMs: HOUR_MS, options: { run, until }, trigger };
    }
  }

  return { what: 'end the reservations of hypervisors', everyMs: MINUTE_MS, findDue };
}
