/** What a plan says about servers that a drain would fail to interrupt or to move. */
import { expect, it } from 'vitest';
import { planReboots } from '../../../../src/modules/hypervisors/planner/reboot-order.ts';
import { POLICY, question } from '../support/plan-question.ts';

const LOAD = { hv1: { a: 8, b: 8 }, hv2: { c: 8 }, hv3: {} };

function member(drain: string, status = 'ACTIVE') {
  return { status, metadata: { cluster: 'shop', 'nightshift:drain': drain } };
}

it.for<[string, Record<string, ReturnType<typeof member>>, string?]>([
  ['is shut down while another runs', { a: member('stop'), c: member('live') }],
  ['is shut down while another is rebooting', { a: member('stop'), c: member('live', 'REBOOT') }],
  [
    'is shut down while another is stopped',
    { a: member('stop'), c: member('live', 'SHUTOFF') },
    'member-down',
  ],
  [
    'is migrated cold while another is in ERROR',
    { a: member('cold'), c: member('live', 'ERROR') },
    'member-down',
  ],
  ['is live-migrated while another is stopped', { a: member('live'), c: member('live', 'SHUTOFF') }],
  ['is shut down with another', { a: member('stop'), b: member('stop') }, 'members-together'],
  ['is migrated cold before another is shut down', { a: member('cold'), b: member('stop') }],
])('finds the obstacle, if any, for a cluster member that %s', ([, servers, code]) => {
  const policy = {
    ...POLICY,
    allow: { cold: true, stop: true },
    classes: [{ class: 'app', oneAtATime: 'cluster' }],
  };

  const { order, held } = planReboots(question(LOAD, { servers, policy }));

  const [reason] = held.find(({ name }) => name === 'hv1')?.reasons ?? [];
  expect(reason?.code === 'servers-block' ? reason.facts.servers[0]?.cause.code : reason).toBe(code);
  expect(order.some(({ name }) => name === 'hv1')).toBe(code === undefined);
});

it("keeps Nova's message about a migration that keeps failing", () => {
  const message = 'Binding failed for port 3f2a.';
  const failures = { a: { from: 'hv1', at: Date.parse('2026-11-24T22:00:00Z'), targets: [], message } };

  const { waits } = planReboots(
    question(LOAD, { policy: { ...POLICY, serversThatKeepFailing: ['a'], failures, waitDays: 7 } }),
  );

  expect(waits[0]?.reasons).toMatchObject([
    { facts: { servers: [{ cause: { code: 'keeps-failing', message } }] } },
  ]);
});
