/** A hypervisor's displayed status, derived from its last fleet check and its last reboot. */

import { expect, it } from 'vitest';
import { type EpochMs, toIso } from '../../../../../src/common/time/instant.ts';
import { stateName } from '../../../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import { rebootReason } from '../../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { CLAIM, statusFromRows } from '../../support/stored-facts.ts';
import { waitRow } from '../../support/wait-row.ts';

const [BEFORE, SEEN, AFTER] = [
  Date.parse('2026-11-23T22:00:00Z'),
  Date.parse('2026-11-24T22:00:00Z'),
  Date.parse('2026-11-24T23:00:00Z'),
];
const answer = { need: 'yes', why: '', bootId: 'a', running: 'old', next: 'new', at: SEEN } as const;
const seen = { at: SEEN, up: true, aggregates: [], servers: 4, answer };
const reboot = (verdict: 'done' | 'failed' | 'given back', at: EpochMs) => ({
  verdict,
  at,
  why: '',
  kernel: 'new',
  run: 'r',
  took: [],
});

it.each([
  ['needs a reboot', { seen }, ['needs-reboot', 'old', 4]],
  [
    'was rebooted since it was last checked',
    { seen, reboot: reboot('done', AFTER) },
    ['up-to-date', 'new', undefined],
  ],
  ['needs another reboot', { seen, reboot: reboot('done', BEFORE) }, ['needs-reboot', 'old', 4]],
  ['was partly drained', { seen, reboot: reboot('given back', AFTER) }, ['needs-reboot', 'old', undefined]],
  [
    'has failed since it was last checked',
    { seen, reboot: reboot('failed', AFTER) },
    ['failed', undefined, undefined],
  ],
  ['failed and was repaired', { seen, reboot: reboot('failed', BEFORE) }, ['needs-reboot', 'old', 4]],
  [
    'failed and is still disabled',
    { seen: { ...seen, disabled: rebootReason('r') }, reboot: reboot('failed', BEFORE) },
    ['failed', 'old', 4],
  ],
  ['was disabled without a reason', { seen: { ...seen, disabled: '' } }, ['disabled', 'old', 4]],
  ['is down', { seen: { ...seen, up: false } }, ['down', 'old', 4]],
  ['is claimed', { seen, claim: CLAIM }, ['claimed', 'old', 4]],
  ['is in use by a run', { seen, activeRun: 'r' }, ['in-progress', 'old', 4]],
  [
    'was counted again after it had received servers',
    { seen, load: { at: Date.parse('2026-11-24T23:30:00Z'), servers: 9 } },
    ['needs-reboot', 'old', 9],
  ],
  ['was never checked', { seen: { ...seen, answer: undefined } }, ['unknown', undefined, 4]],
] as const)('shows the state, kernel and servers of a hypervisor that %s', (_, facts, expected) => {
  const { state, kernel, servers } = statusFromRows('hv01', facts);

  expect([state, kernel, servers]).toEqual(expected);
});

it.each([
  ['is claimed, although it has a date', { seen, claim: CLAIM }, 'skipped'],
  [
    'has just gone back from a kernel',
    {
      seen: { ...seen, answer: { ...answer, goesBack: 'rejected' } },
      reboot: reboot('done', AFTER),
      patchVerdict: { openUpdates: [], doubt: 'not-checked' },
    },
    'needs update',
  ],
] as const)('names the state of a hypervisor that %s', (_, facts, expected) => {
  expect(stateName({ ...statusFromRows('hv01', facts), plannedFor: AFTER })).toBe(expected);
});

const blocked = {
  label: 'blocked',
  why: 'two GPU servers',
  reasons: [{ code: 'unexplained', facts: { finding: 'two GPU servers' } }],
  bootId: 'a',
  at: seen.at,
} as const;
const awaited = { ...blocked, waitTerms: { days: 14, asksOwners: true } } as const;
const maintenance = {
  hypervisor: 'hv01',
  run: 'm',
  name: 'rack-a',
  stage: 'ready',
  from: null,
  by: 'kim',
  reason: 'disk',
  state: 'empty',
  until: null,
  problem: null,
} as const;

it.each([
  ['was rebooted', { seen, reboot: reboot('done', AFTER) }, 'rebooted'],
  ['waits for its servers', { seen, activeRun: 'r', wait: waitRow({ run: 'r', since: SEEN }) }, 'blocked'],
  [
    'is closed until its servers are restarted',
    {
      seen: { ...seen, disabled: 'x' },
      isReserved: true,
      obstacle: {
        ...blocked,
        reasons: [
          { code: 'restart-planned', facts: { from: toIso(AFTER), servers: [{ id: 'a', name: 'gpu-a' }] } },
        ],
      },
    },
    'skipped',
  ],
  ['is being drained', { seen, activeRun: 'r', obstacle: blocked }, 'in-progress'],
  ['is about to wait for its servers', { seen, activeRun: 'r', obstacle: awaited }, 'blocked'],
  [
    'is being drained after its wait',
    { seen: { ...seen, disabled: rebootReason('r') }, activeRun: 'r', obstacle: awaited },
    'in-progress',
  ],
  [
    'has just been enabled after its wait',
    { seen: { ...seen, drainedSince: true }, activeRun: 'r', obstacle: awaited },
    'in-progress',
  ],
  ['was left disabled by a killed run', { seen: { ...seen, disabled: rebootReason('r') } }, 'failed'],
  ['could not be drained by the latest plan', { seen, obstacle: blocked }, 'blocked'],
  [
    'has a new need since a plan found it blocked',
    { seen: { ...seen, unpatched: { since: blocked.at + 1 } }, obstacle: blocked },
    'needs-reboot',
  ],
  [
    'was rebooted by Nightshift after a plan found it blocked',
    { seen, obstacle: blocked, reboot: reboot('done', AFTER) },
    'rebooted',
  ],
  ['is claimed', { seen, claim: CLAIM }, 'skipped'],
  [
    'was patched, and whose reboot has been requested since',
    {
      seen: {
        ...seen,
        answer: { need: 'no', why: 'it is patched', bootId: 'b', running: '6.1', next: '6.1', at: 1 },
      },
      rebootRequest: { by: 'kim', reason: 'BIOS', firmware: true, since: 2 },
    },
    'needs-reboot',
  ],
  ['is in maintenance', { seen, maintenance, activeRun: 'm' }, 'in-maintenance'],
  [
    'failed in maintenance',
    { seen, maintenance: { ...maintenance, stage: 'late', problem: 'down' }, activeRun: 'm' },
    'failed',
  ],
  [
    'still runs a server when its outage begins',
    { seen, maintenance: { ...maintenance, stage: 'not-ready', until: 1, problem: 'db is running' } },
    'in-maintenance',
  ],
] as const)('gives the correct state label to a hypervisor that %s', (_, facts, label) => {
  expect(statusFromRows('hv01', facts).label).toBe(label);
});

it.each([
  [['ring'], 'needs reboot'],
  [['ring', 'claimed'], 'skipped'],
  [[], 'skipped'],
])('calls a skipped hypervisor without a date and with the obstacles %j "%s"', (codes, name) => {
  expect(stateName({ label: 'skipped', obstacles: codes.map((code) => ({ code })) as never })).toBe(name);
});
