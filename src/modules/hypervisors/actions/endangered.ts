/** Names the deadline that a freeze, a pause or a claim endangers, for the command that has just set it. */
import type { DescribeEndangered, OperatorStop } from '../../../core/actions/endangered.ts';
import { formatText } from '../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { describeEndangeredMachines, groupByHoldUp } from '../state/describe-hold-ups.ts';
import { engineSource } from '../state/engine-source.ts';
import { readFleetView } from '../state/fleet-view.ts';
import type { HoldUp } from '../state/hold-up.ts';
import { parseSite } from '../state/site.ts';

type Stop = OperatorStop | { readonly kind: 'claim'; readonly key: string };

export default async function nameEndangeredDeadline(
  stop: Stop,
  { engine, config, now, zone }: Parameters<DescribeEndangered>[1],
): Promise<string | undefined> {
  const view = await readFleetView(engineSource(engine, now), parseSite(config, zone), now.getTime());
  const heldUp = groupByHoldUp(view.due).find(({ holdUp }) => isCausedBy(holdUp, stop));
  if (heldUp !== undefined) {
    const risk = formatText(describeEndangeredMachines(heldUp, view.now), zone);
    return stop.kind === 'freeze' ? `${risk} End the freeze early enough.` : risk;
  }
  const skipsCampaigns = stop.kind === 'pause' && stop.job === CAMPAIGN_JOB;
  if (!skipsCampaigns || !view.due.some(({ prospect }) => prospect === 'undated')) return undefined;
  return `Some machines are due, and their forecast does not include this pause. To see whether they will be patched in time, run: nightshift run ${CAMPAIGN_JOB}`;
}

function isCausedBy(holdUp: HoldUp, stop: Stop): boolean {
  if (stop.kind === 'claim') return holdUp.kind === 'claim' && holdUp.key === stop.key;
  return holdUp.kind === stop.kind && (stop.kind === 'freeze' || holdUp.job === stop.job);
}
