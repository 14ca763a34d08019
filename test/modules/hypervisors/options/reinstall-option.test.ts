/** The option `reinstall`, and which systems its patterns mean. */
import { expect, it } from 'vitest';
import { judgeSystem } from '../../../../src/modules/hypervisors/names/system.ts';
import {
  createErasableTest,
  ReinstallOption,
} from '../../../../src/modules/hypervisors/options/reinstall-option.ts';

const GOOD = { from: 'rocky 9*', to: 'rocky 10*', on: 'seed', run: ['reinstall', '{{ machine }}'] };

it('accepts a command that names its host', () => {
  expect(ReinstallOption.parse(GOOD)).toEqual({ ...GOOD, withinMinutes: 60, keeps: [] });
});

it.for([
  ['a command that names no host', { run: ['kayobe', 'overcloud', 'deprovision'] }, 'run'],
  ['a placeholder that nothing fills', { run: ['reinstall', '{{ machine }}', '{{ rack }}'] }, 'run'],
  ['a command that runs on the host itself', { on: '{{ machine }}' }, 'on'],
  ['something in keeps that names nothing', { keeps: ['ceph'] }, 'keeps'],
  ['a pattern for every system', { from: '*' }, 'from'],
  ['a new system that includes the old one', { to: 'rocky*' }, 'to'],
] as const)('refuses %s', ([, change, key]) => {
  expect(ReinstallOption.safeParse({ ...GOOD, ...change }).error?.issues).toMatchObject([
    { path: key === 'keeps' ? [key, 0] : [key] },
  ]);
});

it.for([
  [{ name: 'rocky 9.6' }, 'old'],
  [{ name: 'rocky 10.1' }, 'new'],
  [{ name: 'ubuntu 24.04' }, 'other'],
  [{ unknown: 'no answer' }, 'other'],
  [undefined, 'other'],
] as const)('judges %o as %s, even if the old pattern matches the new system too', ([system, kind]) => {
  expect(judgeSystem(system, { from: 'rocky *', to: 'rocky 10*' })).toBe(kind);
});

it.for([
  [undefined, ['hv1.a', 'hv1.b', 'hv2.a']],
  [[], []],
  [
    ['hv2', 'hv1.b'],
    ['hv1.b', 'hv2.a'],
  ],
  [['gen2018'], ['hv1.a']],
  [['hv1', 'hv9'], []],
] as const)('with the hosts %j, may erase %j', ([hosts, erasable]) => {
  const names = ['hv1.a', 'hv1.b', 'hv2.a'];
  const fleet = names.map((name) => ({ name, aggregates: name === 'hv1.a' ? ['gen2018'] : [] }));
  expect(names.filter(createErasableTest({ hosts: hosts && [...hosts] }, fleet))).toEqual(erasable);
});
