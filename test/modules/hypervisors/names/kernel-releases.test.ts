/** The order of kernels, compared with that of the real package managers. */

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { followGrubbyCommand } from '../../../../src/modules/hypervisors/machine/next-boot/pin-commands.ts';
import { compareReleases, isNewerKernel } from '../../../../src/modules/hypervisors/names/kernel-releases.ts';
import { olderKernelSection } from '../../../../src/modules/hypervisors/outlook/fleet/older-kernels.ts';
import { isSameOrNewer } from '../../../../src/modules/hypervisors/reboot/repair/ways-back.ts';
import { isSuperseded } from '../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { LaidOutHost } from '../../../support/laid-out-host.ts';

/** The versions of packages, the oldest first. */
const RED_HAT = [
  '4.18.0-553.el8_10',
  '4.18.0-553.5.1.el8_10',
  '5.14.0-70.13.1.el9_0',
  '5.14.0-362.13.1.el9_3',
  '5.14.0-362.18.1.el9_3',
  '5.14.0-362.18.1.el9_3.0.1',
  '5.14.0-362.18.1.el9_3.0.2',
  '5.14.0-362.24.1.el9_3',
  '5.14.0-427.el9',
  '5.14.0-427.13.1.el9_4',
  '6.12.0-55.9.1.el10_0',
];
/** Releases with the versions of their packages, the oldest first. */
const DEBIAN = [
  ['6.1.0-9-amd64', '6.1.27-1'],
  ['6.1.0-39-amd64', '6.1.148-1'],
  ['6.5.0-0.deb12.4-amd64', '6.5.10-1~bpo12+1'],
  ['6.12.9+bpo-amd64', '6.12.9-1~bpo12+1'],
  ['6.12.43+deb12-amd64', '6.12.43-1~bpo12+1'],
  ['6.12.43+deb13-amd64', '6.12.43-1'],
  ['6.12.43+deb13.1-amd64', '6.12.43-2'],
] as const;
const UBUNTU = [
  ['6.8.0-90-generic', '6.8.0-90.91'],
  ['6.8.0-100-generic', '6.8.0-100.100'],
  ['6.14.0-37-generic', '6.14.0-37.37~24.04.1'],
] as const;

const onX86 = (version: string) => `${version}.x86_64`;
const [GOOD, REBUILT] = [onX86(RED_HAT[4]!), onX86(RED_HAT[5]!)];
const pairsOf = <Item>(items: readonly Item[]) => items.flatMap((a) => items.map((b) => [a, b] as const));

it.each([
  ['Red Hat', RED_HAT.map(onX86)],
  ['Debian', DEBIAN.map(([release]) => release)],
  ['Ubuntu', UBUNTU.map(([release]) => release)],
])('knows which of two kernels of %s is newer', (_, releases) => {
  const isWrong = ([a, b]: readonly [string, string]) =>
    isNewerKernel(a, b) !== releases.indexOf(a) > releases.indexOf(b);

  expect(pairsOf<string>(releases).filter(isWrong)).toEqual([]);
});

it.each([
  ['6.1.0-51-rt-amd64', '6.1.0-50-amd64'],
  ['6.8.0-91-generic-64k', '6.8.0-90-generic'],
  ['5.14.0-362.24.1.el9_3.x86_64+debug', GOOD],
  ['6.1.80-1.el9.elrepo.x86_64', GOOD],
])('does not let %s take the place of %s', (kernel, than) => {
  expect(isNewerKernel(kernel, than)).toBe(false);
});

it.skipIf(!existsSync('/usr/bin/rpm'))('orders releases as the real rpm orders their packages', () => {
  const pairs = pairsOf(RED_HAT);
  const script = pairs.map(([a, b]) => `print(rpm.vercmp('${a}', '${b}') .. ' ')`).join(' ');

  const real = execFileSync('rpm', ['--eval', `%{lua: ${script}}`], { encoding: 'utf8' });

  expect(pairs.map(([a, b]) => Math.sign(compareReleases(onX86(a), onX86(b))))).toEqual(
    real.trim().split(/\s+/).map(Number),
  );
});

it.skipIf(!existsSync('/usr/bin/dpkg'))('orders releases as the real dpkg orders their packages', () => {
  const pairs = [
    ...pairsOf<readonly [string, string]>(DEBIAN),
    ...pairsOf<readonly [string, string]>(UBUNTU),
  ];
  const script = pairs.map(([[a, ofA], [b, ofB]]) => {
    const relation = ['lt', 'eq', 'gt'][Math.sign(compareReleases(a, b)) + 1];
    return `dpkg --compare-versions '${ofA}' ${relation} '${ofB}' || echo 'not ${a} ${relation} ${b}'`;
  });

  expect(execFileSync('sh', { input: script.join('\n'), encoding: 'utf8' })).toBe('');
});

it.each([2, 6, 7, 10])('has an operator select the newest of %i kernels with grubby', async (count) => {
  using host = new LaidOutHost(GOOD);
  const releases = RED_HAT.slice(0, count).map(onX86);
  host.install('0-rescue-5f0c2b9e', ...releases);
  host.program('sudo', '[ "$1" != grubby ] || echo "$3"');

  const { stdout } = await host.run(['sh', '-c', followGrubbyCommand().split(' && ').at(-1)!]);

  expect(stdout).toBe(`/boot/vmlinuz-${releases.at(-1)}\n`);
});

it('does not take the kernel before a rebuild for its successor', () => {
  const need = { need: 'no', why: '', bootId: 'a', running: GOOD, next: GOOD } as const;
  const hosts = [GOOD, REBUILT].map(
    (kernel, i) => ({ name: `hv${i + 1}`, state: 'up-to-date', kernel }) as const,
  );

  expect([isSuperseded(REBUILT, [need]), isSameOrNewer(GOOD, REBUILT)]).toEqual([false, false]);
  expect(olderKernelSection(hosts).items?.[0]).toMatchObject({ facts: { hypervisors: ['hv1'] } });
});
