/** Rounds of nightly campaigns with the options of `nightshift init`, during which machines crash. */
import { parse } from 'yaml';
import { DAY_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { formatStarterConfig } from '../../../src/modules/hypervisors/setup/starter.ts';
import { crashHost } from '../../../src/simulation/cloud/crashes.ts';
import { purgeServer } from '../../../src/simulation/cloud/servers.ts';
import { NEW_KERNEL, openHarmSite } from './harm-site.ts';

type Site = Awaited<ReturnType<typeof openHarmSite>>;

const STARTER = { reference: '', timezone: 'UTC', stateDir: '', cloud: undefined, tokenHash: '' };
const { jobs } = parse(formatStarterConfig({ ...STARTER, ssh: { user: '', key: '' } })) as {
  jobs: Record<string, { options: Record<string, Json> }>;
};
const OF_INIT = jobs['reboot-hypervisors']!.options;

/** Plays one campaign, and lets time pass until the same time of the next day. Returns the state of its run. */
export async function playNight(site: Site, options: Record<string, Json> = {}): Promise<string> {
  const began = site.world.now;
  const { state } = await site.campaign({ ...OF_INIT, ...options });
  await site.pass(began + DAY_MS - site.world.now);
  return state;
}

export function countOnNewKernel({ world }: Site): number {
  return Object.values(world.state.hypervisors).filter(({ boot }) => boot.kernel === NEW_KERNEL).length;
}

/**
 * Plays one night for each of the `limits`. In the night after them, which is to reboot all others, a hypervisor of the
 * first ring dies for good, while the daemon is watching.
 */
export async function playRoundWithHardwareFailure(hosts: number, limits: readonly number[]) {
  const site = await openHarmSite({ hosts, serversPerHost: 1 });
  // With room for one server each and two spare hypervisors, every rebooted hypervisor gets a guest.
  for (const id of ['web-hv1-0', 'web-hv2-0']) purgeServer(site.world, id);
  for (const hypervisor of Object.values(site.world.state.hypervisors))
    hypervisor.stock = { ...hypervisor.stock, ramMb: hypervisor.stock.reservedRamMb + 4096 };
  const options = { pollMs: 30_000, watchSeconds: 20 };
  const states: string[] = [];
  for (const limit of limits) {
    if (limit === 0) await site.pass(DAY_MS);
    else states.push(await playNight(site, { ...options, limit }));
  }

  const before = countOnNewKernel(site);
  const dead = site.world.named(site.events('booted')[0]!.hypervisor);
  site.world.watch(() => {
    if (countOnNewKernel(site) > before) crashHost(site.world, dead, 'freezes');
  });
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const id = await site.engine.create({
    job: 'reboot-hypervisors',
    options: { ...OF_INIT, ...options },
    trigger,
    acting: true,
  });
  while (!(await site.engine.runs.get(id))?.endedAt) await site.watchFor(MINUTE_MS);
  states.push((await site.goOn(id)).state);
  return { site, states, before, dead };
}
