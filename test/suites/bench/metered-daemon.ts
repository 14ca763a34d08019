/** A real daemon for a site, requests to it, and the CPU times of processes. They come from /proc, so this needs Linux. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../support/engine.ts';
import type { Site } from '../../support/nightshift.ts';
import { sized } from './size.ts';

const TICKS_PER_SECOND = 100;
const TRIES = sized({ full: 1, tiny: 60 });

/** In seconds: of the process itself, and of the children that it has waited for. */
export function cpuTimesOf(pid: number): { readonly own: number; readonly children: number } {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
  const [user, system, childUser, childSystem] = fields.slice(11, 15).map(Number);
  return {
    own: (user! + system!) / TICKS_PER_SECOND,
    children: (childUser! + childSystem!) / TICKS_PER_SECOND,
  };
}

/** Returns a function for the CPU time that the daemon and its Redis have used so far. Closing the site ends them. */
export async function startMeteredDaemon(site: Site): Promise<() => number> {
  const daemon = site.start('daemon');
  await Promise.race([
    eventually('the daemon', async () => (await site.redis.zcard('{nightshift}:nodes')) > 0),
    daemon.ended.then(({ err }) => Promise.reject(new Error(`the daemon has ended: ${err}`))),
  ]);
  const redis = Number(readFileSync(join(site.dir, 'state/redis/redis.pid'), 'utf8'));
  return () =>
    [daemon.child.pid!, redis].map(cpuTimesOf).reduce((sum, { own, children }) => sum + own + children, 0);
}

/** On a busy machine, the daemon may answer 503. That spoils a measurement, so only the tiny size tries again. */
export async function fetchWhenAvailable(url: string, init: RequestInit): Promise<Response> {
  for (let tries = 1; ; tries += 1) {
    const response = await fetch(url, init);
    if (response.status !== 503 || tries === TRIES) return response;
    await response.body?.cancel();
    await sleep(1000);
  }
}
