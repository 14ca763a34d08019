/** The headline of a campaign's reports, which counts its hypervisors by their states. */

import { formatCount } from '../../../../common/format.ts';
import { namesIn, type Obstructed } from '../../outlook/fleet/obstructed.ts';
import { lacksUpdate } from '../../tables/current-need.ts';
import { isDueForNewSystem, type RebootNeed } from '../../tables/reboot-need.ts';
import type { ReportedPlan } from '../campaign-result.ts';
import { countStates, type StateCount } from './report-parts.ts';

const NEEDS = { reboots: 'a reboot', reinstallations: 'a new system', both: 'a reboot or a new system' };

/**
 * Returns the headline, such as "3 hypervisors needed a reboot. 2 were rebooted and 1 is blocked." Hypervisors that
 * could not be checked or updated, or that failed with their new kernel running, share a third sentence.
 */
export function formatHeadline(
  tense: 'need' | 'needed',
  { obstructed, needs = {} }: Pick<ReportedPlan, 'needs'> & { readonly obstructed: readonly Obstructed[] },
  states: readonly StateCount[],
): string {
  const singularVerb = tense === 'need' ? 'needs' : 'needed';
  const total = states.reduce((sum, [count]) => sum + count, 0);
  const unchecked = namesIn(obstructed.filter(isUnchecked)).length;
  const failed = namesIn(obstructed.filter(hasFailedWhilePatched)).length;
  const notUpdated = namesIn(obstructed.filter(({ label }) => label === 'needs-update')).length;
  const clauses = [
    notUpdated > 0 && `${notUpdated} cannot be updated`,
    failed > 0 &&
      `${formatCount(failed, 'hypervisor')} failed earlier and still ${failed === 1 ? 'needs' : 'need'} attention`,
    unchecked > 0 && `${unchecked} could not be checked`,
  ].filter((clause) => clause !== false);
  const remarks = clauses.length === 0 ? '' : ` ${clauses.join(', and ')}.`;
  if (total === 0 && Object.values(needs).some(lacksUpdate))
    return `No hypervisor ${tense === 'need' ? 'can be' : 'could be'} patched by a reboot alone.${remarks}`;
  if (total === 0)
    return `No hypervisor ${unchecked === 0 ? '' : 'that could be checked '}${singularVerb} a reboot.${remarks}`;
  const work = NEEDS[classifyWork(Object.values(needs))];
  return `${formatCount(total, `hypervisor ${singularVerb}`, `hypervisors ${tense}`)} ${work}. ${countStates(states)}.${remarks}`;
}

export function classifyWork(needs: readonly RebootNeed[]): keyof typeof NEEDS {
  const due = needs.filter(({ need }) => need === 'yes');
  if (!due.some(isDueForNewSystem)) return 'reboots';
  return due.every(isDueForNewSystem) ? 'reinstallations' : 'both';
}

/** Leaves out the hypervisors that get a sentence of their own in the headline. */
export function withoutOwnSentence(obstructed: readonly Obstructed[]): Obstructed[] {
  return obstructed.filter(
    (group) =>
      group.label !== 'needs-update' &&
      !isUnchecked(group) &&
      !hasFailedWhilePatched(group) &&
      !isOnlyInMaintenance(group),
  );
}

/** Nobody knows whether it needs a reboot, because it may be switched off. */
function isOnlyInMaintenance(group: Obstructed): boolean {
  return group.label === 'in-maintenance' && !isKnownUnpatched(group);
}

/** A hypervisor that a run has left disabled may be up to date all the same. */
function hasFailedWhilePatched(group: Obstructed): boolean {
  return group.label === 'failed' && !isKnownUnpatched(group);
}

/** A hypervisor whose check was unclear counts as unchecked, unless it has failed or is known to be unpatched. */
function isUnchecked(group: Obstructed): boolean {
  if (group.label === 'unknown') return true;
  if (group.label === 'failed' || isKnownUnpatched(group)) return false;
  return group.obstacles.some(({ code }) => code === 'need-unclear');
}

function isKnownUnpatched({ unpatchedSince }: Obstructed): boolean {
  return unpatchedSince !== undefined;
}

/** Reports add the number of hypervisors that failed on earlier nights to tonight's failures. */
export function separateEarlierFailures(obstructed: readonly Obstructed[]): {
  readonly failedEarlier: number;
  readonly others: readonly Obstructed[];
} {
  return {
    failedEarlier: namesIn(obstructed.filter(({ label }) => label === 'failed')).length,
    others: obstructed.filter(({ label }) => label !== 'failed'),
  };
}
