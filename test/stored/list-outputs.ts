/** A listing of the exit code and the JSON fields of every released command that ends by itself. */
import { randomUUID } from 'node:crypto';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import campaignJob from '../../jobs/reboot-hypervisors.ts';
import { bundle, sha256 } from '../modules/ai-factory/clients/bundles/tar-maker.ts';
import { startMirror } from '../modules/ai-factory/support/mirror.ts';
import { releaseRows } from '../modules/ai-factory/support/release-rows.ts';
import { fleetFile } from '../support/fleet-file.ts';
import { openSite, type Site } from '../support/nightshift.ts';
import { openTestSimulator } from '../support/simulator.ts';
import type { Entry } from './list-interfaces.ts';
import { type Amend, LAST_OF_FORMAT_1, load } from './next-release.ts';

const CAMPAIGN = 'reboot-hypervisors~20261124T223000Z';
const UNDECIDED = 'rotate-keys~20261123T120000Z';

/** Commands in an order in which they work on the sample `cloud` of the previous release. */
const SESSION = [
  'runs',
  `show ${CAMPAIGN}`,
  `show ${UNDECIDED}`,
  'show no-such-run',
  'why hypervisor hv12',
  'claim hv03 --until 1d --reason test',
  'claims',
  'breaker',
  'exemptions',
  'addresses',
  'person export bob@beta.example',
  'check-config',
  'jobs send-ping',
  'schedule',
  'token kim --may read',
  'run send-ping --go',
  'run send-ping -o unknown=1',
  'unclaim hv03',
  'reset-breaker patch-notices --reason test',
  'address clear bob@beta.example --reason test',
  `kill ${UNDECIDED}`,
  'freeze',
  'thaw',
];

/** The same, with a simulated cloud, releases and input files. Words in capitals differ from run to run. */
const CLOUD_SESSION = [
  'jobs',
  `log ${CAMPAIGN}`,
  'audit -o askHosts=false',
  'shadow report',
  'fleet export --out exported.json',
  'plan defragment --fleet fleet.json --max-moves 5 --out plan.json',
  'plan check --fleet fleet.json --plan plan.json --max-moves 5',
  'rehearse --fleet fleet.json --jobs reboot-hypervisors --from 2026-11-23 --nights 1 --faults none',
  'mail preview patch-notice',
  'announcement read release.eml',
  'releases',
  'why release 2.4.0',
  'release confirm 2.6.0 --sha256 SUM --reason test',
  'bundle verify ai-factory-2.4.0.tar.gz --sha256 SUM',
  'bundle unpack ai-factory-2.4.0.tar.gz --into unpacked',
  'bundle fetch URL --into fetched --host HOST --address 127.0.0.1 --ca CA --sha256 SUM',
  'exempt cve:CVE-2026-1 --until 2w --reason test',
  'unexempt cve CVE-2026-1',
  'person erase bob@beta.example --reason test',
  'resume audit-cloud~20261124T223000Z',
  'approve restart-agents~20261123T120000Z go --answer no',
  `decide ${UNDECIDED} --step rotate --happened yes`,
  `cancel ${CAMPAIGN}`,
  'halt',
];

/** The commands that release 0.2.0 added. */
const SECOND_SESSION = [
  'forecast',
  'hypervisors',
  'activity',
  'findings',
  'owners',
  // The sample's own exemption is too old for the default period.
  'exempt cve:CVE-2026-1 --until 2w --reason test',
  'patch-report',
  'replies',
  'sessions',
  `grep ${CAMPAIGN} hv`,
  'hosts --from hypervisors --no-connect',
  'reboot request hv04 --reason test',
  'reboot list',
  'reboot withdraw hv04 --reason test',
  'drain hv04 --reason test --until 1d --ignore-limits',
  'drains',
  `stop ${CAMPAIGN} --reason test`,
  'pause audit-cloud --until 1d --reason test',
  'unpause audit-cloud --reason test',
  'test shadow-report',
  'drill shadow-report',
  'import rundeck rundeck.yaml --out imported',
];

/** The commands that release 0.3.0 added. */
const THIRD_SESSION = ['status', 'version', 'orphan list'];

/** The command that release 0.9.0 added. */
const NINTH_SESSION = ['go-back 6.1.0-28-amd64 --reason test'];

/** The migration retires the sample's campaign, so these are repeated on one that counts as begun by this release. */
const OPEN_CAMPAIGN_SESSION = [
  'runs',
  `show ${CAMPAIGN}`,
  `stop ${CAMPAIGN} --reason test`,
  `cancel ${CAMPAIGN}`,
];
const keepCampaign: Amend = (redis) =>
  redis.hset(`{nightshift}:run:${CAMPAIGN}`, 'jobVersion', String(campaignJob.version));

export async function listOutputs(): Promise<Entry[]> {
  const cloud = await openTestSimulator({ hypervisors: 8, servers: 40 });
  onTestFinished(() => cloud.close());
  // An orphaned allocation, so that the audit has a repair to suggest.
  cloud.simulator.world.book(randomUUID(), { host: 'hv03', vcpus: 2, ramMb: 2048, diskGb: 10 });
  const site = await siteWithSample({ env: cloud.simulator.env });
  const entries = [
    ...(await play(await siteWithSample(), SESSION)),
    ...(await play(site, CLOUD_SESSION, await addInputs(site))),
  ];
  const how = { env: cloud.simulator.env, settings: "  audit-cloud: { schedule: '35 22 * * *' }" };
  const second = await siteWithSample(how);
  second.write('rundeck.yaml', '- { name: uptime, sequence: { commands: [{ exec: uptime }] } }\n');
  entries.push(...(await play(second, [...SECOND_SESSION, ...THIRD_SESSION, ...NINTH_SESSION])));
  // Only this sample has an obstacle in its summary.
  const [, ...status] = await play(await siteWithSample(how, '0.2.0'), ['forecast', 'status']);
  entries.push(...status);
  entries.push(
    ...(await play(await siteWithSample({}, LAST_OF_FORMAT_1, keepCampaign), OPEN_CAMPAIGN_SESSION)),
  );
  await site.redis.flushall();
  entries.push(...(await play(site, ['accept-redis'])));
  const byName = Map.groupBy(entries, ([name]) => name);
  return [...byName].map(([name, same]) => [name, [...new Set(same.flatMap(([, fields]) => fields))]]);
}

async function siteWithSample(
  how: Parameters<typeof openSite>[0] = {},
  release = LAST_OF_FORMAT_1,
  amend?: Amend,
): Promise<Site> {
  const site = await openSite(how);
  onTestFinished(() => site.close());
  const place = { redis: { connect: () => site.redis.duplicate() }, stateDir: join(site.dir, 'state') };
  await load(place, release, 'cloud', amend);
  return site;
}

/** Returns the values of the words in capitals. */
async function addInputs(site: Site): Promise<Record<string, string>> {
  const [name, archive, mirror] = ['ai-factory-2.4.0.tar.gz', bundle('2.4.0'), await startMirror()];
  onTestFinished(() => mirror.stop());
  mirror.files.set(`/2.4.0/${name}`, archive);
  writeFileSync(join(site.dir, name), archive);
  const hypervisors = { hv1: {}, hv2: {}, hv3: { enabled: false, disabledReason: 'disk swap' } };
  site.write(
    'fleet.json',
    JSON.stringify(fleetFile({ hypervisors, servers: { a: {}, b: { hypervisor: 'hv2' } } })),
  );
  copyFileSync(
    join(import.meta.dirname, '../samples/announcements/16-rewritten-links.eml'),
    join(site.dir, 'release.eml'),
  );
  for (const [table, rows] of Object.entries(await releaseRows()))
    for (const [key, row] of Object.entries(rows))
      await site.redis.hset(`{nightshift}:table:${table}`, key, JSON.stringify(row));
  return { SUM: sha256(archive), URL: mirror.url(`/2.4.0/${name}`), HOST: mirror.host, CA: mirror.caFile };
}

async function play(
  site: Site,
  lines: readonly string[],
  values: Record<string, string> = {},
): Promise<Entry[]> {
  const entries: Entry[] = [];
  for (const line of lines) {
    const { exit, out } = await site.nightshift(
      '--json',
      ...line.split(' ').map((word) => values[word] ?? word),
    );
    const json = line.startsWith('log ') ? `[${out.trimEnd().replaceAll('\n', ',')}]` : out;
    entries.push([`output of ${line}`, [`exit ${exit}`, ...pathsOfValue(JSON.parse(json))]]);
  }
  return entries;
}

function pathsOfValue(value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => pathsOfValue(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [
    `${path}.${key}`,
    ...pathsOfValue(inner, `${path}.${key}`),
  ]);
}
