/** Webhooks, with the payload of Alertmanager. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { openTestServer, READ, type TestServer } from './support/server.ts';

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
    },
    settings: `webhooks:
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
