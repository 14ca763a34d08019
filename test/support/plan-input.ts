/** The planner's input at a site that has no history and no rules, for tests to add to. */

import type { AvoidedTargets } from '../../src/modules/hypervisors/drain/targets/avoided-targets.ts';
import { LIVE_ONLY } from '../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import type { Exclusions } from '../../src/modules/hypervisors/planner/exclusions.ts';
import type { RebootPlanInput } from '../../src/modules/hypervisors/planner/reboot-plan.ts';
import { NO_START_LIMITS } from '../../src/modules/hypervisors/planner/start-limits.ts';
import { ANY_ROOM } from '../../src/modules/openstack/fleet/capacity-rules.ts';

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

export const PLAIN_SITE = {
  urgencies: {},
  avoid: [],
  avoided: NONE_AVOIDED,
  makeRoom: 0,
  ended: [],
  reserved: {},
  measured: {},
  exclusions: NO_EXCLUSIONS,
  startLimits: NO_START_LIMITS,
  room: ANY_ROOM,
  lifetimes: {},
  undrainable: {},
  lost: [],
  policy: LIVE_ONLY,
} satisfies Partial<RebootPlanInput>;
