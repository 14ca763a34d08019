/** A site's own scripts and hosts are visible: to the right people, without secrets, and as text. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DomUtils, parseDocument } from 'htmlparser2';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { eventually } from '../../support/engine.ts';
import { openSite, type Site } from '../../support/nightshift.ts';
import { freePort } from '../../support/ports.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';
import { ConsoleClient } from './support/client.ts';

const SECRETS = { OWN: 'pw-of-this-job', OTHER: 'pw-of-another-job', HOOK: 'pw-of-the-webhook' };
const PLAIN_PART = '#!/bin/sh\n\t# </div><img src=x> &amp;  then: nightshift status\n\ntest "$1" != cmp02\n';
const SCRIPT = `${PLAIN_PART}# ${Object.values(SECRETS).join(' ')} \u001b[2K\r\u202e\n`;
const SHOWN = [
  `${PLAIN_PART}# [secret] [secret] [secret] �[2K��\n`,
  'echo handled',
  'echo failed',
  'echo ended',
];
const PERMISSIONS = {
  reader: 'read',
  stranger: { operate: ['vault'] },
  general: 'operate',
  named: { operate: ['check', 'tightened'] },
};

let site: Site;
let sshd: Sshd;
let url: string;
const runs: Record<string, string> = {};

const writeJob = (name: string, script: string, more: object = {}) =>
  site.write(`jobs/${name}.yaml`, stringify({ summary: name, steps: [{ script, on: 'cmp01' }], ...more }));
const cli = (...args: string[]) => site.nightshift('-c', 'site.yaml', ...args);
const open = async (user: string, path: string) => (await ConsoleClient.signedIn(url, user)).open(path);

async function scriptsOn(user: string, path: string): Promise<string[]> {
  const { status, html } = await open(user, path);
  expect(status).toBe(200);
  const blocks = DomUtils.findAll(
    ({ attribs }) => attribs.class === 'script lines',
    parseDocument(html).children,
  );
  return blocks.map((block) => DomUtils.textContent(block));
}

async function run(job: string, go = false): Promise<string> {
  const response = await fetch(`${url}/api/v1/jobs/${job}/runs`, {
    method: 'POST',
    headers: { authorization: 'Bearer general', 'content-type': 'application/json' },
    body: JSON.stringify({ go }),
  });
  const { id } = (await response.json()) as { id: string };
  await eventually(`${id} to end`, async () =>
    Boolean(await site.redis.hget(`{nightshift}:run:${id}`, 'endedAt')),
  );
  return id;
}

function writeSite(): void {
  const access = { address: '127.0.0.1', port: sshd.port };
  const compute = { ...access, tags: ['compute'], vars: { password: 'pw-of-the-host' } };
  site.write(
    'hosts.yaml',
    stringify({ hosts: { cmp01: compute, cmp02: compute, db01: { ...access, tags: ['<b>'] } } }),
  );
  mkdirSync(join(site.dir, 'jobs'));
  site.write('jobs/check.sh', SCRIPT);
  writeJob('check', '', {
    targets: { from: 'hosts', where: { tag: 'compute' } },
    steps: [
      {
        name: 'check',
        script: { file: 'check.sh' },
        args: ['{{ target.name }}'],
        onError: { steps: [{ script: 'echo handled' }] },
      },
    ],
    onError: [{ script: 'echo failed' }],
    finally: [{ script: 'echo ended' }],
  });
  writeJob('vault', 'echo pw-in-the-vault');
  writeJob('tightened', 'echo before');
  writeJob('deleted', 'echo deleted', { restricted: true });
  writeJob('by-group', 'true', { targets: { from: 'hosts', where: { group: 'compute' } } });
  const tokens = Object.entries(PERMISSIONS).map(([name, may]) => ({
    name,
    may,
    sha256: createHash('sha256').update(name).digest('hex'),
  }));
  const settings = {
    dryRun: false,
    stateDir: 'state',
    jobsDir: 'jobs',
    jobs: { check: { armed: true } },
    http: { listen: new URL(url).host, tokens },
    ssh: { user: sshd.user, key: `file:${sshd.userKeyFile}`, knownHosts: sshd.knownHosts() },
    inventories: { site: { file: 'hosts.yaml' } },
    webhooks: { hook: { job: 'check', secret: 'env:HOOK' } },
    secrets: {
      own: { from: 'env:OWN', jobs: ['check'] },
      other: { from: 'env:OTHER', jobs: ['vault'] },
      sealed: { from: 'cmd:false', jobs: ['vault'] },
      unused: { from: `cmd:touch ${join(site.dir, 'asked')}`, jobs: [] },
    },
  };
  site.write('site.yaml', stringify(settings));
  site.write('broken.yaml', stringify({ ...settings, dryRun: 'nay' }));
}

beforeAll(async () => {
  sshd = await startSshd();
  site = await openSite({ env: SECRETS });
  url = `http://127.0.0.1:${await freePort()}`;
  writeSite();
  for (const job of ['tightened', 'deleted'])
    runs[job] = JSON.parse((await cli('--json', 'run', job)).out).id;
  writeJob('tightened', 'echo after', { restricted: true });
  rmSync(join(site.dir, 'jobs/deleted.yaml'));
  await site.start('-c', 'site.yaml', 'daemon').says('nightshift is ready');
  runs.preview = await run('check');
  runs.first = await run('check', true);
  runs.second = await run('check', true);
});
afterAll(async () => {
  await site.close();
  sshd.stop();
});

describe('scripts', () => {
  it.each([
    ['reader', []],
    ['general', SHOWN],
    ['named', SHOWN],
  ])('are shown as masked text, and only to those who may start the job: %s', async (user, shown) => {
    for (const path of ['/jobs/check', `/jobs/check?preview=${runs.preview}`, `/runs/${runs.first}`])
      expect(await scriptsOn(user, path)).toEqual(shown);
    expect(existsSync(join(site.dir, 'asked'))).toBe(false);
  });

  it("are on no page that another job's user may open", async () => {
    for (const path of ['/jobs/check', `/jobs/check?preview=${runs.preview}`, `/runs/${runs.first}`])
      expect((await open('stranger', path)).status).toBe(403);
  });

  it('are not in the record of a run, which everybody may read', async () => {
    const response = await fetch(`${url}/api/v1/runs/${runs.preview}`, {
      headers: { authorization: 'Bearer reader' },
    });

    expect(response.status).toBe(200);
    expect(await response.text()).not.toContain('echo ended');
  });

  it('are shown as the run had them, after the job has changed', async () => {
    expect(await scriptsOn('named', '/jobs/tightened')).toEqual(['echo after']);
    expect(await scriptsOn('named', `/runs/${runs.tightened}`)).toEqual(['echo before']);
    expect(await scriptsOn('named', `/jobs/tightened?preview=${runs.tightened}`)).toEqual(['echo before']);
  });

  it.each(['tightened', 'deleted'])('stay hidden if the job is or was restricted: %s', async (job) => {
    expect(await scriptsOn('general', `/runs/${runs[job]}`)).toEqual([]);
  });

  it("are withheld while one of the job's secrets cannot be read", async () => {
    const { text } = await open('general', '/jobs/vault');

    expect(text).toContain('the secret sealed could not be read');
    expect(text).not.toContain('pw-');
  });

  it.each(['jobs check', 'run check', 'show check --verbose'])('are printed by `%s`', async (command) => {
    const { out } = await cli(...command.split(' '));

    expect(out).toContain('Script of the step "check" (check.sh)');
    for (const script of SHOWN) expect(out.replaceAll(/^ {4}/gm, '')).toContain(script);
  });

  it('are masked in JSON too', async () => {
    const { out } = await cli('--json', 'jobs', 'check');

    expect(JSON.parse(out).scripts[0]).toEqual({
      step: 'check',
      file: 'check.sh',
      text: SCRIPT.replaceAll(/pw-\S+/g, '[secret]'),
    });
  });

  it('are left out by `show` while the configuration has errors', async () => {
    const { exit, out, err } = await site.nightshift('-c', 'broken.yaml', 'show', 'check', '--verbose');

    expect([exit, out.includes('echo ended')]).toEqual([0, false]);
    expect(err).toContain('The scripts are not shown');
  });
});

describe('hosts', () => {
  it.each([
    ['cmp01', 'cmp01', /All steps of check succeeded/g],
    ['compute', 'cmp02', /check failed/g],
  ])('the search for %s leads to %s, with its own result in each run', async (search, host, result) => {
    const { text, html } = await (await open('reader', `/search?q=${search}`)).follow(host);

    const linked = Array.from(html.matchAll(/href="\/runs\/([^"?]+)\?host=/g), ([, id]) => id);
    expect(linked).toEqual([runs.second, runs.first]);
    expect(text).toMatch(result);
    expect(text).not.toContain('pw-');
  });

  it('a host on which nothing has run is found too, and an unknown one is not', async () => {
    const { text } = await (await open('reader', '/search?q=DB01')).follow('db01');

    expect(text).toMatch(/was not a target.*Tags<b>/);
    expect((await open('reader', '/why?subject=host+db02')).status).toBe(404);
  });

  it('a run says that the group it was given is a tag', async () => {
    expect((await open('reader', `/runs/${await run('by-group')}`)).text).toContain(
      'select the hosts by tag',
    );
  });

  it('a host with runs is still found while the inventory is broken', async () => {
    await cli('reload');
    site.write('hosts.yaml', 'hosts: [');
    const search = await open('reader', '/search?q=cmp01');

    expect(search.text).toContain('The inventories could not be read');
    expect((await search.follow('cmp01')).text).toContain('All steps of check succeeded');
  });
});
