/** Reboot budgets limit each window, and are spent only by hypervisors that are admitted. */
import { expect, it } from 'vitest';
import { limitByBudgets } from '../../../../src/modules/hypervisors/planner/budgets.ts';
import { applyStartRules } from '../../../../src/modules/hypervisors/planner/start-rules.ts';
import type { FailureDomain } from '../../../../src/modules/openstack/fleet/failure-domains.ts';

function one(name: string, ...domains: FailureDomain[]) {
  return { name, domains };
}

const queue = [
  one('hv1', 'zone a', 'rack r1'),
  one('hv2', 'zone a', 'rack r2'),
  one('hv3', 'zone b', 'rack r1'),
  one('hv4', 'zone b', 'rack r2'),
];

it.each([
  { what: 'nothing', budgets: [], order: ['hv1', 'hv2', 'hv3', 'hv4'], held: [] },
  {
    what: 'a zone',
    budgets: [{ per: 'zone', atMost: 1 } as const],
    order: ['hv1', 'hv3'],
    held: [
      'the budget of 1 per window in zone a is used up: 1 already planned',
      'the budget of 1 per window in zone b is used up: 1 already planned',
    ],
  },
  {
    what: 'a rack in a zone',
    budgets: [{ per: 'rack', atMost: 1 } as const, { per: 'zone', atMost: 2 } as const],
    order: ['hv1', 'hv2'],
    held: [
      'the budget of 1 per window in rack r1 is used up: 1 already planned',
      'the budget of 1 per window in rack r2 is used up: 1 already planned',
    ],
  },
  {
    what: 'the window',
    budgets: [{ per: 'window', atMost: 3 } as const],
    spent: [one('hv9', 'zone z')],
    order: ['hv1', 'hv2'],
    held: [
      'the budget of 3 per window is used up: 1 already attempted, 2 already planned',
      'the budget of 3 per window is used up: 1 already attempted, 2 already planned',
    ],
  },
  {
    what: 'everything',
    budgets: [{ per: 'window', atMost: 0 } as const],
    order: [],
    held: Array(4).fill('the budget of 0 per window is used up'),
  },
])('enforces a limit on reboots ($what)', ({ budgets, spent = [], order, held }) => {
  const admitted = applyStartRules(queue, [limitByBudgets(budgets, spent)], 9);

  expect(admitted.order.map(({ name }) => name)).toEqual(order);
  expect(admitted.held.map(({ why }) => why)).toEqual(held);
});

it("does not count a hypervisor against the reboot budget if the campaign's own limit already excludes it", () => {
  const { order, held, later } = applyStartRules(
    queue,
    [limitByBudgets([{ per: 'zone', atMost: 1 }], [])],
    1,
  );

  expect(order.map(({ name }) => name)).toEqual(['hv1']);
  expect(held.map(({ name }) => name)).toEqual(['hv2']);
  expect(later.map(({ name }) => name)).toEqual(['hv3', 'hv4']);
});
