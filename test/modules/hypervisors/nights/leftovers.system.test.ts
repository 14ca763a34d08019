/** What an ended run has left behind is shown for as long as it is there, and no longer. */
import { readdirSync, rmSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { handbackDir } from '../../../../src/core/installation/handback.ts';
import { syncOrphans } from '../../../../src/core/orphans/find-orphans.ts';
import { undrain } from '../../../../src/modules/hypervisors/actions/maintenance.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { deleteServer } from '../../../../src/simulation/cloud/servers.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { actAsOwner } from '../../../support/campaigns/owner-actions.ts';

const KIM = { by: 'kim', why: 'a test' };
const SERVER = 'web-hv1-0';
const JOBS = {
  'drain-hypervisor': { armed: true },
  'reboot-hypervisors': {
    armed: true,
    schedule: '30 22 * * sun',
    options: { allow: { stop: true }, owners: false },
  },
};

/** hv1 is in maintenance for an hour. Its server was migrated, or else stopped. */
async function openMaintenance({ stopServers = false, isDrained = true } = {}) {
  const site = await openDaemonSite({ hosts: 2, jobs: JOBS });
  const { world, stateDir } = site;
  const start = (job: string, options: Json, acting = true) =>
    site.engine.create({ job, options, acting, trigger: { kind: 'cli', by: 'kim' } });
  await start('reboot-hypervisors', {}, false);
  await site.skip(MINUTE_MS);
  if (stopServers) world.server(SERVER)!.metadata['nightshift:drain'] = 'stop';
  // The drain of another job stays open until the end, so it can be killed and cancelled.
  const run = await site.engine.create({
    job: 'drain-hypervisor',
    options: { hypervisor: 'hv1', reason: 'disk', until: '1h', stopServers },
    acting: true,
    trigger: isDrained ? { kind: 'run', by: 'firmware~1' } : { kind: 'cli', by: 'kim' },
  });
  if (isDrained) await site.pass(10 * MINUTE_MS);
  return {
    site,
    run,
    hv1: world.named('hv1'),
    files: () => readdirSync(handbackDir(stateDir)),
    /** What needs attention after the daemon's next look. */
    async needs(this: void): Promise<string[]> {
      await site.pass(10 * MINUTE_MS);
      await syncOrphans(site.engine, stateDir);
      const { needs } = await site.status();
      return needs.flatMap((need) =>
        need.run === run || need.headline.includes('hv1') ? [need.headline] : [],
      );
    },
  };
}

describe('a maintenance whose host is off at its end', () => {
  async function openLateMaintenance(layout = {}) {
    const scene = await openMaintenance(layout);
    cutPower(scene.site.world, scene.hv1);
    await scene.site.pass(2 * HOUR_MS);
    return scene;
  }

  it('says so only until the host is back, and then waits for one command', async () => {
    const { site, hv1 } = await openLateMaintenance();
    const status = async () => JSON.stringify((await site.status()).needs);
    expect(await status()).toContain('not responding');
    const mailsBefore = site.mailsToOperators().length;

    powerOn(site.world, hv1);
    await site.pass(2 * HOUR_MS);

    expect(await status()).not.toContain('not responding');
    expect([site.disabled(), site.mailsToOperators().slice(mailsBefore)]).toEqual([
      ['hv1'],
      [expect.objectContaining({ text: expect.stringContaining('is answering again') })],
    ]);
    const { engine } = site;
    await undrain(
      'hv1',
      { why: '' },
      { engine, control: engine.control, by: 'kim', now: new Date(), zone: 'UTC' },
    );
    await site.pass(10 * MINUTE_MS);
    expect(site.disabled()).toEqual([]);
  });

  it('shows what is wrong with a host that comes back broken, and tells operators once that it is sound', async () => {
    const { site, hv1 } = await openLateMaintenance();
    const mailsBefore = site.mailsToOperators().length;
    site.world.state.faults.reboots.hv1 = 'failed unit';
    powerOn(site.world, hv1);
    await site.skip(20 * MINUTE_MS);

    for (const fault of ['failed unit', undefined, 'failed unit', undefined] as const) {
      hv1.boot = { ...hv1.boot, fault };
      await site.pass(20 * MINUTE_MS);
      expect(JSON.stringify((await site.status()).needs)).toMatch(
        fault ? /unit \S+ has failed/ : /passes them.*nightshift undrain hv1/,
      );
    }

    expect([site.disabled(), site.mailsToOperators().length - mailsBefore]).toEqual([['hv1'], 1]);
  });

  it('needs attention after its cancellation until somebody enables the host', async () => {
    const { site, run, hv1, needs, files } = await openLateMaintenance();
    await site.engine.control.cancel(run, KIM);
    powerOn(site.world, hv1);
    expect(await needs()).not.toEqual([]);

    uncordon(site.world, hv1);

    expect([await needs(), files()]).toEqual([[], []]);
  });

  it('starts the server that it has stopped once somebody has enabled the host', async () => {
    const { site, run, hv1, needs } = await openLateMaintenance({ stopServers: true });
    await site.engine.control.cancel(run, KIM);
    powerOn(site.world, hv1);
    await site.pass(10 * MINUTE_MS);
    expect(await needs()).not.toEqual([]);

    uncordon(site.world, hv1);

    expect([await needs(), site.world.server(SERVER)!.vmState]).toEqual([[], 'active']);
  });
});

it('a drain that has failed and returned its host to service needs attention for a day', async () => {
  const { site, needs } = await openMaintenance({ isDrained: false });
  site.world.state.faults.rules.push({ what: 'fail', when: { server: SERVER } });
  await site.skip(DAY_MS - HOUR_MS);
  expect([site.disabled(), await needs()]).toEqual([[], [expect.stringMatching(/failed$/)]]);

  await site.skip(2 * HOUR_MS);

  expect(await needs()).toEqual([]);
});

describe('an orphan', () => {
  const ORPHANED = ['hv1 was left behind by a lost or killed run'];

  it('is forgotten once it has left Nova', async () => {
    const { site, run, hv1, needs, files } = await openMaintenance({ stopServers: true });
    await site.engine.control.kill(run, KIM);
    expect(await needs()).toEqual(ORPHANED);

    deleteServer(site.world, site.world.server(SERVER)!);
    site.world.retireHypervisor(hv1);

    expect([await needs(), files()]).toEqual([[], []]);
    expect(JSON.stringify(await site.status())).not.toContain('hv1');
  });

  it('keeps the file of a server that it has stopped, until that server is running', async () => {
    const { site, run, hv1, needs, files } = await openMaintenance({ stopServers: true });
    await site.engine.control.kill(run, KIM);
    uncordon(site.world, hv1);
    await needs();
    expect(files()).toEqual([expect.stringContaining(SERVER)]);

    actAsOwner(site.world, SERVER, 'start');

    expect([await needs(), files()]).toEqual([[], []]);
  });

  it('is found in Nova after its file was lost, although no job is armed any more', async () => {
    const { site, run, needs } = await openMaintenance();
    await site.engine.control.kill(run, KIM);
    rmSync(handbackDir(site.stateDir), { recursive: true });

    await site.reload({ jobs: {} });

    expect(await needs()).toEqual(ORPHANED);
  });

  it('of another installation is not claimed by one that has never drained', async () => {
    const site = await openDaemonSite({ hosts: 2, jobs: {} });
    Object.assign(site.world.named('hv1'), { disabled: true, disabledReason: 'nightshift theirs~1: reboot' });

    await site.pass(10 * MINUTE_MS);
    await syncOrphans(site.engine, site.stateDir);

    expect((await site.status()).needs).toEqual([]);
  });
});

it('a server that does not start after a maintenance gets further tries, and operators hear only of the end', async () => {
  const { site, needs } = await openMaintenance({ stopServers: true });
  const { faults } = site.world.state;
  faults.starts = { [SERVER]: 'Connection to cinder host failed' };
  await site.pass(HOUR_MS);
  const earlier = site.mailsToOperators().length;
  await site.pass(15 * MINUTE_MS);
  expect([site.disabled(), site.events('guest started')]).toEqual([['hv1'], []]);

  faults.starts = {};
  await site.pass(10 * MINUTE_MS);

  expect([await needs(), site.disabled(), site.events('guest started').length]).toEqual([[], [], 1]);
  expect(
    site
      .mailsToOperators()
      .slice(earlier)
      .map(({ subject }) => subject),
  ).toEqual(['[nightshift] The maintenance of hv1 is over']);
});
