/** A site with two Debian hypervisors that are alone in their zone, so that the servers of one go to the other. */
import { installDebian } from './archive.ts';
import { RING_OF_ONE, setUpLabSite } from './daemon-site.ts';
import { HYPERVISORS, resetLab } from './lab.ts';

export const [, , , FIRST, SECOND] = HYPERVISORS;
export const PAIR = [FIRST, SECOND] as const;

/** Resets the lab. The daemon is not running yet. */
export async function setUpPair() {
  resetLab();
  const archive = await installDebian(PAIR);
  const monitor = { on: HYPERVISORS[0], run: ['ping-server', '{{ id }}'] };
  const edits = {
    ...RING_OF_ONE,
    'jobs.drain-hypervisor': { armed: true },
  };
  return { archive, site: await setUpLabSite({ machines: PAIR, monitor, edits }) };
}
