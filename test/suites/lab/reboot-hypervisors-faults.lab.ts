/** Faulty hypervisors are left in a safe state, and repairs by people are respected. */
import { rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import {
  cloud,
  complete,
  createServers,
  disabled,
  migrationOf,
  openstack,
  sendTo,
  standing,
} from './support/cloud.ts';
import {
  atMachine,
  bootIdOf,
  FALLS_BACK,
  fileOf,
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  NO_RETURN,
  OLD_KERNEL,
  resetLab,
  setMigrations,
  until,
} from './support/lab.ts';
import { ofKind } from './support/mail-kinds.ts';
import { commandsIn, runOf, Site } from './support/site.ts';
import { watch } from './support/watch.ts';

const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;

let site: Site;
let servers: Record<'minded' | 'stays' | 'lands', string>;
/** The campaign in which two reboots fail. */
let failedCampaign: string;

beforeAll(async () => {
  resetLab();
  servers = await createServers({
    minded: { on: HV03 },
    stays: { on: HV04 },
    lands: { on: HV05 },
  });
  site = new Site();
  await site.daemon();
});
afterAll(() => site.close());
beforeEach(() => setMigrations({}));

it('keeps hypervisors disabled if they boot the old kernel or do not come back, and alerts operators', async () => {
  writeFileSync(fileOf(HV01, FALLS_BACK), '');
  writeFileSync(fileOf(HV02, NO_RETURN), '');

  const run = await start([HV01, HV02], { maxFailed: 2, backWithinMinutes: 0.3 });
  failedCampaign = run;

  await site.reached(run, 'failed');
  const [fallenBack, silent] = await Promise.all([HV01, HV02].map((name) => site.show(runOf(run, name))));
  expect([fallenBack, silent]).toMatchObject(
    [HV01, HV02].map((name) => ({ state: 'failed', failedStep: `prove ${name}` })),
  );
  // Only the host that answers can name its kernel.
  expect([fallenBack, silent].map((one) => one?.error?.includes(OLD_KERNEL.replace('-amd64', '')))).toEqual([
    true,
    false,
  ]);
  const text = await readReport();
  for (const name of [HV01, HV02]) expect(text).toContain(name);
  expect(await disabled()).toEqual({
    hv01: expect.stringContaining(runOf(run, HV01)),
    hv02: expect.stringContaining(runOf(run, HV02)),
  });
  expect(site.handback()).toHaveLength(2);
});

it('resumes two failed reboots after an operator has repaired the machines', async () => {
  const commands = commandsIn(await readReport(), / resume \S+$/);
  rmSync(fileOf(HV01, FALLS_BACK));
  rmSync(fileOf(HV02, NO_RETURN));
  await Promise.all([atMachine(HV01, 'reboot'), atMachine(HV02, 'on')]);
  const boots = [HV01, HV02].map(bootIdOf);

  for (const command of commands) expect(await site.type(command)).toMatchObject({ exit: 0 });

  expect(commands).toHaveLength(2);
  for (const name of [HV01, HV02])
    expect((await site.reached(runOf(failedCampaign, name), 'succeeded')).result).toMatchObject({
      verdict: 'done',
    });
  expect([HV01, HV02].map(kernelOf)).toEqual([NEW_KERNEL, NEW_KERNEL]);
  expect([HV01, HV02].map(bootIdOf)).toEqual(boots);
  expect(await disabled()).toEqual({});
  expect(site.handback()).toEqual([]);
});

it('neither reboots nor enables a hypervisor that an operator takes over during its drain', async () => {
  setMigrations({ [servers.minded]: 'stuck' });
  const run = await start([HV03]);
  const migration = await migrationOf(servers.minded);

  openstack(
    'openstack compute service set --disable --disable-reason "memory errors, ask Kim" hv03 nova-compute',
  );
  await complete(servers.minded, migration);

  const { notes } = await site.reached(run, 'succeeded');
  expect(notes).toContainEqual(
    expect.objectContaining({ verdict: 'held', why: expect.stringContaining('memory errors, ask Kim') }),
  );
  expect(await disabled()).toEqual({ hv03: 'memory errors, ask Kim' });
  expect(kernelOf(HV03)).toBe(OLD_KERNEL);
  expect(site.handback()).toEqual([]);
  await cloud.uncordon(HV03);
});

it('migrates a server that arrives during the drain because it was still being scheduled when the hypervisor was disabled', async () => {
  setMigrations({ [servers.lands]: 'stuck', [servers.stays]: 'stuck' });
  const coming = await sendTo(servers.lands, HV04);
  const watching = await watch();
  const run = await start([HV04]);
  const going = await migrationOf(servers.stays);

  await complete(servers.lands, coming);
  await until(async () => expect((await standing()).lands).toBe(`ACTIVE on ${HV04}`));
  setMigrations({});
  await complete(servers.stays, going);

  const { result } = await site.reached(runOf(run, HV04), 'succeeded');
  expect(result).toMatchObject({ verdict: 'done' });
  expect((await cloud.migrations(servers.lands))[0]).toMatchObject({ from: HV04, status: 'completed' });
  expect(await watching.stop()).toMatchObject({ rebooted: [HV04], cutOff: [] });
});

it('aborts a migration that is stuck, and moves the server to another hypervisor', async () => {
  // Zed does not say which servers may leave their zone, and only the zone of hv01 has two other hypervisors.
  await site.close();
  resetLab();
  const { busy } = await createServers({ busy: { on: HV01 } });
  site = new Site();
  await site.daemon();
  setMigrations({ [busy]: 'stuck once' });

  // The lab's stuck migration still copies a few bytes, so only the upper time limit ends it.
  const run = await start([HV01], {
    mbPerSecond: 10_000,
    migrateAtLeastSeconds: 40,
    migrateAtMostSeconds: 40,
  });

  const { result } = await site.reached(runOf(run, HV01), 'succeeded');
  expect(result).toMatchObject({ verdict: 'done' });
  const [second, first, ...others] = await cloud.migrations(busy);
  expect(others).toEqual([]);
  expect([first?.status, second?.status]).toEqual(['cancelled', 'completed']);
  expect(second?.to).not.toBe(first?.to);
});

async function start(
  hypervisors: readonly string[],
  options: Readonly<Record<string, number>> = {},
): Promise<string> {
  const all = { hosts: hypervisors.join(','), ...options };
  return await site.start(...Object.entries(all).flatMap(([key, value]) => ['--option', `${key}=${value}`]));
}

/** Waits for the only report, and returns its text. */
async function readReport(): Promise<string> {
  return await until(() => {
    const reports = ofKind('report', site.mails());
    expect(reports).toHaveLength(1);
    return reports[0]?.text ?? '';
  });
}
