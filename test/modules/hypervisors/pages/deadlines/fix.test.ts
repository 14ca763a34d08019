/** A required fix and the standing rule in the console, in `status` and in the API, after a dry run on the simulated cloud. */
// @module-tag slow

import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { Json } from '../../../../../src/core/engine/job.ts';
import { readView } from '../../../../../src/modules/hypervisors/actions/read-view.ts';
import { NEEDS_SOMEBODY } from '../../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import { groupAlike } from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-report.ts';
import { FIX_EVIDENCE } from '../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import { PLAN_OBSTACLES } from '../../../../../src/modules/hypervisors/tables/plan-obstacles.ts';
import { SERVER_LISTS } from '../../../../../src/modules/hypervisors/tables/servers.ts';
import { openStackCloud } from '../../../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../../../src/modules/openstack/api/settings/settings.ts';
import { OWNER_REPLIES } from '../../../../../src/modules/openstack/owners/tables.ts';
import { openInProcessSimulator } from '../../../../../src/simulation/cloud/simulator.ts';
import { ConsoleClient } from '../../../../core/console/support/client.ts';
import { ownerReply } from '../../../../core/console/support/rows.ts';
import { KIM } from '../../../../core/engine/support/jobs.ts';
import { OPERATE, openTestServer, type TestServer } from '../../../../core/http/support/server.ts';
import { CVE } from '../../../../support/campaigns/fix-site.ts';
import { clientsOver } from '../../../../support/clients.ts';
import { REBOOT_JOBS } from '../../../../support/reboot-jobs.ts';

const fixes = { [CVE]: { by: '2099-12-01', fixedIn: { 'debian 12': { kernel: '6.1.119-1' } } } };

let site: TestServer;
let run: string;

/** hv01 runs the fix, hv02 and hv03 have it installed, and the mirror of hv04 does not have it. */
beforeAll(async () => {
  const { world, inProcess, env } = openInProcessSimulator({
    seed: 7,
    at: Date.now(),
    hypervisors: 4,
    servers: 0,
  });
  const fixed = world.named('hv01');
  fixed.boot = { ...fixed.boot, kernel: '6.1.0-28-amd64' };
  const clients = clientsOver({
    cloud: openStackCloud(readOpenStackSettings({ env, cwd: '/', home: '/' }), (asked) =>
      inProcess.exchange(asked),
    ),
    host: (name) => inProcess.host(name),
    fixes,
    patchWithin: '14d',
    scheduleOf: () => ({ armed: true }),
  });
  site = await openTestServer({
    jobs: REBOOT_JOBS,
    engine: { clients },
    settings: `patchWithin: 14d\nfixes: ${JSON.stringify(fixes)}`,
  });
  const trigger = { kind: 'cli', by: 'kim' } as const;
  run = await site.engine.create({ job: 'reboot-hypervisors', options: {}, trigger, acting: false });
  await site.engine.workRunTree(run);
});
afterAll(() => site.close());

it('names the hypervisor that no campaign will patch in the report of the dry run', async () => {
  const sections = (await site.engine.runs.get(run))?.report?.sections;

  expect(sections?.find(({ title }) => title === CVE)?.items).toMatchObject([
    { subject: 'hv04', code: 'not-offered' },
  ]);
});

it('leads from the start page to the state of each hypervisor and to the evidence', async () => {
  const kim = await ConsoleClient.signedIn(site.url, OPERATE);

  const page = await (await kim.open('/')).follow(CVE);

  expect(page.text).toMatch(/hv04 ?Fix not available.*hv02, hv03 ?Needs reboot.*hv01 ?Fixed/s);
  expect(page.text).toContain(
    '6.1.119-1 (6.1.0-28-amd64) is installed, but 6.1.76-1 (6.1.0-18-amd64) is running',
  );
  expect((await site.ask(`/api/v1/fixes/${CVE}/evidence.csv`)).text).toContain('\nhv01,fixed,true,');
  expect((await kim.open('/hypervisors/hv04')).text).toMatch(new RegExp(`${CVE} ?Fix not available`));
});

it('promises no campaign for a hypervisor that cannot be drained', async () => {
  const { control } = site.engine;
  const kim = { by: 'kim', why: 'a test' };
  const { bootId } = (await control.row(FIX_EVIDENCE, 'hv02'))!.answer!;
  const why = 'gpu-a cannot be live-migrated';
  const reasons = [{ code: 'unexplained', facts: { finding: why } }] as const;
  const obstacle = { label: 'blocked', why, reasons, bootId, at: Date.now() } as const;
  await control.setRow({ table: PLAN_OBSTACLES, key: 'hv02', value: obstacle }, kim);
  onTestFinished(() => control.setRow({ table: PLAN_OBSTACLES, key: 'hv02' }, kim));

  const [fix] = (await readView(site.engine, { config: site.config, now: new Date() })).fixes;

  expect(groupAlike(fix!.unpatched).find(({ names }) => names.includes('hv02'))).toMatchObject({
    names: ['hv02'],
    next: expect.stringContaining('cannot be live-migrated'),
  });
  expect(fix?.dueMachines.find(({ name }) => name === 'hv02')?.estimate).toEqual(NEEDS_SOMEBODY);
});

it('shows the fix in the status and in the API, and refuses an unknown name', async () => {
  expect((await site.ask('/api/v1/status')).text).toContain('1 of 4 hypervisors is patched against it');
  expect((await site.ask(`/api/v1/fixes/${CVE}/evidence`)).json).toMatchObject({
    met: false,
    hypervisors: { length: 4 },
  });
  expect((await site.ask('/api/v1/fixes/CVE-0/evidence')).status).toBe(404);
});

it.for(['/do/freeze', '/do/pause?job=reboot-hypervisors', '/do/claim?hypervisor=hv02'])(
  'names the first deadline in the form %s',
  async (path) => {
    const kim = await ConsoleClient.signedIn(site.url, OPERATE);

    expect((await kim.open(path)).text).toMatch(
      /holds up the patching of [^.]*hv02[^.]*\. The first deadline is/,
    );
  },
);

it('answers first whether the standing rule will be met, and has the forecast in its chart on the first day', async () => {
  const kim = await ConsoleClient.signedIn(site.url, OPERATE);

  const { text } = await (await kim.open('/hypervisors')).follow('Security updates');

  expect(text).toMatch(/in time for the deadline of .*\(forecast\).*hv02 ?kernel 6.1.119-1 ?Due/s);
  expect((await kim.open('/compliance/updates?from=2021-01-01&to=2021-01-31')).text).toContain(
    'No update was recorded',
  );
  expect((await kim.open('/compliance/updates?from=yesterday')).status).toBe(422);
});

it('gives the evidence for the standing rule as JSON and as CSV, and refuses a period that ends before it begins', async () => {
  const path = '/api/v1/security-updates/evidence';

  expect((await site.ask(path)).json).toMatchObject({
    scope: expect.stringContaining('has content from'),
    updates: { length: 4 },
  });
  expect((await site.ask(`${path}.csv`)).text).toContain('\nhv02,due,kernel,6.1.119-1,');
  expect((await site.ask(`${path}?from=2027-02-01&to=2027-01-01`)).status).toBe(422);
  expect((await site.ask(`${path}?from=2099-01-01`)).status).toBe(422);
});

it.for([
  [3, 'have less time for that'],
  [30, 'miss that deadline'],
] as const)(
  'names the deadline of the hypervisor if its server must keep running for %i days',
  async ([days, risk]) => {
    const put = (table: string, key: string, value: Json) =>
      site.engine.control.setRow({ table, key, value }, KIM);
    const inDays = (n: number) => new Date(Date.now() + n * DAY_MS).toISOString();
    const server = { id: 'gpu', name: 'gpu-a', deadline: inDays(2), restartAt: inDays(1) };
    await put(SERVER_LISTS, 'hv02', [
      { ...server, projectId: 'alpha', status: 'ACTIVE', ramMb: 1, vcpus: 1 },
    ]);
    await put(OWNER_REPLIES.name, 'r', { ...ownerReply('r'), topic: 'reboot', server, time: inDays(days) });
    const kim = await ConsoleClient.signedIn(site.url, OPERATE);

    const [card, form] = [await kim.open('/needs'), await kim.open('/do/reply?id=r&verdict=accept')];

    for (const { text } of [card, form]) {
      expect(text).toMatch(new RegExp(`hv02 is due to be patched by [^.]*, and would ${risk}`));
      expect(text).not.toMatch(/exempt until|No extra time/);
    }
    expect(card.text).toContain('gpu-a will keep running');
  },
);
