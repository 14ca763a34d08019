/** Which versions a hypervisor gets in the night that owners were given. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { UpdateRules } from '../../../../../src/modules/hypervisors/options/need-options.ts';
import type { OpenRecord } from '../../../../../src/modules/hypervisors/tables/security-updates.ts';
import {
  chooseVersions,
  type Standing,
} from '../../../../../src/modules/hypervisors/updates/firm-dates/choose-versions.ts';
import { dnf } from '../../../../../src/modules/hypervisors/updates/package-managers/dnf.ts';
import type { JudgedHost } from '../../../../../src/modules/hypervisors/updates/package-managers/host-packages.ts';
import { pullsIn } from '../../../../../src/modules/hypervisors/updates/package-managers/steps/kernel-pullers.ts';
import { withChosenVersions } from '../../../../../src/modules/hypervisors/updates/patched/steps/check-packages.ts';
import { planUpdates } from '../../../../../src/modules/hypervisors/updates/reboot-need/plan-updates.ts';

const NIGHT = Date.UTC(2027, 0, 13, 22, 30);
const kernel = (abi: number) => ({ release: `6.1.0-${abi}-amd64`, version: `6.1.${abi}-1` });
const FIX_IN_53 = { 'CVE-1': { by: '2027-03-01', fixedIn: { 'debian 12': { kernel: '6.1.53-1' } } } };

interface Case {
  /** By the kernel's number, or `qemu`. Default: `goes`. */
  readonly standings: Readonly<Record<string, Standing>>;
  readonly onOffer?: readonly number[];
  readonly hasNewQemu?: true;
  readonly history?: Partial<JudgedHost['history']>;
  readonly rules?: UpdateRules;
  readonly due?: Pick<OpenRecord, 'package' | 'version' | 'fix'> & { readonly inDays: number };
  readonly isLastNight?: true;
  /** Other hosts of its kind have the night before. */
  readonly isSecondNight?: true;
}

/** It runs kernel 50, and an upgrade would bring 53. */
function hostOf({ onOffer = [51, 52, 53], hasNewQemu, history }: Case): JudgedHost {
  const qemu = { name: 'qemu-system-x86', source: 'qemu', version: '1', sourceVersion: '1', installedAt: 0 };
  const [running, newest] = [kernel(50), kernel(53)];
  const pending = [
    { name: `linux-image-${newest.release}`, version: newest.version, kernel: newest.release, isNew: true },
    { name: 'linux-image-amd64', version: newest.version },
    ...(hasNewQemu ? [{ name: qemu.name, version: '2' }] : []),
  ] as const;
  const images = onOffer.map(kernel);
  const offered = { kernel: images.map(({ version }) => version), [qemu.name]: [hasNewQemu ? '2' : '1'] };
  return {
    manager: 'apt',
    system: 'debian 12',
    bootId: 'boot',
    bootedAt: 1,
    runningRelease: running.release,
    runningKernel: running.version,
    nextKernel: running.release,
    kernels: [running],
    asked: ['kernel'],
    installed: [{ ...qemu, atBoot: qemu }],
    unfinished: [],
    checks: {},
    repositories: { kind: 'known', listsAge: 0, pending, images, offered },
    history: { bad: [], rejected: [], ...history },
  };
}

function choose(given: Case) {
  const { standings, due, isLastNight = false } = given;
  const [host, rules] = [hostOf(given), { install: 'needed', ...given.rules } as const];
  const records = due ? [{ ...due, firstSeen: 0, due: NIGHT + due.inDays * DAY_MS }] : [];
  const judge = (version: string) => ({ standing: standings[/qemu|(?<=-)5\d/.exec(version)![0]] ?? 'goes' });
  const plan = planUpdates(host, rules);
  const firstOfKind = given.isSecondNight ? NIGHT - DAY_MS : NIGHT;
  const chosen = chooseVersions(
    { host, plan, rules, records },
    { at: NIGHT, firstOfKind, isLastNight, judge },
  );
  return { checked: { kind: 'known', host, plan } as const, rules, chosen };
}

const NEWEST = 'the newest';
const UNTRIED = { standings: { 53: 'untried' } } as const;
const STOPPED = { standings: { 53: 'stopped' } } as const;
const KERNEL_53 = { package: 'kernel', version: '6.1.53-1' };
const SOON_FOR_SECOND_NIGHT = { isSecondNight: true, due: { ...KERNEL_53, inDays: 6 } } as const;
const WITH_FIX = { rules: { fixes: FIX_IN_53 } };

it.each<[string, Case, string]>([
  ['all may go', { standings: {}, hasNewQemu: true }, NEWEST],
  ['the newest is in its first ring', UNTRIED, '52'],
  ['only some hosts of the night may get the newest', { standings: { 53: 'leads' } }, '52'],
  ['only some may get any', { standings: { 53: 'leads', 52: 'leads', 51: 'untried' } }, NEWEST],
  ['only some may get the one before', { standings: { 53: 'untried', 52: 'leads' } }, '51'],
  ['none is past its first ring', { standings: { 53: 'untried', 52: 'untried', 51: 'untried' } }, NEWEST],
  ['the one before is stopped', { standings: { 53: 'untried', 52: 'stopped' } }, '51'],
  [
    'the one before was stopped until it was superseded',
    { ...UNTRIED, history: { bad: [kernel(52).release] } },
    '51',
  ],
  ['the one before was withdrawn', { ...UNTRIED, history: { withdrawn: [kernel(52).release] } }, '51'],
  ['the site does not allow the one before', { ...UNTRIED, rules: { kernels: ['*-51-*', '*-53-*'] } }, '51'],
  ['the older ones are no longer on offer', { ...UNTRIED, onOffer: [53] }, NEWEST],
  ['the running one is rejected', { ...UNTRIED, history: { rejected: [kernel(50).release] } }, NEWEST],
  ['QEMU is untried', { standings: { qemu: 'untried' }, hasNewQemu: true }, '53 without qemu'],
  ['only QEMU is tried', { ...UNTRIED, onOffer: [53], hasNewQemu: true }, '50'],
  [
    'nothing would be left to install',
    { standings: { 53: 'untried', qemu: 'untried' }, onOffer: [53], hasNewQemu: true },
    NEWEST,
  ],
  ['the newest is due in six days', { ...UNTRIED, due: { ...KERNEL_53, inDays: 6 } }, NEWEST],
  ['the newest is due in seven days', { ...UNTRIED, due: { ...KERNEL_53, inDays: 7 } }, '52'],
  [
    'the one before is due tomorrow',
    { ...UNTRIED, due: { package: 'kernel', version: '6.1.52-1', inDays: 1 } },
    '52',
  ],
  [
    'an untried QEMU is due in six days',
    { standings: { qemu: 'untried' }, hasNewQemu: true, due: { package: 'qemu', inDays: 6 } },
    NEWEST,
  ],
  [
    'the newest is untried, and has time for the night before',
    { ...UNTRIED, ...SOON_FOR_SECOND_NIGHT },
    '52',
  ],
  [
    'QEMU is untried, and has time for the night before',
    {
      standings: { qemu: 'untried' },
      hasNewQemu: true,
      isSecondNight: true,
      due: { package: 'qemu', inDays: 6 },
    },
    '53 without qemu',
  ],
  [
    'the newest is past its first ring, and has time only for the night before',
    { standings: { 53: 'leads' }, ...SOON_FOR_SECOND_NIGHT },
    NEWEST,
  ],
  [
    'the newest is untried, and due soon after both nights',
    { ...UNTRIED, isSecondNight: true, due: { ...KERNEL_53, inDays: 5 } },
    NEWEST,
  ],
  ['the newest is stopped, and due tomorrow', { ...STOPPED, due: { ...KERNEL_53, inDays: 1 } }, '52'],
  ['only the newest has a required fix', { ...UNTRIED, ...WITH_FIX }, NEWEST],
  ['only the newest has a required fix, and is stopped', { ...STOPPED, ...WITH_FIX }, '52'],
  [
    'a required fix has time, and the notices end tonight',
    { ...UNTRIED, ...WITH_FIX, isLastNight: true, due: { fix: 'CVE-1', inDays: 9 } },
    '52',
  ],
  [
    'a required fix is urgent, and the notices end tonight',
    { ...UNTRIED, ...WITH_FIX, isLastNight: true, due: { fix: 'CVE-1', inDays: 3 } },
    NEWEST,
  ],
])('chooses the versions if %s', (_, given, expected) => {
  const { chosen } = choose(given);

  const choice = chosen && [chosen.kernel.split('-')[1], ...chosen.without].join(' without ');
  expect(choice ?? NEWEST).toBe(expected);
});

/** Its package manager would install nothing besides what is named. */
const ASKED = {
  host: { run: async () => ({ exit: 0, stdout: '', stderr: '' }) },
  signal: new AbortController().signal,
};

it('installs only the older image, and still reports all that the host lacks', async () => {
  const { checked, rules, chosen } = choose({
    standings: { 53: 'untried', qemu: 'untried' },
    hasNewQemu: true,
  });

  const { plan } = (await withChosenVersions(ASKED, checked, chosen!, rules))!;

  expect(plan.selected.map(({ name }) => name)).toEqual(['linux-image-6.1.0-52-amd64']);
  expect(plan).toMatchObject({ kernel: '6.1.0-52-amd64', status: checked.plan.status });
});

it('does not put the newest kernel in the place of a chosen one that has gone', async () => {
  const { chosen, rules } = choose(UNTRIED);

  expect(
    await withChosenVersions(ASKED, choose({ ...UNTRIED, onOffer: [53] }).checked, chosen!, rules),
  ).toBeUndefined();
});

it('makes dnf check the signature of a kept file', () => {
  expect(dnf.install([{ name: 'kernel-core', file: '/var/tmp/kernel-core.rpm' }])).toContain(
    '--setopt=localpkg_gpgcheck=1',
  );
});

it.each([
  ['Inst qemu-system-x86 [1] (2 Debian:12.15/oldstable [amd64])', true],
  [' qemu-system-x86    x86_64    2    appstream    5.1 M', true],
  [' qemu-system-x86    x86_64    1    appstream    5.1 M', false],
  ['Suggested packages: qemu-system-x86', false],
])('sees in "%s" whether an update that is left out would be installed', (line, expected) => {
  expect(pullsIn([line], [{ name: 'qemu-system-x86', version: '2' }])).toBe(expected);
});
