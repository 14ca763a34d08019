/** Webhooks, with the payload of Alertmanager. */
import { createHmac } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { OPERATE, openTestServer, READ, type TestServer } from './support/server.ts';

const SECRET = 'known-to-the-forge';
const PATH = '/api/v1/webhooks/disk-full';

let server: TestServer;
beforeAll(async () => {
  server = await openTestServer({
    jobs: {
      grow: {
        summary: 'Grow',
        options: z.strictObject({ host: z.string(), gib: z.int() }),
        run: async () => {},
      },
      clean: {
        summary: 'Clean',
        options: z.strictObject({ onlyHosts: z.array(z.string()) }),
        run: async () => {},
      },
      deploy: { summary: 'Deploy', options: z.strictObject({}), overlap: 'refuse', run: async () => {} },
    },
    settings: `dryRun: false
jobs: { deploy: { armed: true } }
webhooks:
  push: { job: deploy, secret: "cmd:echo ${SECRET}" }
  hosts: { job: clean, options: { onlyHosts: "{{ payload.hosts }}" } }
  alerts: { job: deploy, go: true, forEach: alerts }
  disk-full:
    job: grow
    forEach: alerts
    when: { item.status: firing }
    options: { host: "{{ item.labels.host }}", gib: "{{ payload.commonLabels.gib }}" }
    key: "{{ item.fingerprint }} {{ item.startsAt }}"`,
  });
});
afterAll(() => server.close());

function payload(...alerts: [status: string, host?: string][]) {
  return {
    version: '4',
    receiver: 'nightshift',
    commonLabels: { alertname: 'DiskFull', gib: '20' },
    alerts: alerts.map(([status, host]) => ({
      status,
      labels: { host },
      startsAt: '2026-11-24T22:41:00Z',
      fingerprint: `of-${host}`,
    })),
  };
}

it('a webhook starts one dry run for each firing alert, and none when the alert is repeated', async () => {
  const body = payload(['firing', 'db01'], ['resolved', 'db02'], ['firing', '007']);
  const { json } = await server.post(PATH, body);
  const runs = await Promise.all((json.runs as string[]).map((id) => server.engine.runs.get(id)));

  expect(runs).toMatchObject([
    { acting: false, options: { host: 'db01', gib: 20 } },
    { options: { host: '007' } },
  ]);
  expect((await server.post(PATH, body)).json).toEqual(json);
});

it('a webhook accepts spaces after the commas between hosts', async () => {
  const { json } = await server.post('/api/v1/webhooks/hosts', { hosts: 'db01, db02' });

  expect((await server.engine.runs.get((json.runs as string[])[0]!))?.options).toEqual({
    onlyHosts: ['db01', 'db02'],
  });
});

it('a webhook reports that one alert lacks a field, and still starts runs for the other alerts', async () => {
  const { status, text } = await server.post(PATH, payload(['firing'], ['firing', 'db03']));

  expect([status, text]).toEqual([422, expect.stringContaining('{{ item.labels.host }}')]);
  expect((await server.engine.runs.page({})).runs.map(({ options }) => options)).toContainEqual({
    host: 'db03',
    gib: 20,
  });
});

it('a webhook requires a token that may operate the job', async () => {
  expect((await server.ask(PATH, { method: 'POST', body: payload(), token: READ })).status).toBe(403);
});

const PUSH = '{ "ref":  "refs/heads/mäin" }';
const signed = (body: string, secret = SECRET) => ({
  'X-Hub-Signature-256': `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`,
});

it.each([
  ["GitHub's signature", 200, 'push', signed(PUSH)],
  ['a signature with another secret', 401, 'push', signed(PUSH, 'guessed')],
  ['the signature of another body', 401, 'push', signed('{}')],
  ['a signature for a webhook without a secret', 401, 'alerts', signed(PUSH, '')],
  ['a signature for an unknown webhook', 401, 'other', signed(PUSH)],
  ["the secret as GitLab's token", 200, 'push', { 'X-Gitlab-Token': SECRET }],
  ["an API token as GitLab's token", 200, 'push', { 'X-Gitlab-Token': OPERATE }],
  ["a read-only token as GitLab's token", 403, 'push', { 'X-Gitlab-Token': READ }],
  ['a wrong GitLab token', 401, 'push', { 'X-Gitlab-Token': 'guessed' }],
  ['no credentials', 401, 'push', {}],
])('a webhook answers a request with %s with the status %i', async (_, status, name, headers) => {
  const before = (await server.engine.runs.page({})).runs.length;
  const answer = await server.ask(`/api/v1/webhooks/${name}`, {
    method: 'POST',
    body: PUSH,
    token: null,
    headers,
  });

  expect(answer.status).toBe(status);
  expect((await server.engine.runs.page({})).runs).toHaveLength(before + (status === 200 ? 1 : 0));
});

it("starts nothing for GitHub's test event", async () => {
  const headers = { ...signed(PUSH), 'X-GitHub-Event': 'ping' };
  const { json } = await server.ask('/api/v1/webhooks/push', {
    method: 'POST',
    body: PUSH,
    token: null,
    headers,
  });

  expect(json).toEqual({ runs: [] });
});

it('queues a run for every alert of a group, although the job refuses overlapping runs', async () => {
  const { json } = await server.post('/api/v1/webhooks/alerts', { alerts: [{}, {}, {}] });

  expect(new Set(json.runs as string[]).size).toBe(3);
  expect((await server.post('/api/v1/jobs/deploy/runs', { go: true })).status).toBe(409);
});
