/** Contract of Placement's allocation candidates. */
import { expect, it } from 'vitest';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import type { Resources } from '../../../src/modules/openstack/fleet/cloud.ts';
import type { Bench } from './bench.ts';

const SMALL = { vcpus: 1, ramMb: 2048, diskGb: 10 };

export function candidatesContract(open: () => Bench): void {
  it.each<[string, Partial<Resources>, string[], number[]]>([
    ['a small server', {}, [], [0, 1, 2, 3, 4]],
    ['a server that boots from a volume', { diskGb: 0 }, [], [0, 1, 2, 3, 4]],
    ['dedicated CPUs', { vcpus: 0, pcpus: 4 }, [], [0, 1]],
    ['more memory than there is', { ramMb: 126_977 }, [], []],
    ['more vCPUs than a machine has cores, although overcommitment leaves room', { vcpus: 64 }, [], []],
    ['a required trait', {}, ['CUSTOM_GPU_A100'], [3, 4]],
    ['a forbidden trait', {}, ['!CUSTOM_GPU_A100'], [0, 1, 2]],
  ])('lists the hypervisors that have room for %s', async (_, size, traits, expected) => {
    const { side, hv } = open();
    const cloud = openStackCloud(side.settings, side.inProcess?.exchange);
    const shapes = [{ size: { ...SMALL, ...size }, extraRequest: { resources: {}, traits } }];

    const [byPlacementsNames] = await cloud.candidates(shapes);
    await cloud.hypervisorNames();
    const [byNovasNames] = await cloud.candidates(shapes);

    for (const names of [byPlacementsNames, byNovasNames])
      expect(names?.toSorted()).toEqual(expected.map((index) => hv[index]));
  });

  it('Placement lists a disabled hypervisor as an allocation candidate, but not a full hypervisor', async () => {
    const bench = open();
    const [used, ...others] = bench.hv;
    await bench.create('web', { on: used });
    await bench.cloud.cordon(others[0], 'disk swap');

    const [names] = await bench.cloud.candidates([{ size: { ...SMALL, ramMb: 126_976 } }]);

    expect(names?.toSorted()).toEqual(others);
  });
}
