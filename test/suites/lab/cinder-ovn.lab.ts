/** Campaigns on a cloud with a real Cinder and a real OVN, whose servers boot from volumes and answer pings. */
import { execFileSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { messageOf } from '../../../src/common/errors.ts';
import { findServiceOutage } from '../../../src/modules/hypervisors/drain/failed-migrations/failed-departures.ts';
import { LOST_SERVERS, WATCHED_SERVERS } from '../../../src/modules/hypervisors/tables/watched-servers.ts';
import { cloud, createServers, disabled, session, setMetadata, standing } from './support/cloud.ts';
import {
  atMachine,
  fileOf,
  HYPERVISORS,
  kernelOf,
  labDir,
  NEW_KERNEL,
  OLD_KERNEL,
  resetLab,
  serviceHost,
  until,
} from './support/lab.ts';
import { ofKind } from './support/mail-kinds.ts';
import { Site, type SiteOptions, unwrapped } from './support/site.ts';

const CINDER_OVN = new URL('openstack/cinder-ovn', import.meta.url).pathname;
/** The last two are alone in their zone, so the servers of one go to the other. */
const [PROBER, , , SOURCE, TARGET] = HYPERVISORS;
const MONITOR = { on: PROBER, run: [CINDER_OVN, labDir, 'ping', '{{ address }}'], abortAfterSeconds: 120 };

function control(...args: string[]): void {
  execFileSync(CINDER_OVN, [labDir, ...args], { stdio: 'pipe' });
}

async function awaitPing(id: string): Promise<void> {
  const [address = ''] = (await cloud.server(id))?.addresses ?? [];
  await until(() => expect(() => control('ping', address)).not.toThrow());
}

async function createServer(name: string): Promise<string> {
  const Networks = z.object({ networks: z.tuple([z.object({ id: z.string() })]) });
  const { networks } = await session({ service: 'network', method: 'GET', path: '/networks' }, Networks);
  const wish = {
    on: SOURCE,
    zone: 'az2',
    network: networks[0].id,
    hasVolume: true,
    owner: 'owner@example.org',
  } as const;
  const id = (await createServers({ [name]: wish }))[name]!;
  await awaitPing(id);
  return id;
}

function openSite(options: SiteOptions['options']) {
  const site = new Site({ options: { pollMs: 2000, hosts: [SOURCE, TARGET], ...options } });
  onTestFinished(() => site.close());
  return {
    mails: () => site.mails(),
    watchOf: (id: string) => site.row(WATCHED_SERVERS, id),
    lossOf: (id: string) => site.row(LOST_SERVERS, id),
    async campaign() {
      const { exit, out } = await site.nightshift('run', 'reboot-hypervisors', '--go');
      return { exit, report: unwrapped(out) };
    },
  };
}

describe.runIf(existsSync(join(labDir, 'ovn')))('a cloud with volumes and guest networks', () => {
  beforeEach(resetLab);

  it.each([
    ['dies', 'stopped'],
    ['paused', 'paused'],
  ])('stops the campaign at the first guest with the fault "%s"', async (fault, symptom) => {
    const ids = await Promise.all(['a', 'b'].map(createServer));
    for (const id of ids) await setMetadata(id, { 'lab:after': fault });
    const site = openSite({ watchSeconds: fault === 'dies' ? 180 : 10 });

    const { exit, report } = await site.campaign();

    expect(exit, report).toBe(1);
    expect(Object.values(await standing())).toContain(`ACTIVE on ${SOURCE}`);
    expect(Object.keys(await disabled())).toEqual([serviceHost(TARGET)]);
    const losses = await Promise.all(ids.map(site.lossOf));
    expect(losses.filter(Boolean)).toMatchObject([{ hypervisor: TARGET, symptom: { kind: symptom } }]);
    const [alarm] = ofKind('loss', site.mails());
    for (const fact of [TARGET, 'owner@example.org']) expect(alarm?.text).toContain(fact);
  });

  it(
    'loses only one night to an outage of Cinder, and then reports a volume that stays attached',
    async () => {
      // A hypervisor sees only the network namespaces that existed at its boot.
      await atMachine(PROBER, 'reboot');
      const id = await createServer('db');
      const site = openSite({ hosts: [SOURCE], monitor: MONITOR, owners: { ask: true } });
      control('stop-cinder');
      onTestFinished(() => control('start-cinder'));

      expect((await site.campaign()).report).toMatch(
        /Connection to cinder host failed.*Cinder seems to be down/,
      );
      expect([kernelOf(SOURCE), await disabled()]).toEqual([OLD_KERNEL, {}]);

      control('start-cinder');
      writeFileSync(fileOf(SOURCE, 'no_detach'), '');
      onTestFinished(() => rmSync(fileOf(SOURCE, 'no_detach')));
      const { report } = await site.campaign();

      expect(kernelOf(SOURCE), report).toBe(NEW_KERNEL);
      expect(await site.watchOf(id)).toMatchObject({
        hasResponded: true,
        staleVolumes: [expect.any(String)],
      });
      expect(report).toContain((await site.watchOf(id))?.staleVolumes?.[0]);
      await awaitPing(id);
    },
    20 * 60_000,
  );

  it('sends no guest to a hypervisor that has come back without its uplink', async () => {
    const id = await createServer('web');
    writeFileSync(fileOf(TARGET, 'no_uplink'), '');
    onTestFinished(async () => {
      rmSync(fileOf(TARGET, 'no_uplink'));
      await atMachine(TARGET, 'reboot');
    });

    const { report } = await openSite({ backWithinMinutes: 1, maxFailed: 1 }).campaign();

    expect(report).toMatch(/uplink.*br-ex/);
    expect(Object.keys(await disabled())).toEqual([serviceHost(TARGET)]);
    expect(await cloud.migrations(id)).toEqual([]);
    await awaitPing(id);
  });

  it("recognises an outage of Neutron by Nova's message", async () => {
    const id = await createServer('web');
    control('stop-neutron');
    onTestFinished(() => control('start-neutron'));

    // Nova's API may refuse the request. If it accepts it, the conductor fails and leaves the server in ERROR.
    const refusal = await cloud.liveMigrate(id).then(() => undefined, messageOf);
    const message =
      refusal ??
      (await until(async () => {
        const why = await cloud.whyMigrationFailed(id);
        expect(why).toBeDefined();
        return why;
      }));

    expect(findServiceOutage(message), message).toBe('Neutron');
  });
});
