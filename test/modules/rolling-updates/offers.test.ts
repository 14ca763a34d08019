/** Which machines are offered new packages, and that a downgrade happens only if it is allowed. */
import { describe, expect, it } from 'vitest';
import type { SystemdUnit } from '../../../src/modules/hypervisors/machine/roles/clusters/cluster-member-probe.ts';
import { isForOneMachine } from '../../../src/modules/hypervisors/options/snapshot-options.ts';
import { offersFor } from '../../../src/modules/hypervisors/updates/snapshots/package-snapshot.ts';
import {
  formatOffers,
  listInvocations,
  planOffers,
  restartedSince,
} from '../../../src/modules/rolling-updates/offers.ts';
import type { ClusterState } from '../../../src/modules/rolling-updates/rolling.ts';

const offer = (on: string, ...run: readonly string[]) => ({ on, run, withinMinutes: 60 });

it('a command that runs before the update is run separately for each machine if an argument contains {{ machine }}', () => {
  const before = [
    offer('aquilon', 'aq', 'snapshot', '{{ name }}'),
    offer('aquilon', 'aq', 'compile', '--hostname={{machine}}.example.org'),
    offer('{{ machine }}', 'quattor-fetch'),
  ];

  expect(before.map(isForOneMachine)).toEqual([false, true, true]);
  expect(formatOffers(offersFor({ before }, 'ctl1'))).toBe(
    'aq compile --hostname=ctl1.example.org on aquilon, then quattor-fetch on ctl1',
  );
});

describe('a package snapshot', () => {
  const before = [offer('aquilon', 'select', '{{ machine }}', '{{snapshot}}')];
  const locked = { old: { name: 's1' }, ahead: { name: 's3' }, silent: { unknown: 'no answer' } };
  const plan = (settings: object) =>
    planOffers({ before, ...settings }, Object.keys(locked), { locked, late: [] });

  it('does not select a package snapshot for a machine on which it could be a downgrade', () => {
    expect(plan({ snapshot: 's2' })).toEqual({
      offers: { old: 'select old s2 on aquilon' },
      withheld: [
        { name: 'ahead', why: expect.stringMatching(/s3, which is newer than s2\. .*allowOlderSnapshot/) },
        {
          name: 'silent',
          why: expect.stringMatching(/^the package snapshot of the host is unknown\. No answer/),
        },
      ],
    });
  });

  it('selects the package snapshot for every machine if downgrades are allowed', () => {
    expect(Object.keys(plan({ snapshot: 's2', allowOlderSnapshot: true }).offers)).toEqual(
      Object.keys(locked),
    );
  });

  it('selects no package snapshot unless the option `snapshot` is set', () => {
    expect(plan({})).toEqual({ offers: {}, withheld: [] });
  });
});

describe('the detection of unexpected restarts', () => {
  const snapshotOf = (...units: readonly SystemdUnit[]): ClusterState => ({
    needs: {},
    members: { database: { ctl1: { units } }, bus: { ctl1: { units } } },
  });
  const mariadb = { name: 'mariadb', invocation: '1' };
  const starts = listInvocations(snapshotOf(mariadb, { name: 'exporter', invocation: '1', off: 'failed' }));

  it.each<[string, readonly SystemdUnit[], readonly string[]]>([
    ['ignores a service that has not changed', [mariadb], []],
    ['reports a service that was restarted', [{ ...mariadb, invocation: '2' }], ['mariadb was restarted']],
    ['reports a service that was stopped', [{ ...mariadb, off: 'inactive' }], ['mariadb is inactive']],
    ['ignores a service that is reloading', [{ ...mariadb, off: 'reloading' }], []],
    ['ignores the services of a machine that is not responding', [], []],
    [
      'ignores the start of a service that was not running before',
      [mariadb, { name: 'exporter', invocation: '2' }],
      [],
    ],
  ])('detects services that restarted unexpectedly during a rolling update (%s)', (_, units, whys) => {
    expect(restartedSince(starts, snapshotOf(...units)).map(({ why }) => why)).toEqual(whys);
  });
});
