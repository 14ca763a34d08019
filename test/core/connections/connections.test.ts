/** Certificate authorities and rotated secrets, from the configuration file to the server. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { readConfig, secretsIn } from '../../../src/core/config/read-config.ts';
import { openClients } from '../../../src/core/installation/clients.ts';
import { heartbeatTasks } from '../../../src/core/installation/heartbeat.ts';
import { redactor } from '../../../src/core/installation/redact.ts';
import { startFakeOpenStack } from '../../modules/openstack/api/fake-openstack.ts';
import { makeCertificate } from '../../support/smtp.ts';
import { startWebServer } from '../../support/web-server.ts';

const tls = makeCertificate();
const signal = new AbortController().signal;
const ALERT = { messageId: '<1@test>', to: ['webhook:operators'], subject: 's', text: 't', headers: {} };

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'nightshift-connections-'));
  return () => rmSync(dir, { recursive: true });
});

function write(name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

async function open(settings: object) {
  const path = write('nightshift.yaml', JSON.stringify({ stateDir: dir, ...settings }));
  const config = await readConfig({ path, env: {}, cwd: dir, jobs: {} });
  const secrets = secretsIn(config);
  const clients = await openClients(config, secrets);
  onTestFinished(() => clients.close());
  const alert = () => clients.deliver(ALERT, []);
  return { config, alert, ctx: clients.forRun({ job: 'test', acting: true }), redact: redactor(secrets) };
}

describe('a private CA', () => {
  it('trusts a private CA that is in the system trust store', async () => {
    const { url, requests } = await startWebServer({ tls });
    const client = new URL('../../../src/core/channels/webhook.ts', import.meta.url).href;
    const script = `await (await import('${client}')).ping('${url}')`;

    await promisify(execFile)(process.execPath, ['-e', script], {
      env: { SSL_CERT_FILE: write('ca.pem', tls.ca) },
    });

    expect(requests).toHaveLength(1);
  });

  it('accepts a private CA for the webhook, the heartbeat and the HTTP calls of jobs', async () => {
    const { url, requests } = await startWebServer({ tls });
    const ca = write('ca.pem', tls.ca);
    const { config, alert, ctx } = await open({
      operators: { webhook: `${url}/webhook`, webhookCa: ca },
      heartbeat: { url: `${url}/heartbeat`, ca },
    });
    const [heartbeat] = heartbeatTasks(
      config,
      { unhealthyReason: async () => undefined, node: () => 'a' },
      console,
    );

    await alert();
    await heartbeat?.work();
    await ctx.http({ method: 'GET', url: `${url}/job`, headers: {} }, { timeoutMs: 60_000, signal, ca });

    expect(requests.map((request) => request.url)).toEqual(['/webhook', '/heartbeat', '/job']);
  });

  it('names the `ca` setting in the error about an untrusted certificate', async () => {
    const { url } = await startWebServer({ tls });
    const { alert } = await open({ operators: { webhook: url } });

    await expect(alert()).rejects.toThrow(
      "Add its CA to the system's certificates, or set `operators.webhookCa`",
    );
  });
});

describe('a secret in a file', () => {
  it('reloads a secret when its file changes, keeps the old value while the file is empty or missing, and never logs the secret', async () => {
    const { url, requests } = await startWebServer({ body: '{"items":[]}' });
    const token = write('token', 'first\n');
    const { ctx, redact } = await open({ kubernetes: { url, token: `file:${token}` } });
    const list = () => ctx.kubernetes?.list({ group: 'batch', version: 'v1', plural: 'jobs', kind: 'Job' });
    await list();
    expect(redact('first second')).toBe('[secret] second');

    for (const change of [() => write('token', ''), () => rmSync(token), () => write('token', 'second\n')]) {
      change();
      await list();
    }

    const used = requests.map(({ headers }) => headers.authorization);
    expect(used).toEqual(['Bearer first', 'Bearer first', 'Bearer first', 'Bearer second']);
    expect(redact('first second')).toBe('[secret] [secret]');
  });

  it('reloads a secret from its file for each poll of a feed', async () => {
    const { url, requests } = await startWebServer({ body: 'host,id\na,CVE-1\n' });
    const { ctx } = await open({
      feeds: { scans: { drop: { url, token: `file:${write('token', 'first')}` } } },
    });

    await ctx.feed('scans').poll(signal);
    write('token', 'second');
    await ctx.feed('scans').poll(signal);

    expect(requests.map(({ headers }) => headers.authorization)).toEqual(['Bearer first', 'Bearer second']);
  });

  it('keeps the old secret if its file contains an invalid new value', async () => {
    const { url, requests } = await startWebServer();
    const { alert } = await open({ operators: { webhook: `file:${write('url', `${url}/first`)}` } });

    for (const content of ['not a URL', `${url}/second`]) {
      write('url', content);
      await alert();
    }

    expect(requests.map((request) => request.url)).toEqual(['/first', '/second']);
  });
});

it('logs in with the current password from clouds.yaml, unless the entry now points to another cloud', async () => {
  const cloud = await startFakeOpenStack();
  onTestFinished(() => cloud.stop());
  const writeClouds = (password: string, url = cloud.settings.authUrl) =>
    write(
      'clouds.yaml',
      `clouds: { prod: { auth: { auth_url: "${url}", user_id: u, project_id: p, password: ${password} } } }`,
    );
  const { ctx, redact } = await open({ clouds: { main: { cloud: 'prod', file: writeClouds('expired') } } });
  await expect(ctx.cloud.fleet()).rejects.toThrow('401');

  writeClouds('secret', `${cloud.url}/other`);
  await expect(ctx.cloud.fleet()).rejects.toThrow('401');

  writeClouds('secret');
  await expect(ctx.cloud.fleet()).resolves.toHaveProperty('hypervisors');
  expect(redact('expired, secret')).toBe('[secret], [secret]');
});
