/** How the activity speaks of the runs of this module. */

import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import type { NamedWork } from '../../../core/actions/run-names.ts';
import type { Json } from '../../../core/engine/job.ts';
import { CAMPAIGN_JOB, DRAIN_JOB, REBOOT_JOB, RESET_JOB, RETURN_JOB } from '../names/jobs.ts';
import { listWords } from '../names/maintenance-name.ts';
import { campaignWork, formatWork, WORDS } from '../names/work.ts';

const MOST_NAMED = 20;
/** Only the plan of a campaign decides which of the two a hypervisor gets. */
const EITHER = `${WORDS.reboot.noun} or ${WORDS.reinstallation.noun}`;

const NamingOptions = z
  .object({
    hypervisor: z.string(),
    hosts: z.union([z.array(z.string()), z.string().transform(listWords)]),
    goBack: z.object({ kernel: z.string() }),
    from: z.string(),
    until: z.string(),
    by: z.string(),
    grant: z.string(),
    reinstall: z.object({}),
  })
  .partial();

const NOUNS = new Map([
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
    return { name: `the ${reinstall ? EITHER : WORDS.reboot.noun} of ${formatList(hosts, MOST_NAMED)}` };
  if (hypervisor === undefined) return undefined;
  const set = formatList(listWords(hypervisor), MOST_NAMED);
  if (job === REBOOT_JOB) return { name: formatWork(campaignWork(grant), set) };
  if (job !== DRAIN_JOB) return NOUNS.has(job) ? { name: `the ${NOUNS.get(job)} of ${set}` } : undefined;
  if (by !== undefined) return { name: formatWork('retirement', set), verb: 'planned', by };
  if (from !== undefined) return { name: formatWork('outage', set), verb: 'planned', from, until };
  return { name: formatWork('drain', set), until };
}
