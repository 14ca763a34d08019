/** Which connections a site needs. Every site has a cloud and SSH in its first configuration, but not every job uses them. */
import { formatList } from '../../common/format.ts';
import { listSchedules } from '../config/job-schedules.ts';
import type { Config } from '../config/read-config.ts';
import type { Connection } from './check.ts';

type Settings = Pick<Config, 'jobs' | 'jobsDir'>;

/**
 * Turns the failures into skipped checks, with their explanations, if every job in use is among `notNeededBy`. A site
 * with jobs of its own, or without any configured job, may need every connection.
 */
export function excuseIfUnneeded(
  connections: readonly Connection[],
  config: Settings,
  notNeededBy: readonly string[],
): Connection[] {
  const jobs = listJobsInUse(config);
  const isNeeded =
    config.jobsDir !== undefined || jobs.length === 0 || jobs.some((job) => !notNeededBy.includes(job));
  const excuse = `does not work, but is not needed for ${formatList(jobs)}`;
  return connections.map((one) =>
    isNeeded || one.result !== 'failed'
      ? one
      : { ...one, result: 'skipped', detail: `${excuse}\n${one.detail}` },
  );
}

/** The jobs that are armed or scheduled. As long as there is none, those count that have a window or options. */
function listJobsInUse({ jobs }: Settings): string[] {
  const all = Object.entries(jobs);
  const active = all.filter(([, job]) => job.armed || listSchedules(job).length > 0);
  const prepared = all.filter(([, job]) => job.window !== undefined || Object.keys(job.options).length > 0);
  return (active.length > 0 ? active : prepared).map(([name]) => name);
}
