/** Resets of hung hypervisors, and servers that are lost while they migrate, in virtual time. */
// @module-tag slow

import { describe, expect, it } from 'vitest';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { claim } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { type Bmc, UUID_PROBE } from '../../../../src/modules/hypervisors/machine/bmc/bmc.ts';
import { ALL_REBOOTS } from '../../../../src/modules/hypervisors/names/breakers.ts';
import { hostEventTable } from '../../../../src/modules/hypervisors/tables/host-events.ts';
import { MAINTENANCES } from '../../../../src/modules/hypervisors/tables/maintenances.ts';
import { startAgent } from '../../../../src/simulation/cloud/power.ts';
import type { SimulatedServer } from '../../../../src/simulation/cloud/state.ts';
import { maintenanceRow } from '../../../support/maintenance-row.ts';
import { openScene } from '../../../support/on-demand.ts';
import { guestsOn, hv, setRunning, takeOut } from '../../../support/play-night.ts';

const UUID = '4c4c4544-0042-3510-8052-b4c04f4d4d32';
const LEE = { by: 'lee', why: 'checked' };

describe('a hypervisor that hangs during its reboot', () => {
  /** Half an hour into the reboot, ten minutes before it counts as hung. */
  async function hang(options: object = {}, uuidProbe = ['echo', UUID]) {
    const machine = { uuid: UUID, boots: true, resets: 0, address: '' };
    const bmc: Bmc = {
      status: async () => ({ power: 'on', uuid: machine.uuid }),
      async reset() {
        machine.resets += 1;
        if (machine.boots) scene.world.plan(60_000, 'host boot', 'hv01');
      },
    };
    const withUuid = (host: Host): Host => ({
      run: (argv, how) => host.run(argv[2] === UUID_PROBE ? uuidProbe : argv, how),
    });
    const scene = await openScene({
      servers: 0,
      site: (host) => ({
        bmc: (name) => ({ ...bmc, address: machine.address || name }),
        host: (name) => withUuid(host(name)),
      }),
    });
    scene.world.state.faults.reboots.hv01 = 'never back';
    const run = await scene.start('reboot-hypervisor', {
      hypervisor: 'hv01',
      resetIfHung: true,
      backWithinMinutes: 40,
      pollMs: 60_000,
      ...options,
    });
    return { ...scene, machine, run, hv01: hv(scene.world, 'hv01') };
  }

  it('resets, checks and enables a hung hypervisor, but not during a freeze', { tags: 'quick' }, async () => {
    const { goOn, run, machine, hv01, control, wait } = await hang();
    await control.setMode('freeze', LEE);
    await wait(30);
    expect(machine.resets).toBe(0);

    await control.setMode('', LEE);

    expect((await goOn(run)).report?.headline).toMatch(
      /in service.*6.1.0-28.* after a reset through its BMC/,
    );
    expect([machine.resets, hv01.disabled]).toEqual([1, false]);
    const events = await control.rows(hostEventTable('hv01'));
    expect([...events.values()].filter(({ code }) => code === 'reset')).toHaveLength(1);
  });

  it('resets a hung hypervisor only once, even if its run is resumed', async () => {
    const { goOn, run, machine, hv01, control, wait } = await hang();
    machine.boots = false;

    expect((await goOn(run)).report?.headline).toContain('The host hung and was reset');
    await control.resume(run, LEE);
    await wait(90);

    expect([machine.resets, hv01.disabled]).toEqual([1, true]);
  });

  it.for<[string, (scene: Awaited<ReturnType<typeof hang>>) => unknown]>([
    ['controls the machine', ({ machine }) => (machine.uuid = UUID.replace('32', '33'))],
    [
      'same address as the BMC of hv02',
      ({ machine }) => Object.assign(machine, { uuid: '', address: 'node-1' }),
    ],
    ['Disabled by somebody else', ({ world }) => takeOut(world, 'hv01')],
    [
      'Placement holds',
      ({ world }) => world.book('stray', { host: 'hv01', vcpus: 1, ramMb: 512, diskGb: 1 }),
    ],
    [
      'Claimed by lee',
      ({ control }) =>
        claim(
          control,
          { hypervisor: 'hv01', by: 'lee', reason: 'crash dump', until: new Date('2027') },
          new Date(0),
        ),
    ],
    [
      'closed for the outage of rack-a',
      ({ control }) => {
        const times = { from: 4e12, closeAt: 0, lastCallAt: 4e12, noticeBy: 4e12, stopAt: 4e12 };
        const outage = {
          ...times,
          stopServers: true,
          ignoreLimits: false,
          outsideWindow: false,
          commands: [],
        };
        const value = maintenanceRow('hv01', { stage: 'draining' }, { name: 'rack-a', outage });
        return control.setRow({ table: MAINTENANCES, key: value.run, value }, LEE);
      },
    ],
    [
      'Its compute service is up',
      ({ world, hv01 }) => {
        hv01.power = 'on';
        startAgent(world, hv01);
        hv01.power = 'off';
      },
    ],
    ['host is not responding', ({ control, run }) => control.cancel(run, LEE)],
  ])(
    'refuses to reset a hung hypervisor, and gives a reason that contains "%s"',
    async ([why, interfere]) => {
      const scene = await hang();

      await interfere(scene);

      expect((await scene.goOn(scene.run)).error).toContain(why);
      expect([scene.machine.resets, scene.hv01.disabled]).toEqual([0, true]);
    },
  );

  it('does not reset a hypervisor if its BMC reports a system UUID but the host itself reported none to compare it with', async () => {
    const { goOn, run, machine } = await hang({}, ['false']);

    expect((await goOn(run)).error).toContain('the UUID of hv01 could not be read');
    expect(machine.resets).toBe(0);
  });

  it('refuses a manual reset if the run failed before the reboot', async () => {
    const { start, show, machine, world, wait } = await hang({ update: 'false' });
    world.plan(0, 'host stop', 'hv01');
    hv(world, 'hv01').rebootFault = 'never back';
    await wait(5);

    const { error } = await show(await start('reset-hypervisor', { hypervisor: 'hv01' }));

    expect(machine.resets).toBe(0);
    expect(error).toContain('may not have been empty');
  });

  it('does not reset a hypervisor automatically if it may be installing firmware', async () => {
    const { goOn, run, machine, hv01, start, show, control, wait } = await hang({ firmwareProbe: 'false' });
    const reset = async (hypervisor: string, acting = true) =>
      show(await start('reset-hypervisor', { hypervisor }, acting));

    expect((await reset('hv01')).error).toContain('has not finished');
    expect((await goOn(run)).error).toContain('may still be installing firmware');
    expect((await reset('hv02')).error).toContain('hv02 is enabled');
    expect((await reset('hv01', false)).report?.headline).toContain('would be reset');
    expect(machine.resets).toBe(0);

    expect((await reset('hv01')).report?.lines?.at(-1)).toContain('nightshift resume hv01');
    await control.resume(run, LEE);
    await wait(10);
    expect([machine.resets, hv01.disabled]).toEqual([1, false]);
  });
});

it.each([
  ['is empty', false, /^hv01 is back in service/],
  ['has a running server', true, /^hv01 was returned to service .*1 domain active/],
])(
  'checks a hypervisor again when the run is resumed after a cell outage, and finds that it %s',
  async (_, isRunning, headline) => {
    const { world, start, goOn, control } = await openScene({ servers: 8 });
    const [sleeper, ...others] = guestsOn(world, 'hv01');
    setRunning(sleeper, false);
    let frozen: Promise<void> | undefined;
    world.watch(() => {
      if (others.every(({ host }) => host !== 'hv01')) frozen ??= control.setMode('freeze', LEE);
    });
    const run = await start('reboot-hypervisor', { hypervisor: 'hv01', pollMs: 20_000 });
    world.state.faults.cells.cell1 = 'refused';
    await control.setMode('', LEE);
    expect((await goOn(run)).report?.headline).toMatch(/ts records .* cannot be read.* is still disabled/);

    delete world.state.faults.cells.cell1;
    setRunning(sleeper, isRunning);
    await control.resume(run, LEE);

    expect((await goOn(run)).report?.headline).toMatch(headline);
    expect(hv(world, 'hv01').disabled).toBe(false);
  },
);

describe('the monitoring of a server during its migration', () => {
  /** A campaign over two hypervisors that tolerates failures. `ping` gives the exit code of each probe. */
  async function campaign(ping: (server: SimulatedServer, hasMoved: boolean) => number) {
    const net: Host = {
      async run(argv) {
        const { server, from } = homes.find((one) => one.server.addresses?.includes(argv.at(-1)!))!;
        return { exit: ping(server, server.host !== from), stdout: '', stderr: '' };
      },
    };
    const scene = await openScene({
      needs: ['hv01', 'hv02'],
      site: (host) => ({ host: (name) => (name === 'net' ? net : host(name)) }),
    });
    const homes = Object.values(scene.world.state.servers).map((server, i) => {
      scene.world.state.faults.migrations[server.id] = 60;
      return { server: Object.assign(server, { addresses: [`192.0.2.${i + 1}`] }), from: server.host };
    });
    const run = await scene.play('reboot-hypervisors', {
      monitor: { on: 'net' },
      maxFailed: 5,
      pollMs: 10_000,
    });
    return { ...scene, run, text: [run.report?.headline, ...(run.report?.lines ?? [])].join('\n') };
  }

  it('stops the campaign if a server no longer responds after its migration', { tags: 'quick' }, async () => {
    const { text, world, control, run, all } = await campaign((_, hasMoved) => Number(hasMoved));

    expect(text).toMatch(/no longer responds at 192\.0\.2\.\d after its migration to hv02/);
    expect(world.state.migrations).toHaveLength(1);
    expect((await control.rows(BREAKERS)).get(ALL_REBOOTS)).toMatchObject({ state: 'open' });
    expect(run.state).toBe('failed');
    expect([hv(world, 'hv01').disabled, hv(world, 'hv02').disabled, all('went down')]).toEqual([
      false,
      false,
      [],
    ]);
  });

  it.for<[string, Parameters<typeof campaign>[0], RegExp]>([
    ['always responds', () => 0, /2 were rebooted/],
    ['never responded', () => 1, /2 were rebooted/],
    [
      'is unresponsive only while it migrates',
      ({ task }) => Number(task !== null),
      /2 were returned to service.*did not respond at .* for 10 s\. Its migration to hv\d+ was aborted/s,
    ],
    ['cannot be probed', () => 127, /2 were returned to service.*cannot run on net/s],
  ])('does not count a migrated server as lost if it %s', async ([, ping, outcome]) => {
    const { text, control } = await campaign(ping);

    expect(text).toMatch(outcome);
    expect((await control.rows(BREAKERS)).size).toBe(0);
  });

  it.each([
    ['source', '1 needs attention and 1 is blocked', 'is in ERROR after its failed migration off hv01'],
    ['target', '1 is blocked and 1 is held back', 'A server went down'],
  ])(
    'reboots nothing and needs no probe if a server is in ERROR on the %s hypervisor of its migration',
    async (where, outcome, finding) => {
      const { world, play } = await openScene({ needs: ['hv01', 'hv02'] });
      for (const from of ['hv01', 'hv02'])
        for (const server of guestsOn(world, from))
          if (where === 'source') world.state.faults.migrations[server.id] = 'left in ERROR';
          else
            world.watch(() => {
              if (server.host !== from && server.task === null) server.vmState = 'error';
            });

      const { report } = await play('reboot-hypervisors', { maxFailed: 5, gate: { errorServers: false } });

      expect(report?.headline).toBe(`2 hypervisors needed a reboot. ${outcome}.`);
      expect(report?.lines?.join()).toContain(finding);
    },
  );
});
