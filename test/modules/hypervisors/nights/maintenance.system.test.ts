/** Maintenance on demand, requested reboots and approvals, in virtual time. */

import { describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import { CANCEL_RUN } from '../../../../src/core/actions/run-control.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { STOP_CAMPAIGN } from '../../../../src/modules/hypervisors/actions/campaigns.ts';
import { claim } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { undrain } from '../../../../src/modules/hypervisors/actions/maintenance.ts';
import { ALL_REBOOTS } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { OWNER_NOTICES } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { REBOOT_REQUESTS } from '../../../../src/modules/hypervisors/tables/reboot-requests.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { FakeAlertmanager, FakeSite } from '../../../support/fake-site.ts';
import { listMaintenances } from '../../../support/list-maintenances.ts';
import { openScene } from '../../../support/on-demand.ts';
import { guestsOn, hv, setRunning, takeOut, type Wish } from '../../../support/play-night.ts';

const QUICK = { pollMs: 20_000, waitPollSeconds: 3600, backWithinMinutes: 5 };
const UNANNOUNCED_STOPS = { allow: { stop: true }, owners: false };
const LEE = { by: 'lee', why: 'as agreed' };

/** `rules`: the configured options of campaigns. */
async function open({ rules = {}, ...wish }: Omit<Wish, 'rules'> & { rules?: object } = {}) {
  const scene = await openScene({
    ...wish,
    site: (host) => ({ optionsOf: () => ({ ...QUICK, limit: 2, ...rules }), ...wish.site?.(host) }),
  });
  return {
    ...scene,
    hv01: hv(scene.world, 'hv01'),
    drain: (options: Record<string, Json | undefined> = {}, acting = true) =>
      scene.start(
        'drain-hypervisor',
        { hypervisor: 'hv01', reason: 'disk swap', until: 'Wed 02:00', ...options },
        acting,
      ),
    async undrain(this: void, request: { at?: string; acceptChanges?: boolean } = {}) {
      await undrain(
        'hv01',
        { ...request, why: 'done' },
        { ...scene, by: 'lee', now: new Date(scene.world.now), zone: 'UTC' },
      );
      await scene.wait(10);
    },
    subjects: async () => (await scene.mails()).map(({ subject }) => subject.replace('[nightshift] ', '')),
  };
}

describe('a drain for maintenance', () => {
  it('empties the hypervisor, reminds operators, and enables it when the maintenance ends', async () => {
    const { drain, world, hv01, wait, show, subjects, all, engine, handback } = await open();
    const guests = guestsOn(world, 'hv01').length;

    const run = await drain();
    expect(guestsOn(world, 'hv01')).toEqual([]);
    expect(hv01.disabledReason).toBe(`nightshift ${run}: maintenance: disk swap`);
    expect((await show(run)).progress).toEqual({ done: guests, total: guests, unit: 'servers moved' });
    await wait(119);
    expect(await subjects()).toHaveLength(1);
    await wait(60);
    expect(await subjects()).toHaveLength(2);
    expect(hv01.disabled).toBe(true);
    await wait(3);

    expect(hv01.disabled).toBe(false);
    expect(await subjects()).toEqual([
      'hv01 is drained until Wed 25 Nov 2026 02:00 UTC',
      'Reminder: hv01 will be enabled on Wed 25 Nov 2026 02:00 UTC',
      'The maintenance of hv01 is over',
    ]);
    expect([all('went down'), await listMaintenances(engine), [...handback]]).toEqual([[], [], []]);
  });

  it.for<[string, (world: World) => void, Partial<Clients>?]>([
    ['by somebody else', (world) => takeOut(world, 'hv01')],
    ['is locked', (world) => void (guestsOn(world, 'hv01')[0].locked = true)],
    ['vTPM', (world) => void Object.assign(guestsOn(world, 'hv01')[0], { flavor: 't1.vtpm' })],
    ['--stop-servers', (world) => void (guestsOn(world, 'hv01')[0].metadata['nightshift:drain'] = 'stop')],
    ['armed', () => {}, { armed: { aggregates: ['elsewhere'] } }],
  ])(
    'refuses a drain without changing anything, and gives a reason that contains "%s"',
    async ([why, prepare, site = {}]) => {
      const { drain, show, world } = await open({
        prepare,
        rules: { allow: { stop: true } },
        site: () => site,
      });

      expect((await show(await drain({}, false))).report?.headline).toContain(why);
      expect(await show(await drain())).toMatchObject({
        state: 'failed',
        error: expect.stringContaining(why),
      });
      expect(world.log).toEqual([]);
    },
  );

  it.each(['budget', 'breaker'])(
    "applies the campaign's %s to a maintenance drain unless it is overridden",
    async (limit) => {
      const budgets = [{ per: 'zone', atMost: limit === 'budget' ? 0 : 1 }];
      const { drain, show, control } = await open({ rules: { budgets } });
      const value = {
        state: 'open',
        since: Date.parse('2026-11-24T20:00:00Z'),
        why: 'a server was lost',
      } as const;
      if (limit === 'breaker') await control.setRow({ table: BREAKERS, key: ALL_REBOOTS, value }, LEE);

      expect((await show(await drain())).error).toMatch(
        RegExp(`${limit === 'budget' ? 'The budget' : 'has been stopped'}.*--ignore-limits`),
      );
      expect((await show(await drain({ ignoreLimits: true }))).state).toBe('succeeded');
    },
  );

  it("applies the campaign's maintenance window to a maintenance drain unless it is overridden", async () => {
    const times = { open: '06:00', startBy: '08:00', backBy: '09:00', days: ['wed'], except: [] } as const;
    const window = { name: 'mornings', times, zone: 'UTC' };
    const { drain, show } = await open({ site: () => ({ scheduleOf: () => ({ armed: true, window }) }) });

    expect((await show(await drain())).error).toMatch(/mornings.*--outside-window/);
    expect((await show(await drain({ outsideWindow: true }))).state).toBe('succeeded');
  });

  it('notifies owners that a server will be stopped only if the operator has allowed the stop', async () => {
    const { drain, show, world, control } = await open({
      rules: { allow: { stop: true }, owners: { noticeHours: 24 } },
    });
    guestsOn(world, 'hv01')[0].metadata['nightshift:drain'] = 'stop';

    const { error } = await show(await drain());
    expect((await control.rows(OWNER_NOTICES)).size).toBe(0);
    expect(error).toContain('--stop-servers');
    await drain({ stopServers: true });
    expect((await control.rows(OWNER_NOTICES)).size).toBe(1);
  });

  it("a maintenance drain respects other people's claims on the hypervisor, but is not blocked by the requester's own claim", async () => {
    const { drain, show, control, world } = await open();
    const claimBy = (by: string) =>
      claim(
        control,
        { hypervisor: 'hv01', by, reason: 'tests', until: new Date('2027') },
        new Date(world.now),
      );

    await claimBy('lee');
    expect((await show(await drain())).error).toContain('Claimed by lee');
    await claimBy('kim');
    expect((await show(await drain())).state).toBe('succeeded');
  });

  it('when a maintenance is extended, its alert silences and flags stay in place and campaigns still skip the hypervisor', async () => {
    const [ceph, alertmanager] = [new FakeSite(), new FakeAlertmanager()];
    const flag = (verb: string) => ['flag', verb, 'noout'];
    const holdOff = [{ name: 'noout', on: 'ceph', before: flag('set'), after: flag('unset') }];
    const { drain, undrain, wait, play, hv01 } = await open({
      hypervisors: 5,
      needs: ['hv01', 'hv02'],
      rules: { holdOff, silences: [{ matchers: { host: '{{ hypervisor }}' } }] },
      site: (host) => ({ alertmanager, host: (name) => (name === 'ceph' ? ceph : host(name)) }),
    });
    await drain();

    await undrain({ at: 'Thu 12:00' });
    await wait(16 * 60);
    const { report } = await play('reboot-hypervisors', { ...QUICK, holdOff });

    expect(report?.headline).toBe('2 hypervisors needed a reboot. 1 was rebooted and 1 is in maintenance.');
    expect(report?.lines?.join()).toContain('kim has put it into maintenance: "disk swap"');
    expect([...ceph.flags]).toEqual(['noout']);
    expect(alertmanager.silences).toMatchObject([
      { until: new Date('2026-11-26T12:15Z'), ended: false },
      { matchers: { host: 'hv02' }, ended: true },
    ]);
    await undrain();
    expect([hv01.disabled, ceph.flags.size, alertmanager.silences[0]?.ended]).toEqual([false, 0, true]);
  });

  it('keeps the hypervisor disabled after maintenance while devices are missing, until an operator accepts the change', async () => {
    const { drain, undrain, hv01, subjects, engine } = await open();
    await drain();
    hv01.boot = { ...hv01.boot, id: 'another', fault: 'no devices' };

    await undrain();
    expect(await listMaintenances(engine)).toMatchObject([{ state: 'needs you', until: null }]);
    expect((await subjects()).at(-1)).toBe('hv01 needs attention and stays disabled');
    expect(hv01.disabled).toBe(true);

    await undrain({ acceptChanges: true });
    expect(hv01.disabled).toBe(false);
  });

  it.each(['no libvirt', 'no KVM'] as const)(
    'keeps a hypervisor with %s disabled after maintenance, even if changes are accepted',
    async (fault) => {
      const { drain, undrain, hv01, engine } = await open();
      await drain();
      hv01.boot = { ...hv01.boot, fault };

      await undrain({ acceptChanges: true });

      expect(await listMaintenances(engine)).toMatchObject([
        { state: 'needs you', problem: expect.stringContaining(fault.slice('no '.length)) },
      ]);
      expect(hv01.disabled).toBe(true);
    },
  );

  it('keeps the hypervisor disabled past the end time if a maintenance command fails, and runs no further commands', async () => {
    const { drain, undrain, wait, hv01, show, all } = await open();

    const run = await drain({ commands: [{ run: ['false'] }, { run: ['systemctl', 'reboot'] }] });
    await wait(240);
    expect(hv01.disabled).toBe(true);
    await undrain();

    expect([hv01.disabled, all('reboot asked')]).toEqual([false, []]);
    expect(await show(run)).toMatchObject({
      state: 'failed',
      error: expect.stringContaining('`false` on hv01 failed (exit 1). There was no output'),
    });
  });

  it.each([
    ['on', false],
    ['off', true],
  ] as const)(
    'checks the host when the maintenance is cancelled (power: %s, stays disabled: %s)',
    async (power, disabled) => {
      const scene = await open();
      const { drain, wait, hv01, engine, world } = scene;
      const run = await drain();
      hv01.power = power;

      const context = { ...scene, by: 'lee', now: new Date(world.now), zone: 'UTC' };
      await CANCEL_RUN.run({ id: run, now: false, force: false, why: 'done' }, context as never);
      await wait(10);

      const states = (await listMaintenances(engine)).map(({ state }) => state);
      expect([hv01.disabled, states]).toEqual([disabled, disabled ? ['needs you'] : []]);
    },
  );

  it('ends the maintenance but leaves the hypervisor disabled if somebody else has taken it over', async () => {
    const { drain, wait, mails, world, hv01, engine } = await open();
    await drain();

    takeOut(world, 'hv01');
    await wait(20);

    expect((await mails()).at(-1)?.text).toContain('disabled by somebody else');
    expect([hv01.disabled, await listMaintenances(engine)]).toEqual([true, []]);
  });

  it('starts no stopped server while somebody else keeps the hypervisor disabled', async () => {
    const { drain, mails, world, hv01, wait } = await open({ rules: UNANNOUNCED_STOPS });
    const [server] = guestsOn(world, 'hv01');
    server.metadata['nightshift:drain'] = 'stop';
    await drain({ stopServers: true });

    takeOut(world, 'hv01');
    await wait(240);
    expect((await mails()).at(-1)?.text).toContain('Once hv01 is enabled');
    expect(server.vmState).toBe('stopped');

    Object.assign(hv01, { disabled: false, disabledReason: null });
    await wait(20);
    expect(server.vmState).toBe('active');
  });

  it('skips the canary server if somebody has already enabled the hypervisor, so that a failed canary cannot disable it again', async () => {
    const canary = { flavor: 'unknown', image: 'unknown' };
    const { drain, wait, hv01, engine } = await open({ rules: { canary } });
    await drain();

    Object.assign(hv01, { disabled: false, disabledReason: null });

    await wait(20);

    expect([await listMaintenances(engine), hv01.disabled]).toEqual([[], false]);
  });

  it('warns once if an owner starts a server during the maintenance, and still ends on time', async () => {
    const { drain, world, hv01, wait, subjects, engine } = await open();
    const [server] = guestsOn(world, 'hv01');
    setRunning(server, false);
    await drain();

    setRunning(server, true);
    await wait(60);
    expect(await listMaintenances(engine)).toMatchObject([
      { state: 'needs you', problem: expect.stringContaining(`has started ${server.name}`) },
    ]);
    await wait(125);

    expect((await subjects()).filter((subject) => subject.includes('needs attention'))).toHaveLength(1);
    expect(hv01.disabled).toBe(false);
  });

  it('returns the hypervisor to service without running the commands if the end time passes during the drain', async () => {
    const { drain, hv01, show, world, control, wait, all } = await open({
      rules: { migrateAtLeastSeconds: 7200 },
    });
    for (const { id } of guestsOn(world, 'hv01')) world.state.faults.migrations[id] = 1900;
    const run = await drain({ commands: [{ run: ['systemctl', 'reboot'] }] });
    await control.setMode('freeze', LEE);
    await wait(240);
    await control.setMode('', LEE);
    await wait(90);

    expect((await show(run)).error).toMatch(
      /^hv01 was not drained\. .*was scheduled to end on Wed 25 Nov 2026 02:00/,
    );
    expect([hv01.disabled, all('reboot asked')]).toEqual([false, []]);
  });

  it('the forecast of a campaign treats a hypervisor in maintenance as delayed rather than blocked', async () => {
    const { drain, start, show } = await open();
    await drain({ until: 'Thu 12:00' });

    const { report } = await show(await start('reboot-hypervisors', { by: '8d' }, false));

    expect(report?.lines?.join()).toContain('should be met. 1 hypervisor should be done by Thu 26 Nov');
  });

  it('the undrain command cancels a drain that has not yet moved all servers', async () => {
    const { drain, undrain, hv01, show, world, control, wait } = await open({
      servers: 8,
      rules: { migrateAtLeastSeconds: 7200 },
    });
    for (const { id } of guestsOn(world, 'hv01')) world.state.faults.migrations[id] = 1900;
    const run = await drain();
    await control.setMode('freeze', LEE);
    await wait(5);

    await expect(undrain({ at: '3d' })).rejects.toThrow('current state (draining)');
    await undrain();

    expect([hv01.disabled, (await show(run)).state]).toEqual([false, 'cancelled']);
  });

  it('starts stopped servers again when the maintenance ends', async () => {
    const { drain, undrain, world } = await open({ rules: UNANNOUNCED_STOPS });
    const [server] = guestsOn(world, 'hv01');
    server.metadata['nightshift:drain'] = 'stop';

    await drain({ stopServers: true });
    expect(server.vmState).toBe('stopped');
    await undrain();
    expect(server.vmState).toBe('active');
  });
});

describe('a campaign', () => {
  it('reboots a hypervisor only once, whether the reason is a request, its uptime or new firmware', async () => {
    const { world, control, play, all } = await open({ needs: [], hypervisors: 4, servers: 0 });
    for (const one of Object.values(world.state.hypervisors))
      one.boot = { ...one.boot, at: world.now - (one.name === 'hv02' ? 181 : 179) * 86_400_000 };
    const value = {
      by: 'lee',
      reason: 'stuck mount',
      firmware: false,
      since: world.now,
    };
    await control.setRow({ table: REBOOT_REQUESTS, key: 'hv01', value }, LEE);
    const firmwareProbe = `[ "$(cat /proc/sys/kernel/random/boot_id)" != ${hv(world, 'hv03').boot.id} ]`;
    const options = { ...QUICK, maxUptimeDays: 180, firmwareProbe };

    await play('reboot-hypervisors', options);
    await play('reboot-hypervisors', options);

    expect(all('booted')).toEqual(['hv01', 'hv02', 'hv03']);
    expect((await control.rows(REBOOT_REQUESTS)).size).toBe(0);
  });

  it.each([1, 2])(
    'asks for approval before each hypervisor (%i at a time), and handles yes, no and no answer',
    async (hypervisors) => {
      const { start, show, control, wait, goOn, all, world } = await open({
        needs: ['hv01', 'hv02', 'hv03'],
      });
      const run = await start('reboot-hypervisors', {
        ...QUICK,
        approveEach: true,
        parallel: { hypervisors },
      });
      async function answer(answer: 'yes' | 'no') {
        const question = (await show(run)).questions![0]!;
        await control.approve(run, { key: question.key, answer, ...LEE });
        await wait(20);
        return question;
      }
      expect(world.log).toEqual([]);

      const [approved, declined] = [await answer('yes'), await answer('no')];
      const { report } = await goOn(run);

      expect(all('booted')).toEqual([approved.key]);
      expect(declined.about.join()).toContain(guestsOn(world, declined.key)[0].name);
      expect(report?.headline).toBe('3 hypervisors needed a reboot. 1 was rebooted and 2 were postponed.');
      expect(report?.lines?.join()).toMatch(/Declined by lee: "as agreed".*Nobody approved hv0\d within/);
    },
  );

  it('ends a campaign immediately if it is stopped while waiting for an approval', async () => {
    const scene = await open();
    const run = await scene.start('reboot-hypervisors', { ...QUICK, approveEach: true });

    const context = { ...scene, by: 'lee', now: new Date(scene.world.now) };
    await STOP_CAMPAIGN.run({ id: run, why: 'Ceph is degraded' }, context as never);
    await scene.wait(2);

    const { state, report } = await scene.show(run);
    expect(state).toBe('succeeded');
    expect(report?.lines?.join()).toContain('the campaign was stopped (Ceph is degraded)');
  });

  it('a parallel campaign does not choose migration targets in advance while a maintenance drain is waiting to start', async () => {
    const gate = { commands: [{ name: 'ceph', on: 'hv05', run: ['false'] }], patienceMinutes: 600 };
    const { drain, start, show, engine } = await open({
      hypervisors: 5,
      needs: ['hv02', 'hv03'],
      rules: { gate },
    });
    await drain();
    expect(await listMaintenances(engine)).toMatchObject([{ state: 'draining' }]);

    // The drain keeps the rules with which it began.
    gate.commands = [];
    const run = await start('reboot-hypervisors', { ...QUICK, parallel: { hypervisors: 2 } });

    const children = await Promise.all((await show(run)).children.map(({ id }) => show(id)));
    expect(children.map(({ options }) => 'assigned' in (options as object))).toEqual([false, false]);
  });

  it('requires approval before it disables a hypervisor to wait for its servers', async () => {
    const { play, world } = await open();
    Object.assign(guestsOn(world, 'hv01')[0], { flavor: 't1.vtpm' });

    const { report, children } = await play('reboot-hypervisors', { approveEach: true });

    expect([report?.headline, children]).toEqual(['1 hypervisor needed a reboot. 1 is blocked.', []]);
  });
});
