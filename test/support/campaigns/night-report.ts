/** Reads the report of a campaign, which keeps what its morning mail leaves out. */
import type { Engine } from '../../../src/core/engine/engine.ts';

/** The reports of the latest campaigns as one line, the newest first. */
export async function readNightReports({ runs }: Engine): Promise<string> {
  const campaigns = await runs.list({ job: 'reboot-hypervisors', limit: 10 });
  const records = await Promise.all(campaigns.map(({ id }) => runs.get(id)));
  return records
    .flatMap((run) => [run?.report?.headline, ...(run?.report?.lines ?? [])])
    .join(' ')
    .replaceAll(/\s+/g, ' ');
}
