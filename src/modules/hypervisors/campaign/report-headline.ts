/** The headline of a campaign's reports, which counts its hypervisors by their states. */

import { formatCount } from '../../../common/format.ts';
import { lacksUpdate } from '../state/current-need.ts';
import { countObstructed, namesIn, type Obstructed } from '../state/obstructed.ts';
import type { ReportedPlan } from './campaign-result.ts';
import { countStates, type StateCount } from './report-parts.ts';

/**
 * Returns the headline, such as "3 hypervisors needed a reboot. 2 were rebooted and 1 is blocked." Hypervisors that
 * could not be checked or updated, or that failed with their new kernel running, get sentences of their own.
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
  const remarks = [
    notUpdated > 0 && ` ${notUpdated} cannot be updated.`,
    failed > 0 &&
      ` ${formatCount(failed, 'hypervisor')} failed earlier and still ${failed === 1 ? 'needs' : 'need'} attention.`,
    unchecked > 0 && ` ${unchecked} could not be checked.`,
  ]
    .filter((sentence) => sentence !== false)
    .join('');
  if (total === 0 && Object.values(needs).some(lacksUpdate))
    return `No hypervisor ${tense === 'need' ? 'can be' : 'could be'} patched by a reboot alone.${remarks}`;
  if (total === 0)
    return `No hypervisor ${unchecked === 0 ? '' : 'that could be checked '}${singularVerb} a reboot.${remarks}`;
  return `${formatCount(total, `hypervisor ${singularVerb}`, `hypervisors ${tense}`)} a reboot. ${countStates(states)}.${remarks}`;
}

/** Counts the hypervisors with obstacles, except those that get a sentence of their own in the headline. */
export function countByObstacle(obstructed: readonly Obstructed[]): StateCount[] {
  return countObstructed(
    obstructed.filter(
      (group) => group.label !== 'needs-update' && !isUnchecked(group) && !hasFailedWhilePatched(group),
    ),
  );
}

/** A hypervisor that a run has left disabled may be up to date all the same. */
function hasFailedWhilePatched({ label, unpatchedSince }: Obstructed): boolean {
  return label === 'failed' && unpatchedSince === undefined;
}

function isUnchecked({ label, obstacles, unpatchedSince }: Obstructed): boolean {
  if (label === 'unknown') return true;
  if (label === 'failed' || unpatchedSince !== undefined) return false;
  return obstacles.some(({ code }) => code === 'need-unclear');
}

/** Hypervisors that failed on earlier nights come first among the counts, and are counted with tonight's. */
export function separateEarlierFailures([failed, ...others]: readonly StateCount[]) {
  return { failedEarlier: failed?.[0] ?? 0, others };
}
