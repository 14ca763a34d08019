/** The shutdown of a whole cloud for a power cut, by a real daemon and in real time. */
import { setTimeout as sleep } from 'node:timers/promises';
import { HOUR_MS, MINUTE_MS } from '../../../src/common/time/duration.ts';
import { toIso } from '../../../src/common/time/instant.ts';
import type { Figure } from './figures.ts';
import { hostName } from './interfaces-daemon.ts';
import { openNightSite } from './interfaces-night-site.ts';
import { sized } from './size.ts';

const MOST_HOSTS = sized({ full: 200, tiny: 2 });
/** A shutdown begins this long before the cut. */
const ALLOWED_MINUTES = 30;

export async function* measureShutdown(size: number): AsyncIterable<Figure> {
  const hosts = Math.min(size, MOST_HOSTS);
  await using site = await openNightSite(hosts, { isPatched: true });
  const began = Date.now();
  const from = began + ALLOWED_MINUTES * MINUTE_MS;
  const options = {
    hypervisor: Array.from({ length: hosts }, (_, i) => hostName(i)).join(),
    from: toIso(from),
    until: toIso(from + 5 * HOUR_MS),
    reason: 'The power is cut',
    stopServers: true,
    ignoreLimits: true,
  };

  const { cpuSeconds } = await site.measure(async () => {
    await site.runJob('drain-hypervisor', { go: true, options });
    // The daemon's watch begins only after a minute or two, which the tiny size does not wait for.
    while (site.countRunning() > 0 && Date.now() < sized({ full: from, tiny: began })) await sleep(500);
  });

  const [minutes, running] = [(Date.now() - began) / MINUTE_MS, site.countRunning()];
  const runs = await site.redis.zrange('{nightshift}:runs', '0', '-1');
  const recovered = await Promise.all(
    runs.map((id) => site.redis.hexists(`{nightshift}:run:${id}`, 'recoveredAt')),
  );
  const lostLeases = recovered.filter(Boolean).length;
  yield {
    what: `the shutdown of all hosts, or of ${MOST_HOSTS}`,
    figure: `${minutes.toFixed(1)} min, ${running} servers still running, ${lostLeases} lost leases`,
    bar: `all off within ${ALLOWED_MINUTES} min, and no lost lease`,
    met: running === 0 && lostLeases === 0,
    how: `n=1, wall time from the request; ${site.servers} servers, ${cpuSeconds.toFixed(0)} s of the daemon's CPU time`,
  };
}
