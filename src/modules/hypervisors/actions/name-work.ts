/** How the activity speaks of the runs of this module. */

import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import type { NamedWork } from '../../../core/actions/run-names.ts';
import type { Json } from '../../../core/engine/job.ts';
import { CAMPAIGN_JOB, DRAIN_JOB, REBOOT_JOB, RESET_JOB, RETURN_JOB } from '../names/jobs.ts';
import { listWords } from '../names/maintenance-name.ts';

const MOST_NAMED = 20;

const NamingOptions = z
  .object({
    hypervisor: z.string(),
    hosts: z.array(z.string()),
    goBack: z.object({ kernel: z.string() }),
    from: z.string(),
    until: z.string(),
    by: z.string(),
    grant: z.string(),
    reinstall: z.object({}),
  })
  .partial();

const NOUNS = new Map([
  [DRAIN_JOB, 'drain'],
  [REBOOT_JOB, 'reboot'],
  [RESET_JOB, 'reset'],
  [RETURN_JOB, 'return to service'],
]);

export function nameWork(job: string, options: Json): NamedWork | undefined {
  const {
    hypervisor,
    hosts = [],
    goBack,
    from,
    until,
    by,
    grant,
    reinstall,
  } = NamingOptions.safeParse(options).data ?? {};
  if (job === CAMPAIGN_JOB && goBack !== undefined)
    return { name: `the way back from kernel ${goBack.kernel}` };
  if (job === CAMPAIGN_JOB && hosts.length > 0)
    return {
      name: `the ${reinstall ? 'reboot or reinstallation' : 'reboot'} of ${formatList(hosts, MOST_NAMED)}`,
    };
  if (hypervisor === undefined || !NOUNS.has(job)) return undefined;
  const set = formatList(listWords(hypervisor), MOST_NAMED);
  if (by !== undefined) return { name: `the retirement of ${set}`, verb: 'planned', by };
  if (from !== undefined) return { name: `the outage of ${set}`, verb: 'planned', from, until };
  return { name: `the ${grant === undefined ? NOUNS.get(job) : 'reinstallation'} of ${set}`, until };
}
