/** What a killed maintenance leaves behind is found, reported and undone, in virtual time. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import auditCloud from '../../../../jobs/audit-cloud.ts';
import returnOrphan from '../../../../jobs/return-orphan.ts';
import type { BackgroundContext } from '../../../../src/core/installation/background-work.ts';
import { handbackDir, handbackIn } from '../../../../src/core/installation/handback.ts';
import { describeOrphans } from '../../../../src/core/orphans/describe-orphans.ts';
import { listOrphans, recordedOrphans, syncOrphans } from '../../../../src/core/orphans/find-orphans.ts';
import { lossReason, writeHowToEnable } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { leftoverWatch } from '../../../../src/modules/hypervisors/watch/watch-leftovers.ts';
import { keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { deleteServer } from '../../../../src/simulation/cloud/servers.ts';
import { FakeAlertmanager, FakeSite } from '../../../support/fake-site.ts';
import { openScene } from '../../../support/on-demand.ts';
import { guestsOn, hv, takeOut } from '../../../support/play-night.ts';

const RUN = 'drain-hypervisor~0';
const LEE = { by: 'lee', why: 'a test' };

/** A maintenance of hv01 with a stopped server, a silence and a flag in Ceph. */
async function openMaintenance() {
  const stateDir = mkdtempSync(join(tmpdir(), 'ns-orphans-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const handback = handbackIn(handbackDir(stateDir), RUN);
  const [ceph, alertmanager] = [new FakeSite(), new FakeAlertmanager()];
  const rules = {
    pollMs: 20_000,
    backWithinMinutes: 5,
    allow: { stop: true },
    owners: false,
    holdOff: [
      { name: 'noout', on: 'ceph', before: ['flag', 'set', 'noout'], after: ['flag', 'unset', 'noout'] },
    ],
    silences: [{ matchers: { host: '{{ hypervisor }}' } }],
  };
  const scene = await openScene({
    jobs: { 'return-orphan': returnOrphan, 'audit-cloud': auditCloud },
    site: (host) => ({
      optionsOf: () => rules,
      handback,
      alertmanager,
      host: (name) => (name === 'ceph' ? ceph : host(name)),
    }),
  });
  const { engine, world, start, show } = scene;
  const [server] = guestsOn(world, 'hv01');
  server.metadata['nightshift:drain'] = 'stop';
  // The drain of another job stays open until the end, so it can be killed.
  const options = { hypervisor: 'hv01', reason: 'disk swap', until: 'Fri 02:00', stopServers: true };
  const trigger = { kind: 'run', by: 'firmware~1' } as const;
  await engine.create({ job: 'drain-hypervisor', id: RUN, options, acting: true, trigger });
  await scene.wait(30);
  return {
    ...scene,
    stateDir,
    handback,
    list: () => listOrphans(engine, stateDir),
    sync: () => syncOrphans(engine, stateDir),
    files: () => readdirSync(handbackDir(stateDir)),
    held: () => [
      hv(world, 'hv01').disabled,
      server.vmState,
      ceph.flags.size,
      alertmanager.silences[0]?.ended,
    ],
    precautions: () => [ceph.flags.size, alertmanager.silences[0]?.ended],
    async kill(this: void) {
      await engine.control.kill(RUN, LEE);
      await syncOrphans(engine, stateDir);
    },
    giveBack: async () => show(await start('return-orphan', { hypervisor: 'hv01' })),
  };
}

function lookOnce(stateDir: string, cloud: object, engine: object): Promise<void> {
  const config = { stateDir, jobs: { 'drain-hypervisor': { armed: true } } };
  const installation = { config, clientsOf: () => ({ cloud }), engine: () => engine };
  return keepWatch(installation as unknown as BackgroundContext, leftoverWatch).work();
}

const ALL_HELD = [true, 'stopped', 1, false];

describe('changes that a run has not undone yet', () => {
  it('treats the changes of a run as abandoned only while that run is in the killed state', async () => {
    const { list, kill, control, engine, sync } = await openMaintenance();
    expect(await list()).toEqual([]);

    await kill();
    expect(await recordedOrphans(engine)).toHaveLength(4);

    await control.resume(RUN, LEE);
    await sync();
    expect(await recordedOrphans(engine)).toEqual([]);
  });

  it("shows one recovery command for a hypervisor that a killed run left behind, and instructions for the run's other leftover changes", async () => {
    const { list, kill, handback, start, show } = await openMaintenance();
    await handback.write('package locks', [
      '# packages are locked on db1',
      'ssh db1 apt-mark unhold mariadb',
    ]);

    await kill();

    const text = describeOrphans(await list()).join('\n');
    expect(text).toMatch(/hv01 is disabled .*disk swap"\.\n(.+\n){3}.*: +nightshift orphan return hv01\n/);
    expect(text).toMatch(/on db1\.\n.* ssh db1 apt-mark unhold mariadb\n.* rm \S+package-locks.txt$/);
    expect(JSON.stringify(await show(await start('audit-cloud', {})))).toContain(
      'nightshift orphan return hv01',
    );
  });
});

describe('an orphaned hypervisor', () => {
  it('fully restores a hypervisor that a killed run left behind, including its server, alert silence and flag, even during a freeze', async () => {
    const { kill, giveBack, held, control, sync, files, list } = await openMaintenance();
    await kill();
    await control.setMode('freeze', LEE);
    expect(held()).toEqual(ALL_HELD);

    const { report } = await giveBack();

    expect(report?.headline).toMatch(/^hv01 is back in service\. All \d+ checks passed/);
    expect(held()).toEqual([false, 'active', 0, true]);
    await sync();
    expect([files(), await list()]).toEqual([[], []]);
  });

  it('does not list a recovered hypervisor as abandoned again when Nova returns outdated data', async () => {
    const { engine, stateDir, kill, giveBack, files } = await openMaintenance();
    await kill();
    async function disableReasons() {
      await giveBack();
      return new Map([['hv01', `nightshift ${RUN}: maintenance: disk swap`]]);
    }

    await lookOnce(stateDir, { disableReasons, server: async () => undefined }, engine);

    expect(files()).not.toContain('hypervisor-hv01.txt');
  });

  it.for([
    ['failed', 'enabled', 0],
    ['failed', 'disabled', 1],
    ['running', 'enabled', 1],
  ] as const)(
    'after a lost server, with the run %s and the hypervisor %s, has %i hand-back files',
    async ([state, service, count]) => {
      const stateDir = mkdtempSync(join(tmpdir(), 'ns-orphans-'));
      onTestFinished(() => rmSync(stateDir, { recursive: true }));
      await writeHowToEnable(handbackIn(handbackDir(stateDir), RUN), 'hv01', lossReason(RUN));
      const reasons = new Map(service === 'disabled' ? [['hv01', lossReason(RUN)]] : []);
      const runs = { briefs: async () => [{ state }], isAbandoned: async () => false };
      const control = { rows: async () => new Map() };
      const engine = {
        runs,
        control,
        epoch: '1',
        clock: { now: () => new Date() },
        failures: async () => [],
      };

      await lookOnce(stateDir, { disableReasons: async () => reasons }, engine);

      expect(readdirSync(handbackDir(stateDir))).toHaveLength(count);
    },
  );

  it('ends the silence and the flag of a hypervisor that has been removed from Nova', async () => {
    const { kill, giveBack, world, sync, list, precautions } = await openMaintenance();
    await kill();
    for (const server of world.aboard(hv(world, 'hv01').host)) deleteServer(world, server);
    world.retireHypervisor(hv(world, 'hv01'));

    const { state } = await giveBack();

    await sync();
    expect([state, precautions(), await list()]).toEqual(['succeeded', [0, true], []]);
  });

  it('does not enable a hypervisor that a killed run left behind if it fails a check', async () => {
    const { kill, giveBack, held, world, list } = await openMaintenance();
    await kill();
    hv(world, 'hv01').forcedDown = true;

    expect((await giveBack()).error).toContain('forced down');
    expect(held()).toEqual(ALL_HELD);
    expect(await list()).toHaveLength(4);
  });

  it('does not touch a hypervisor that a killed run left behind if somebody else has taken it over', async () => {
    const { kill, giveBack, held, world } = await openMaintenance();
    await kill();
    takeOut(world, 'hv01');

    expect((await giveBack()).error).toContain(
      'nothing was changed, because hv01 is now disabled by somebody else',
    );
    expect(held()).toEqual(ALL_HELD);
  });
});
