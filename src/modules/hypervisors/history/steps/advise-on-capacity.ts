/**
 * If servers are restarted for lack of room, the morning mail advises adding a hypervisor to their zone. This keeps that
 * advice from being repeated every night.
 */

import type { CampaignResult } from '../../campaign/night-tally.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { MAILED_REMINDERS } from '../../tables/mailed-reminders.ts';

/** A zone gets the advice once, and again only if its number of hypervisors has changed and is still too low. */
export async function withoutRepeatedAdvice(ctx: Campaign, result: CampaignResult): Promise<CampaignResult> {
  const { announcements: announcedRestarts = [] } = result.plan;
  const shortages = announcedRestarts.flatMap(({ missingRoom }) => missingRoom ?? []);
  if (shortages.length === 0) return result;
  const options = { effect: 'read', added: true, label: 'Check for new advice on capacity' } as const;
  const newZones = await ctx.step('check for advice on capacity', options, async ({ table }) => {
    const reminders = table(MAILED_REMINDERS);
    const sizesWhenAdvised = await reminders.all();
    const unmailed = shortages
      .map(({ zone = '', hypervisors }) => ({ zone, key: `room in ${zone}`, size: String(hypervisors) }))
      .filter(({ key, size }) => sizesWhenAdvised.get(key) !== size);
    for (const { key, size } of unmailed) reminders.set(key, size);
    return [...new Set(unmailed.map(({ zone }) => zone))];
  });
  const advised = announcedRestarts.filter(({ missingRoom }) => newZones.includes(missingRoom?.zone ?? ''));
  return { ...result, plan: { ...result.plan, announcements: advised } };
}
