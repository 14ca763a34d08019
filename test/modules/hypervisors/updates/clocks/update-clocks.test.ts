/** When the clock of the standing rule starts and stops, and what is concluded from it. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { readConfiguredSite } from '../../../../../src/modules/hypervisors/options/site.ts';
import { summarizeRule } from '../../../../../src/modules/hypervisors/outlook/standing-rule/rule-report.ts';
import {
  type RuleState,
  ruleStatus,
} from '../../../../../src/modules/hypervisors/outlook/standing-rule/rule-status.ts';
import type { HostEvidence } from '../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import type { OpenUpdate } from '../../../../../src/modules/hypervisors/tables/security-updates.ts';
import { advanceClocks } from '../../../../../src/modules/hypervisors/updates/clocks/update-clocks.ts';
import type {
  HostPackages,
  JudgedHost,
  PendingUpdate,
  SnapshotStatus,
} from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import { checkedHost } from '../../../../../src/modules/hypervisors/updates/patched/kept-evidence.ts';
import { planUpdates } from '../../../../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';
import { hostRunning } from '../../support/stored-facts.ts';

const day = (n: number) => new Date(Date.UTC(2027, 0, n));
const version = (n: number) => `6.1.${n}-1`;
const kernel = (n: number): PendingUpdate => ({
  name: 'linux-image-6.1',
  kernel: `k${n}`,
  version: version(n),
  isSecurity: true,
});
const ROUTINE = { ...kernel(2), isSecurity: undefined };

function host(running: number, pending: PendingUpdate[] = [], lists = {}): HostPackages {
  return {
    ...hostRunning(version(running)),
    repositories: { kind: 'known', pending, offered: {}, listsAge: 0, ...lists },
  };
}

function withPackage(name: string, installed: string, atBoot?: string): HostPackages {
  const versions = (one: string) => ({ version: one, sourceVersion: one });
  const one = {
    name,
    source: name,
    installedAt: 0,
    ...versions(installed),
    atBoot: atBoot ? versions(atBoot) : undefined,
  };
  return { ...host(1), installed: [one] };
}

/** It runs kernel 1, and would boot kernel 3, which its repositories have withdrawn. */
function withWithdrawnKernel(offered: readonly number[]): JudgedHost {
  return {
    ...host(1, [], { offered: { kernel: offered.map(version) }, contentAt: day(2).getTime() }),
    kernels: [...host(1).kernels, ...host(3).kernels],
    nextKernel: version(3),
    history: { bad: [], rejected: [], withdrawn: [version(3)] },
  };
}

const HOLDING = host(1, [], { offered: { kernel: [version(2)] } });
const onSnapshot = (kind: SnapshotStatus['kind'], selected = '0201', checked = host(1)) => ({
  ...checked,
  snapshot: { kind, selected },
});

const DRIVER = 'zfs-dkms';
const DRIVER_PENDING = {
  ...host(1, [{ name: DRIVER, version: '2-1', isSecurity: true }]),
  installed: withPackage(DRIVER, '1-1', '1-1').installed,
};

it.each([
  [true, [`driver:${DRIVER}=2-1`]],
  [false, []],
])('drains a host for a driver only under a standing rule (%s)', (hasStandingRule, codes) => {
  const { signs } = planUpdates(
    { ...DRIVER_PENDING, nextKernel: version(1) },
    { install: 'needed', patchWithinMs: hasStandingRule ? DAY_MS : undefined },
  );

  expect(signs.map(({ code }) => code)).toEqual(codes);
});

it.each([DRIVER, 'intel-microcode'])(
  'reboots for an update of %s that somebody else has installed',
  (name) => {
    const updated = { ...withPackage(name, '2-1'), bootedAt: 0, nextKernel: version(1) };

    expect(planUpdates(updated, { patchWithinMs: DAY_MS }).signs).toHaveLength(1);
    expect(planUpdates(updated, {}).signs).toEqual([]);
  },
);

/** The open updates after one check on each day from the first. */
function openAfter(checks: readonly HostPackages[]): readonly OpenUpdate[] {
  return checks.reduce<readonly OpenUpdate[]>(
    (open, one, i) => advanceClocks(open, one, day(i + 1).getTime()).clocks.open,
    [],
  );
}

it.each<[string, HostPackages[], string[]]>([
  ['starts with a pending security update', [host(1), host(1, [kernel(2)])], ['2 pending']],
  ['starts with an update of a driver', [DRIVER_PENDING], ['1 pending']],
  [
    'keeps running until a new driver is loaded',
    [DRIVER_PENDING, withPackage(DRIVER, '2-1')],
    ['1 installed'],
  ],
  ['stops after a boot with the new driver', [DRIVER_PENDING, withPackage(DRIVER, '2-1', '2-1')], []],
  ['starts with an update that has no security mark', [host(1, [ROUTINE])], ['1 pending']],
  ['ignores an optional update', [host(1, [{ ...ROUTINE, isOptional: true }])], []],
  ['ignores a library', [host(1, [{ name: 'libssl3', version: '3-1', isSecurity: true }])], []],
  [
    'starts with a kernel that somebody has installed',
    [{ ...host(1), kernels: host(2).kernels }],
    ['1 installed'],
  ],
  [
    'is not restarted by a newer update',
    [host(1, [kernel(2)]), host(1, [kernel(3)])],
    ['1 pending', '2 pending'],
  ],
  ['stops when a later version runs', [host(1, [kernel(2)]), host(3)], []],
  [
    'keeps running if a mirror without dates loses the update',
    [host(1, [kernel(2)]), host(1)],
    ['1 missing'],
  ],
  [
    'keeps running if the mirror goes back in time',
    [host(1, [kernel(2)]), host(1, [], { contentAt: day(-1).getTime() })],
    ['1 missing'],
  ],
  [
    'keeps running if a repository cannot be read',
    [host(1, [kernel(2)]), host(1, [], { contentAt: day(2).getTime(), refreshFailure: '404' })],
    ['1 missing'],
  ],
  [
    'is dropped if later content lacks the update',
    [host(1, [kernel(2)]), host(1, [], { contentAt: day(2).getTime() })],
    [],
  ],
  [
    'keeps running for a kernel that the host has skipped for a withdrawn one',
    [host(1, [kernel(2)]), withWithdrawnKernel([1, 2])],
    ['1 installed'],
  ],
  ['is dropped if that kernel has been withdrawn too', [host(1, [kernel(2)]), withWithdrawnKernel([1])], []],
  ['starts with an update that would not be installed', [HOLDING], ['1 held']],
  ['counts from the start of a hold', [HOLDING, host(1, [kernel(2)])], ['1 pending']],
  ['stops once a held kernel has been replaced', [HOLDING, host(2)], []],
  [
    'starts with the selection of a snapshot',
    [onSnapshot('reached', '0101'), onSnapshot('behind'), onSnapshot('behind')],
    ['2 pending'],
  ],
  [
    'keeps running while the snapshot is unknown',
    [onSnapshot('behind'), onSnapshot('unknown')],
    ['1 pending'],
  ],
  [
    'is not restarted by a later snapshot',
    [onSnapshot('behind'), onSnapshot('behind', '0301')],
    ['1 pending', '2 pending'],
  ],
  [
    'is dropped with the selection of its snapshot',
    [onSnapshot('behind'), onSnapshot('behind', '0115')],
    ['2 pending'],
  ],
  [
    'of a snapshot passes to the updates that it brings',
    [onSnapshot('behind'), onSnapshot('reached', '0201', host(1, [kernel(2)]))],
    ['1 pending'],
  ],
  ['stops with a snapshot that brings nothing', [onSnapshot('behind'), onSnapshot('reached')], []],
  [
    'ignores the suffix of a signed kernel',
    [{ ...hostRunning('6.8.0-35.35+1'), runningKernel: '6.8.0-35.35' }],
    [],
  ],
  ['runs for QEMU until the next boot', [withPackage('qemu', '2-1')], ['1 installed']],
  ['stops for QEMU after the boot', [withPackage('qemu', '2-1'), withPackage('qemu', '2-1', '2-1')], []],
  ['needs no boot for libvirt', [withPackage('libvirt', '2-1')], []],
  [
    'ignores QEMU on a host that keeps it in a container',
    [{ ...withPackage('qemu', '2-1'), containers: 'libvirt' }],
    [],
  ],
])('the clock %s', (_, checks, expected) => {
  expect(
    openAfter(checks).map(({ firstSeen, stage }) => `${new Date(firstSeen).getUTCDate()} ${stage}`),
  ).toEqual(expected);
});

describe('a source with two packages', () => {
  const [U17, U18] = ['1:7.2-7+deb12u17', '1:7.2-7+deb12u18'];
  const firstSeen = day(1).getTime();
  const stored = (more: Partial<OpenUpdate>): OpenUpdate => ({
    package: 'qemu',
    firstSeen,
    stage: 'pending',
    replaces: U17,
    ...more,
  });

  function running(x86: string, data: string, pending: PendingUpdate[] = [], offered = {}): HostPackages {
    const installed = Object.entries({ 'qemu-system-x86': x86, 'qemu-system-data': data }).map(
      ([name, one]) => {
        const versions = { version: one, sourceVersion: one.replace('+b3', '') };
        return { name, source: 'qemu', installedAt: 0, ...versions, atBoot: versions };
      },
    );
    return { ...host(1, pending, { offered }), installed };
  }

  const REBUILT = running(`${U18}+b3`, U18);
  const [X86, DATA] = [
    { name: 'qemu-system-x86', version: U18 },
    { name: 'qemu-system-data', version: U18 },
  ];
  const HOLDS_ONE = running(U17, U17, [{ ...X86, isHeld: true }, DATA]);

  it.each<[string, HostPackages, string[]]>([
    ['is patched if one of them was rebuilt', REBUILT, []],
    [
      'has one update if one of them is rebuilt',
      running(U17, U17, [{ ...X86, version: `${U18}+b3` }, DATA]),
      ['pending'],
    ],
    ['is held if one of them is', HOLDS_ONE, ['held']],
    ['is not patched by one of them', running(U17, U18, [X86]), ['pending']],
    ['is patched if one of them is no longer built', running(U18, U17), []],
  ])('%s', (_, checked, stages) => {
    expect(openAfter([checked]).map(({ stage }) => stage)).toEqual(stages);
  });

  it.each<[string, OpenUpdate[], HostPackages, object]>([
    [
      'closes the clocks of a version and its rebuild as one',
      [stored({ version: `${U18}+b3` }), stored({ version: U18 })],
      REBUILT,
      { open: [], stopped: [{ version: U18, firstSeen }] },
    ],
    [
      'closes a clock without a version',
      [stored({})],
      REBUILT,
      { open: [], stopped: [{ version: U18, firstSeen }] },
    ],
    [
      'keeps the first day of a hold',
      [stored({})],
      HOLDS_ONE,
      { open: [{ version: U18, firstSeen, stage: 'held' }] },
    ],
    [
      'drops a clock without a version if nothing is on offer',
      [stored({})],
      running(U17, U17),
      { open: [], stopped: [] },
    ],
  ])('%s', (_, before, checked, expected) => {
    const { clocks, stopped } = advanceClocks(before, checked, day(30).getTime());

    expect({ open: clocks.open, stopped }).toMatchObject(expected);
  });
});

it('always counts from the first day on which the oldest update that is not running was offered', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.boolean(), fc.nat(2)), { maxLength: 25 }), (days) => {
      let [running, newest] = [1, 1];
      const history = days.map(([isPublished, applied]) => {
        running = Math.min(newest, running + applied);
        newest += Number(isPublished);
        return { running, newest };
      });

      const [oldest] = openAfter(
        history.map((one) => host(one.running, one.newest > one.running ? [kernel(one.newest)] : [])),
      );

      const first = history.findIndex((one) => one.newest > running);
      expect(oldest?.firstSeen).toBe(first === -1 ? undefined : day(first + 1).getTime());
    }),
  );
});

function checkedOn(n: number, checked: HostPackages): HostEvidence {
  const answer = checkedHost(checked, { fixes: {}, verdicts: {}, earlier: undefined, now: day(n).getTime() });
  return { answer: { ...answer, updates: advanceClocks([], checked, day(n).getTime()).clocks } };
}

const LISTS = { kind: 'known', pending: [], offered: {}, listsAge: 0 } as const;

it.each<[string, HostEvidence, RuleState]>([
  ['has nothing open', checkedOn(20, host(1)), 'up-to-date'],
  ['has an update on its last day', checkedOn(6, host(1, [kernel(2)])), 'due'],
  [
    'fell silent with an open update',
    { ...checkedOn(5, host(1, [kernel(2)])), failure: { kind: 'no-answer' } },
    'overdue',
  ],
  ['was never checked', {}, 'unknown'],
  ['no longer answers', { ...checkedOn(20, host(1)), failure: { kind: 'no-answer' } }, 'unknown'],
  ['was checked long ago', checkedOn(1, host(1)), 'unknown'],
  [
    'has old lists',
    checkedOn(20, { ...host(1), repositories: { ...LISTS, listsAge: 15 * 86_400 } }),
    'unknown',
  ],
  [
    'has a dead repository',
    checkedOn(20, { ...host(1), repositories: { ...LISTS, refreshFailure: '404' } }),
    'unknown',
  ],
  [
    'has a mirror of last month',
    checkedOn(20, host(1, [], { contentAt: day(20 - 44).getTime() })),
    'up-to-date',
  ],
  ['has a frozen mirror', checkedOn(20, host(1, [], { contentAt: day(20 - 46).getTime() })), 'unknown'],
  [
    'has an update on a frozen mirror',
    checkedOn(20, host(1, [kernel(2)], { contentAt: day(20 - 46).getTime() })),
    'due',
  ],
  ['does not show its snapshot', checkedOn(20, onSnapshot('unknown')), 'unknown'],
  ['runs a kernel of its own', checkedOn(20, { ...host(1), runningKernel: undefined }), 'unknown'],
])('judges a controller that %s', (_, evidence, state) => {
  expect(judgeController(evidence).machines[0]?.state).toBe(state);
});

it.each([
  [undefined, '1 of 1 machine is patched.'],
  ['libvirt', '1 of 1 machine is patched. QEMU and libvirt in containers are not checked.'],
] as const)('says what it has checked on a host with the containers %s', (containers, summary) => {
  const status = judgeController(checkedOn(20, { ...host(1), containers }));

  expect(summarizeRule(status, { now: day(20).getTime(), zone: 'UTC' })).toBe(summary);
});

it('lets a long period allow for an old mirror', () => {
  const evidence = checkedOn(20, host(1, [], { contentAt: day(20 - 80).getTime() }));

  expect(judgeController(evidence, '90d').machines[0]?.state).toBe('up-to-date');
});

it.each<[string, Partial<JudgedHost>, object, boolean]>([
  ['it is installed as needed', {}, { install: 'needed' }, true],
  ['nothing installs it', {}, {}, false],
  ['it is held', HOLDING, { install: 'needed' }, false],
  ['it is not allowed', {}, { install: 'needed', kernels: ['k1'] }, false],
  ['it belongs to a new release', host(1, [kernel(2)], { newRelease: '9.8' }), { install: 'needed' }, false],
  [
    'the host is upgraded to its release',
    host(1, [kernel(2)], { newRelease: '9.8' }),
    { install: 'all' },
    true,
  ],
  [
    'the boot loader passes it over',
    { ...host(1), kernels: [...host(1).kernels, ...host(2).kernels] },
    { install: 'needed' },
    false,
  ],
])('expects a reboot to bring a kernel or not if %s', (_, changes, options, comesWithReboot) => {
  const evidence = checkedOn(20, { ...host(1, [kernel(2)]), ...changes });
  const machine = {
    name: 'hv1',
    isController: false,
    isOutOfService: false,
    obstacles: [],
    estimate: undefined,
  };
  const site = readConfiguredSite({ patchWithin: '14d', optionsOf: () => ({ ...options }) });

  const { dueMachines } = ruleStatus([{ ...machine, evidence }], site, day(20).getTime())!;

  expect(dueMachines).toMatchObject([{ needsMoreThanReboot: !comesWithReboot }]);
});

function judgeController(evidence: HostEvidence, patchWithin = '14d') {
  const machine = {
    name: 'ctl1',
    isController: true,
    isOutOfService: false,
    obstacles: [],
    estimate: undefined,
  };
  return ruleStatus([{ ...machine, evidence }], readConfiguredSite({ patchWithin }), day(20).getTime())!;
}
