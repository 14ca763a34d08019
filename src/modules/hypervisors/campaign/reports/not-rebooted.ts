/** The hypervisors that a campaign did not reboot, with the reasons, for the record of its night. */

import { formatCount } from '../../../../common/format.ts';
import { capitalised } from '../../../../common/text/sentence.ts';
import { formatText, joinSentences } from '../../../../core/reports/text.ts';
import { awaitsRing } from '../../outlook/fleet/hypervisor-status.ts';
import type { Obstructed } from '../../outlook/fleet/obstructed.ts';
import type { NotRebooted } from '../../tables/nights.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { explainCleared, tallyNight } from './night-tally.ts';

const STATES: Readonly<Partial<Record<Obstructed['label'], NotRebooted['state']>>> = {
  // It has failed in an earlier night.
  failed: 'disabled',
  blocked: 'blocked',
  disabled: 'disabled',
  unknown: 'unknown',
};

/** Every hypervisor of the plan that was not rebooted and still needs it. Those with the same reason share an item. */
export function listNotRebooted(night: CampaignResult): NotRebooted[] {
  const { failed, drainFailed, refusedByCheck, obstructed, unreached, overLimit, noLongerObstructed } =
    tallyNight(night);
  const { stopped: whyStopped, limit, zone } = night;
  const whyUnreached = whyStopped === undefined ? 'The campaign did not reach it' : capitalised(whyStopped);
  const groups: NotRebooted[] = [
    ...byReason('failed', failed),
    ...byReason('returned', drainFailed),
    ...obstructed.map(({ names, label, obstacles }) => ({
      names,
      state: STATES[label] ?? 'skipped',
      ...(awaitsRing({ label, obstacles }) && { awaitsRing: true as const }),
      why: formatText(joinSentences(obstacles.map(({ cause }) => cause)), zone),
    })),
    ...byReason('postponed', refusedByCheck),
    { names: unreached, state: 'postponed', why: whyUnreached },
    { names: overLimit, state: 'postponed', why: `The limit is ${formatCount(limit, 'hypervisor')} per run` },
    { names: noLongerObstructed, state: 'postponed', why: explainCleared(night).why },
  ];
  return groups.filter(({ names }) => names.length > 0);
}

function byReason(
  state: NotRebooted['state'],
  hypervisors: readonly { readonly name: string; readonly why: string }[],
): NotRebooted[] {
  const alike = Map.groupBy(hypervisors, ({ why }) => why);
  return [...alike].map(([why, group]) => ({ names: group.map(({ name }) => name), state, why }));
}
