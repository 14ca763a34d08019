/** Performs every action that changes something, and finds its own sentence in the activity. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { RUN_ID } from '../../../src/common/run-names.ts';
import type { Activity } from '../../../src/core/actions/activity.ts';
import { loadAllActions } from '../../../src/core/actions/all-actions.ts';
import { BREAKERS } from '../../../src/core/breakers/breakers.ts';
import { handbackDir, handbackIn } from '../../../src/core/installation/handback.ts';
import { RELEASES } from '../../../src/modules/ai-factory/releases/release-record.ts';
import { RELEASE_UPDATES } from '../../../src/modules/ai-factory/update/update-progress.ts';
import { LAST_SEEN } from '../../../src/modules/hypervisors/tables/last-seen.ts';
import { MAINTENANCES, type Outage } from '../../../src/modules/hypervisors/tables/maintenances.ts';
import { ADDRESSES } from '../../../src/modules/openstack/owners/delivery-problems.ts';
import { OWNER_REPLIES } from '../../../src/modules/openstack/owners/tables.ts';
import { maintenanceRow } from '../../support/maintenance-row.ts';
import { ConsoleClient } from '../console/support/client.ts';
import { type FormSite, KERNEL, openFormSite } from '../console/support/form-site.ts';
import { ASKED_FINDING, BOUNCE, ownerReply } from '../console/support/rows.ts';
import { READ } from '../http/support/server.ts';

interface Case {
  readonly action: string;
  /** The parameter of its route. A function first brings about what the action needs. */
  readonly of?: string | (() => Promise<string>);
  readonly body?: object;
  readonly reads: string | RegExp;
}

let site: FormSite;
beforeAll(async () => {
  site = await openFormSite();
  site.useCloud();
  Object.assign(site.config.jobs, { 'drain-hypervisor': { armed: true } });
}, 120_000);
afterAll(() => site.close());

const YEAR = new Date().getUTCFullYear() + 1;
const [START, END] = [`${YEAR}-01-02 05:00`, `${YEAR}-01-02 18:00`];
const ON_THAT_DAY = String.raw`\w+ 2 Jan ${YEAR}`;
const ending = (text: string) => new RegExp(`^${text} ${ON_THAT_DAY} 18:00 UTC$`);
const reason = 'a test';

/** Returns the name of the maintenance. */
async function storeMaintenance(name: string, outage?: Outage): Promise<string> {
  const row = maintenanceRow(name, outage && { stage: 'planned' }, {
    run: `drain-hypervisor~${name}`,
    outage,
  });
  await site.put(MAINTENANCES, row.run, row);
  return name;
}

async function storeReply(id: string): Promise<string> {
  await site.put('patch-cases', `id-of-${id}`, ASKED_FINDING);
  await site.put(OWNER_REPLIES, id, ownerReply(id));
  return id;
}

const from = Date.parse(`${START}Z`);
const TIMES = { from, closeAt: from, lastCallAt: from, noticeBy: from, stopAt: from };
const OUTAGE: Outage = {
  ...TIMES,
  stopServers: true,
  ignoreLimits: false,
  outsideWindow: false,
  commands: [],
};

/** In this order, each finds what an earlier one has left. */
const CASES: readonly Case[] = [
  { action: 'resumeRun', of: () => site.run('fails', 'failed'), reads: 'resumed a run of fails' },
  {
    action: 'approveRun',
    of: () => site.run('asks', 'waiting'),
    body: { key: 'count', answer: 'no' },
    reads: 'answered no to "Install the release?"',
  },
  { action: 'cancelRun', of: () => site.run('asks', 'waiting'), reads: 'cancelled a run of asks' },
  { action: 'killRun', of: () => site.run('asks', 'waiting'), reads: 'killed a run of asks' },
  {
    action: 'decideRun',
    of: () => site.run('unsure', 'needs-decision'),
    body: { step: 'ping', happened: 'failed' },
    reads: 'decided that "ping" in a run of unsure has failed',
  },
  {
    action: 'retryRun',
    of: () => site.run('check-web', 'failed'),
    body: { go: true },
    reads: 'retried check-web on web1',
  },
  {
    action: 'stopCampaign',
    of: () => site.run('reboot-hypervisors', 'running'),
    reads: 'asked the campaign to stop after its current hypervisors',
  },
  {
    action: 'pauseSchedule',
    of: 'plans',
    body: { until: END },
    reads: ending('paused the schedule of plans, ending on'),
  },
  { action: 'unpauseSchedule', of: 'plans', reads: 'unpaused the schedule of plans' },
  {
    action: 'resetBreaker',
    of: () =>
      site
        .put(BREAKERS, 'reboots', { state: 'open', since: new Date().toISOString(), why: reason })
        .then(() => 'reboots'),
    reads: 'reset the breaker reboots',
  },
  {
    action: 'endSessions',
    of: () => ConsoleClient.signedIn(site.url, READ).then(() => 'lee'),
    reads: 'ended a session of lee',
  },
  {
    action: 'drainHypervisor',
    of: 'hv01',
    body: { until: END, reason },
    reads: ending('previewed the maintenance of hv01 until'),
  },
  {
    action: 'drainHypervisor',
    of: 'hv01',
    body: { until: END, reason, go: true },
    reads: ending('started the maintenance of hv01 until'),
  },
  {
    action: 'drainHypervisor',
    of: 'rack7',
    body: { from: START, until: END, reason, go: true },
    reads: ending(`planned the outage of rack7 from ${ON_THAT_DAY} 05:00 UTC until`),
  },
  {
    action: 'drainHypervisor',
    of: 'rack7',
    body: { by: END, reason, go: true },
    reads: ending('planned the retirement of rack7 by'),
  },
  {
    action: 'undrainHypervisor',
    of: () => storeMaintenance('hv02'),
    body: { at: END },
    reads: ending('changed the end of the maintenance of hv02 to'),
  },
  { action: 'undrainHypervisor', of: 'hv02', reads: 'ended the maintenance of hv02' },
  {
    action: 'undrainHypervisor',
    of: () => storeMaintenance('hv04', OUTAGE),
    reads: 'called off the outage of hv04',
  },
  {
    action: 'claimHypervisor',
    of: 'hv01',
    body: { until: END, reason },
    reads: ending('claimed hv01, ending on'),
  },
  { action: 'unclaimHypervisor', of: 'hv01', reads: 'removed the claim on hv01' },
  {
    action: 'requestReboot',
    of: 'hv01',
    body: { reason, firmware: true },
    reads: 'requested a reboot of hv01 for new firmware',
  },
  { action: 'withdrawRebootRequest', of: 'hv01', reads: 'withdrew the request to reboot hv01' },
  {
    action: 'acceptDifferences',
    of: 'hv01',
    body: { differences: ['unit:smartd.service'] },
    reads: 'accepted unit:smartd.service after the reboot of hv01',
  },
  {
    action: 'returnOrphan',
    async of() {
      const recovery = { command: 'nightshift orphan return hv03', undo: { hypervisor: 'hv03', hold: {} } };
      await handbackIn(handbackDir(site.config.stateDir), 'lost~1').write('hv03', ['enable hv03'], recovery);
      return 'hv03';
    },
    reads: 'started the return to service of hv03',
  },
  { action: 'goBack', of: KERNEL, reads: `previewed the way back from kernel ${KERNEL}` },
  {
    action: 'exempt',
    body: { server: 'id-of-web', until: END, reason },
    reads: ending('exempted server web until'),
  },
  { action: 'unexempt', of: 'server id-of-web', reads: 'ended the exemption of server web' },
  {
    action: 'acceptReply',
    of: () => storeReply('accept'),
    reads: /^accepted the reply "I need more time, until .+" about web-accept$/,
  },
  {
    action: 'declineReply',
    of: () => storeReply('decline'),
    reads: /^declined the reply "I need more time, until .+" about web-decline$/,
  },
  {
    action: 'clearAddress',
    of: () => site.put(ADDRESSES, 'gone@alpha.example', BOUNCE).then(() => 'gone@alpha.example'),
    reads: 'resumed mail to gone@alpha.example',
  },
  { action: 'erasePerson', of: 'alice@alpha.example', reads: 'erased alice@alpha.example from a record' },
  {
    action: 'confirmRelease',
    of: '2.6.0',
    body: { sha256: 'c'.repeat(64) },
    reads: /^confirmed the checksum c{12}… of release .*2\.6\.0$/,
  },
  {
    action: 'correctRelease',
    of: '2.4.0',
    body: { add: ['openstack'] },
    reads: /^corrected release .*2\.4\.0: added openstack$/,
  },
  {
    action: 'confirmReleaseSteps',
    async of() {
      const required = ['openstack', 'paas'].map((name) => ({ component: name, name }));
      const [key = ''] = [...(await site.engine.control.rows(RELEASES)).keys()].filter((one) =>
        one.includes('2.4.0'),
      );
      await site.put(RELEASE_UPDATES, key, {
        product: 'p',
        version: '2.4.0',
        run: 'r',
        told: [],
        required,
        done: [],
      });
      return '2.4.0';
    },
    body: { step: ['paas'] },
    reads: /^marked paas as done in the update to release .*2\.4\.0$/,
  },
  { action: 'freeze', reads: 'froze all jobs' },
  { action: 'halt', reads: 'halted all jobs' },
  { action: 'thaw', reads: 'ended the freeze' },
];

const ACTIONS = (await loadAllActions()).filter(({ route: [method] }) => method !== 'GET');

it('has a case for every action that changes something', () => {
  expect(new Set(CASES.map(({ action }) => action))).toEqual(new Set(ACTIONS.map(({ id }) => id)));
});

async function readLatest(): Promise<Activity | undefined> {
  const { entries } = (await site.ask('/api/v1/activity?limit=1')).json as { entries: Activity[] };
  return entries[0];
}

it.each(CASES)('records $action as $reads', async ({ action, of = '', body = {}, reads }) => {
  const [method, path] = ACTIONS.find(({ id }) => id === action)!.route;
  const parameter = encodeURIComponent(typeof of === 'string' ? of : await of());
  const why = 'reason' in body || action === 'goBack' ? {} : { why: reason };

  const answer = await site.ask(`/api/v1${path.replace(/:\w+/, parameter)}`, {
    method,
    body: { ...body, ...why },
  });

  expect(answer.status, answer.text).toBeLessThan(300);
  const entry = await readLatest();
  expect(entry).toMatchObject({
    by: 'kim',
    what: typeof reads === 'string' ? reads : expect.stringMatching(reads),
  });
  expect(`${entry?.what} ${entry?.why}`.match(RUN_ID)).toBeNull();
});

it.each([
  [{ go: true }, 'started a run of plans'],
  [{}, 'started a dry run of plans'],
  [{ go: true, at: END }, ending('scheduled a run of plans for')],
])('records the start of a run with %j as %s', async (body, reads) => {
  await site.post('/api/v1/jobs/plans/runs', body);

  expect((await readLatest())?.what).toMatch(reads);
});

it('names the hosts of an aggregate as they are at that time', async () => {
  const seen = (await site.engine.control.row(LAST_SEEN, 'hv01'))!;
  await site.put(LAST_SEEN, 'hv01', { ...seen, aggregates: ['rack8'] });

  await site.post('/api/v1/drains/rack8', { from: START, until: END, reason, go: true });

  expect((await readLatest())?.what).toMatch(/^planned the outage of rack8 from .* \(hv01\)$/);
});

it('reads an entry without a sentence of its own as it was always read', async () => {
  const row = { table: 'maintenance-changes', key: 'hv12 42ab09fb', value: { run: 'gone' } };
  await site.engine.control.via('cli').setRow(row, { by: 'kim', why: '' });

  expect((await readLatest())?.what).toBe('changed the end time of the maintenance of hv12 42ab09fb');
});
