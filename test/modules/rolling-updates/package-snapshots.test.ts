/** Package snapshots: parsing the probe, ordering by date, and detecting downgrades and mismatches. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  parseSnapshot,
  whyDowngrade,
} from '../../../src/modules/hypervisors/updates/snapshots/package-snapshot.ts';
import { describeSnapshots } from '../../../src/modules/rolling-updates/package-snapshots.ts';

it.each([
  [0, '20261201\n', { name: '20261201' }],
  [0, '\uFEFF20261201 \r\n\r\n20261201', { name: '20261201' }],
  [
    0,
    '20261101\n20261201\n',
    { unknown: 'snapshotProbe printed more than one snapshot: 20261101 and 20261201' },
  ],
  [0, '\n', { unknown: 'snapshotProbe printed nothing' }],
  [2, '20261201\n', { unknown: 'snapshotProbe failed (exit 2): no error output' }],
])(
  'the result of a snapshot probe with exit code %i and output %j is parsed correctly',
  (exit, stdout, locked) => {
    expect(parseSnapshot({ exit, stdout, stderr: '' })).toEqual(locked);
  },
);

it.each([
  ['prod-10', 'prod-9', true],
  ['prod-9', 'prod-10', false],
  ['testing', 'production', false],
])(
  'decides whether changing the package snapshot from %s to %s is a downgrade (expected: %s)',
  (name, wanted, is) => {
    expect(whyDowngrade({ name }, wanted) !== undefined).toBe(is);
  },
);

it('snapshots with dates in their names are ordered by date', async () => {
  const day = fc.nat(30_000);
  await fc.assert(
    fc.property(day, day, fc.constantFrom('', '-', '/'), (now, wanted, separator) => {
      const nameOf = (n: number) =>
        new Date(n * 86_400_000).toISOString().slice(0, 10).replaceAll('-', separator);
      expect(whyDowngrade({ name: nameOf(now) }, nameOf(wanted)) !== undefined).toBe(wanted < now);
    }),
  );
});

it('the report compares each snapshot with the requested snapshot, and with the other members of its cluster', () => {
  const services = {
    database: { units: [], members: ['a', 'b', 'c'] },
    proxy: { units: [], members: ['c', 'd'] },
  };
  const locked = {
    a: { name: 's10' },
    b: { name: 's9' },
    c: { name: 's9' },
    d: { unknown: 'connection refused' },
  };

  expect(describeSnapshots(services, locked, 's10')).toEqual([
    'Snapshot s9 is used by b and c (the requested snapshot is s10).',
    'Snapshot s10 is used by a.',
    'The snapshot of d is unknown: connection refused',
    'The members of cluster database use different snapshots: s9 and s10.',
  ]);
});
