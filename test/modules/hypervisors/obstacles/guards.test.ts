/** Each guard refuses with its own code, and only the callers that the table names get past it. */
import { expect, it } from 'vitest';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import { ALL_REBOOTS, LIVE_MIGRATION } from '../../../../src/modules/hypervisors/names/breakers.ts';
import type { Who } from '../../../../src/modules/hypervisors/names/hypervisor-work.ts';
import type { Guard, PresentFacts } from '../../../../src/modules/hypervisors/obstacles/guards.ts';
import {
  type Act,
  CALLERS,
  findRefusal,
  whyRefused,
} from '../../../../src/modules/hypervisors/obstacles/may-do.ts';
import type { Maintenance } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import type { StoredHost } from '../../../../src/modules/hypervisors/tables/read-host.ts';

const NOON = Date.UTC(2026, 10, 24, 12);
const OPEN = { state: 'open', since: NOON, why: 'a server was lost' } as const;
const CALM = {
  now: NOON,
  breakers: {},
  update: { kernel: '6.1.0-51' },
  isInService: false,
  limit: { window: undefined },
} as StoredHost & PresentFacts;

const TROUBLE = {
  outage: { maintenance: { name: 'rack-a', outage: {} } as Maintenance },
  lateOutage: { lateOutage: { name: 'rack-a', outage: {} } as Maintenance },
  claim: { claim: { by: 'ali', reason: 'disks', since: NOON, until: NOON + 1 } },
  stoppedUpdate: { breakers: { 'kernel 6.1.0-51': OPEN } },
  stop: { breakers: { [ALL_REBOOTS]: OPEN } },
  brokenMigration: { breakers: { [LIVE_MIGRATION]: OPEN } },
  shutdown: { shutdown: { name: 'rack-a', outage: {} } as Maintenance },
  window: {
    limit: {
      window: {
        name: 'nightly',
        times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
        zone: 'UTC',
      },
    },
  },
  inService: { isInService: true },
} satisfies Partial<Record<Guard, Partial<StoredHost & PresentFacts>>>;

it.each<[keyof typeof TROUBLE, Act, Who, Who]>([
  ['outage', 'install', 'unattended', 'outage'],
  ['lateOutage', 'disable', 'unattended', 'outage'],
  ['lateOutage', 'disable', 'person', 'cleanup'],
  ['claim', 'stop', 'person', 'outage'],
  ['claim', 'install', 'bootFiles', 'knowsClaim'],
  ['claim', 'siteCommand', 'unattended', 'meantForHost'],
  ['shutdown', 'siteCommand', 'unattended', 'meantForHost'],
  ['window', 'stop', 'person', 'outage'],
  ['stoppedUpdate', 'reboot', 'resume', 'person'],
  ['stop', 'move', 'outage', 'forcedDrain'],
  ['stop', 'stop', 'drain', 'outage'],
  ['brokenMigration', 'move', 'outage', 'test'],
  ['claim', 'command', 'forcedDrain', 'outage'],
  ['stop', 'command', 'drain', 'forcedDrain'],
  ['outage', 'command', 'unattended', 'outage'],
  ['window', 'install', 'unattended', 'resume'],
  ['inService', 'install', 'person', 'bootFiles'],
])('the guard %s holds the act %s for the caller %s, but not for %s', (guard, act, held, exempt) => {
  const facts = { ...CALM, ...TROUBLE[guard] };

  expect(findRefusal(act, CALM, held)).toBeUndefined();
  expect(findRefusal(act, facts, held)).toMatchObject({ guard });
  expect(findRefusal(act, facts, exempt)).toBeUndefined();
  expect(findRefusal(act, facts, [held, exempt])).toBeUndefined();
});

it.each<Act>(['move', 'install', 'reboot', 'start', 'enable'])(
  'an outage that has yet to close a host lets the act %s finish the work on it',
  (act) => {
    expect(findRefusal(act, { ...CALM, ...TROUBLE.lateOutage }, 'unattended')).toBeUndefined();
  },
);

it('names a stop without a command, because the failure that stores the text may outlast the stop', () => {
  expect(whyRefused('move', { ...CALM, ...TROUBLE.stoppedUpdate }, 'unattended', {})).toBe(
    '"kernel 6.1.0-51" has been stopped since Tue 24 Nov 2026 12:00 UTC. A server was lost',
  );
});

it.each<[Act, Who]>([
  ['disable', 'cleanup'],
  ['siteCommand', 'meantForHost'],
])('no guard holds the act %s for the caller %s', (act, who) => {
  for (const trouble of Object.values(TROUBLE))
    expect(findRefusal(act, { ...CALM, ...trouble }, who)).toBeUndefined();
});

const EVERYBODY = Object.keys(CALLERS) as Who[];

it.each<[Guard, Act, Partial<StoredHost & PresentFacts>]>([
  ['never', 'move', { server: { name: 'db', veto: 'must not be touched' } }],
  ['never', 'stop', { server: { name: 'db', veto: 'must not be touched' } }],
  ['claimedTarget', 'move', { target: { name: 'hv2', ...TROUBLE.claim } }],
  ['window', 'move', TROUBLE.window],
  ['claim', 'reset', TROUBLE.claim],
  ['outage', 'reset', TROUBLE.outage],
  ['shutdown', 'start', TROUBLE.shutdown],
  ['retirement', 'enable', { retirement: TROUBLE.outage.maintenance }],
])('nobody is exempt from the guard %s for the act %s', (guard, act, trouble) => {
  expect(findRefusal(act, { ...CALM, ...trouble }, EVERYBODY)).toMatchObject({ guard });
});

it.each<Act>(['start', 'enable'])('a maintenance does not hold its own act %s', (act) => {
  const own = TROUBLE.outage.maintenance;

  expect(
    findRefusal(act, { ...CALM, maintenance: own, shutdown: own, retirement: own, own }, 'unattended'),
  ).toBeUndefined();
});
