/** What a run does when a freeze or a slow migration outlasts the maintenance window. */
// @module-tag slow
import { afterEach, describe, expect, it } from 'vitest';
import defragment from '../../../../jobs/defragment-hypervisors.ts';
import returnReserved from '../../../../jobs/return-reserved.ts';
import { type SiteWindow, WEEKDAYS } from '../../../../src/common/time/window.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import type { LoggedEvent } from '../../../../src/simulation/cloud/log.ts';
import { guestsOn, hv, once, openNight, type Wish } from '../../../support/play-night.ts';
import type { Rehearsal } from '../../../support/rehearsal.ts';

const HOUR = 3_600_000;
const NIGHTLY: SiteWindow = {
  name: 'nightly',
  times: { open: '22:00', startBy: '04:00', backBy: '05:00', days: WEEKDAYS, except: [] },
  zone: 'UTC',
};
const BACK_BY = Date.UTC(2026, 10, 25, 5);
const BY = { by: 'kim', why: 'Ceph is degraded' };

let rehearsal: Rehearsal;
afterEach(() => rehearsal.close());

/** Starts a run at 22:30. */
async function start(
  job: string,
  options: Json,
  { window = NIGHTLY, ...wish }: Wish & { window?: SiteWindow } = {},
) {
  rehearsal = await openNight({ ...wish, site: () => ({ window, operators: ['ops@example.org'] }) });
  const { simulator, engine, pass } = rehearsal;
  const { world } = simulator;
  const id = `${job}~20261124T223000Z`;
  await engine.create({ job, id, options, trigger: { kind: 'cli', by: 'kim' }, acting: true });
  return {
    id,
    world,
    passUntil: (at: number) => pass(at - world.now),
    async passUntilSeen(this: void, event: LoggedEvent['what']): Promise<void> {
      while (!world.log.some(({ what }) => what === event) && world.now < BACK_BY) await pass(500);
    },
    afterWindow: () => world.log.filter(({ at }) => at >= BACK_BY).map(({ what }) => what),
    overdueMails: async () =>
      (await rehearsal.mails()).flatMap(({ subject, text }) =>
        subject.includes('still disabled') ? [`${subject}\n\n${text}`] : [],
      ),
  };
}

describe('a freeze that is lifted on the next day', () => {
  it.each(['live', 'cold', 'stop'])(
    'does not migrate or stop a server with the preference %s if the window closed during a freeze',
    async (preference) => {
      const options = { hypervisor: 'hv01', allow: { cold: true, stop: true }, owners: false };
      const { id, world, passUntil, passUntilSeen, afterWindow } = await start('reboot-hypervisor', options, {
        prepare(w) {
          for (const guest of guestsOn(w, 'hv01')) guest.metadata['nightshift:drain'] = preference;
        },
      });
      // Once a server is off, a freeze ends the run instead of holding it.
      await passUntilSeen(preference === 'stop' ? 'cordoned' : 'migration began');
      await rehearsal.control.setMode('freeze', BY);
      await passUntil(BACK_BY + 7 * HOUR);

      await rehearsal.control.setMode('', BY);
      const run = await rehearsal.goOn(id);

      expect(afterWindow()).toEqual(['uncordoned']);
      expect(run.report?.headline).toMatch(
        /^hv01 was returned to service .*drain was stopped\. Outside the window nightly/,
      );
      expect(hv(world, 'hv01').disabled).toBe(false);
    },
  );

  it('does not start a defragmentation migration if the maintenance window closed during a freeze', async () => {
    const jobs = { 'defragment-hypervisors': defragment, 'return-reserved': returnReserved };
    const { id, world, passUntil, afterWindow } = await start('defragment-hypervisors', {}, { jobs });
    for (const name of ['hv01', 'hv02'])
      once(world, { what: 'cordoned', to: name }, () => void rehearsal.control.setMode('freeze', BY));
    await passUntil(BACK_BY + HOUR);

    await rehearsal.control.setMode('', BY);
    const run = await rehearsal.goOn(id);

    expect(afterWindow()).not.toContain('migration asked');
    expect(run.notes).toContainEqual(
      expect.objectContaining({
        verdict: 'stays',
        why: expect.stringContaining('outside the window') as string,
      }),
    );
  });
});

describe('a hypervisor that is still disabled when the window closes', () => {
  it('reports an overdue hypervisor once during a freeze, and returns it to service when the run is cancelled', async () => {
    const { id, world, passUntil, passUntilSeen, overdueMails } = await start('reboot-hypervisors', {});
    await passUntilSeen('migration began');
    await rehearsal.control.setMode('freeze', BY);

    await passUntil(BACK_BY - 1000);
    expect(await overdueMails()).toEqual([]);
    await passUntil(BACK_BY + 1000);
    expect(await overdueMails()).toMatchInlineSnapshot(`
      [
        "[nightshift] hv01 is still disabled after the maintenance window

      hv01 is still disabled after the maintenance window.

      The window "nightly" closed on Wed 25 Nov 2026 05:00 UTC. The run will not start another migration or stop a server outside the window.

      Needs attention
        The run is waiting for the end of the freeze. It was set by kim: Ceph is degraded. If hv01 has not been updated or rebooted yet, cancelling the run returns it to service, even during a freeze.
          Cancel the run:  nightshift cancel reboot-hypervisors~20261124T223000Z~hv01

      See the details:  nightshift show reboot-hypervisors~20261124T223000Z~hv01
      ",
      ]
    `);

    await passUntil(BACK_BY + 3 * HOUR);
    await rehearsal.control.cancel(`${id}~hv01`, BY);
    await rehearsal.pass(60_000);
    expect(hv(world, 'hv01').disabled).toBe(false);
    expect(await overdueMails()).toHaveLength(1);
  });

  it('reports an overdue hypervisor while a migration is still running, and returns it to service afterwards', async () => {
    const options = { hypervisor: 'hv01', pollMs: 60_000 };
    const { id, passUntil, afterWindow, overdueMails } = await start('reboot-hypervisor', options, {
      rules: [{ what: 'slow', seconds: 3.5 * 3600 }],
    });

    await passUntil(BACK_BY + 120_000);
    expect(await overdueMails()).toEqual([expect.stringContaining('The run is still working on hv01.')]);
    expect((await overdueMails())[0]).not.toMatch(/cancel/i);

    await rehearsal.goOn(id);
    expect(afterWindow()).toEqual(['moved', 'migration ended', 'uncordoned']);
  });
});

it('a failed hypervisor is not reported as overdue to the operator who resumes it the next day', {
  tags: 'quick',
}, async () => {
  const options = { hypervisor: 'hv01', pollMs: 60_000 };
  const { id, world, passUntil, overdueMails } = await start('reboot-hypervisor', options, {
    rules: [{ what: 'never back' }],
  });
  await passUntil(BACK_BY + 7 * HOUR);
  const repaired = hv(world, 'hv01');
  repaired.rebootFault = undefined;
  world.plan(60_000, 'host boot', repaired.host);

  await rehearsal.control.resume(id, BY);

  expect(await rehearsal.goOn(id)).toMatchObject({ state: 'succeeded' });
  expect(await overdueMails()).toEqual([]);
});

it('a hypervisor that is back in service is not reported as overdue, even if its run outlasts the window', async () => {
  const window = { ...NIGHTLY, times: { ...NIGHTLY.times, startBy: '22:40', backBy: '22:45' } };
  const options = { hypervisor: 'hv01', backWithinMinutes: 5, soakMinutes: 20 };
  const { id, overdueMails, world } = await start('reboot-hypervisor', options, { window });

  await rehearsal.goOn(id);

  expect(world.now).toBeGreaterThan(Date.UTC(2026, 10, 24, 22, 45));
  expect(await overdueMails()).toEqual([]);
});
