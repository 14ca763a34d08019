/** Interference: runs respect changes that others make to the cloud, and commands by operators while they run. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { itemsAbout, runCampaign } from './support/campaign.ts';
import { silenceCell } from './support/cell.ts';
import { act, cloud, createServers, disabled, listedOn, migrationOf, standing } from './support/cloud.ts';
import {
  domainsOn,
  HYPERVISORS,
  kernelOf,
  NETWORK_AGENTS,
  NEW_KERNEL,
  OLD_KERNEL,
  RELEASE,
  resetLab,
  setMigrations,
  until,
} from './support/lab.ts';
import { ofKind } from './support/mail-kinds.ts';
import { commandsIn, runOf, Site } from './support/site.ts';

const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;

let site: Site;
let servers: Record<'resized' | 'halted' | 'web-1' | 'web-2', string>;
let release: (() => Promise<void>) | undefined;

beforeAll(async () => {
  resetLab();
  servers = await createServers({
    resized: { on: HV01 },
    halted: { on: HV03 },
    'web-1': { on: HV04 },
    'web-2': { on: HV04 },
  });
  site = new Site();
});
afterAll(async () => {
  await release?.();
  await site.close();
});

it('refuses to reboot a hypervisor that is the source of an unconfirmed server resize', async () => {
  await act(servers.resized, 'migrate', 'VERIFY_RESIZE', { host: 'hv02' });
  expect(await listedOn(HV01)).toEqual([]);

  const hosts = `hosts=${HV01},${HV02}`;
  const { exit, run } = await runCampaign(site, '--go', '--option', hosts);

  expect(exit).toBe(0);
  expect([HV01, HV02].map((name) => itemsAbout(name, run))).toMatchObject(
    ['resized-away', 'unconfirmed-resize'].map((code) => [{ facts: { obstacles: [{ code }] } }]),
  );
  expect([HV01, HV02].map(kernelOf)).toEqual([OLD_KERNEL, OLD_KERNEL]);
  expect(await disabled()).toEqual({});
  await act(servers.resized, 'revertResize', 'ACTIVE');
  expect(await standing()).toMatchObject({ resized: `ACTIVE on ${HV01}` });
});

it('a reboot campaign starts nothing during a freeze, aborts its migration when all work is halted, and finishes when work is allowed again', async () => {
  setMigrations({ [servers.halted]: 'stuck' });
  await site.daemon();
  await site.nightshift('freeze', '--reason', 'storage is slow');

  const asked = ['run', 'reboot-hypervisors', '--go', '--option', `hosts=${HV03}`];
  const started = await site.nightshift('--json', ...asked);
  expect(started.err).toContain('storage is slow');
  const { id: run } = JSON.parse(started.out) as { id: string };
  const { waiting } = await site.reached(run, 'waiting');
  expect(waiting?.for).toContain('storage is slow');
  expect(await disabled()).toEqual({});

  await site.nightshift('thaw');
  const { id } = await migrationOf(servers.halted);
  const { exit, out } = await site.nightshift('halt', '--reason', 'storage is gone');
  expect({ exit, out }).toEqual({ exit: 0, out: expect.stringContaining('storage is gone') });
  await site.reached(runOf(run, HV03), 'waiting');
  expect(await cloud.migrations(servers.halted)).toMatchObject([{ id, status: 'cancelled' }]);
  expect(await standing()).toMatchObject({ halted: `ACTIVE on ${HV03}` });
  expect(await disabled()).toEqual({ hv03: expect.stringContaining(run) });

  setMigrations({});
  await site.nightshift('thaw');
  await site.reached(run, 'succeeded');
  expect(kernelOf(HV03)).toBe(NEW_KERNEL);
  expect((await cloud.migrations(servers.halted)).map(({ status }) => status)).toEqual([
    'completed',
    'cancelled',
  ]);
  expect(await disabled()).toEqual({});
});

it('returns the hypervisor to service and starts no further reboots if the campaign is cancelled during a drain', async () => {
  const both = [servers['web-1'], servers['web-2']];
  setMigrations(Object.fromEntries(both.map((id) => [id, 'stuck'])));
  // No earlier campaign has seen these two, so neither has waited longer, and the longer drain goes last.
  await createServers({ large: { on: HV05, flavor: 'm1.large' } });
  const run = await site.start('--option', `hosts=${HV04},${HV05}`);
  // Requests the abort as early as possible, because Nova loses aborts of migrations that have not started.
  const { id, serverId } = await until(async () => {
    const [first] = (await Promise.all(both.map((server) => cloud.migrations(server)))).flat();
    expect(first).toBeDefined();
    return first!;
  });

  const { exit, out } = await site.nightshift('cancel', run, '--reason', 'not tonight');

  expect({ exit, out }).toEqual({
    exit: 0,
    out: expect.stringContaining(run),
  });
  await site.reached(run, 'cancelled');
  expect((await cloud.migrations(serverId))[0]).toMatchObject({ id, status: 'cancelled' });
  expect(await standing()).toMatchObject({
    'web-1': `ACTIVE on ${HV04}`,
    'web-2': `ACTIVE on ${HV04}`,
  });
  expect([HV04, HV05].map(kernelOf)).toEqual([OLD_KERNEL, OLD_KERNEL]);
  expect(await disabled()).toEqual({});
  expect(site.handback()).toEqual([]);
  expect((await site.nightshift('log', '-f', run)).exit).toBe(1);
});

// In 2026.1, a list hangs or fails instead of being empty. The contract suite tests that.
it.skipIf(RELEASE === '2026.1')(
  'refuses to reboot a hypervisor that only looks empty because its cell is down, and continues when the cell is back',
  async () => {
    // Nova may have moved the servers of the other tests to hv05.
    await site.close();
    resetLab();
    const { busy, asleep } = await createServers({ busy: { on: HV05 }, asleep: { on: HV05, is: 'SHUTOFF' } });
    site = new Site();
    await site.daemon();
    setMigrations({ [busy]: 5 });
    const run = await site.start('--option', `hosts=${HV05}`);
    await migrationOf(busy);
    await site.nightshift('freeze', '--reason', 'the database is moved');
    await site.reached(runOf(run, HV05), 'waiting');
    await act(asleep, 'os-start', 'ACTIVE');
    release = await silenceCell();

    const [listed] = await Promise.all([listedOn(HV05), site.nightshift('thaw')]);

    expect(listed).toEqual([]);
    const { notes } = await site.reached(run, 'failed');
    expect(notes.map(({ verdict, why }) => `${verdict}: ${why}`)).toEqual([
      expect.stringMatching(/^needs you: .*Nova gets no response from a cell/),
    ]);
    await release();
    release = undefined;
    await until(async () => expect(await standing()).toMatchObject({ asleep: `ACTIVE on ${HV05}` }));
    expect(kernelOf(HV05)).toBe(OLD_KERNEL);
    expect(domainsOn(HV05).running).toEqual([asleep]);
    expect(await disabled()).toEqual({ hv05: expect.stringContaining(run) });

    const mail = await until(() => {
      const [found] = ofKind('report', site.mails());
      expect(found).toBeDefined();
      return found;
    });
    const [command] = commandsIn(mail?.text ?? '', / resume \S+$/);
    expect(await site.type(command)).toMatchObject({
      exit: 0,
      out: expect.stringContaining(runOf(run, HV05)),
    });
    const { result } = await site.reached(runOf(run, HV05), 'succeeded');
    // With a real Neutron, the check of the routers is the first to notice that the cell is down.
    const why =
      NETWORK_AGENTS.length > 0
        ? /no response from a cell/
        : /^1 domain active on the host: .*asleep .*is ACTIVE/;
    expect(result).toMatchObject({ verdict: 'given back', why: expect.stringMatching(why) });
    expect(await disabled()).toEqual({});
    expect(kernelOf(HV05)).toBe(OLD_KERNEL);
  },
);
