/** Drains for repairs: hypervisors that are disabled or dead, stopped servers, and requests that are refused. */

import { describe, expect, it } from 'vitest';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { listHypervisors } from '../../../../src/modules/hypervisors/actions/hypervisors.ts';
import { WAITING_HYPERVISORS } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { beginColdMigration } from '../../../../src/simulation/cloud/cold-migration.ts';
import { cordon } from '../../../../src/simulation/cloud/cordon.ts';
import { reboot } from '../../../../src/simulation/cloud/power.ts';
import { listMaintenances } from '../../../support/list-maintenances.ts';
import { openScene } from '../../../support/on-demand.ts';
import { guestsOn, hv, setRunning } from '../../../support/play-night.ts';
import { waitRow } from '../support/wait-row.ts';

const QUICK = { pollMs: 20_000, waitPollSeconds: 3600, backWithinMinutes: 5 };

async function open() {
  const scene = await openScene({ site: () => ({ optionsOf: () => QUICK }) });
  const [first] = guestsOn(scene.world, 'hv01');
  return {
    ...scene,
    hv01: hv(scene.world, 'hv01'),
    server: first,
    drain: (options: Record<string, Json> = {}) =>
      scene.start('drain-hypervisor', { hypervisor: 'hv01', reason: 'disk swap', until: '4h', ...options }),
  };
}

describe('a hypervisor that an operator has disabled', () => {
  it('requires the option takeOver to drain a hypervisor that an operator has disabled, and enables it after the maintenance', async () => {
    const { world, hv01, drain, show, wait, engine } = await open();
    cordon(world, hv01, 'ECC errors');

    expect((await show(await drain())).error).toContain('"ECC errors". To drain it anyway, add --take-over');
    expect((await engine.health()).get('drain-hypervisor')?.state).not.toBe('failing');

    const run = await drain({ takeOver: true });
    expect(guestsOn(world, 'hv01')).toEqual([]);
    expect(hv01.disabledReason).toContain(run);
    await wait(240);
    expect(hv01.disabled).toBe(false);
  });

  it('after its maintenance, a hypervisor is no longer listed as skipped or as hosting its former servers', async () => {
    const { world, hv01, start, drain, wait, engine } = await open();
    cordon(world, hv01, 'ECC errors');
    await start('reboot-hypervisors', { hosts: ['hv01'] });
    const listed = async () =>
      (await listHypervisors(engine, new Date())).find(({ name }) => name === hv01.host);
    expect(await listed()).toMatchObject({ label: 'disabled', servers: guestsOn(world, 'hv01').length });

    await drain({ takeOver: true });
    await wait(240);

    expect(await listed()).toMatchObject({ label: 'needs-reboot' });
    expect((await listed())?.servers).toBe(0);
  });

  it("keeps the hypervisor disabled with the operator's reason if the drain fails", async () => {
    const { world, hv01, drain, show, simulator, server, all } = await open();
    cordon(world, hv01, 'ECC errors');
    simulator.faults.migrations[server.id] = 'fail';

    expect((await show(await drain({ takeOver: true }))).state).toBe('failed');
    expect(hv01).toMatchObject({ disabled: true, disabledReason: 'ECC errors' });
    expect(all('uncordoned')).toEqual([]);
  });
});

describe('a stopped server', () => {
  it('the email, the report and the list of drains all name a stopped server that stays on the hypervisor', async () => {
    const scene = await open();
    const { server, drain, show, engine } = scene;
    setRunning(server, false);

    const { report } = await show(await drain());

    const [mail] = await scene.mails();
    expect(mail?.subject).toContain('is drained except for 1 stopped server');
    expect(mail?.text).toContain(server.name);
    expect(report?.lines?.join('\n')).toContain(server.name);
    expect((await listMaintenances(engine))[0]?.staying).toEqual([expect.stringContaining(server.name)]);
  });

  it('the option moveStopped migrates a stopped server and leaves it stopped', async () => {
    const { server, drain, hv01, engine } = await open();
    setRunning(server, false);

    await drain({ moveStopped: true });

    expect(server.host).not.toBe(hv01.host);
    expect(server.vmState).toBe('stopped');
    expect(await listMaintenances(engine)).toEqual([
      expect.not.objectContaining({ staying: expect.anything() }),
    ]);
    expect((await listMaintenances(engine))[0]?.state).toBe('empty');
  });

  it('the history of a server that was migrated while stopped says that it was not started', async () => {
    const { server, start, drain, engine } = await open();
    setRunning(server, false);
    await start('reboot-hypervisors', { hosts: ['hv02'] });

    await drain({ moveStopped: true });

    const context = { config: { timezone: 'UTC', jobs: {} }, now: new Date() };
    const known = await explainSubject(engine, `server ${server.id}`, context);
    expect(known?.history?.map(({ text }) => text)).toContainEqual(
      expect.stringContaining('while it was stopped, and did not start it.'),
    );
    expect(await explainSubject(engine, `server ${server.id.slice(0, 4)}…`, context)).toEqual(known);
  });

  it('refuses a drain with moveStopped if a stopped server is locked', async () => {
    const { server, drain, show, all } = await open();
    setRunning(server, false);
    server.locked = true;

    expect((await show(await drain({ moveStopped: true }))).error).toMatch(
      /Not all stopped servers can be moved: .* is locked/,
    );
    expect(all('cordoned')).toEqual([]);
  });
});

it('explains how to evacuate servers if the hypervisor is down', async () => {
  const { world, hv01, simulator, wait, drain, show } = await open();
  simulator.faults.reboots.hv01 = 'never back';
  reboot(world, hv01);
  await wait(5);

  expect((await show(await drain())).error).toContain('openstack server evacuate');
});

it('refuses a maintenance drain immediately while a campaign is waiting for the servers of that hypervisor', async () => {
  const { engine, start, drain, show } = await open();
  const run = await start('drain-hypervisor', { hypervisor: 'hv02', reason: 'any open run', until: '4h' });
  await engine.control.setRow(
    {
      table: WAITING_HYPERVISORS,
      key: 'hv01',
      value: waitRow({ run, since: Date.parse('2026-11-24T20:00:00Z') }),
    },
    { by: 'test', why: 'test' },
  );

  expect(await show(await drain())).toMatchObject({
    state: 'failed',
    error: expect.stringContaining('compute service set --enable'),
  });
});

it('does not report a server as still on the hypervisor if somebody else has migrated it', async () => {
  const { world, engine, wait, show } = await open();
  const options = { hypervisor: 'hv01', reason: 'disk swap', until: '4h' };
  const id = await engine.create({
    job: 'drain-hypervisor',
    options,
    acting: true,
    trigger: { kind: 'cli', by: 'kim' },
  });
  while (!world.log.some(({ what }) => what === 'migration began')) await wait(0.1);
  beginColdMigration(world, guestsOn(world, 'hv01').find(({ task }) => task === null)!, null);
  await wait(60);

  const { state, error } = await show(id);
  expect(state).toBe('failed');
  expect(error).not.toContain('did not leave');
});
