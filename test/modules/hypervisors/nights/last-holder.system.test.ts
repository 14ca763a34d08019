/** Only the last holder enables a hypervisor, and never on a boot that nobody has checked. The real daemon plays each story. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { BREAKERS } from '../../../../src/core/breakers/breakers.ts';
import { CLAIM_HYPERVISOR, UNCLAIM_HYPERVISOR } from '../../../../src/modules/hypervisors/actions/claims.ts';
import { undrain } from '../../../../src/modules/hypervisors/actions/maintenance.ts';
import { startDrain } from '../../../../src/modules/hypervisors/actions/start-maintenance.ts';
import { Verdict } from '../../../../src/modules/hypervisors/names/verdict.ts';
import { HAND_OVER_REASONS } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { OUT_OF_SERVICE } from '../../../../src/modules/hypervisors/tables/out-of-service.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { cordon, uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { cutPower, powerOn, reboot } from '../../../../src/simulation/cloud/power.ts';
import { NEW_KERNEL, openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { on, openRackSite, RACK } from '../../../support/campaigns/rack-site.ts';

type Site = Awaited<ReturnType<typeof openDaemonSite>>;

const SOON_MS = 20 * MINUTE_MS;
const OLD_KERNEL = '6.1.0-18-amd64';

/** Returns what the command prints. */
async function claim(site: Site, hypervisor: string, until = '7d'): Promise<string> {
  const [input, context] = [{ hypervisor, until, reason: 'Bad memory' }, site.asOperator()];
  const printed = CLAIM_HYPERVISOR.print(await CLAIM_HYPERVISOR.run(input, context), context, input);
  return printed.filter((part) => typeof part === 'string').join(' ');
}

async function unclaim(site: Site, hypervisor: string): Promise<void> {
  await UNCLAIM_HYPERVISOR.run({ hypervisor, why: 'repaired' }, site.asOperator());
  await site.pass(SOON_MS);
}

async function stopKernel({ engine, world }: Site): Promise<void> {
  const value = { state: 'open', since: world.now, why: 'guests die on it' } as const;
  const row = { table: BREAKERS, key: `kernel ${NEW_KERNEL}`, value };
  await engine.control.setRow(row, { by: 'nightshift', why: value.why });
}

const reasonOf = ({ world }: Site, name: string) => world.named(name).disabledReason;
const lastSubject = (site: Site) => site.mailsToOperators().at(-1)?.subject.replace('[nightshift] ', '');
const listFiles = ({ stateDir }: Site) => readdirSync(join(stateDir, 'handback'));
const why = async (site: Site, name: string) =>
  JSON.stringify(await explainSubject(site.engine, name, site.asOperator()));

it('keeps a drained host disabled while a later claim lasts, and returns it when the claim expires', async () => {
  const site = await openDaemonSite({ hosts: 2, jobs: { 'drain-hypervisor': { armed: true } } });
  await startDrain('hv1', { until: '1h', reason: 'Memory test', go: true }, site.asOperator());
  await site.pass(SOON_MS);

  expect(await claim(site, 'hv1', '2h')).toContain('will not be checked and enabled before the claim ends');
  await site.pass(100 * MINUTE_MS);

  expect([site.disabled(), (await site.status()).needs]).toEqual([['hv1'], []]);
  expect(await why(site, 'hv1')).not.toContain('back in service');
  await site.pass(40 * MINUTE_MS);
  expect([site.disabled(), lastSubject(site), listFiles(site)]).toEqual([
    [],
    'The maintenance of hv1 is over',
    [],
  ]);
});

it('keeps the servers of a host off that is claimed during its outage, and starts them when the claim ends', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '05:05'));
  site.switchOff();

  expect(await claim(site, 'hv3')).toContain('db-1 will stay off until then');
  site.switchOn(['hv4']);
  await site.passUntil(on(16, '17:50'));
  await site.undrain();
  await site.pass(SOON_MS);

  expect([site.disabled(), site.running(RACK)]).toEqual([['hv3'], ['db-2']]);
  expect(lastSubject(site)).toBe('rack-a is back, except hv3 and 1 server');
  await site.skip(30 * HOUR_MS);
  site.switchOn(['hv3']);
  await site.pass(SOON_MS);
  expect([site.disabled(), site.running(RACK)]).toEqual([['hv3'], ['db-2']]);

  await unclaim(site, 'hv3');
  expect([site.disabled(), site.running(RACK), await site.rows()]).toEqual([[], ['db-1', 'db-2'], []]);
  expect(lastSubject(site)).toBe('rack-a is back');
});

it('starts no server on a host that is claimed during its checks, until an operator asks for this host', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '17:50'));
  site.beforeStep(/^check hv3/, () => site.after(0, () => void claim(site, 'hv3')));
  await site.passUntil(on(16, '18:30'));

  expect([site.disabled(), site.running(RACK)]).toEqual([['hv3'], ['db-2']]);
  expect(JSON.stringify(await site.rows())).not.toContain('"failed"');

  await site.undrain('hv3');
  await site.pass(SOON_MS);
  expect([site.disabled(), site.running(RACK)]).toEqual([[], ['db-1', 'db-2']]);
});

it('disables a host again that somebody has enabled after its servers were shut down', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '05:05'));

  uncordon(site.world, site.world.named('hv3'));
  await site.pass(SOON_MS);

  expect([site.disabled(), await site.stages()]).toEqual([RACK, ['ready', 'ready']]);
  expect(lastSubject(site)).toBe('Nightshift has disabled hv3 again for the outage of rack-a');
  await site.passUntil(on(16, '18:30'));
  expect([site.disabled(), site.running(RACK)]).toEqual([[], ['db-1', 'db-2']]);
});

it('takes hosts with an earlier claim through their outage, and gives each the state that it had', async () => {
  const site = await openRackSite();
  await site.drain();
  for (const name of RACK) await claim(site, name);
  cordon(site.world, site.world.named('hv4'), 'disk swap');

  await site.passUntil(on(16, '05:05'));
  expect([site.running(RACK), await site.stages()]).toEqual([[], ['ready', 'ready']]);
  await site.passUntil(on(16, '18:30'));

  expect([site.disabled(), reasonOf(site, 'hv4')]).toEqual([['hv4'], 'disk swap']);
  expect(site.running(RACK)).toEqual(['db-1', 'db-2']);
});

it.for([
  ['undisturbed', false],
  ['when the daemon dies before each step is journalled', true],
] as const)(
  'hands a claimed host over when its outage is called off, and returns it later, %s',
  async ([, dies]) => {
    const site = await openRackSite();
    await site.drain();
    await site.passUntil(on(16, '01:00'));
    await claim(site, 'hv3');
    if (dies) site.killAtEachStep();

    await site.undrain();
    await site.pass(SOON_MS);

    expect([site.disabled(), reasonOf(site, 'hv3')]).toEqual([['hv3'], HAND_OVER_REASONS.claim]);
    expect(site.mailsToOperators().at(-1)?.text).toMatch(/hv3 stays disabled until its claim/);
    expect([await site.rows(), await site.engine.runs.list({ job: 'return-orphan' })]).toEqual([[], []]);
    // What Nightshift has taken, it gives back even when it may change nothing else.
    if (!dies) await site.reload({ dryRun: true });
    await unclaim(site, 'hv3');
    expect([site.disabled(), listFiles(site)]).toEqual([[], []]);
  },
);

it('asks for a repair if a host is still dead when its claim ends', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '01:00'));
  await claim(site, 'hv3');
  await site.undrain();
  await site.pass(SOON_MS);
  await site.engine.create({
    job: 'reboot-hypervisors',
    options: {},
    trigger: { kind: 'cli' },
    acting: false,
  });
  await site.pass(5 * MINUTE_MS);
  const why = async () => JSON.stringify(await explainSubject(site.engine, 'hv3', site.asOperator()));
  expect(await why()).toContain('enables it when the claim ends');
  site.switchOff(['hv3']);

  await unclaim(site, 'hv3');
  await site.pass(HOUR_MS);

  expect(site.disabled()).toEqual(['hv3']);
  expect(await why()).toMatch(/^(?!.*when the claim ends).*Repair the host/);
});

it('forgets a host that was handed to a claim, once an operator has disabled it for a reason of her own', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '01:00'));
  for (const name of RACK) await claim(site, name);
  await site.undrain();
  cordon(site.world, site.world.named('hv3'), 'for sale');
  uncordon(site.world, site.world.named('hv4'));

  for (const name of RACK) await unclaim(site, name);

  expect([site.disabled(), reasonOf(site, 'hv3'), listFiles(site)]).toEqual([['hv3'], 'for sale', []]);
  const returns = await site.engine.runs.list({ job: 'return-orphan' });
  const reports = await Promise.all(returns.map(async ({ id }) => (await site.engine.runs.get(id))?.report));
  expect(reports.map((report) => report?.headline)).toEqual(
    RACK.map(() => expect.stringContaining('Nothing was changed')),
  );
  expect((await site.status()).needs).toEqual([]);
});

it.for([
  ['called off', (site: Awaited<ReturnType<typeof openRackSite>>) => site.undrain()],
  [
    'put off',
    (site: Awaited<ReturnType<typeof openRackSite>>) =>
      site.drain('rack-a', { from: '2027-01-30T05:00', until: '2027-01-30T18:00' }),
  ],
] as const)(
  'does not enable a dead host when its outage is %s, but once it has passed its checks',
  async ([, change]) => {
    const site = await openRackSite();
    await site.drain();
    await site.passUntil(on(16, '01:00'));
    site.switchOff(['hv3']);
    await site.pass(5 * MINUTE_MS);

    await change(site);
    await site.pass(HOUR_MS);

    expect([site.disabled(), reasonOf(site, 'hv3')]).toEqual([['hv3'], HAND_OVER_REASONS.checks]);
    site.switchOn(['hv3']);
    await site.pass(SOON_MS);
    expect(site.disabled()).toEqual([]);
  },
);

/** hv1 waits for the owner of its locked server. */
async function openWaitingSite() {
  const options = { owners: { ask: true }, hosts: ['hv1'] };
  const campaign = { armed: true, window: 'nightly', schedule: '30 22 * * tue', options };
  const site = await openDaemonSite({ hosts: 2, jobs: { 'reboot-hypervisors': campaign } });
  const server = site.world.server('web-hv1-0')!;
  server.locked = true;
  server.metadata['nightshift:owner'] = 'ann@alpha.example';
  await site.pass(HOUR_MS);
  expect(site.disabled()).toEqual(['hv1']);
  return site;
}

it('checks and enables a waiting host that an operator has rebooted', async () => {
  const site = await openWaitingSite();

  reboot(site.world, site.world.named('hv1'));
  await site.pass(90 * MINUTE_MS);

  expect(site.disabled()).toEqual([]);
  expect(await site.engine.control.row(REBOOTS, 'hv1')).toMatchObject({
    verdict: Verdict.rebooted,
    kernel: NEW_KERNEL,
  });
});

it('keeps a waiting host disabled that was rebooted into a stopped kernel, until it has booted another', async () => {
  const site = await openWaitingSite();
  const host = site.world.named('hv1');
  await stopKernel(site);

  reboot(site.world, host);
  await site.pass(3 * HOUR_MS);

  expect([host.boot.kernel, reasonOf(site, 'hv1')]).toEqual([NEW_KERNEL, HAND_OVER_REASONS.checks]);
  expect(await site.engine.runs.list({ job: 'return-orphan' })).toMatchObject([{ state: 'failed' }]);
  expect(site.mailsToOperators().at(-1)?.text).toMatch(/6\.1\.0-28,\s+which\s+is\s+stopped/);
  expect(JSON.stringify((await site.status()).needs)).toContain('return-orphan');
  expect(lastSubject(site)).toBe('hv1 has failed its checks, and stays disabled');

  host.kernels = [OLD_KERNEL];
  reboot(site.world, host);
  await site.pass(SOON_MS);
  expect(site.disabled()).toEqual([]);
  expect(JSON.stringify((await site.status()).needs)).not.toContain('return-orphan');
});

it('reports once that a host has failed its checks, although they began before it had booted', async () => {
  const dryRuns = { schedule: '30 22 * * tue' };
  const jobs = { 'drain-hypervisor': { armed: true }, 'reboot-hypervisors': dryRuns };
  const site = await openDaemonSite({ hosts: 2, jobs });
  const [{ world }, host] = [site, site.world.named('hv1')];
  await site.skip(25 * MINUTE_MS);
  await site.pass(10 * MINUTE_MS);
  const outage = { from: '4h', until: '6h', reason: 'The power is cut', ignoreLimits: true, go: true };
  await startDrain('hv1', outage, site.asOperator());
  await site.pass(SOON_MS);
  cutPower(world, host);
  await undrain('hv1', { why: 'called off' }, site.asOperator());
  await site.pass(15 * MINUTE_MS);
  expect(await site.engine.runs.list({ job: 'return-orphan' })).toHaveLength(1);

  await stopKernel(site);
  powerOn(world, host);
  await site.pass(HOUR_MS);

  const alarms = site.mailsToOperators().filter(({ subject }) => subject.includes('has failed its checks'));
  expect([site.disabled(), alarms.length]).toEqual([['hv1'], 1]);
  expect(await site.engine.runs.list({ job: 'return-orphan' })).toMatchObject([{ state: 'failed' }]);
});

it('keeps a host disabled that has booted a stopped kernel, although its earlier kernel is unknown', async () => {
  const site = await openRackSite();
  await site.drain();
  await site.passUntil(on(16, '01:00'));
  site.switchOff(['hv3']);
  await site.pass(5 * MINUTE_MS);
  await site.undrain();
  expect((await site.engine.control.row(OUT_OF_SERVICE, 'hv3'))?.kernel).toBeUndefined();

  await stopKernel(site);
  site.switchOn(['hv3']);
  await site.pass(HOUR_MS);

  expect([site.world.named('hv3').boot.kernel, site.disabled()]).toEqual([NEW_KERNEL, ['hv3']]);
  const told = `${site.mailsToOperators().at(-1)?.text} ${await why(site, 'hv3')}`;
  expect(told).toMatch(/6\.1\.0-28,\s+which\s+is\s+stopped/);
  expect(told).not.toMatch(/enable\s+it/i);
});

it('keeps a waiting host disabled that was rebooted into a stopped QEMU', async () => {
  const qemu = '1:7.2+dfsg-7+deb12u99';
  const site = await openWaitingSite();
  const { engine, world } = site;
  const host = world.named('hv1');
  host.packages = { updated: { 'qemu-system-x86': { version: qemu, at: world.now - MINUTE_MS } } };
  const by = { by: 'nightshift', why: 'guests die on it' };
  const value = { state: 'open', since: world.now, why: by.why } as const;
  await engine.control.setRow({ table: BREAKERS, key: `update qemu ${qemu}`, value }, by);

  reboot(world, host);
  await site.pass(90 * MINUTE_MS);

  expect(site.disabled()).toEqual(['hv1']);
  expect(site.mailsToOperators().at(-1)?.text).toMatch(/deb12u99,\s+which\s+is\s+stopped/);
});

it('hands a repaired host to the outage that has closed it, and does not call it back in service', async () => {
  const options = { hosts: ['hv1'], owners: false, pollMs: 60_000, backWithinMinutes: 20 };
  const site = await openDaemonSite({
    hosts: 3,
    jobs: {
      'drain-hypervisor': { armed: true },
      'reboot-hypervisors': { armed: true, schedule: '30 22 * * tue', options },
    },
  });
  const { world } = site;
  const host = world.named('hv1');
  world.state.faults.reboots.hv1 = 'never back';
  await site.pass(90 * MINUTE_MS);
  const outage = { from: '4h', until: '6h', reason: 'The power is cut', ignoreLimits: true, go: true };
  await startDrain('hv1', outage, site.asOperator());
  await site.skip(3 * HOUR_MS + 20 * MINUTE_MS);
  await site.pass(SOON_MS);

  delete world.state.faults.reboots.hv1;
  cutPower(world, host);
  powerOn(world, host);
  await site.pass(5 * MINUTE_MS);
  const { run } = (await site.engine.control.row(REBOOTS, 'hv1'))!;
  await site.engine.control.resume(run, { by: 'kim', why: 'repaired' });
  await site.pass(10 * MINUTE_MS);

  expect(reasonOf(site, 'hv1')).toContain('maintenance: The power is cut');
  expect((await site.engine.runs.get(run))?.report?.headline).toContain(
    'hv1 was rebooted, and stays disabled',
  );
  expect(site.mailsToOperators().filter(({ text }) => text.includes('back in service'))).toEqual([]);
  await site.pass(3 * HOUR_MS);
  expect(site.disabled()).toEqual([]);
});
