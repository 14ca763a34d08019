/** Which members of a cluster may get a change tonight, and which follow later. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { trialMsOf } from '../../../src/modules/hypervisors/planner/cluster-trial.ts';
import type { ClusterMemberTrial } from '../../../src/modules/hypervisors/tables/controllers.ts';
import {
  afterAction,
  asKernelPackages,
  queueMembers,
  type TrialFacts,
} from '../../../src/modules/rolling-updates/first-member.ts';
import {
  type MachineAction,
  type MachineNeed,
  planRolling,
} from '../../../src/modules/rolling-updates/rolling.ts';

const NOW = 100 * DAY_MS;
const [TONIGHT, YESTERDAY, LAST_WEEK] = [NOW - HOUR_MS, NOW - DAY_MS, NOW - 7 * DAY_MS];
const MEMBERS = ['a', 'b', 'c'];
const FOR_ALL = { before: [{ on: 'aquilon', run: ['aq', 'compile'], withinMinutes: 1 }] };
const SNAPSHOT = {
  snapshot: '2',
  before: [{ on: 'aquilon', run: ['aq', '{{ machine }}', '{{ snapshot }}'], withinMinutes: 1 }],
};

const FINE: MachineNeed = { needs: 'nothing', why: '', bootId: '1' };
const update = (...brings: string[]): MachineNeed => ({ ...FINE, needs: 'update', brings });
const reboot = (kernel: string): MachineNeed => ({
  ...FINE,
  needs: 'reboot',
  kernel,
  brings: [`kernel ${kernel}`],
});
const OWN_COMMAND: MachineNeed = { ...FINE, needs: 'update' };

const got = (at: number, ...versions: string[]): ClusterMemberTrial => ({
  trialSince: at,
  running: Object.fromEntries(versions.map((version) => [version, at])),
});
const waits = (since: number, kernel?: string): ClusterMemberTrial => ({
  waiting: { since, trialSince: since, kernel, options: {} },
});

interface Night extends Partial<Omit<TrialFacts, 'members'>> {
  /** What `b` and `c` need, and `a` too unless it has a row. */
  readonly need?: MachineNeed;
  readonly needs?: Record<string, MachineNeed>;
  readonly rows?: Record<string, ClusterMemberTrial>;
  readonly runOldCode?: boolean;
  readonly isFollowUp?: boolean;
}

function factsOf({ rows = {}, ...facts }: Night): TrialFacts {
  const usual = {
    now: NOW,
    trialMs: 0.9 * DAY_MS,
    clusters: [MEMBERS],
    triedKernels: [],
    sources: { before: [] },
  };
  return { ...usual, ...facts, members: new Map(Object.entries(rows)) };
}

/** The members that go tonight, and those that follow. `c` is the leader. */
function plan(night: Night): string {
  const { need = FINE, rows = {}, runOldCode, isFollowUp = false } = night;
  const needs = { a: rows.a ? FINE : need, b: need, c: need, ...night.needs };
  const units = (name: string) => [
    {
      name: 'db',
      invocation: '1',
      why: runOldCode && !rows[name]?.trialSince ? 'it was updated' : undefined,
    },
  ];
  const db = Object.fromEntries(MEMBERS.map((name) => [name, { units: units(name), leads: name === 'c' }]));
  const { order, followers = [] } = planRolling(
    { db: { members: MEMBERS, units: ['db'] } },
    { needs, members: { db } },
    () => undefined,
    { queue: queueMembers(factsOf(night), isFollowUp) },
  );
  return [order, followers].map((some) => some.map(({ name }) => name).join('')).join(' | ');
}

const WAITED_FOR_51 = {
  a: got(LAST_WEEK, 'kernel 51'),
  b: waits(LAST_WEEK, '51'),
  c: waits(LAST_WEEK, '51'),
};

it.for<[string, Night, string]>([
  ['a new kernel', { need: reboot('51') }, 'a | bc'],
  ['a kernel that only hypervisors have tried', { need: reboot('51'), triedKernels: ['51'] }, 'a | bc'],
  ['new packages', { need: update('db 2') }, 'a | bc'],
  ['a reboot without a version', { need: { ...FINE, needs: 'reboot' } }, 'a | bc'],
  ['plain restarts', { runOldCode: true, rows: { a: got(TONIGHT) } }, 'bc | '],
  ['restarts after all machines got packages at once', { runOldCode: true, sources: FOR_ALL }, 'a | bc'],
  ['the way back from a kernel', { need: { ...reboot('50'), goesBack: true } }, 'abc | '],
  ['a site without rings', { need: reboot('51'), trialMs: trialMsOf({ rings: [], ringDays: 1 }) }, 'abc | '],
  ['two clusters', { need: reboot('51'), clusters: [['a', 'b'], ['c']] }, 'ac | b'],
  ['packages that are on trial', { need: update('db 2'), rows: { a: got(TONIGHT, 'db 2') } }, ' | bc'],
  ['other packages during a trial', { need: update('ssl 2'), rows: { a: got(TONIGHT, 'db 2') } }, ' | bc'],
  ['tried packages', { need: update('db 2'), rows: { a: got(YESTERDAY, 'db 2') } }, 'bc | '],
  ['newer packages than were tried', { need: update('db 3'), rows: { a: got(YESTERDAY, 'db 2') } }, 'b | c'],
  ['an own command', { need: OWN_COMMAND, rows: { a: got(YESTERDAY) } }, 'b | c'],
  [
    'a tried snapshot',
    { need: OWN_COMMAND, sources: SNAPSHOT, rows: { a: got(YESTERDAY, 'snapshot 2') } },
    'bc | ',
  ],
  [
    'a kernel that was only installed',
    { need: reboot('51'), rows: { a: got(YESTERDAY, asKernelPackages('51')) } },
    'b | c',
  ],
  ['a newer kernel that is untried', { need: reboot('52'), rows: WAITED_FOR_51 }, 'b | c'],
  [
    'a newer kernel that hypervisors have tried',
    { need: reboot('52'), needs: { a: reboot('52') }, rows: WAITED_FOR_51, triedKernels: ['52'] },
    'bc | a',
  ],
  [
    'that kernel together with untried packages',
    {
      need: { ...update(asKernelPackages('52'), 'db 3'), kernel: '52' },
      rows: WAITED_FOR_51,
      triedKernels: ['52'],
    },
    'b | c',
  ],
  [
    'the awaited kernel, which only hypervisors have tried',
    { need: reboot('51'), rows: { ...WAITED_FOR_51, a: got(TONIGHT, 'kernel 51') }, triedKernels: ['51'] },
    ' | bc',
  ],
  [
    'a newer kernel that has come during the trial',
    { need: reboot('52'), rows: { a: got(TONIGHT), b: waits(TONIGHT, '51') }, triedKernels: ['52'] },
    ' | bc',
  ],
  [
    'a leader that has waited longest',
    { need: update('db 3'), rows: { b: waits(YESTERDAY), c: waits(LAST_WEEK) } },
    'c | ba',
  ],
  [
    'a run for those that wait',
    { runOldCode: true, rows: { b: waits(YESTERDAY) }, isFollowUp: true },
    'b | ',
  ],
])('decides who goes tonight and who follows, for %s', ([, night, expected]) => {
  expect(plan(night)).toBe(expected);
});

const INSTALL: MachineAction = { name: 'a', act: 'update', why: '', brings: ['db 2'] };
const RESTART: MachineAction = { name: 'a', act: 'restart', why: '', units: [] };
const DONE = { isLate: false, runsOldCode: false, next: undefined };

it('counts the time of a package from the restart that puts it to use, and forgets its older version', () => {
  const rows = { a: got(LAST_WEEK, 'db 1', 'ssl 1') };

  const installed = afterAction(factsOf({ rows, now: YESTERDAY }), INSTALL, {
    ...DONE,
    runsOldCode: true,
    next: RESTART,
  });
  const restarted = afterAction(factsOf({ rows: { a: installed } }), RESTART, DONE);

  expect(installed).toEqual({ ...rows.a, trialSince: YESTERDAY, installed: ['db 2'] });
  expect(restarted).toEqual({ trialSince: NOW, running: { 'db 2': NOW, 'ssl 1': LAST_WEEK } });
});

it.for<[string, Night, MachineAction, boolean]>([
  ['gets tried packages', { rows: { b: got(YESTERDAY, 'db 2') } }, INSTALL, false],
  ['is only restarted', {}, RESTART, false],
  ['has not installed what it was offered', {}, { name: 'a', act: 'offer', why: '' }, true],
])('begins no trial on a member that %s', ([, night, action, isLate]) => {
  expect(afterAction(factsOf(night), action, { ...DONE, isLate }).trialSince).toBeUndefined();
});
