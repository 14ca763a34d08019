/** The planner's input at a site that has no history and no rules, for tests to add to. */

import { LIVE_ONLY } from '../../src/modules/hypervisors/drain/drain-policy.ts';
import type { RebootPlanInput } from '../../src/modules/hypervisors/reboot/plan/reboot-plan.ts';
import { NO_START_LIMITS } from '../../src/modules/hypervisors/reboot/plan/start-limits.ts';
import type { Exclusions } from '../../src/modules/hypervisors/state/exclusions.ts';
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

export const PLAIN_SITE = {
  urgencies: {},
  avoid: [],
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
