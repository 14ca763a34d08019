/** Owners on a real cloud: found in Keystone by the user who created the server, by its project, or not at all. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { simpleParser } from 'mailparser';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import type { SubjectNote } from '../../../src/core/engine/runs/records.ts';
import { cloud, openstack } from './support/cloud.ts';
import { labDir, resetLab } from './support/lab.ts';
import { Site } from './support/site.ts';

const OPERATORS = 'ops@example.org';
const EVERY_DAY = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];

/** vm01 and vm04 are alice's in alpha, vm02 and vm05 bob's in beta, vm03 and vm06 carol's in gamma. */
beforeAll(() => {
  resetLab();
  const up = new URL('openstack/up', import.meta.url).pathname;
  execFileSync(up, ['servers', '--count', '6', '--dir', labDir]);
  openstack(`
    openstack user set --disable bob
    openstack user set --email none carol
    openstack project set --description 'gamma team, ask lead@gamma.example' gamma
  `);
});
afterAll(() => {
  openstack(`
    openstack user set --enable bob
    openstack user set --email carol@gamma.example carol
    openstack project set --description 'gamma team' gamma
  `);
  resetLab();
});

let site: Site;
beforeEach(() => {
  site = new Site();
  const file = join(site.dir, 'nightshift.yaml');
  const config = JSON.parse(readFileSync(file, 'utf8')) as { jobs: object };
  const policy = { minServerAge: '0h', digest: { at: '00:00', days: EVERY_DAY } };
  const jobs = { ...config.jobs, 'patch-compliance': { armed: true, options: { feed: 'list', policy } } };
  const feeds = { list: { drop: { file: join(site.dir, 'list.ndjson') } } };
  writeFileSync(file, JSON.stringify({ ...config, feeds, jobs }));
});
afterEach(() => site.close());

it("tells a server's creator, its project's contact or the operators only about the servers that they are responsible for", async () => {
  const { servers } = await cloud.fleet();
  const named = servers.toSorted((a, b) => a.name.localeCompare(b.name));
  const idOf = (name: string) => named.find((server) => server.name === name)?.id;
  const lines = named.map(({ id, name }, n) => ({
    // By id, by name, and by the host name that Nova gives the guest.
    ...(n % 3 === 0 ? { serverId: id } : { host: n % 2 === 0 ? name : `${name}.novalocal` }),
    os: 'Debian 12',
    lastReport: new Date().toISOString(),
    findings: [{ id: 'CVE-2026-1234', tags: ['EGI-Critical'], package: 'openssl', fixed: '3.0.15' }],
  }));
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  writeFileSync(join(site.dir, 'list.ndjson'), text);

  const run = await site.nightshift('run', 'patch-compliance', '--go');
  expect(run).toMatchObject({ exit: 0, err: '' });
  const mails = await mailsOf(site);

  expect(mails.map(({ to }) => to).toSorted()).toEqual([
    'alice@alpha.example',
    'lead@gamma.example',
    OPERATORS,
  ]);
  const textTo = (address: string) => mails.find(({ to }) => to === address)?.text ?? '';
  expect(namesIn(textTo('alice@alpha.example'))).toEqual(['vm01', 'vm04']);
  expect(namesIn(textTo('lead@gamma.example'))).toEqual(['vm03', 'vm06']);
  expect(textTo('alice@alpha.example')).toMatch(/\balpha\b(?!\.example)/);
  expect(textTo('alice@alpha.example')).toContain(idOf('vm01'));
  expect(namesIn(textTo(OPERATORS))).toEqual(['vm02', 'vm05']);

  const { report } = await site.ask<SubjectNote>('why', 'owner', 'alice@alpha.example');
  expect(report?.sections.flatMap(({ items = [] }) => items)).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ code: 'address', facts: { by: 'user' } }),
      expect.objectContaining({ code: 'notified' }),
    ]),
  );
});

function namesIn(text: string): string[] {
  return [...new Set(text.match(/\bvm\d\d\b/g))].toSorted();
}

async function mailsOf({ dir }: Site) {
  const folder = join(dir, 'mail');
  const files = existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith('.eml')) : [];
  const mails = await Promise.all(files.map(async (file) => simpleParser(readFileSync(join(folder, file)))));
  return mails.map(({ to, text = '' }) => ({
    to: [to ?? []]
      .flat()
      .map((one) => one.text)
      .join(),
    text,
  }));
}
