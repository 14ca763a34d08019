/** The container image, built from the Dockerfile: alone, with compose.yaml, and with Sentinels. */
import { GenericContainer, Network, Wait } from 'testcontainers';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { composeProject, DAEMONS } from './support/compose.ts';
import { start, useContainerEngine } from './support/container-engine.ts';
import { CHECKOUT, Deployment, PATIENTLY } from './support/deployment.ts';

const IMAGE = 'localhost/nightshift:test';
const VALKEY = 'valkey/valkey:9';

const engine = await useContainerEngine();
const { docker } = engine;

describe.skipIf(engine.missing)('the image', () => {
  beforeAll(async () => {
    await Promise.all([docker('build', '--tag', IMAGE, CHECKOUT), docker('pull', VALKEY)]);
  }, 900_000);

  it('the container does not start if its state directory is not writable', async () => {
    await expect(docker('run', '--rm', '--network=none', IMAGE)).rejects.toMatchObject({
      code: 78,
      stderr: expect.stringContaining('user 1000 cannot write to /app (permission denied)'),
    });
  });

  it('one daemon from compose.yaml hands a run and its log over to the other daemon', async () => {
    const deployment = new Deployment();
    const { compose, up, logs, nightshiftOn } = await composeProject(engine, deployment);
    await up(IMAGE, ...DAEMONS);
    for (const name of DAEMONS) await logs(name, 'nightshift is ready');
    const run = await deployment.startRun(nightshiftOn('daemon-1'));
    const [owner, other] =
      deployment.effects()[0] === 'first on daemon-1' ? DAEMONS : (['daemon-2', 'daemon-1'] as const);
    const container = await compose('ps', '--quiet', owner);
    const inspect = async (field: string): Promise<unknown> =>
      JSON.parse(await docker('inspect', '--format', `{{json .${field}}}`, container));
    const [, ...healthCheck] = (await inspect('Config.Healthcheck.Test')) as string[];
    expect(await docker('exec', container, ...healthCheck)).toContain('is ready');
    expect(await inspect('Config.StopTimeout')).toBeGreaterThan(60);

    await Promise.all([
      compose('stop', owner),
      logs(owner, 'shutting down').then(() => deployment.release('slow')),
    ]);

    expect(await inspect('State.ExitCode')).toBe(0);
    await deployment.expectRunToFinish(nightshiftOn(other), run);
    expect(deployment.effects()).toEqual([`first on ${owner}`, `slow on ${owner}`, `last on ${other}`]);
  });

  it('a container with an arbitrary user ID continues a run after Sentinel has replaced an unresponsive Redis primary', async () => {
    const deployment = new Deployment();
    const network = await new Network().start();
    onTestFinished(async () => {
      await network.stop();
    });
    async function valkey(content: string, ready: RegExp, ...args: string[]) {
      const container = await start(
        new GenericContainer(VALKEY)
          .withNetwork(network)
          .withCopyContentToContainer([{ content, target: '/data/valkey.conf', mode: 0o666 }])
          .withCommand(['valkey-server', '/data/valkey.conf', ...args])
          .withWaitStrategy(Wait.forLogMessage(ready)),
      );
      const cli = (password: string, ...command: string[]) =>
        docker('exec', container.getId(), 'valkey-cli', '-a', password, ...command);
      return { container, cli, address: container.getIpAddress(network.getName()) };
    }
    const settings =
      'appendonly yes\nrequirepass data-secret\nmasterauth data-secret\nrepl-diskless-sync-delay 0\n';
    const primary = await valkey(settings, /Ready to accept/);
    const replica = await valkey(`${settings}replicaof ${primary.address} 6379`, /Finished with success/);
    const sentinel = await valkey(
      `port 6379
       requirepass sentinel-secret
       sentinel monitor main ${primary.address} 6379 1
       sentinel auth-pass main data-secret
       sentinel failover-timeout main 10000`,
      /\+(slave|replica) /,
      '--sentinel',
    );
    // Nothing listens at the first address.
    const REDIS_URL = `redis://:data-secret@${sentinel.address}:26379?sentinel=main&sentinel_fallback=${sentinel.address}:6379&sentinel_password=sentinel-secret`;
    const daemon = await start(
      new GenericContainer(IMAGE)
        .withNetwork(network)
        .withUser('4711:0')
        .withEnvironment({ REDIS_URL })
        .withBindMounts(deployment.mounts)
        .withWaitStrategy(Wait.forLogMessage('nightshift is ready')),
    );
    const nightshift = docker.bind(null, 'exec', daemon.getId(), 'nightshift');
    const run = await deployment.startRun(nightshift);
    const writesOn = ({ cli }: typeof primary) => cli('data-secret', 'HGET', '{nightshift}:meta', 'seq');
    await expect.poll(() => writesOn(replica), PATIENTLY).toBe(await writesOn(primary));

    await docker('kill', '--signal=STOP', primary.container.getId());
    deployment.release('slow');
    await sentinel.cli('sentinel-secret', 'SENTINEL', 'SET', 'main', 'down-after-milliseconds', '3000');

    await expect.poll(() => sentinel.container.log(), PATIENTLY).toContain('+switch-master');
    await deployment.expectRunToFinish(nightshift, run);
    expect(daemon.log()).not.toContain('-secret');
  });
});
