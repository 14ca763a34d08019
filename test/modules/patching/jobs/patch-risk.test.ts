/** Deadlines from the KEV catalog and Neutron, and the lists and reports that runs leave behind. */
// @module-tag slow
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import type { NetworkTopology } from '../../../../src/modules/openstack/fleet/network.ts';
import { exempt } from '../../../../src/modules/patching/actions/exemptions.ts';
import { listFindings, readFindingCounts } from '../../../../src/modules/patching/actions/findings.ts';
import { reportCsv } from '../../../../src/modules/patching/actions/format-patch-report.ts';
import { listOwners } from '../../../../src/modules/patching/actions/owners.ts';
import { readPatchReport } from '../../../../src/modules/patching/actions/read-patch-report.ts';
import { openVulnerabilities } from '../../../../src/modules/patching/clients/open-vulnerabilities.ts';
import checkJob from '../../../../src/modules/patching/config/check-job.ts';
import { eventually, openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { work } from '../../../support/run-job.ts';
import { startWebServer } from '../../../support/web-server.ts';
import { look, mailsAt, PatchedSite } from '../support/patching.ts';
import { dayAfter, host } from '../support/polls.ts';

const SAMPLES = join(import.meta.dirname, '../../../samples/vulnerabilities');
const CATALOG = readFileSync(join(SAMPLES, 'kev.json'), 'utf8');
/** In the catalog; not automatable, with total impact. */
const CVE = 'CVE-2024-1086';
const EARLIER_CATALOG = CATALOG.replaceAll(CVE, 'CVE-2020-0001').replace('2025-08-25T', '2025-08-01T');
const options = { policy: { preset: 'cisa-bod-26-04' } };

/** Only web has a port. */
const NETWORK: NetworkTopology = {
  networks: [{ id: 'public', kind: 'external' }],
  ports: [
    {
      id: 'port',
      networkId: 'public',
      projectId: 'alpha',
      deviceId: 'web',
      isLoadBalancer: false,
      enabled: true,
      fixedIps: [{ subnetId: 'public', address: '203.0.113.7' }],
      allowedAddresses: [],
      filtered: true,
      securityGroups: ['https'],
    },
  ],
  securityGroups: [
    {
      id: 'https',
      ingress: [{ ipVersion: 4, protocol: 'tcp', ports: [443, 443], source: { prefix: '0.0.0.0/0' } }],
    },
  ],
  routers: [],
  floatingIps: [],
  addressGroups: [],
};

let testBed: TestBed;
let place = 0;
let site: PatchedSite;
let daemon: TestEngine<Clients>;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** Fri 20 Nov 2026. web and db are alice's in alpha, mail is bob's in beta. */
beforeEach(async () => {
  place += 1;
  site = new PatchedSite(`risk-${place}`, 'web', 'db', 'mail');
  site.give('mail', 'bob', 'beta');
  site.cloud.network = () => Promise.resolve(NETWORK);
  site.vulnerabilities = openVulnerabilities({ kev: join(SAMPLES, 'kev.json'), assessments: SAMPLES });
  site.feed = ['web', 'db', 'mail'].map((name) => host(name, [CVE]));
  daemon = await site.process(testBed);
});

const context = () => ({
  control: daemon.engine.control,
  config: { timezone: 'UTC', jobs: { 'patch-compliance': { options } } },
  now: site.now,
});

function runOn(day: number) {
  site.now = dayAfter(day);
  return look(daemon, { options });
}

async function serveCatalog(body: string): Promise<void> {
  site.vulnerabilities = openVulnerabilities({
    kev: (await startWebServer({ body })).url,
    assessments: SAMPLES,
  });
}

async function dueDays(): Promise<string[]> {
  return (await listFindings({}, context())).findings.map(
    ({ server, due }) => `${server.name} ${due.slice(5, 10)}`,
  );
}

describe('own rules', () => {
  const rules = [{ match: { tags: ['EGI-Critical'] }, grace: '2d' }];

  it.each([
    [{ rules }, /preset: recommended.*preset: none/],
    [{ preset: 'none' }, /every finding would be closed/],
  ])(
    'stop the job with the policy %j, which check-config reports, and close no finding',
    async (policy, reason) => {
      await runOn(0);
      const config = { feeds: {}, jobs: { 'patch-compliance': { options: { policy } } } };

      const run = await look(daemon, { options: { policy } });

      expect([run.state, run.error]).toEqual(['failed', expect.stringMatching(reason)]);
      expect(checkJob(config as never)).toEqual([expect.stringMatching(reason)]);
      expect(await dueDays()).toHaveLength(3);
    },
  );

  it.each([
    ['recommended', 3],
    ['none', 0],
  ])('with the preset %s leave %i findings that they do not match', async (preset, count) => {
    expect((await look(daemon, { options: { policy: { preset, rules } } })).state).toBe('succeeded');
    expect(await dueDays()).toHaveLength(count);
  });

  it.each([
    ['a longer grace period', [{ match: {}, grace: '90d' }], ['db 12-04', 'mail 12-04', 'web 11-23']],
    ['a shorter grace period', [{ match: {}, grace: '5d' }], ['db 11-25', 'mail 11-25', 'web 11-23']],
    ['rules that match nothing', rules, ['db 12-04', 'mail 12-04', 'web 11-23']],
  ])("of a run with %s give no later deadline than the site's", async (_, own, expected) => {
    site.configured = options;

    await look(daemon, { options: { policy: { preset: 'none', rules: own } } });

    expect((await dueDays()).toSorted()).toEqual(expected);
  });
});

describe('deadlines', () => {
  it('shortens the deadline when a CVE is added to the KEV catalog, and names the open port in the notice', async () => {
    await serveCatalog(EARLIER_CATALOG);
    await runOn(0);
    expect(await dueDays()).toEqual(['web 12-04']);

    await serveCatalog(CATALOG);
    await runOn(3);

    expect(await dueDays()).toEqual(['web 11-26', 'db 12-07', 'mail 12-07']);
    const lastTo = (address: string) =>
      mailsAt(testBed, site.place)
        .owners.findLast(({ to }) => to.includes(address))!
        .text.replaceAll(/\s+/g, ' ');
    expect(lastTo('alice@alpha.example')).toContain('reachable from the Internet on port 443');
    expect(lastTo('bob@beta.example')).not.toContain('reachable');
  });

  it.each([
    ['is cut off', CATALOG.slice(0, 900), 'cut off or not JSON'],
    ['is a login page', '<html>Sign in</html>', 'it begins with "<html>Sign in'],
    ['lacks entries', CATALOG.replace('"count": 2', '"count": 1404'), 'only 2 of its 1404 entries'],
    ['is an older release', EARLIER_CATALOG, 'is from Mon 25 Aug 2025'],
  ])('keeps the deadlines if the downloaded KEV catalog %s', async (_, body, warning) => {
    await runOn(0);
    await serveCatalog(body);

    const { report } = await runOn(1);

    expect(report?.lines?.join('\n')).toContain(warning);
    expect(await dueDays()).toEqual(['web 11-23', 'db 12-04', 'mail 12-04']);
  });

  it('uses the stored risk assessments for patch deadlines if their source fails', async () => {
    await runOn(0);
    const broken = await startWebServer({ body: '{}' });
    site.vulnerabilities = { ...site.vulnerabilities, ...openVulnerabilities({ assessments: broken.url }) };

    await runOn(1);
    const { report } = await runOn(8);

    expect(broken.requests.map(({ url }) => url)).toEqual([`/2024/1xxx/${CVE}.json`]);
    expect(report?.lines?.join('\n')).toContain('using the stored assessments');
    expect(await dueDays()).toContain('db 12-04');
  });

  it('fails instead of guessing deadlines if the KEV catalog has never been read', async () => {
    site.vulnerabilities = openVulnerabilities({ kev: join(SAMPLES, 'missing.json') });

    expect((await runOn(0)).state).toBe('failed');
    expect(await dueDays()).toEqual([]);
  });

  it('fails on a Neutron error only if a rule depends on exposure', async () => {
    site.cloud.network = () => Promise.reject(new Error('Neutron refuses'));

    expect((await runOn(0)).state).toBe('failed');
    expect((await look(daemon)).state).toBe('succeeded');
  });
});

describe('lists and reports', () => {
  const patchWeb = () => {
    site.feed = [host('web', []), host('db', [CVE]), host('mail', [CVE])];
  };

  it('lists findings and owners, and shows findings as overdue without another run', async () => {
    await runOn(0);
    site.now = dayAfter(5);

    expect(await listFindings({ state: 'overdue' }, context())).toMatchObject({
      total: 1,
      findings: [
        {
          exploited: true,
          exposure: 'exposed',
          owner: 'alice@alpha.example',
          lastNotified: expect.stringMatching(/^2026-11-20/),
        },
      ],
    });
    expect(await listFindings({ search: 'ALICE', limit: 1, page: 2 }, context())).toMatchObject({
      total: 2,
      findings: [{ server: { name: 'db' } }],
    });
    expect((await listOwners({}, context())).owners).toMatchObject([
      { email: 'alice@alpha.example', servers: 2, overdue: 1, open: 1 },
      { email: 'bob@beta.example', servers: 1, overdue: 0, open: 1 },
    ]);
    expect((await readFindingCounts(daemon.engine.control, site.now))?.findings).toEqual([
      { rule: 'exploited', age: '4-14d', state: 'open', count: 2 },
      { rule: 'exploited, exposed, total impact', age: '4-14d', state: 'overdue', count: 1 },
    ]);
  });

  it.each([
    [2, 0],
    [4, 1],
  ])(
    'counts a patch as late only if a scan showed the finding after its due date (last seen on day %i)',
    async (seen, patchedLate) => {
      for (const day of [0, seen]) await runOn(day);
      patchWeb();
      for (const day of [5, 6]) await runOn(day);

      expect((await readPatchReport({ period: '30d' }, context())).total).toMatchObject({
        patched: 1,
        patchedLate,
      });
    },
  );

  it('reports on a past period until `keepDays` expires, even if its findings and servers are gone', async () => {
    site.cloud.namesOfProjects.set('beta', '=1+1');
    await runOn(0);
    await exempt(
      daemon.engine.control,
      { subject: { server: 'db' }, until: dayAfter(20), reason: 'release', by: 'kim' },
      site.now,
    );
    patchWeb();
    for (const day of [5, 6]) await runOn(day);
    site.cloud.servers.delete('mail');
    for (const day of [25, 60]) await runOn(day);
    const period = '2026-11-01..2026-12-07';

    const report = await readPatchReport({ period }, context());

    expect(reportCsv(report, 'projects').split('\n').slice(1)).toEqual([
      "'=1+1,beta,0,1,0,0,1,1,0,,,",
      'alpha,alpha,0,2,1,0,1,0,0,5,5,5',
      '',
    ]);
    expect(report.overdue).toMatchObject([{ server: { name: 'mail' }, closedAt: '2026-12-15T09:00:00Z' }]);
    expect(reportCsv(report, 'exemptions')).toContain(
      'server db,alpha,2026-12-10T09:00:00Z,in force,kim,release',
    );
    expect(await readPatchReport({ period: '2026-12', project: 'beta' }, context())).toMatchObject({
      total: { openAtStart: 1, patched: 0, closedOtherwise: 1 },
      exemptions: [],
    });

    await runOn(420);
    expect(await readPatchReport({ period }, context())).toMatchObject({
      recordedSince: '2026-12-01T00:00:00Z',
      total: { patched: 0 },
    });
  });

  it.each(['before', 'after'])(
    'counts a fixed finding once if the daemon crashes %s the fix is stored',
    async (moment) => {
      await runOn(0);
      patchWeb();
      await runOn(1);
      site.now = dayAfter(2);
      const id = 'patch-compliance~dying';
      const dying = await site.process(testBed, {
        takeoverMs: 500,
        deathAt: ({ script, when, key }) =>
          script === 'finish-step' && when === moment && key === 'remember 1',
      });
      void look(dying, { id, options });
      await dying.died;
      site.now = dayAfter(2.1);
      await eventually('the end of the run', async () => isOver((await work(daemon, id)).run.state));

      expect((await readPatchReport({ period: '30d' }, context())).total).toMatchObject({
        found: 3,
        patched: 1,
      });
    },
  );
});
