/** The installed version after updates by Nightshift, and the progress of earlier runs that is still valid. */
import { describe, expect, it } from 'vitest';
import { installedOf } from '../../../../src/modules/ai-factory/update/site-inventory.ts';
import {
  reusableProgress,
  type UpdateProgress,
  withUpdates,
} from '../../../../src/modules/ai-factory/update/update-progress.ts';
import { INVENTORY } from '../support/releases.ts';

const NAMES = ['AI Factory', 'AIsware'];
const AT = '2026-11-24T22:00:00.000Z';

function update(version: string, over: Partial<UpdateProgress> = {}): UpdateProgress {
  return {
    product: 'AI Factory',
    version,
    over: '2.3.9',
    run: 'r',
    told: [],
    done: [],
    endedAt: AT,
    ...over,
  };
}

describe('determining the installed version', () => {
  const { endedAt: _, ...half } = update('2.4.0');
  const { over: __, ...unknown } = update('2.4.0');

  it.each<[string, string | undefined, readonly UpdateProgress[]]>([
    ['the newest version that was installed', '2.4.1', [update('2.4.1'), update('2.4.0')]],
    ['the version of the inventory while an update is incomplete', '2.3.9', [half]],
    ['the version of the inventory if it was changed since', '2.3.9', [update('2.4.0', { over: '2.3.8' })]],
    ['a version under another name of the product', '2.4.0', [update('2.4.0', { product: 'AIsware' })]],
  ])('determines which AI Factory version is installed (%s)', (_, version, updates) => {
    expect(installedOf(withUpdates(INVENTORY, updates, NAMES), NAMES)).toBe(version);
  });

  it('knows the version that Nightshift installed even if there is no inventory', () => {
    expect(installedOf(withUpdates(undefined, [unknown], NAMES), NAMES)).toBe('2.4.0');
  });
});

describe('reusing the progress of an earlier run', () => {
  const done = [{ component: 'openstack', name: 'OpenStack', at: AT }];
  const told = [{ who: 'tenants', at: AT, notBefore: '2026-12-01T22:00:00.000Z' }];
  const known = update('3.0.0', { done, told });

  it.each([
    ['everything is valid soon after', '2.3.9', '2026-12-03', { told, done }],
    ['components are updated again if the inventory was changed', '2.3.8', '2026-12-03', { told, done: [] }],
    ['notices expire after months', '2.3.9', '2027-03-01', { told: [], done }],
  ])('decides which progress of an earlier update can be reused (%s)', (_, over, day, wanted) => {
    expect(reusableProgress(known, { over, now: new Date(day) })).toEqual(wanted);
  });
});
