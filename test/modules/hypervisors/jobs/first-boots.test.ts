/** What a night does if the drain of one of its first hypervisors fails. */
import { beforeEach, describe, expect, it } from 'vitest';
import { server, size } from '../../../support/builders.ts';
import { StagedRun } from '../support/staged-run.ts';

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
  for (const n of [1, 2, 3]) run.cloud.add(server(`vm${n}`, `hv${n}`, { size: size(8 * n) }));
});

describe.each([1, 2])('with %i drains at a time', (hypervisors) => {
  const parallel = { hypervisors, perZone: hypervisors };

  it.each([
    [[], 'hv2'],
    [['vm2'], 'hv3'],
    [['vm2', 'vm3'], 'hv1'],
  ])(
    'stops a server only once an emptied host has booted the kernel or none can, if %j cannot move',
    async (failing, first) => {
      run.cloud.servers.get('vm1')!.metadata = { 'nightshift:drain': 'stop' };
      for (const id of failing) run.cloud.faults.set(id, 'rolled back');

      await run.start('reboot-hypervisors', { parallel, allow: { stop: true }, owners: false, rings: [] });

      expect([run.reboots[0], run.reboots.includes('hv1')]).toEqual([first, true]);
    },
  );

  it.each([
    ['keeps its place in the ring for its second try', true, ['hv1']],
    ['gives its place in the ring to another once that has failed too', false, ['hv2']],
  ])('a failed drain %s', async (_, heals, rebooted) => {
    run.cloud.faults.set('vm1', 'rolled back');
    run.onCall = (call) => heals && call === 'uncordon hv1' && run.cloud.faults.clear();

    await run.start('reboot-hypervisors', { parallel, rings: [{ hypervisors: 1 }, 'all'] });

    expect(run.reboots).toEqual(rebooted);
  });
});
