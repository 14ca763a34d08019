/** Permissions for single jobs, oversized requests, proxies, and searches among many runs. */
import { createHash } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { proxyFault } from '../../../src/core/config/access.ts';
import { narrows } from '../../../src/core/http/option-permissions.ts';
import { permissionOfGroups } from '../../../src/core/http/permissions.ts';
import { REBOOT_JOBS } from '../../support/reboot-jobs.ts';
import { openTestServer, type TestServerOptions, TOKENS } from './support/server.ts';
import { WRONG_REQUESTS } from './support/wrong-requests.ts';

const jobs = {
  ...REBOOT_JOBS,
  own: {
    summary: 'A job of the site',
    options: z.object({ outsideWindow: z.boolean().default(false), units: z.array(z.string()).default([]) }),
    run: async () => {},
  },
} as unknown as NonNullable<TestServerOptions['jobs']>;

async function open(options: TestServerOptions = {}) {
  const server = await openTestServer({ jobs, ...options });
  onTestFinished(() => server.close());
  return server;
}

describe('a permission for single jobs', () => {
  const tokenEntry = (name: string, withinScope: boolean) =>
    `{ name: ${name}, may: { operate: [own, reboot-hypervisors], withinScope: ${withinScope} }, sha256: "${createHash('sha256').update(name).digest('hex')}" }`;

  it('a token for specific jobs cannot override the maintenance window, and with `withinScope` it can only narrow the configured options', async () => {
    const server = await open({
      http: `tokens: [${tokenEntry('free', false)}, ${tokenEntry('scoped', true)}]`,
      settings:
        'jobs: { reboot-hypervisors: { options: { hosts: [hv1, hv2] } }, own: { options: { units: [a, b] } } }',
    });
    const cases = [
      ['free', 'own', { outsideWindow: true }, 403],
      ['free', 'own', { outsideWindow: false, units: ['c'] }, 201],
      ['free', 'reboot-hypervisors', { hosts: [], limit: 500 }, 201],
      ['scoped', 'own', { units: ['a'] }, 201],
      ['scoped', 'own', { units: ['c'] }, 403],
      ['scoped', 'reboot-hypervisors', { hosts: ['hv2'], limit: 5 }, 201],
      ['scoped', 'reboot-hypervisors', { hosts: [] }, 403],
      ['scoped', 'reboot-hypervisors', { limit: 6 }, 403],
    ] as const;

    for (const [token, job, options, status] of cases) {
      const answer = await server.ask(`/api/v1/jobs/${job}/runs`, {
        method: 'POST',
        token,
        body: { options },
      });
      expect(answer.status, `${token} ${job} ${JSON.stringify(options)}`).toBe(status);
    }
  });

  it.each([
    [['hv1'], [], true, true],
    [['hv1'], [], false, false],
    [1, 2, false, false],
    ['max', 'campaign', true, false],
    [3, 'campaign', true, false],
    ['hv1', undefined, true, true],
  ])(
    'decides whether the option value %j is narrower than %j (built-in job: %s): %s',
    (value, bound, isBuiltIn, expected) => {
      expect(narrows(value, bound, isBuiltIn)).toBe(expected);
    },
  );

  it("limits a user to the configured scope of a job, unless another of the user's groups has wider permissions for that job", () => {
    const groups = {
      desk: { operate: ['a', 'b'], withinScope: true },
      dba: { operate: ['b'], withinScope: false },
    };

    expect(permissionOfGroups(['desk', 'dba'], groups)).toEqual({ operate: ['a', 'b'], withinScope: ['a'] });
  });
});

it('sends only a short error response to a very large invalid request', async () => {
  const server = await open();

  for (const [name, { path, ...request }] of Object.entries(WRONG_REQUESTS)) {
    const { status, text } = await server.ask(path, request);
    expect([400, 404, 422], name).toContain(status);
    expect(text.length, name).toBeLessThan(6000);
  }
});

describe('behind a proxy', () => {
  it.each([
    ['trustedProxies: [127.0.0.0/8]', 401],
    ['trustedProxies: [192.0.2.1]', 429],
    ['trustedProxies: []', 429],
  ])(
    'with %s, a second client gets status %d after the first client has used up the rate limit',
    async (setting, status) => {
      const server = await open({ http: `${TOKENS}, ${setting}`, limits: { anonymousPerMinute: 1 } });
      const from = async (addresses: string) =>
        (await server.ask('/api/v1/runs', { token: null, headers: { 'x-forwarded-for': addresses } })).status;

      expect([await from('203.0.113.1'), await from('198.51.100.9, 203.0.113.1')]).toEqual([401, 429]);
      expect(await from('203.0.113.2')).toBe(status);
    },
  );

  it('rejects a trustedProxies entry that covers the whole Internet', () => {
    expect(['0.0.0.0/0', '10.0.0.0/33', 'proxy', '10.0.0.0/8', '::1'].map((one) => !proxyFault(one))).toEqual(
      [false, false, false, true, true],
    );
  });

  it('includes the base path in the Location header for a run and in the OpenAPI document', async () => {
    const url = 'https://example.org/ops/ns';
    const server = await open({ http: `${TOKENS}, publicUrl: "${url}"` });

    const location = (await server.post('/api/v1/jobs/own/runs')).headers.get('location') ?? '';

    expect(location).toMatch(/^\/ops\/ns\/api\/v1\/runs\/own~/);
    expect((await server.ask(location)).status).toBe(200);
    expect((await server.ask('/api/openapi.json')).json.servers).toEqual([{ url }]);
  });
});

it('a filtered list shows the matching run or audit log entry on its first page, no matter how many newer entries exist', async () => {
  const server = await open();
  const { json } = await server.post('/api/v1/jobs/own/runs');
  await server.post(`/api/v1/runs/${String(json.id)}/cancel`, { why: 'the needle' });
  const redis = server.testBed.redis.connect();
  const later = redis.pipeline();
  for (let i = 1; i <= 2500; i += 1)
    later
      .hset(`{nightshift}:run:own~${i}`, 'state', 'succeeded')
      .zadd('{nightshift}:runs', Date.now() + i, `own~${i}`);
  for (let i = 0; i < 10_500; i += 1) later.xadd('{nightshift}:activity', '*', 'run', '', 'act', 'create');
  await later.exec();
  redis.disconnect();

  expect((await server.ask('/api/v1/runs?state=cancelled')).json.runs).toMatchObject([{ id: json.id }]);
  expect((await server.ask('/api/v1/activity?search=needle')).json.entries).toMatchObject([{ run: json.id }]);
});
