/** Contract of soft server groups: Nova's scheduler weighs them, but only when it chooses the target. */
import { expect, it, onTestFinished } from 'vitest';
import type { Bench } from './bench.ts';

export function softGroupsContract(open: () => Bench): void {
  // The second and the third hypervisor are the only targets. The scheduler would otherwise take the emptier one.
  it.each([
    ['soft-anti-affinity', { fellow: 1, large: 2, chosen: 2, other: 1 }],
    ['soft-affinity', { fellow: 1, large: 1, chosen: 1, other: 2 }],
  ] as const)(
    'prefers a fuller hypervisor for %s, but accepts any target that is named',
    async (policy, at) => {
      const bench = open();
      const { cloud, hv } = bench;
      onTestFinished(() => bench.side.reset());
      const group = await bench.group(policy, policy);
      const [member] = await Promise.all([
        bench.create('member', { on: hv[0], group }),
        bench.create('fellow', { on: hv[at.fellow], group }),
        bench.create('large', { on: hv[at.large], flavor: 'm1.large' }),
      ]);
      for (const name of [hv[3], hv[4]]) await cloud.cordon(name, 'no target');
      expect(await cloud.serverGroups()).toContainEqual(expect.objectContaining({ id: group, policy }));

      await cloud.liveMigrate(member);
      expect(await bench.ended(member)).toMatchObject({ status: 'completed', to: hv[at.chosen] });

      await cloud.liveMigrate(member, hv[at.other]);
      expect(await bench.ended(member)).toMatchObject({ status: 'completed', to: hv[at.other] });
    },
  );
}
