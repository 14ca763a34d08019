/** Campaigns on a full cloud: they use the room that their own reboots make, and move other servers where they may. */
// @module-tag slow
import { beforeEach, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { needsReboot, server, size } from '../../../support/builders.ts';
import { KIM, StagedRun, verdictOf } from '../support/staged-run.ts';
import { answerGuests, type Change, GIVEN_BACK } from '../support/world-changes.ts';

let run: StagedRun;
beforeEach(() => {
  run = new StagedRun();
});

/** For each hypervisor of 128 GiB, the GiB of its servers by name. */
function fill(load: Record<string, Record<string, number>>): void {
  for (const [host, guests] of Object.entries(load))
    for (const [name, gib] of Object.entries(guests)) run.cloud.add(server(name, host, { size: size(gib) }));
}

function remove(id: string): void {
  run.cloud.servers.delete(id);
  run.cloud.allocations.delete(id);
}

function roomSection({ report }: RunRecord) {
  return report?.sections?.find(({ key }) => key === 'room')?.items;
}

describe.each([1, 2])('with %i drains at a time', (hypervisors) => {
  const parallel = { hypervisors, perZone: hypervisors };

  it('reboots a hypervisor in the same night in which another reboot has made room for it', async () => {
    fill({ hv1: { a: 32, b: 32, c: 32 }, hv2: { big: 80 }, hv3: { d: 64 } });

    await run.start('reboot-hypervisors', { hosts: ['hv1', 'hv2'], parallel });

    expect([run.reboots, run.cloud.violations]).toEqual([['hv1', 'hv2'], []]);
  });

  it('goes on for as long as its reboots leave another hypervisor free to go, whatever was in the way', async () => {
    run.cloud.add(server('a', 'hv2', { locked: true }));
    run.cloud.add(server('b', 'hv3', { locked: true }));
    run.onCall = (call) => {
      if (call === 'reboot hv1') remove('a');
      if (call === 'reboot hv2') remove('b');
    };

    const { report } = await run.start('reboot-hypervisors', { parallel, rings: [] });

    expect(report?.headline).toBe('3 hypervisors needed a reboot. 3 were rebooted.');
  });

  it('gives a hypervisor that had no room at its turn another turn after the next reboot', async () => {
    // Only an empty hypervisor can take the server of hv2, and the first drain fails.
    fill({ hv1: { a: 40 }, hv2: { big: 92 }, hv3: { b: 28, c: 28, d: 28, e: 4 } });
    run.cloud.faults.set('a', 'rolled back');
    run.onCall = (call) => call === 'uncordon hv1' && run.cloud.faults.clear();

    const { report } = await run.start('reboot-hypervisors', { parallel, rings: [] });

    expect(run.reboots.toSorted()).toEqual(['hv1', 'hv2', 'hv3']);
    expect(report?.headline).toBe('3 hypervisors needed a reboot. 3 were rebooted.');
  });

  it('asks again at the end about a hypervisor for which the plan saw no room', async () => {
    fill({ hv1: { a: 16 }, hv2: { big: 120 }, hv3: { b: 100 } });
    run.cloud.add(server('parked', 'hv1', { size: size(64), status: 'SHUTOFF' }));
    run.onCall = (call) => call === 'reboot hv1' && remove('parked');

    const { report } = await run.start('reboot-hypervisors', { hosts: ['hv1', 'hv2'], parallel });

    expect(run.reboots).toEqual(['hv1', 'hv2']);
    expect(report?.headline).toBe('2 hypervisors needed a reboot. 2 were rebooted.');
  });

  it('does not exceed its limit for a hypervisor that gets room', async () => {
    fill({ hv1: { a: 16 }, hv2: { big: 120 }, hv3: { b: 100 } });
    run.cloud.add(server('parked', 'hv1', { size: size(64), status: 'SHUTOFF' }));
    run.onCall = (call) => call === 'reboot hv1' && remove('parked');

    await run.start('reboot-hypervisors', { hosts: ['hv1', 'hv2'], parallel, limit: 1 });

    expect(run.reboots).toEqual(['hv1']);
  });

  it('moves another server first, gives the gap to the server that needs it, and reports that', async () => {
    fill({ hv1: { small: 8, big: 64 }, hv2: { x: 40, large: 56 }, hv3: { y: 80 } });

    const ended = await run.start('reboot-hypervisors', { hosts: ['hv1'], makeRoom: 1, parallel });

    expect(run.cloud.calls.slice(0, 3)).toEqual(['cordon hv1', 'migrate x to hv3', 'migrate big to hv2']);
    expect([run.reboots, run.cloud.violations]).toEqual([['hv1'], []]);
    expect(roomSection(ended)).toMatchObject([
      { subject: 'hv1', code: 'made-room', facts: { servers: ['x'] } },
    ]);
  });
});

describe('making room', () => {
  const migrations = () => run.cloud.calls.filter((call) => call.startsWith('migrate'));
  const start = (makeRoom = 1) => run.start('reboot-hypervisor', { hypervisor: 'hv1', makeRoom });
  const claimOn =
    (key: string): Change =>
    ({ control, now }) => {
      const value = { by: 'ali', reason: 'disks', since: now.toISOString(), until: '2026-11-26T00:00:00Z' };
      return control.setRow({ table: 'claims', key, value }, KIM);
    };

  beforeEach(() => fill({ hv1: { big: 64 }, hv2: { x: 40, z: 44 }, hv3: { y: 80 } }));

  it('touches nothing by default', async () => {
    const ended = await run.start('reboot-hypervisors', { hosts: ['hv1'] });

    expect([verdictOf(ended), run.cloud.calls]).toEqual(['held', []]);
  });

  it.each<[string, Change]>([
    ['its owner has locked the first', ({ cloud }) => (cloud.servers.get('x')!.locked = true)],
    [
      'its owner has forbidden to move the first',
      ({ cloud }) => (cloud.servers.get('x')!.metadata = { 'nightshift:drain': 'never' }),
    ],
  ])('takes another server if %s since the plan', async (_, change) => {
    run.before('ready to migrate x off hv2, room 1', change);

    await start();

    expect([migrations(), run.reboots]).toEqual([['migrate z to hv3', 'migrate big to hv2'], ['hv1']]);
  });

  it('takes another server if the migration of the first fails', async () => {
    run.cloud.faults.set('x', 'rolled back');

    await start();

    expect(migrations()).toEqual(['migrate x to hv3', 'migrate z to hv3', 'migrate big to hv2']);
  });

  it.each<[string, string, Change]>([
    ['somebody claims the source', 'ready to migrate x off hv2, room 1', claimOn('hv2')],
    ['somebody claims the target', 'ready to migrate x off hv2, room 1', claimOn('hv3')],
    [
      'somebody disables the source',
      'ready to migrate x off hv2, room 1',
      ({ cloud }) => (cloud.hosts.get('hv2')!.disabled = 'ask Kim'),
    ],
    ['the window closes', 'migrate x off hv2, room 1', (staged) => staged.passUntil('04:59')],
    [
      'a guest that Nova does not know appears',
      'room for hv1, round 1',
      (staged) => answerGuests(staged, 'domains_exit=0\ndomain:a\nprocesses=2\n'),
    ],
  ])('moves nothing if %s in the meantime', async (_, step, change) => {
    run.before(step, change);

    expect([verdictOf(await start()), run.cloud.calls]).toEqual(['given back', GIVEN_BACK]);
  });

  it('keeps to the limit if a new server takes the gap', async () => {
    // Moving the new server to hv3 would open the gap again.
    run.before('ready to migrate big off hv1, room 1', () => {
      fill({ hv2: { new: 24 } });
      remove('x');
    });

    const ended = await start();

    expect([verdictOf(ended), migrations()]).toEqual([
      'given back',
      ['migrate x to hv3', 'migrate big to hv2'],
    ]);
  });

  it('stops all campaigns if the other server is lost', async () => {
    run.cloud.faults.set('x', 'left in ERROR');

    const ended = await start();

    expect([verdictOf(ended), run.reboots]).toEqual(['needs you', []]);
    expect([...(await run.control.rows('breakers')).values()]).toMatchObject([{ state: 'open' }]);
  });
});

it('names the targets if the scheduler could give the only large gap to a small server', async () => {
  fill({ hv1: { small: 16, big: 64 }, hv2: { x: 64 }, hv3: { y: 100 } });

  await run.start('reboot-hypervisor', { hypervisor: 'hv1' });

  expect(run.cloud.calls.slice(1, 4)).toEqual(['migrate small to hv3', 'migrate big to hv2', 'reboot hv1']);
});

it('with the option hosts, prefers a target that needs no reboot although it is not in the list', async () => {
  fill({ hv1: { a: 8 }, hv2: { b: 8 } });
  run.cloud.hosts.get('hv3')!.kernel = '6.1.0-28';
  run.before('needs', async ({ control, now }) => {
    const answer = { ...needsReboot(), at: now.toISOString() };
    const value = { at: answer.at, up: true, aggregates: [], servers: 1, answer };
    await control.setRow({ table: 'hypervisors', key: 'hv2', value }, KIM);
  });

  await run.start('reboot-hypervisors', { hosts: ['hv1'] });

  expect(run.cloud.calls).toContain('migrate a to hv3');
});
