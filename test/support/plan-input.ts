/** The planner's input at a site that has no history and no rules, for tests to add to. */

import type { AvoidedTargets } from '../../src/modules/hypervisors/drain/targets/avoided-targets.ts';
import { LIVE_ONLY } from '../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import type { RebootSettings } from '../../src/modules/hypervisors/options/reboot-options.ts';
import { readSiteRules } from '../../src/modules/hypervisors/options/site-rules.ts';
import type { Exclusions } from '../../src/modules/hypervisors/planner/exclusions.ts';
import type { RebootPlanInput } from '../../src/modules/hypervisors/planner/reboot-plan.ts';
import { NO_START_LIMITS } from '../../src/modules/hypervisors/planner/start-limits.ts';

export const NO_EXCLUSIONS: Exclusions = {
  now: 0,
  zone: 'UTC',
  claims: {},
  breakers: {},
  records: {},
  futileReboots: {},
  machines: {},
};

export const NONE_AVOIDED: AvoidedTargets = {
  lastChoices: [],
  lateChoices: [],
  stoppedKernels: {},
  confirmedHostTypes: [],
};

const DEFAULT_RULES = readSiteRules({});

export function rulesWith(changes: Partial<RebootSettings> = {}): RebootSettings {
  return { ...DEFAULT_RULES, ...changes };
}

export const PLAIN_SITE = {
  rules: rulesWith(),
  urgencies: {},
  avoid: [],
  avoided: NONE_AVOIDED,
  ended: [],
  reserved: {},
  measured: {},
  exclusions: NO_EXCLUSIONS,
  startLimits: NO_START_LIMITS,
  lifetimes: {},
  undrainable: {},
  lost: [],
  policy: LIVE_ONLY,
} satisfies Partial<RebootPlanInput>;

/** For a site that lets hypervisors wait for the servers that cannot be moved. */
export const WAITS = { policy: { ...LIVE_ONLY, waitDays: 7 } } satisfies Partial<RebootPlanInput>;
