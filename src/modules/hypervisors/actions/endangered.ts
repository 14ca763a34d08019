/** Names the deadline that a freeze, a pause or a claim endangers, for the command or the form that sets it. */
import { formatDay, formatList } from '../../../common/format.ts';
import { mayBeSameHost } from '../../../common/names.ts';
import type { DescribeEndangered, OperatorStop } from '../../../core/actions/endangered.ts';
import { formatText } from '../../../core/reports/text.ts';
import { CAMPAIGN_JOB, ROLL_JOB } from '../names/jobs.ts';
import type { DueMachine } from '../state/deadline-outlook.ts';
import { describeEndangeredMachines, groupByHoldUp } from '../state/describe-hold-ups.ts';
import { engineSource } from '../state/engine-source.ts';
import { type FleetView, readFleetView } from '../state/fleet-view.ts';
import type { HoldUp } from '../state/hold-up.ts';
import { parseSite } from '../state/site.ts';

type Stop = OperatorStop | { readonly kind: 'claim'; readonly key: string; readonly isPlanned?: true };

export default async function nameEndangeredDeadline(
  stop: Stop,
  { engine, config, now, zone }: Parameters<DescribeEndangered>[1],
): Promise<string | undefined> {
  const view = await readFleetView(engineSource(engine, now), parseSite(config, zone), now.getTime());
  if (stop.isPlanned) return describeFirstDeadline(stop, view);
  const heldUp = groupByHoldUp(view.due).find(({ holdUp }) => isCausedBy(holdUp, stop));
  if (heldUp !== undefined) {
    const risk = formatText(describeEndangeredMachines(heldUp, view.now), zone);
    return stop.kind === 'freeze' ? `${risk} End the freeze early enough.` : risk;
  }
  const skipsCampaigns = stop.kind === 'pause' && stop.job === CAMPAIGN_JOB;
  if (!skipsCampaigns || !view.due.some(({ prospect }) => prospect === 'undated')) return undefined;
  return `Some machines are due, and their forecast does not include this pause. To see whether they will be patched in time, run: nightshift run ${CAMPAIGN_JOB}`;
}

function describeFirstDeadline(stop: Stop, { due, zone, now }: FleetView): string | undefined {
  const stopped = due.filter((machine) => wouldStop(stop, machine)).toSorted((a, b) => a.due - b.due);
  const [first] = stopped;
  if (first === undefined) return undefined;
  const names = formatList([...new Set(stopped.map(({ name }) => name))], 3);
  const day = formatDay(first.due, zone, now);
  return `This holds up the patching of ${names}. The first deadline ${first.due < now ? 'was' : 'is'} ${day}.`;
}

function wouldStop(stop: Stop, { name, isController }: DueMachine): boolean {
  if (stop.kind === 'claim') return mayBeSameHost(name, stop.key);
  return stop.kind === 'freeze' || stop.job === (isController ? ROLL_JOB : CAMPAIGN_JOB);
}

function isCausedBy(holdUp: HoldUp, stop: Stop): boolean {
  if (stop.kind === 'claim') return holdUp.kind === 'claim' && holdUp.key === stop.key;
  return holdUp.kind === stop.kind && (stop.kind === 'freeze' || holdUp.job === stop.job);
}
