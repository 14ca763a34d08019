/** When the clock of the standing rule starts and stops, and what is concluded from it. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type {
  HostPackages,
  PendingUpdate,
} from '../../../../src/modules/hypervisors/probe/packages/host-packages.ts';
import { checkedHost } from '../../../../src/modules/hypervisors/state/fixes/kept-evidence.ts';
import { planUpdates } from '../../../../src/modules/hypervisors/state/fixes/plan-updates.ts';
import { summarizeRule } from '../../../../src/modules/hypervisors/state/rule/rule-report.ts';
import { type RuleState, ruleStatus } from '../../../../src/modules/hypervisors/state/rule/rule-status.ts';
import { advanceClocks } from '../../../../src/modules/hypervisors/state/rule/update-clocks.ts';
import { readSite } from '../../../../src/modules/hypervisors/state/site.ts';
import type { HostEvidence } from '../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import type { OpenUpdate } from '../../../../src/modules/hypervisors/tables/security-updates.ts';
import { hostRunning } from '../support/stored-facts.ts';

const day = (n: number) => new Date(Date.UTC(2027, 0, n));
const version = (n: number) => `6.1.${n}-1`;
const kernel = (n: number): PendingUpdate => ({
  name: 'linux-image-6.1',
  kernel: `k${n}`,
  version: version(n),
  isSecurity: true,
});
const HELD: PendingUpdate = { name: 'linux-image-amd64', isHeld: true };
const ROUTINE = { ...kernel(2), isSecurity: undefined };

function host(running: number, pending: PendingUpdate[] = [], marksSecurity = true): HostPackages {
  return {
    ...hostRunning(version(running)),
    repositories: { kind: 'known', pending, offered: {}, listsAge: 0, marksSecurity },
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
    { install: 'needed', hasStandingRule },
  );

  expect(signs.map(({ code }) => code)).toEqual(codes);
});

it.each([DRIVER, 'intel-microcode'])(
  'reboots for an update of %s that somebody else has installed',
  (name) => {
    const updated = { ...withPackage(name, '2-1'), bootedAt: 0, nextKernel: version(1) };

    expect(planUpdates(updated, { hasStandingRule: true }).signs).toHaveLength(1);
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
  ['ignores a routine update', [host(1, [ROUTINE])], []],
  ['counts every update of a repository that marks none', [host(1, [ROUTINE], false)], ['1 pending']],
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
  ['keeps running if the mirror loses the update', [host(1, [kernel(2)]), host(1)], ['1 missing']],
  ['counts from the start of a hold', [host(1, [HELD]), host(1, [kernel(2)])], ['1 pending', '2 pending']],
  ['stops once a held kernel has been replaced', [host(1, [HELD]), host(2)], []],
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

it('always counts from the first day on which the oldest update that is not running was offered', () => {
  fc.assert(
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
      expect(oldest?.firstSeen).toBe(first === -1 ? undefined : day(first + 1).toISOString());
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

function judgeController(evidence: HostEvidence) {
  const machine = {
    name: 'ctl1',
    isController: true,
    isOutOfService: false,
    obstacles: [],
    prospect: undefined,
  };
  return ruleStatus([{ ...machine, evidence }], readSite({ patchWithin: '14d' }), day(20).getTime())!;
}
