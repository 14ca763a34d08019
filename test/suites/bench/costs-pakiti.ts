/** The Pakiti of the reference site: a stream of advisories, and owners who reboot when they read a notice. */
import http from 'node:http';
import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { listenLocally } from '../../../src/simulation/demo/ports.ts';
import { simulatePakiti } from '../../../src/simulation/pakiti.ts';
import { drawAdvisories, reporterTo } from '../../support/advisories.ts';
import type { Site } from '../promises/site/site.ts';
import { START } from '../promises/site/start.ts';
import { silentOwners } from './life-people.ts';

/** One in this many servers reports to Pakiti. */
const REPORTING_EVERY = 20;

export async function openStreamingPakiti(
  site: Site,
  { seed, weeks }: { readonly seed: number; readonly weeks: number },
) {
  const pakiti = simulatePakiti('UTC');
  // Pakiti needs a tag before it can be read.
  pakiti.tag({ cve: 'CVE-2026-1000', tag: 'High', at: new Date(START - DAY_MS) });
  const report = reporterTo(pakiti, drawAdvisories(seed, { monday: START - 12 * HOUR_MS, days: weeks * 7 }));
  const server = http.createServer((request, response) => {
    const now = site.world.now - HOUR_MS;
    if (request.url?.includes('hosts.php')) report(reportingServers(site, now), now);
    pakiti.listener(request, response);
  });
  const listening = await listenLocally(server);
  return { ...listening, url: `http://127.0.0.1:${listening.port}/pakiti` };
}

/** An owner who reads her mails reboots her servers five hours after a notice. */
function reportingServers(site: Site, now: number): { name: string; bootedAt: number }[] {
  const silent = silentOwners(site);
  const notices = site.relay.mails.filter(
    ({ to, subject }) => !silent.includes(to) && / needs? security updates/.test(subject),
  );
  return site
    .servers()
    .filter(({ number, vmState }) => number % REPORTING_EVERY === 0 && vmState === 'active')
    .map((server) => {
      const reboots = notices
        .filter(({ to }) => to === site.ownerOf(server).email)
        .map(({ at }) => at + 5 * HOUR_MS);
      return {
        name: server.name,
        bootedAt: Math.max(START - DAY_MS, server.createdAt, ...reboots.filter((at) => at <= now)),
      };
    });
}
