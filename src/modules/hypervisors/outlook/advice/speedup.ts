/** A change to a site's settings that may make a campaign faster. */

import type { AdvisedSettings } from '../../tables/forecasts.ts';
import type { Scenario } from '../forecast/scenario.ts';

export interface Speedup {
  /** The change in words, such as "run every day". */
  readonly instruction: string;
  readonly settings: AdvisedSettings;
  /** Makes the same change to a projected campaign. */
  readonly apply: (scenario: Scenario) => Scenario;
  /** A slower variant that causes fewer migrations. */
  readonly gentler?: Speedup;
}

/** The possible changes of one setting, from the smallest to the largest. */
export type SettingSteps = readonly Speedup[];

export interface Speedups {
  /** All settings but the length of the window. The least risky one comes first. */
  readonly bySetting: readonly SettingSteps[];
  readonly longerWindows: SettingSteps;
}

export const NO_CHANGES: readonly Speedup[] = [];

/** Turns `{ limit: 5 }` into `{ 'PATH.limit': 5 }`. */
export function prefixKeys(path: string, settings: AdvisedSettings): AdvisedSettings {
  return Object.fromEntries(Object.entries(settings).map(([key, value]) => [`${path}.${key}`, value]));
}
