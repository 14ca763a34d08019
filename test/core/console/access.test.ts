/** Console sign-in, sessions and form protection. Every page needs a session, which the API does not accept. */

import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import rebootHypervisors from '../../../jobs/reboot-hypervisors.ts';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { type Config, readConfig } from '../../../src/core/config/read-config.ts';
import { permissionOf } from '../../../src/core/console/access/identify.ts';
import { allForms } from '../../../src/core/console/forms/all-forms.ts';
import { PAGES } from '../../../src/core/console/routes.ts';
import type { Job } from '../../../src/core/engine/job.ts';
import { openServer } from '../../../src/core/http/server.ts';
import { CLI, jobOf } from '../engine/support/jobs.ts';
import { OPERATE, openTestServer, PATIENT, READ, type TestServer, TOKENS } from '../http/support/server.ts';
import { ConsoleClient } from './support/client.ts';

const LIMITED = 'a-token-for-one-job';
const sha256 = (token: string): string => createHash('sha256').update(token).digest('hex');
const basic = (token: string) => ({ authorization: `Basic ${btoa(`whoever:${token}`)}` });
const jobs = {
  mine: jobOf(async () => {}),
  other: jobOf(async () => {}),
  'reboot-hypervisors': rebootHypervisors as Job,
};
const limitedTo = (job: string): string =>
  TOKENS.replace('[', `[{ name: pat, may: { operate: [${job}] }, sha256: "${sha256(LIMITED)}" }, `);

let server: TestServer;
beforeAll(async () => {
  server = await openTestServer({
    jobs,
    http: limitedTo('mine, reboot-hypervisors'),
    settings: 'jobs: { reboot-hypervisors: { options: { maxFailed: 2 } } }',
    limits: { anonymousPerMinute: 1000 },
  });
});
afterAll(() => server.close());

const signedIn = (token: string) => ConsoleClient.signedIn(server.url, token);
const mode = async () => (await server.engine.control.mode()).mode;

/** A second server on the same Redis, as after a reload. */
async function withSettings(http: Partial<Config['http']>, more: Partial<Config> = {}): Promise<string> {
  const config = { ...server.config, ...more, http: { ...server.config.http, ...http } };
  const second = await openServer({
    engine: server.engine,
    config,
    log: { info() {}, warn() {}, error() {} },
    limits: PATIENT,
  });
  onTestFinished(() => second.close());
  return second.url;
}

describe('signing in', () => {
  it('requires sign-in for every page and form', async () => {
    for (const path of [
      ...Object.keys(PAGES),
      ...Object.keys(await allForms()).map((name) => `/do/${name}`),
      '/events',
    ])
      expect((await server.ask(path, { token: null })).status, path).toBe(401);
  });

  it('the sign-in page rejects an unknown token without displaying it, and redirects to the requested page if the token is valid', async () => {
    const refused = await (await new ConsoleClient(server.url).open('/runs?job=mine')).press('Sign in', {
      token: 'mistyped',
    });
    expect(refused.status).toBe(403);
    expect(refused.html + server.testBed.logged.join()).not.toContain('mistyped');
    expect((await refused.press('Sign in', { token: READ })).path).toBe('/runs?job=mine');
  });

  it('the web console works behind a proxy with TLS and a base path', async () => {
    const url = await withSettings(
      { publicUrl: 'https://ops.example/night' },
      { program: "nightshift -c '/srv/a&b.yaml'" },
    );
    const request = {
      method: 'POST',
      redirect: 'manual',
      headers: { origin: 'https://ops.example' },
    } as const;
    const { headers } = await fetch(`${url}/sign-in`, {
      ...request,
      body: new URLSearchParams({ token: READ }),
    });
    expect(headers.get('set-cookie')).toMatch(/^__Host-.*; Path=\/; HttpOnly; Secure; SameSite=Lax$/);
    expect(headers.get('location')).toBe('/night/');

    const page = await (await ConsoleClient.signedIn(url, READ)).open('/night/settings');
    expect(page.html).not.toMatch(/(?:href|src|action)="(?!\/night\/|#)/);
    expect(page.text).toContain("nightshift -c '/srv/a&b.yaml' reload");
  });

  it.each([
    '/manual/guides/troubleshoot',
    '/manual/reference/commands',
    '/manual?q=patch',
    '/search?q=reset-breaker',
  ])('examples from the manual on %s do not get the path of the installation', async (path) => {
    const url = await withSettings({}, { program: '/opt/ns/nightshift.js -c /srv/a.yaml' });
    const { text } = await (await ConsoleClient.signedIn(url, READ)).open(path);
    expect(text).toMatch(/nightshift (?:patch|reset-breaker)/);
    expect(text).not.toContain('/srv/a.yaml');
  });

  it.each([
    [limitedTo('mien'), /may\.operate.*mine/],
    ['oidc: { issuer: "https://id.example", clientId: a, groups: { ops: read } }', /requires publicUrl/],
    [
      'publicUrl: "https://a.example", oidc: { issuer: "http://id.example", clientId: a, groups: {} }',
      /not encrypted.*nobody could/s,
    ],
  ])('rejects invalid sign-in settings in the configuration (%#)', async (http, fault) => {
    const path = join(server.testBed.stateDir, 'faulty.yaml');
    writeFileSync(path, `http: { ${http} }`);
    await expect(readConfig({ path, env: {}, cwd: server.testBed.stateDir, jobs })).rejects.toThrow(fault);
  });
});

describe('a session', () => {
  const isSignedIn = async (cookie: string, url = server.url) =>
    (
      await fetch(`${url}/more`, {
        headers: { cookie: cookie.replaceAll(`-${new URL(server.url).port}-`, `-${new URL(url).port}-`) },
      })
    ).ok;

  it.each<[string, (client: ConsoleClient) => Promise<unknown>]>([
    ['signing out', async (client) => (await client.open('/')).press('Sign out')],
    ['signing in again', (client) => client.open('/sign-in', { token: READ })],
    ['the API', () => server.ask('/api/v1/sessions/lee', { method: 'DELETE' })],
    [
      'an operator in the console',
      async () => (await (await signedIn(OPERATE)).open('/settings')).press('End session'),
    ],
  ])('ends a session after %s', async (_, end) => {
    const client = await signedIn(READ);
    const { cookie } = client;
    expect(await isSignedIn(cookie)).toBe(true);
    await end(client);
    expect(await isSignedIn(cookie)).toBe(false);
  });

  it('accepts a session on every daemon until its token is replaced', async () => {
    const [kim, lee] = [await signedIn(OPERATE), await signedIn(READ)];
    const url = await withSettings({
      tokens: server.config.http.tokens.map((one) =>
        one.name === 'lee' ? { ...one, sha256: sha256('new') } : one,
      ),
    });
    expect([await isSignedIn(kim.cookie, url), await isSignedIn(lee.cookie, url)]).toEqual([true, false]);
  });

  it.each([
    ['https://id.example', 'operate'],
    ['https://former.example', undefined],
  ])('counts groups only from the configured identity provider (%s: %s)', async (issuer, may) => {
    const path = join(server.testBed.stateDir, 'provider.yaml');
    const oidc = '{ issuer: "https://id.example", clientId: a, groups: { ops: operate } }';
    writeFileSync(path, `http: { publicUrl: "https://a.example", oidc: ${oidc} }`);
    const config = await readConfig({ path, env: {}, cwd: server.testBed.stateDir, jobs });

    expect(permissionOf({ credential: { issuer, groups: ['ops'] } }, config)).toBe(may);
  });

  it.each([
    [[6, 12, 18, 24, 29], true],
    [[6, 12, 18, 24, 29, 31], false],
    [[8], false],
  ])('decides whether a session that is used after %j days is still valid: %s', async (days, isValid) => {
    const [secret = ''] = (await signedIn(READ)).cookies.values();
    let session;
    for (const day of days)
      session = await server.engine.sessions.use(secret, new Date(Date.now() + day * DAY_MS));
    expect(session !== undefined).toBe(isValid);
  });

  it('requires a recent sign-in for actions that cannot be undone', async () => {
    const client = await signedIn(OPERATE);
    const fields = {
      name: 'kim',
      credential: { tokenSha256: sha256(OPERATE) },
      address: '',
      expiresAt: '2999-01-01',
    };
    client.cookies.set(
      [...client.cookies.keys()][0]!,
      await server.engine.sessions.create(fields, new Date(Date.now() - DAY_MS)),
    );
    const page = await client.open(`/do/kill?run=${await server.engine.create({ ...CLI, job: 'mine' })}`);
    expect(page.text).toContain('please sign in again');
    expect((await page.press('Sign in', { token: OPERATE })).text).toContain('Type mine to confirm');
  });

  it("the API does not accept a web console session, and never reveals the session's secret or token", async () => {
    const client = await signedIn(OPERATE);
    expect((await client.open('/api/v1/runs')).status).toBe(401);
    const { text } = await server.ask('/api/v1/sessions');
    for (const secret of [...client.cookies.values(), sha256(OPERATE)]) expect(text).not.toContain(secret);
  });
});

describe('a change', () => {
  it.each([
    [{ csrf: '' }, {}],
    [{ csrf: 'x'.repeat(43) }, {}],
    [{}, { origin: 'https://other.example' }],
    [{}, { 'sec-fetch-site': 'same-site' }],
  ])(
    'the web console rejects a forged form submission that has the fields %j and the headers %j',
    async (fields, headers) => {
      const form = await (await signedIn(OPERATE)).open('/do/freeze');
      expect((await form.press('Freeze all work', fields, headers)).status).toBe(403);
      expect(await mode()).toBe('');
    },
  );

  it('with Basic authentication, the web console shows pages but accepts no changes', async () => {
    const client = new ConsoleClient(server.url);
    expect((await server.ask('/', { token: null })).headers.get('www-authenticate')).toMatch(/^Basic /);
    expect((await client.open('/read-only')).headers.get('www-authenticate')).toMatch(/^Basic /);
    const page = await client.open('/', undefined, basic(OPERATE));
    expect(page.text).toContain('Tonight');
    expect(page.html).not.toContain('/do/');
    for (const name of Object.keys(await allForms()))
      expect((await client.open(`/do/${name}`, {}, basic(OPERATE))).status).toBe(403);
    expect((await server.post('/api/v1/freeze', {}, basic(OPERATE))).status).toBe(401);
  });

  it.each([READ, LIMITED])('the web console rejects every form submission for %s', async (token) => {
    const client = await signedIn(token);
    const [, csrf = ''] = /name="csrf" value="(.*?)"/.exec((await client.open('/')).html) ?? [];
    for (const [name, { scope }] of Object.entries(await allForms())) {
      const query = `job=${scope === 'job' ? 'other' : 'mine'}&run=${scope === 'run' ? 'other' : 'mine'}~1`;
      expect(await client.open(`/do/${name}?${query}`, { csrf }), name).toMatchObject({
        status: 403,
        text: expect.stringContaining('so nothing was changed'),
      });
    }
  });

  it('a user who may run only specific jobs cannot set the commands that a built-in job executes', async () => {
    const start = (job: string, options: object, token = LIMITED) =>
      server.ask(`/api/v1/jobs/${job}/runs`, { method: 'POST', token, body: { options } });
    const command = { nextKernel: 'uname -r' };
    expect((await start('mine', { name: 'any' })).status).toBe(201);
    expect((await start('reboot-hypervisors', { hosts: ['hv01'], maxFailed: 2 })).status).toBe(201);
    expect((await start('reboot-hypervisors', command)).json.detail).toContain('setting nextKernel needs');

    const pat = await signedIn(LIMITED);
    const page = await pat.open('/jobs/reboot-hypervisors');
    expect(page.html).not.toContain('options.nextKernel');
    expect((await page.press('Preview', { 'options.nextKernel': 'uname -r' })).status).toBe(403);
    const { json } = await start('reboot-hypervisors', command, OPERATE);
    expect((await pat.open(`/do/start?job=reboot-hypervisors&preview=${String(json.id)}`)).status).toBe(403);
  });

  it('an API token can make changes only to the jobs that it is allowed to operate', async () => {
    const ask = (path: string, method = 'POST') => server.ask(path, { method, token: LIMITED });
    const { paths } = (await server.ask('/api/openapi.json')).json as { paths: Record<string, object> };
    // A webhook gets its job from the configuration, so the tests of webhooks cover its permission.
    for (const [path, methods] of Object.entries(paths).filter(([one]) => !one.includes('/webhooks/')))
      for (const method of Object.keys(methods).filter((one) => one !== 'get')) {
        const filled = path
          .replace('{job}', 'other')
          .replace('runs/{id}', 'runs/other~1')
          .replace(/{\w+}/, 'mine~1');
        expect((await ask(filled, method.toUpperCase())).json.detail, path).toContain(
          'pat may only operate mine',
        );
      }
    const { json } = await ask('/api/v1/jobs/mine/runs');
    expect((await ask(`/api/v1/runs/${String(json.id)}/cancel`)).status).toBe(200);
  });
});
