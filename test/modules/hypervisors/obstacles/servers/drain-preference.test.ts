/** Preferences of owners: MOSK's tags, and what they mean for servers that Nova does not live-migrate. */
import { expect, it } from 'vitest';
import { findAnswer } from '../../../../../src/modules/hypervisors/notices/consent/consent.ts';
import {
  decideDrain,
  needsDeviceElsewhere,
} from '../../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';
import { ownPreferenceOf } from '../../../../../src/modules/hypervisors/obstacles/servers/drain-preference.ts';
import { server } from '../../../../support/builders.ts';

const POLICY = { projects: {}, classes: [], allow: { cold: true, stop: true } };
const tag = (action: string): string => `openstack.lcm.mirantis.com:maintenance_action=${action}`;

it.each([
  [['poweroff'], {}, 'stop'],
  [['live_migrate'], {}, 'live'],
  [['notify'], {}, 'ask'],
  [['poweroff', 'notify'], {}, 'ask'],
  [['notify'], { 'nightshift:drain': 'stop' }, 'stop'],
])('reads the tags %j and the metadata %j as the drain preference %s', (actions, metadata, preference) => {
  expect(ownPreferenceOf({ tags: ['prod', ...actions.map(tag)], metadata })?.preference).toBe(preference);
});

it('blocks the drain of a server that has a misspelt tag', () => {
  expect(decideDrain(server('a', 'hv1', { tags: [tag('poweroff'), tag('notfy')] }), POLICY)).toMatchObject({
    canAsk: false,
    cause: {
      code: 'policy-invalid',
      says: `tag ${tag('notfy')}`,
      valid: ['notify', 'live_migrate', 'poweroff'],
    },
  });
});

it('treats the tag poweroff as consent to stop the server', () => {
  expect(findAnswer({ metadata: {}, tags: [tag('poweroff')] }, undefined)).toMatchObject({
    kind: 'yes',
    by: 'owner',
  });
});

it('treats a server as unmovable unless the setting `movable` covers all of its devices', () => {
  const both = server('a', 'hv1', { pinned: 'virtual GPU and vTPM', pinnedBy: ['virtual GPU', 'vTPM'] });

  expect(decideDrain(both, { ...POLICY, movable: ['virtual*'] })).toMatchObject({
    does: 'blocks',
    cause: { code: 'device', devices: ['vTPM'] },
  });
});

it.each([
  [{ pinned: 'virtual GPU' }, 'cold', true],
  [{ pinned: 'SEV memory encryption', coldMigration: 'possible' }, 'cold', false],
  [{ pinned: 'vTPM', coldMigration: 'possible' }, 'blocks', false],
  [{ pinned: 'Manila share', coldMigration: 'refused' }, 'blocks', false],
] as const)(
  'given the server %j, which prefers cold migration, the drain decision is "%s" (needs a device: %s)',
  (obstacles, does, needsDevice) => {
    const guest = server('a', 'hv1', { ...obstacles, metadata: { 'nightshift:drain': 'cold' } });

    expect(decideDrain(guest, POLICY).does).toBe(does);
    expect(needsDeviceElsewhere(guest, POLICY)).toBe(needsDevice);
  },
);
