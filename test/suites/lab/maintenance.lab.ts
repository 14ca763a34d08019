/** A drain on demand and the recovery of a hung hypervisor, on a real Nova. */
import { writeFileSync } from 'node:fs';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { BMC_LOGIN, startRedfish } from '../../support/redfish.ts';
import { cloud, complete, createServers, disabled, listedOn, migrationOf } from './support/cloud.ts';
import {
  atMachine,
  fileOf,
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  NO_RETURN,
  resetLab,
  setMigrations,
} from './support/lab.ts';
import { runOf, Site, type SiteOptions } from './support/site.ts';

const [HV01, HV02] = HYPERVISORS;

beforeEach(resetLab);

function openSite(options?: SiteOptions): Site {
  const site = new Site(options);
  onTestFinished(() => site.close());
  return site;
}

it('completes a manual drain although the daemon is killed during a migration and during the maintenance', async () => {
  const { web } = await createServers({ web: { on: HV01 } });
  setMigrations({ [web]: 600 });
  const site = openSite();
  let daemon = await site.daemon();
  const restart = async (): Promise<void> => {
    await daemon.kill();
    daemon = await site.daemon();
  };

  const draining = site.ask<RunRecord>('drain', 'hv01', '--until', '2d', '--reason', 'disk swap', '--go');
  const migration = await migrationOf(web);
  await restart();
  await complete(web, migration);
  const { id } = await draining;
  await restart();

  expect(await listedOn(HV01)).toEqual([]);
  expect(await disabled()).toEqual({ hv01: `nightshift ${id}: maintenance: disk swap` });
  expect(await site.ask('drains')).toMatchObject([{ run: id, state: 'empty' }]);
  const { run } = await site.ask<{ run: string }>('undrain', 'hv01');
  await site.reached(run, 'succeeded');
  expect(await site.ask('drains')).toEqual([]);
  expect(await disabled()).toEqual({});
  expect(await cloud.migrations(web)).toMatchObject([{ status: 'completed' }]);
  expect(site.handback()).toEqual([]);
});

it('uses Redfish to reset a hypervisor that does not come back from its reboot', async () => {
  writeFileSync(fileOf(HV02, NO_RETURN), '');
  const { machine, url } = await startRedfish(() => atMachine(HV02, 'on'));
  vi.stubEnv('BMC_PASSWORD', BMC_LOGIN.password);
  const site = openSite({
    // Longer than Nova takes to find the compute service down.
    options: { hosts: HV02, resetIfHung: true, backWithinMinutes: 0.35 },
    bmc: [{ hypervisors: HV02, redfish: url, user: BMC_LOGIN.user, password: 'env:BMC_PASSWORD' }],
  });

  const { state } = await site.show(runOf(await site.start(), HV02));

  expect(state).toBe('succeeded');
  expect(machine.resets).toEqual(['ForceRestart']);
  expect(kernelOf(HV02)).toBe(NEW_KERNEL);
  expect(await disabled()).toEqual({});
});
