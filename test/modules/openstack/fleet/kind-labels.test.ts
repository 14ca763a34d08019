/** A kind of hypervisor is named by what sets it apart from the site's other kinds. */
import { expect, it } from 'vitest';
import type { Hardware } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { labelKind } from '../../../../src/modules/openstack/fleet/host-kinds.ts';

it.for<[Partial<Hardware>[], string[]]>([
  [[{}], ['all hypervisors']],
  [
    [{}, { ramGib: 1024 }],
    ['512 GiB', '1024 GiB'],
  ],
  [
    [{}, { devices: ['A100'] }],
    ['ordinary hosts', 'A100'],
  ],
  [
    [{ model: 'Haswell' }, { model: 'EPYC', devices: ['A100'] }],
    ['Haswell', 'EPYC, A100'],
  ],
  [
    [{}, { vendor: 'AMD', cpuTraits: 2 }],
    ['Intel CPU', 'AMD CPU'],
  ],
  [
    [{}, { cpuTraits: 2 }],
    ['Intel CPU with fewer features', 'Intel CPU with more features'],
  ],
])('names the kinds %j', ([differences, labels]) => {
  const site = differences.map((one) => ({
    vendor: 'Intel',
    cpuTraits: 1,
    ramGib: 512,
    devices: [],
    ...one,
  }));

  expect(site.map((kind) => labelKind(kind, site))).toEqual(labels);
});
