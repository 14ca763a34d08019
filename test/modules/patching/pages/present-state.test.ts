/** The Servers pages keep what they have evaluated, but always show the present state, and reload only for a reason. */
// @module-tag slow
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { ActionContext } from '../../../../src/core/actions/action.ts';
import type { Job, Json } from '../../../../src/core/engine/job.ts';
import { OWNER_REPLIES } from '../../../../src/modules/openstack/owners/tables.ts';
import { EXEMPT, UNEXEMPT } from '../../../../src/modules/patching/actions/exemptions.ts';
import { listFindings } from '../../../../src/modules/patching/actions/findings.ts';
import { readOpenFindings } from '../../../../src/modules/patching/actions/open-findings.ts';
import {
  ACCEPT_REPLY,
  describeReplyOutcome,
  listReplies,
} from '../../../../src/modules/patching/actions/replies.ts';
import { ConsoleClient } from '../../../core/console/support/client.ts';
import { CLI, KIM } from '../../../core/engine/support/jobs.ts';
import { openEvents } from '../../../core/http/support/events.ts';
import { OPERATE, openTestServer, type TestServer } from '../../../core/http/support/server.ts';
import { ALICES_ROWS } from '../support/patch-rows.ts';

const EXEMPTION = { server: 'id-of-web', reason: 'frozen', approvedBy: 'kim', until: '2026-12-10T12:00Z' };
const NO_POLICY = { timezone: 'UTC', jobs: {} };
const WITH_EXEMPTION = {
  ...NO_POLICY,
  jobs: { 'patch-compliance': { options: { policy: { exemptions: [EXEMPTION] } } } },
};

const quiet: Job = {
  summary: 'Does a step',
  options: z.object({}),
  run: (ctx) => ctx.step('look', { effect: 'read' }, async () => {}),
};
const asking: Job = {
  ...quiet,
  run: async (ctx) => {
    await ctx.approval('go', { question: 'Go on?', withinMs: 3_600_000, otherwise: 'no' });
  },
};

let server: TestServer;

beforeEach(async () => {
  server = await openTestServer({ jobs: { quiet, asking }, limits: { liveMs: 5, heartbeatMs: 2 ** 30 } });
  for (const [table, rows] of Object.entries(ALICES_ROWS))
    for (const [key, row] of Object.entries(rows)) await put(table, key, row as Json);
});
afterEach(() => server.close());

const put = (table: string, key: string, value: Json) =>
  server.engine.control.setRow({ table, key, value }, KIM);
const runJob = async (job: string) => server.engine.work(await server.engine.create({ ...CLI, job }));
const contextAt = (time: string, config: typeof NO_POLICY = NO_POLICY) => ({
  control: server.engine.control,
  config,
  now: new Date(time),
});

async function stateOfWeb(time: string, config?: typeof NO_POLICY): Promise<string | undefined> {
  return (await listFindings({ search: 'web' }, contextAt(time, config))).findings[0]?.state;
}

it('shows the date that was missed before an exemption, once that has ended', async () => {
  const grant = (from: string) => put('exemptions', 'one', { at: from, exemption: { ...EXEMPTION, from } });
  const web = async () => (await listFindings({ search: 'web' }, contextAt('2026-12-11T00:00Z'))).findings[0];

  await grant('2026-12-08T00:00:00Z');
  expect(await web()).toMatchObject({ due: '2026-12-10T12:00:00Z', missedDue: '2026-12-04T17:00:00Z' });

  await grant('2026-12-01T00:00:00Z');
  expect(await web()).not.toHaveProperty('missedDue');
});

it.each([
  [{ project: 'beta' }, 'web is in another project, alpha'],
  [{ image: 'debian' }, 'web was not created from that image'],
])('refuses to exempt a server together with %j', async (other, why) => {
  const context = { ...contextAt('2026-12-01T00:00Z'), by: 'kim', zone: 'UTC' } as ActionContext;
  const request = { server: 'id-of-web', until: '2w', reason: 'frozen' };

  await expect(EXEMPT.run({ ...request, ...other }, context)).rejects.toThrow(why);
  await expect(EXEMPT.run({ ...request, project: 'alpha' }, context)).resolves.toMatchObject({
    serverName: 'web',
  });
});

it('says of an accepted reply that its time was ended early', async () => {
  const at = (time: string) =>
    ({ ...contextAt(time), engine: server.engine, by: 'kim', zone: 'UTC' }) as ActionContext;
  const [asked, time] = [Date.parse('2026-12-01T00:00Z'), Date.parse('2026-12-20T00:00Z')];
  const web = { id: 'id-of-web', name: 'web', deadline: '2026-12-04T17:00:00Z', findings: ['CVE-2026-1'] };
  const reply = { id: 'r', server: web, from: 'alice@alpha.example', at: asked, askedAt: asked, time };
  const value = { ...reply, topic: 'patch', answer: 'more-time', comment: '' } as const;
  await server.engine.control.setRow({ table: OWNER_REPLIES, key: 'r', value }, KIM);
  const outcome = async () => describeReplyOutcome((await listReplies(at('2026-12-04T00:00Z')))[0]!);

  await ACCEPT_REPLY.run({ id: 'r' }, at('2026-12-02T00:00Z'));
  expect(await outcome()).toBe('accepted by kim');

  await UNEXEMPT.run({ key: 'server id-of-web cve CVE-2026-1', why: 'urgent' }, at('2026-12-03T00:00Z'));
  expect(await outcome()).toBe('accepted by kim, and ended early');
});

it('evaluates the findings only once while nothing changes but the time', async () => {
  const first = await readOpenFindings(contextAt('2026-12-01T00:00Z'));

  expect(await readOpenFindings(contextAt('2026-12-20T00:00Z'))).toBe(first);
});

it('follows the passing of a deadline, a change of the policy, and the end of an exemption', async () => {
  expect(await stateOfWeb('2026-12-01T00:00Z')).toBe('open');
  expect(await stateOfWeb('2026-12-05T00:00Z')).toBe('overdue');
  expect(await stateOfWeb('2026-12-05T00:00Z', WITH_EXEMPTION)).toBe('exempt');
  expect(await stateOfWeb('2026-12-10T12:00Z', WITH_EXEMPTION)).toBe('overdue');

  await put('exemptions', 'one', { at: '2026-12-01T00:00:00Z', exemption: EXEMPTION });
  const standingAt = async (time: string) =>
    (await readOpenFindings(contextAt(time))).servers.find(({ id }) => id === 'id-of-web')?.findings[0]
      ?.standing;
  expect([await standingAt('2026-12-10T11:59Z'), await standingAt('2026-12-10T12:00Z')]).toEqual([
    'exempt',
    'open',
  ]);
});

it('says since when a finding is overdue after its exemption, and does not call it due', async () => {
  const kim = await ConsoleClient.signedIn(server.url, OPERATE);
  await put('exemptions', 'one', { at: '2026-12-01T00:00:00Z', exemption: EXEMPTION });
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2026-12-10T15:00Z') });
  onTestFinished(() => void vi.useRealTimers());

  expect((await kim.open('/compliance/findings?q=web')).text).toMatch(/Overdue ?since today 12:00/);
});

it.each(['/compliance/findings', '/search?q=id-of-web', '/why?subject=server+id-of-web'])(
  'shows the new name of a server on %s',
  async (path) => {
    const kim = await ConsoleClient.signedIn(server.url, OPERATE);
    await kim.open(path);

    await put('patch-servers', 'id-of-web', { name: 'walrus', projectId: 'alpha' });

    expect((await kim.open(path)).text).toContain('walrus');
  },
);

it('updates an open Findings page for a table, a freeze and a question, but not for an unrelated run', async () => {
  const kim = await ConsoleClient.signedIn(server.url, OPERATE);
  const address = /data-events="([^"]+)"/.exec((await kim.open('/compliance/findings')).html)![1]!;
  const page = await openEvents(server.url + address, { cookie: kim.cookie });
  const other = await openEvents(`${server.url}/events`, { cookie: kim.cookie });
  await Promise.all([page.next(), other.next()]);

  let isUpdated = false;
  const update = page.next().then(() => (isUpdated = true));
  // Each event of the other page shows that the streams have looked again.
  for (let i = 0; i < 5; i += 1) await Promise.all([runJob('quiet'), other.next()]);
  expect(isUpdated).toBe(false);

  await runJob('asking');
  await update;
  await put('patch-servers', 'id-of-web', { name: 'walrus', projectId: 'alpha' });
  await page.next();
  await server.post('/api/v1/freeze', { why: 'a test' });
  expect(await page.next()).toMatchObject({ event: 'changed' });
  page.hangUp();
  other.hangUp();
});
