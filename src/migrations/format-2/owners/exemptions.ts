/** Gives the exemptions in the configuration their rows, so that every finding keeps the due date that it has today. */

import { z } from 'zod';
import { parseFixedDeadline } from '../../../common/time/parse-deadline.ts';
import { markReconstructed, type StoredData } from '../../stored-data.ts';

const Text = z.string().trim();
const Name = z.string().optional();
const PolicySchema = z.object({
  timezone: Name,
  exemptions: z.array(
    z.object({
      server: Name,
      project: Name,
      image: Name,
      cve: Name,
      reason: Text,
      approvedBy: Text,
      until: Text,
    }),
  ),
});

export async function convertExemptions(data: StoredData): Promise<void> {
  const { redis, prefix, config } = data;
  if ((await redis.exists(`${prefix}:table:patch-cases`, `${prefix}:table:patch-totals`)) === 0) return;
  const rows = exemptionRowsOf(config.jobs['patch-compliance']?.options.policy, config.timezone);
  for (const [n, row] of rows.entries())
    await redis.hsetnx(`${prefix}:table:exemptions`, `policy ${n + 1}`, JSON.stringify(row));
  await markReconstructed(data, 'findings');
}

/** Their start is unknown. Like the stored exemptions of operators, they get none, and so go on covering the past. */
export function exemptionRowsOf(policy: unknown, siteZone: string): object[] {
  const { exemptions = [], timezone = siteZone } = PolicySchema.safeParse(policy).data ?? {};
  return exemptions.flatMap((exemption) => {
    const end = parseFixedDeadline(exemption.until.replace(/(T\d\d:\d\d):\d\d(\.\d+)?Z$/, '$1Z'), timezone);
    if (end === undefined) return [];
    const at = new Date(0).toISOString();
    return { exemption: { ...exemption, until: end.toISOString() }, at, isConfigured: true };
  });
}
