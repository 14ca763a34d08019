/** A site with two Debian hypervisors that are alone in their zone, so that the servers of one go to the other. */
import { z } from 'zod';
import { installDebian } from './archive.ts';
import { createServers, session } from './cloud.ts';
import { RING_OF_ONE, setUpLabSite } from './daemon-site.ts';
import { HYPERVISORS, resetLab } from './lab.ts';
import { ALICE } from './owners.ts';

export const [, , , FIRST, SECOND] = HYPERVISORS;
export const PAIR = [FIRST, SECOND] as const;

/** Creates a server that can move. `monitor` probes only servers with an address, so it gets a port. */
export async function createWeb(on: string): Promise<string> {
  const { networks } = await session(
    { service: 'network', method: 'GET', path: '/networks', query: { shared: 'True' } },
    z.object({ networks: z.array(z.object({ id: z.string() })) }),
  );
  return (await createServers({ web: { on, by: ALICE, zone: 'az2', network: networks[0]!.id } })).web;
}

/** Resets the lab. The daemon is not running yet. */
export async function setUpPair(ownEdits: object = {}) {
  resetLab();
  const archive = await installDebian(PAIR);
  const monitor = { on: HYPERVISORS[0], run: ['ping-server', '{{ id }}'] };
  const edits = {
    ...RING_OF_ONE,
    'jobs.drain-hypervisor': { armed: true },
    ...ownEdits,
  };
  return { archive, site: await setUpLabSite({ machines: PAIR, monitor, edits }) };
}
