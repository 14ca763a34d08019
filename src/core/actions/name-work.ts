/** Names a run for the activity, without its ID. */

import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import { childKeysOf } from '../../common/run-names.ts';
import type { Present } from '../../common/time/instant.ts';
import { parseDeadline } from '../../common/time/parse-deadline.ts';
import type { Json } from '../engine/job.ts';
import { contributions } from '../module-api/contributions.ts';
import { type ReportText, reportText } from '../reports/text.ts';
import { ONLY_HOSTS } from '../yaml-jobs/options.ts';
import type { NamedWork } from './run-names.ts';

const MOST_NAMED = 20;
const WithHosts = z.object({ [ONLY_HOSTS]: z.array(z.string()) });

interface JobWithOptions {
  readonly job: string;
  readonly options: Json;
}

/** `the reboot of hv07`, or `a run of check-services`. */
export async function nameRun(run: JobWithOptions & { readonly id: string }): Promise<string> {
  const key = childKeysOf(run.id).at(-1);
  return (
    (await findNamedWork(run))?.name ??
    `a run of ${run.job}${key === undefined ? nameHosts(run) : ` for ${key}`}`
  );
}

export async function describeStart(
  start: JobWithOptions & { readonly acting: boolean; readonly startsAt?: Date | undefined },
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
  const name = reportText`${work?.name ?? `a ${acting ? '' : 'dry '}run of ${job}${nameHosts(start)}`}${times.flat()}`;
  if (startsAt !== undefined) return reportText`scheduled ${name} for ${{ at: startsAt.getTime() }}`;
  return reportText`${work && !acting ? 'previewed' : (work?.verb ?? 'started')} ${name}`;
}

/** Adds the members of a group to the sentence that names it, because the group may have others later. */
export function withMembers(did: ReportText, hosts: readonly string[] = []): ReportText {
  return hosts.length === 0 ? did : reportText`${did} (${formatList(hosts, MOST_NAMED)})`;
}

/** ` on web01 and web02`, if the run is limited to some of the hosts of its job. */
function nameHosts({ options }: JobWithOptions): string {
  const hosts = WithHosts.safeParse(options).data?.[ONLY_HOSTS] ?? [];
  return hosts.length === 0 ? '' : ` on ${formatList(hosts, MOST_NAMED)}`;
}

async function findNamedWork({ job, options }: JobWithOptions): Promise<NamedWork | undefined> {
  return (await contributions('runNames')).map((names) => names.nameWork(job, options)).find(Boolean);
}
