/** Benchmark: the peak memory of a real daemon during a campaign in a large simulated cloud, which runs in this process. */
import { readFileSync } from 'node:fs';
import { newServer, settleOn } from '../../../src/simulation/cloud/servers.ts';
import { openSimulator } from '../../../src/simulation/cloud/simulator.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import { eventually } from '../../support/engine.ts';
import { openSite } from '../../support/nightshift.ts';
import { STARTER_OPTIONS } from '../../support/starter-options.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';

/** An operator stops the campaign after `reboots`, so that its review and its report are measured too. */
const { hypervisors, reboots } = sized({
  full: { hypervisors: 2000, reboots: 2 },
  tiny: { hypervisors: 6, reboots: 1 },
});
const SERVERS_EACH = sized({ full: 20, tiny: 1 });
const MOST_MB = 1000;
const PATIENCE_MS = 3_600_000;
/** Only memory is measured, so migrations and reboots take next to no time. */
const PACE = {
  mbPerSecond: 100_000,
  stepMs: 10,
  stopMs: 100,
  awayMs: 1000,
  agentMs: 100,
  lookMs: 100,
  heartbeatMs: 1000,
};
const OPTIONS = { ...STARTER_OPTIONS, owners: false, pollMs: sized({ full: 1000, tiny: 100 }) };

export async function measureDaemonMemory(): Promise<Figure[]> {
  const servers = SERVERS_EACH * hypervisors;
  const simulator = await openSimulator({ seed: 7, hypervisors, servers, clock: Date, pace: PACE });
  needDrainsEverywhere(simulator.world);
  const { user, key, knownHosts, addresses } = simulator.ssh;
  const site = await openSite({
    env: simulator.env,
    settings: `  reboot-hypervisors: { armed: true, options: ${JSON.stringify(OPTIONS)} }
ssh: ${JSON.stringify({ user, key: 'file:ssh-key', knownHosts: 'known-hosts', addresses })}
mail: { folder: mail }
operators: { mail: [ops@example.org] }
engine: { leaseMs: 120000 }
`,
  });
  try {
    site.write('ssh-key', key);
    site.write('known-hosts', knownHosts);
    const daemon = site.start('daemon');
    await daemon.says(/ready|listen/i);
    const { id } = await site.json<{ id: string }>('run', 'reboot-hypervisors', '--go');
    const countReboots = () => simulator.world.log.filter(({ what }) => what === 'booted').length;
    const finalState = async () => {
      const [found, endedAt] = await site.redis.hmget(`{nightshift}:run:${id}`, 'state', 'endedAt');
      return endedAt !== null && found;
    };
    await eventually('the reboots', async () => countReboots() >= reboots || finalState(), PATIENCE_MS);
    const stop = await site.nightshift('stop', id);
    if (stop.exit !== 0 && !(await finalState()))
      throw new Error(`the campaign was not stopped: ${stop.err}`);
    const state = await eventually('the end of the campaign', finalState, PATIENCE_MS);
    const [, kib] =
      /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${daemon.child.pid}/status`, 'utf8')) ?? [];
    const mb = (Number(kib) * 1024) / 1e6;
    const rebooted = countReboots();
    if (rebooted === 0)
      throw new Error(`the campaign rebooted nothing:\n${(await site.nightshift('show', id)).out}`);
    return [
      {
        what: `peak memory of the daemon among ${hypervisors} hypervisors with ${Object.keys(simulator.world.state.servers).length} servers`,
        figure: `${mb.toFixed(0)} MB`,
        bar: `< ${MOST_MB} MB`,
        met: mb < MOST_MB,
        how: `n=1, resident, with its threads; the campaign ${state} after ${rebooted} reboots`,
      },
    ];
  } finally {
    await site.close();
    await simulator.close();
  }
}

/** The generator leaves some hypervisors up to date and some empty, and a campaign would begin with the empty ones. */
function needDrainsEverywhere(world: World): void {
  const [hosts, servers] = [Object.values(world.state.hypervisors), Object.values(world.state.servers)];
  const { kernels } = hosts[0]!;
  const { projectId, userId } = servers[0]!;
  const occupied = new Set(servers.map(({ host }) => host));
  for (const hypervisor of hosts) {
    const { host } = hypervisor;
    hypervisor.kernels = [...kernels];
    if (!occupied.has(host))
      settleOn(
        world,
        newServer(world, { name: `only-${host}`, projectId, userId, flavor: 'm1.tiny', metadata: {} }),
        host,
      );
  }
}
