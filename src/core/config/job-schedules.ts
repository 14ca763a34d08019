/** The schedules of a job: the one in `schedule`, and the named ones in `schedules`. */
import type { z } from 'zod';
import { layerOptions } from '../../common/option-layers.ts';
import { describeCron } from '../../common/time/describe-cron.ts';
import type { Json } from '../engine/job.ts';

type Options = Readonly<Record<string, Json>>;

export interface ConfiguredSchedule {
  /** Absent for the one in `schedule`. */
  readonly name?: string;
  readonly cron: string;
  /** The job's options, with those of this schedule on top. */
  readonly options: Options;
}

interface Settings {
  readonly schedule?: string;
  readonly schedules?: Readonly<Record<string, { readonly schedule: string; readonly options?: Options }>>;
  readonly options?: Options;
}

/** `schema`: that of the job's options. Callers that need only the times can leave it out. */
export function listSchedules(
  { schedule, schedules = {}, options = {} }: Settings = {},
  schema?: z.ZodType,
): ConfiguredSchedule[] {
  return [
    ...(schedule === undefined ? [] : [{ cron: schedule, options }]),
    ...Object.entries(schedules).map(([name, one]) => ({
      name,
      cron: one.schedule,
      options: layerOptions(schema, options, one.options ?? {}),
    })),
  ];
}

/** `daily 02:00; full: Sun 03:00`. Undefined if the job has no schedule. */
export function formatSchedules(settings?: Settings): string | undefined {
  const texts = listSchedules(settings).map(({ name, cron }) =>
    name === undefined ? describeCron(cron) : `${name}: ${describeCron(cron)}`,
  );
  return texts.join('; ') || undefined;
}
