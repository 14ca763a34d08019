/** Contract of a cloud's network agents. A cloud may have none. */
import { beforeEach, expect, it } from 'vitest';
import {
  BOOT_PROBE,
  type HostBoot,
  parseBoot,
} from '../../../src/modules/hypervisors/machine/probes/host-boot.ts';
import type { NetworkAgent } from '../../../src/modules/openstack/fleet/cloud.ts';
import type { Bench } from './bench.ts';
import type { CloudBench } from './cloud-bench.ts';

export function agentContract(open: () => CloudBench): void {
  let bench: CloudBench;
  beforeEach(() => {
    bench = open();
  });

  it('lists all network agents as alive on a healthy cloud', async () => {
    const { cloud, side, hv } = bench;

    for (const name of hv) {
      const agents = await cloud.agents(name);
      expect(agents.map(({ binary, alive }) => [binary, alive])).toEqual(
        side.agents(name).map((binary) => [binary, true]),
      );
    }
    expect((await cloud.health()).down).toEqual([]);
  });

  it('lists the routing agents of one host as the list of all hosts has them', async () => {
    const { cloud, hv } = bench;
    const all = await cloud.routingAgents();

    for (const name of new Set([...hv, ...all.map(({ host }) => host)]))
      expect((await cloud.routingAgents(name)).map(({ id, host }) => [id, host])).toEqual(
        all.filter(({ host }) => host === name).map(({ id, host }) => [id, host]),
      );
  });

  it('throws an error when asked for the network agents of an unknown hypervisor', async () => {
    await expect(bench.cloud.agents('hv99.nowhere')).rejects.toMatchObject({
      name: 'OpenStackError',
      retryable: false,
      message: expect.stringContaining('no hypervisor hv99.nowhere'),
    });
  });
}

/** Skipped on a cloud without agents. */
export function lostAgentContract(open: () => Bench): void {
  let bench: Bench;
  let name: string;
  let binary: string;
  beforeEach(() => {
    bench = open();
    name = bench.hv[1];
    [binary = ''] = bench.side.agents(name);
  });

  const run = (...argv: string[]) => bench.hosts.host(name).run(argv, { timeoutMs: 30_000 });
  const systemctl = async (verb: 'start' | 'stop') =>
    expect(await run('sudo', '-n', 'systemctl', verb, binary)).toMatchObject({ exit: 0 });
  const look = async () => {
    const found = (await bench.cloud.agents(name)).find((agent) => agent.binary === binary);
    return found as NetworkAgent;
  };
  const becomes = (state: Partial<NetworkAgent>) =>
    bench.until(async () => {
      const agent = await look();
      expect(agent).toMatchObject(state);
      return agent;
    });
  const downIs = (down: string[]) =>
    bench.until(async () => expect((await bench.cloud.health()).down).toEqual(down));

  it('reports a stopped network agent as alive for a while, then as down, and as alive after it restarts', async () => {
    await systemctl('stop');

    const atFirst = await look();
    const down = await becomes({ alive: false });
    const faults = { errors: [], down: [`${binary} on ${bench.hostOf(name)}`] };
    await downIs(faults.down);
    expect(await bench.cloud.remainingFaults(faults)).toEqual(faults);
    await systemctl('start');
    const back = await becomes({ alive: true });
    expect((await bench.cloud.remainingFaults(faults)).down).toEqual([]);

    expect(atFirst.alive).toBe(true);
    expect(back.heardAt > down.heardAt).toBe(true);
    await downIs([]);
  });

  it('does not report a dead network agent on a disabled hypervisor', async () => {
    await systemctl('stop');
    await downIs([`${binary} on ${bench.hostOf(name)}`]);

    await bench.cloud.cordon(name, 'looking into it');

    expect((await bench.cloud.health()).down).toEqual([]);
    await bench.cloud.uncordon(name);
    await systemctl('start');
    await downIs([]);
  });

  it('reports a dead network agent as alive again after its hypervisor reboots', async () => {
    const boot = async () => parseBoot(await run('sh', '-c', BOOT_PROBE)) as Required<HostBoot>;
    const { bootId } = await boot();

    await run('sudo', '-n', 'systemctl', 'reboot').catch(() => undefined);

    const { bootedAt } = await bench.until(async () => {
      const now = await boot();
      expect(now.bootId).not.toBe(bootId);
      return now;
    });
    await bench.until(async () => expect((await look()).heardAt >= bootedAt).toBe(true));
    await becomes({ alive: true });
  });
}
