/** Keeps the drain policies of the site, a job and a run apart, because the order of rules counts only within each. */

import { without } from '../../../common/option-layers.ts';
import type { ClusterRule, DrainPreference } from './drain-options.ts';

export interface DrainRules {
  /** Preferences of projects, by the name or id of the project. */
  readonly projects: Readonly<Record<string, DrainPreference>>;
  readonly classes: readonly ClusterRule[];
}

/** Takes what the site, the job and the run have in all, in that order. Returns what each has added and still holds, the run's first. */
export function splitIntoLayers(totals: readonly DrainRules[]): DrainRules[] {
  const inForce = totals.at(-1)!;
  return totals
    .map(({ projects, classes }, index) => {
      const below = totals[index - 1] ?? { projects: {}, classes: [] };
      const added = without(Object.entries(projects), Object.entries(below.projects));
      return {
        projects: Object.fromEntries(added.filter(([name]) => name in inForce.projects)),
        classes: without(without(classes, below.classes), without(classes, inForce.classes)),
      };
    })
    .filter(({ projects, classes }) => Object.keys(projects).length + classes.length > 0)
    .toReversed();
}
