/** What the images on the nodes prove about an update. */
import { expect, it } from 'vitest';
import { findEffect, type ServiceEffect, whyNotInstalled } from '../../../src/modules/osism/images.ts';

it.each([
  ['runs a new image', ['nova_api b b 2025.1'], 'replaced'],
  ['was given an older image on purpose', ['nova_api b a 2025.1'], 'replaced'],
  ['has no newer image', ['nova_api a a 2025.1'], 'unchanged'],
  ['does not run the image that was pulled', ['nova_api a b 2025.1'], 'outdated'],
  ['runs a new image of the old release', ['nova_api b b 2024.2'], 'outdated'],
  ['has one container that was left behind', ['nova_api b b 2025.1', 'nova_ssh c c 2024.2'], 'outdated'],
  ['is no longer running', ['cron c c 2025.1'], 'unknown'],
  ['cannot be reached', null, 'unknown'],
])('judges a service that %s', (_, ctl1, kind) => {
  const comparison = { before: { ctl1: ['nova_api a a 2025.1'] }, after: { ctl1 }, release: '2025.1' };

  expect(findEffect('nova', comparison)).toEqual({ service: 'nova', kind, hosts: ['ctl1'] });
});

it('finds the node that cannot be reached among those that run the new image', () => {
  const before = { ctl1: ['nova_api a a'], ctl2: ['nova_api a a'] };
  const after = { ctl1: ['nova_api b b'], ctl2: null };

  expect(findEffect('nova', { before, after, release: '2025.1' })).toMatchObject({
    kind: 'unknown',
    hosts: ['ctl2'],
  });
});

it('finds the node that has kept the image which another node has replaced', () => {
  const before = { ctl1: ['nova_api a a'], ctl2: ['nova_api a a'] };
  const after = { ...before, ctl1: ['nova_api b b'] };

  expect(findEffect('nova', { before, after, release: '2025.1' })).toMatchObject({
    kind: 'outdated',
    hosts: ['ctl2'],
  });
});

it.each<[ServiceEffect['kind'][], 'each' | 'any' | 'none', boolean]>([
  [['replaced', 'unchanged', 'no-host'], 'any', true],
  [['unchanged', 'no-host'], 'any', false],
  [['unchanged'], 'none', true],
  [['no-host'], 'none', false],
  [['replaced', 'unchanged'], 'each', false],
  [['replaced', 'no-host'], 'each', false],
  [['replaced', 'outdated'], 'none', false],
  [['replaced', 'unknown'], 'none', false],
])(
  'with the effects %j, of which %s must be a change, the update is installed: %s',
  (kinds, mustChange, isInstalled) => {
    const effects = kinds.map((kind) => ({ service: 'nova', kind, hosts: ['ctl1'] }));

    expect(whyNotInstalled(effects, mustChange) === undefined).toBe(isInstalled);
  },
);
