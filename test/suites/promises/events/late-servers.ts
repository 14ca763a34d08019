/** Servers with a finding that nobody fixes, for the aftermath of a story. No other check expects their mails. */
import { utimesSync, writeFileSync } from 'node:fs';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { WEEKDAYS } from '../../../../src/common/time/window.ts';
import { purgeServer } from '../../../../src/simulation/cloud/servers.ts';
import type { Site } from '../site/site.ts';

const JOB = 'patch-compliance';
const LIST = 'patches.ndjson';
const FINDING = { id: 'CVE-2027-1001', tags: ['High'], package: 'openssl' };

export const SERVER_AFTERMATH = {
  'overdue server exempted'(site) {
    const { servers, world } = site;
    const until = new Date(world.now + 30 * DAY_MS).toISOString();
    return site.ask('POST', '/exemptions', {
      server: servers()[0]!.id,
      until,
      reason: 'the vendor has no fix',
    });
  },
  'overdue server deleted': ({ world, servers }) => purgeServer(world, servers().at(-1)!.id),
  'grace period raised': (site) => setGracePeriod(site, '50d'),
} satisfies Record<string, (site: Site) => unknown>;

/** From the first call on, the site has the job. */
export async function setGracePeriod({ settings, folder, reload }: Site, grace: string): Promise<void> {
  settings['feeds'] = { list: { drop: { file: folder.at(LIST), listsClean: true } } };
  const rules = [{ match: { tags: FINDING.tags }, grace }];
  const policy = { preset: 'none', rules, workingDays: WEEKDAYS, digest: { days: WEEKDAYS, at: '00:00' } };
  settings.jobs[JOB] = { armed: true, options: { feed: 'list', policy } };
  await reload();
}

/** Runs the job on a new scan of every server, which takes half an hour. Throws if it fails. */
export async function scanServers(site: Site, go = true): Promise<void> {
  const { folder, servers, world } = site;
  const lastReport = new Date(world.now - HOUR_MS / 4).toISOString();
  const hosts = servers().map(({ id }) => ({
    serverId: id,
    os: 'Debian 12',
    lastReport,
    findings: [FINDING],
  }));
  const lines = [...hosts, { hosts: hosts.length }].map((line) => `${JSON.stringify(line)}\n`);
  writeFileSync(folder.at(LIST), lines.join(''));
  utimesSync(folder.at(LIST), new Date(lastReport), new Date(lastReport));
  await site.ask('POST', `/jobs/${JOB}/runs`, { go });
  await site.passUntil(world.now + HOUR_MS / 2);
  const [run] = await site.daemon!.engine.runs.latest(JOB, 1);
  if (run?.state !== 'succeeded') throw new Error(`${JOB} has not succeeded: ${JSON.stringify(run)}`);
}
