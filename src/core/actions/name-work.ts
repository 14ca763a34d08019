/** Names a run for the activity, without its ID. */

import { childKeysOf } from '../../common/run-names.ts';
import type { Present } from '../../common/time/instant.ts';
import { parseDeadline } from '../../common/time/parse-deadline.ts';
import type { Json } from '../engine/job.ts';
import { contributions } from '../module-api/contributions.ts';
import { type ReportText, reportText } from '../reports/text.ts';
import type { NamedWork } from './run-names.ts';

interface Work {
  readonly job: string;
  readonly options: Json;
}

/** `the reboot of hv07`, or `a run of check-services`. */
export async function nameRun(run: Work & { readonly id: string }): Promise<string> {
  const key = childKeysOf(run.id).at(-1);
  return (await findNamedWork(run))?.name ?? `a run of ${run.job}${key === undefined ? '' : ` for ${key}`}`;
}

export async function describeStart(
  start: Work & { readonly acting: boolean; readonly startsAt?: Date | undefined },
  { now, zone }: Present,
): Promise<ReportText> {
  const { job, acting, startsAt } = start;
  const work = await findNamedWork(start);
  const times = (['from', 'until', 'by'] as const).map((edge) => {
    const at =
      work?.[edge] === undefined
        ? undefined
        : parseDeadline(work[edge], zone, new Date(now), edge === 'until' ? edge : 'from');
    return at === undefined ? '' : reportText` ${edge} ${{ at: at.getTime() }}`;
  });
  const name = reportText`${work?.name ?? `a ${acting ? '' : 'dry '}run of ${job}`}${times.flat()}`;
  if (startsAt !== undefined) return reportText`scheduled ${name} for ${{ at: startsAt.getTime() }}`;
  return reportText`${work && !acting ? 'previewed' : (work?.verb ?? 'started')} ${name}`;
}

async function findNamedWork({ job, options }: Work): Promise<NamedWork | undefined> {
  return (await contributions('runNames')).map((names) => names.nameWork(job, options)).find(Boolean);
}
