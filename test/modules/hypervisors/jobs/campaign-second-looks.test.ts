/** Campaigns and drains for maintenance check again before each change: the tests change the world in between. */

import { beforeEach, describe, expect, it } from 'vitest';
import { MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { namesInItem } from '../../../../src/modules/hypervisors/outlook/fleet/obstructed.ts';
import { PLAN_OBSTACLES } from '../../../../src/modules/hypervisors/tables/plan-obstacles.ts';
import { WAITING_HYPERVISORS } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { server, size } from '../../../support/builders.ts';
import { UPDATE } from '../../../support/fake-host.ts';
import { KIM, StagedRun, verdictOf } from '../support/staged-run.ts';
import { waitRow } from '../support/wait-row.ts';
import {
  type Change,
  claim,
  failServers,
  GIVEN_BACK,
  openBreaker,
  refuse,
} from '../support/world-changes.ts';

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
});

describe('a campaign', () => {
  it('starts nothing if it cannot read the health of the cloud', async () => {
    run.before('baseline', ({ cloud }) => (cloud.health = refuse));

    await run.start('reboot-hypervisors', {});

    expect(run.cloud.calls).toEqual([]);
  });

  it('begins no second wait for a hypervisor that was enabled during its wait', async () => {
    run.cloud.add(server('a', 'hv1', { pinned: 'PCI device of class gpu' }));
    const value = () => waitRow({ run: run.id, since: run.now.getTime() });
    run.before('plan', () =>
      run.control.setRow({ table: WAITING_HYPERVISORS, key: 'hv1', value: value() }, KIM),
    );
    // After mails to owners, the campaign would read the cloud again and replace what the plan has recorded.
    const options = { hosts: ['hv1'], waitDays: 7, owners: false };
    run.clients = { optionsOf: (job) => (job === 'reboot-hypervisors' ? options : {}) };

    await run.start('reboot-hypervisors', options);

    expect((await run.control.row(PLAN_OBSTACLES, 'hv1'))?.reasons?.[0]?.code).toBe('enabled-during-wait');
  });

  it.each([1, 2])(
    'starts no further hypervisor after the last start time (%i at a time)',
    async (hypervisors) => {
      run.cloud.add(server('a', 'hv1'));
      run.before('look at hv1', () => run.passUntil('03:59'));
      run.onCall = (call) => call === 'cordon hv1' && run.pass(2 * MINUTE_MS);
      run.cloud.add(server('b', 'hv2', { size: size(32) }));

      await run.start('reboot-hypervisors', {
        hosts: ['hv1', 'hv2'],
        parallel: { hypervisors },
        backWithinMinutes: 10,
      });

      expect(run.reboots).toEqual(['hv1']);
    },
  );

  it.each([
    ['waits for its ring', { rings: [{ hypervisors: 1 }, 'all'] }],
    ['is over the limit', { limit: 1 }],
  ])('reports a hypervisor as down that %s and fails during the night', async (_, options) => {
    run.before('review the night', ({ cloud }) => cloud.hosts.get('hv2')!.hang());

    const { report } = await run.start('reboot-hypervisors', { hosts: ['hv1', 'hv2'], ...options });

    const items = report?.sections?.flatMap((section) => section.items ?? []) ?? [];
    const aboutHv2 = items.filter((item) => namesInItem(item).includes('hv2'));
    expect(new Set(aboutHv2.map(({ code }) => code))).toEqual(new Set(['service-down']));
    expect(report?.headline).toContain('1 is down');
  });

  it('does not drain a hypervisor a second time once the health check has failed', async () => {
    run.cloud.add(server('a', 'hv1'));
    run.cloud.faults.set('a', 'rolled back');
    run.onCall = (call) => call === 'uncordon hv1' && failServers(run);

    await run.start('reboot-hypervisors', { hosts: ['hv1'] });

    expect(run.cloud.calls.filter((call) => call.includes('cordon'))).toEqual(GIVEN_BACK);
  });
});

describe('a drain for maintenance', () => {
  async function maintain(): Promise<string | undefined> {
    const commands = [{ run: ['sh', '-c', UPDATE] }];
    return verdictOf(
      await run.start('drain-hypervisor', { hypervisor: 'hv1', reason: 'new disk', commands, until: '1h' }),
    );
  }

  it.each<[string, string, Change]>([
    ['somebody claims the hypervisor', 'cordon hv1', claim],
    ['the breaker opens', 'cordon hv1', openBreaker],
    ['the end of the maintenance passes', 'cordon hv1', (run) => run.pass(61 * MINUTE_MS)],
    ['one server after another fails elsewhere', 'gate before hv1', failServers],
    ['the records of Placement cannot be read', 'books of hv1', ({ cloud }) => (cloud.occupancy = refuse)],
  ])('changes nothing if %s while it waits for its turn', async (_, step, change) => {
    run.before(step, change);

    expect([await maintain(), run.cloud.calls]).toEqual(['held', []]);
  });

  it.each<[string, Change]>([
    ['a server has been started', ({ cloud }) => cloud.add(server('a', 'hv1'))],
    ['a router has arrived', ({ cloud }) => cloud.routers.set('lonely', ['l3-hv1'])],
    ['the maintenance is over', (run) => run.pass(61 * MINUTE_MS)],
  ])('runs no command if %s since the drain', async (_, change) => {
    run.addAgents(['hv1']);
    run.before('check that it is empty', change);

    expect([await maintain(), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('runs no command if a role cannot be prepared', async () => {
    run.addMasakari();
    run.cloud.setOnMaintenance = refuse;

    expect([await maintain(), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('does not enable the hypervisor until its roles have recovered', async () => {
    const ceph = run.addCeph();
    run.onCall = (call) => call === 'update hv1' && ceph.broken.add('hv1');

    await run.start('drain-hypervisor', {
      hypervisor: 'hv1',
      reason: 'new disk',
      commands: [{ run: ['sh', '-c', UPDATE] }],
    });

    expect(run.cloud.calls).toEqual(['cordon hv1', 'update hv1']);
  });
});
