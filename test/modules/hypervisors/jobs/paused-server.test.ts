/** The last resort for a server that has been paused since its last migration: a notice, a brief unpause, and the move. */
import { beforeEach, expect, it } from 'vitest';
import { PermanentError } from '../../../../src/common/errors.ts';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { server } from '../../../support/builders.ts';
import { eventually } from '../../../support/engine.ts';
import { SHIPPED_TEMPLATES } from '../../../support/owner-mails.ts';
import { KIM, StagedRun } from '../support/staged-run.ts';

const OWNER = 'alice@alpha.example';
const UNPAUSE = 'unpause nap on hv1';
const NEVER = { metadata: { 'nightshift:drain': 'never' } };
const owners = { ask: true, otherwise: 'restart', noticeHours: 0 };

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
  run.clients = { letter: SHIPPED_TEMPLATES, patchWithin: '14d' };
  run.cloud.users.set('alice', OWNER);
  run.cloud.add(server('nap', 'hv1', { status: 'PAUSED', wasMovedWhilePaused: true, isPausedByOwner: true }));
});

const change = (changes: Partial<Server>) => Object.assign(run.cloud.servers.get('nap')!, changes);
const requests = () =>
  run.cloud.calls.filter((call) => call.includes('nap')).map((call) => call.split(' ')[0]);
const reboot = (options = {}) => run.start('reboot-hypervisor', { hypervisor: 'hv1', owners, ...options });

/** Returns the subjects of the owner's mails. */
async function passNight(options = {}): Promise<string[]> {
  await run.start('reboot-hypervisors', { hosts: ['hv1'], owners, ...options });
  const subjects = await run.readSubjects(OWNER);
  run.pass(DAY_MS);
  return subjects;
}

it.each([1, 2])(
  'unpauses and moves the server only after its notice, with %i drains at a time',
  async (hypervisors) => {
    expect([await passNight(), requests()]).toEqual([
      [expect.stringContaining('will be unpaused for a moment')],
      [],
    ]);

    await passNight({ parallel: { hypervisors } });

    expect([requests(), run.reboots, run.handback.size]).toEqual([
      ['unpause', 'pause', 'migrate'],
      ['hv1'],
      0,
    ]);
  },
);

it.each<[string, Partial<Server>]>([
  ['is locked', { locked: true }],
  ['has the drain policy never', NEVER],
  ['was paused by an administrator', { isPausedByOwner: undefined }],
  ['has no known owner', { userId: 'nobody' }],
])('leaves a server alone that %s', async (_, changes) => {
  change(changes);

  await passNight({ allow: { locked: true } });
  await passNight({ allow: { locked: true } });

  expect(run.cloud.calls).toEqual([]);
});

it.each<[string, () => unknown]>([
  ['its owner locks it', () => change({ locked: true })],
  ['the window closes', () => run.pass(0.3 * DAY_MS)],
  [
    'Nova would not allow the pause',
    () => (run.cloud.pause = () => Promise.reject(new PermanentError('403'))),
  ],
  [
    'the notice bounces',
    () =>
      run.control.setRow(
        { table: 'addresses', key: OWNER, value: { state: 'bounced', since: run.now.toISOString() } },
        KIM,
      ),
  ],
])('neither unpauses nor moves the server if %s at the last moment', async (_, act) => {
  await passNight();
  run.before(UNPAUSE, act);

  await reboot();

  expect(run.cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
});

it('does not take the notice of an unpause for that of a restart', async () => {
  await passNight();
  change({ status: 'ACTIVE', wasMovedWhilePaused: undefined, metadata: { 'nightshift:drain': 'stop' } });

  await reboot({ allow: { stop: true }, owners: { ...owners, noticeHours: 1 } });

  expect(requests()).toEqual([]);
});

it.each([
  ['before', 'freeze'],
  ['after', 'freeze'],
  ['before', 'cancel'],
] as const)(
  'pauses the server again if the daemon dies %s it journals the unpause, despite a %s',
  async (moment, command) => {
    await passNight();
    const unpause = run.cloud.unpause.bind(run.cloud);
    run.cloud.unpause = async (id) => {
      await unpause(id);
      await (command === 'freeze' ? run.control.setMode('halt', KIM) : run.control.cancel(run.id, KIM));
    };
    run.deathAt = ({ key, when }) => key === UNPAUSE && when === moment && requests().length > 0;

    await reboot();
    await eventually('the takeover', async () => (await run.work()).state !== 'running');

    expect([requests(), run.cloud.servers.get('nap')?.status]).toEqual([['unpause', 'pause'], 'PAUSED']);
  },
);
