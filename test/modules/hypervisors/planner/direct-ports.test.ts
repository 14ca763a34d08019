/** What the plan and the forecast make of a server with an SR-IOV port. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { planBacklog } from '../../../../src/modules/hypervisors/outlook/forecast/campaign-backlog.ts';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import { needsReboot } from '../../../support/builders.ts';
import { POLICY, question } from '../support/plan-question.ts';

const LOAD = { hv1: { a: 8 }, hv2: {} };
const SITE = {
  needs: { hv1: needsReboot() },
  servers: { a: { hasDirectPort: true } },
  notice: { noticeHours: 48, notices: {}, refusals: {} },
} as const;

it('holds its hypervisor for the notice period, in the plan and in the forecast', () => {
  const input = question(LOAD, SITE);
  const { now } = input.exclusions;

  expect(planReboots(input).held).toMatchObject([{ name: 'hv1', reasons: [{ code: 'notice-period' }] }]);
  expect(planBacklog(input, now).queue).toMatchObject([{ name: 'hv1', notBefore: now + 48 * HOUR_MS }]);
});

it("does not take the policy live of a project for its owner's consent", () => {
  const policy = { ...POLICY, projects: { alpha: 'live' } } as const;

  expect(planReboots(question(LOAD, { ...SITE, policy })).order).toEqual([]);
});
