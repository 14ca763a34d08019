/** How far a host has come with a version, whether the standing rule or a required fix asks for it. */
import { expect, it } from 'vitest';
import { compareWithOffer } from '../../../../../src/modules/hypervisors/updates/patched/compare-with-offer.ts';
import type { PackageVersions } from '../../../../../src/modules/hypervisors/updates/patched/package-versions.ts';

const OLD: PackageVersions = { running: '1', installed: ['1'], installable: [], offered: ['1'] };
const PINNED = { isPinned: true, next: '1', afterUpgrade: undefined };
const isWanted = (version: string): boolean => version === '2';

it.each<[string, Partial<PackageVersions>, string, boolean]>([
  ['is in effect', { running: '2' }, 'running', false],
  ['is installed', { installed: ['1', '2'] }, 'installed', false],
  ['comes with an upgrade', { installable: ['2'] }, 'pending', false],
  ['is only on offer', { offered: ['2'] }, 'held', false],
  ['is nowhere', {}, 'missing', false],
  [
    'is installed behind a pin of the boot loader',
    { installed: ['1', '2'], bootLoader: PINNED },
    'installed',
    true,
  ],
  ['would be installed behind such a pin', { installable: ['2'], bootLoader: PINNED }, 'pending', true],
  ['is on offer behind such a pin', { offered: ['2'], bootLoader: PINNED }, 'held', true],
  ['is pinned itself', { installed: ['2', '3'], bootLoader: { ...PINNED, next: '2' } }, 'installed', false],
])('finds the stage of a version that %s', (_, versions, stage, isPassedOver) => {
  expect(compareWithOffer([{ ...OLD, ...versions }], isWanted)).toMatchObject({ stage, isPassedOver });
});

it('judges several packages by the one that is furthest behind', () => {
  const packages = [
    { ...OLD, running: '2' },
    { ...OLD, offered: ['2'] },
    { ...OLD, installable: ['2'] },
  ];

  expect(compareWithOffer(packages, isWanted)).toMatchObject({ stage: 'held', version: '2' });
});

it('takes no packages as no proof', () => {
  expect(compareWithOffer([], isWanted).stage).toBe('missing');
});
