/** A pending change that earlier releases took for the running kernel gets a stand-in. */
import { expect, it } from 'vitest';
import { withStandIn } from '../../../../src/migrations/format-2/hypervisors/stand-ins.ts';

const DUE = { need: 'yes', running: '50', next: '50' };

it.for<[string, Parameters<typeof withStandIn>[0], string[] | undefined]>([
  ['an unknown change', DUE, ['changes of 2027-01-12']],
  ['firmware', { ...DUE, firmware: true }, ['firmware of 2027-01-12']],
  ['a kernel', { ...DUE, kernelAfterUpdate: '51' }, undefined],
  ['QEMU', { ...DUE, brings: { previousKernel: '50', added: ['qemu 2'], kept: [] } }, ['qemu 2']],
  ['nothing', { ...DUE, need: 'no' }, undefined],
])('converts the answer of a host that waits for %s, and only once', ([, answer, added]) => {
  expect(withStandIn(withStandIn(answer, '2027-01-12'), '2027-01-13').brings?.added).toEqual(added);
});
