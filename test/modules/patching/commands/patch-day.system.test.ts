/** A day of patch compliance from an operator's view: a daemon, a list file from a scanner, and mails in a folder. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { simpleParser } from 'mailparser';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openSimulator, type Simulator } from '../../../../src/simulation/cloud/simulator.ts';
import { zoneWithHour } from '../../../../src/simulation/demo/scenario.ts';
import { eventually } from '../../../support/engine.ts';
import { openSite, type Site } from '../../../support/nightshift.ts';

const OPERATORS = 'ops@example.org';
/** In this time zone, no new day with its own digest begins during the tests. */
const ZONE = zoneWithHour(22, Date.now());
const SETTINGS = `timezone: ${ZONE}
mail: { folder: mail, from: 'Cloud patching <patching@example.org>' }
operators: { mail: [${OPERATORS}] }
feeds: { scanner: { drop: { file: patches.ndjson } } }
`;
const JOB = `  patch-compliance:
    armed: true
    options: { feed: scanner, policy: { digest: { at: '00:00', days: [mon, tue, wed, thu, fri, sat, sun] } } }
`;

let simulator: Simulator;
let site: Site;
beforeEach(async () => {
  simulator = await openSimulator({ seed: 7, hypervisors: 3, servers: 12, clock: { now: () => Date.now() } });
  site = await openSite({ env: simulator.env, settings: JOB + SETTINGS });
  // The shipped jobs, without those of tests.
  const config = readFileSync(join(site.dir, 'nightshift.yaml'), 'utf8');
  const without = config.replace(/^jobsDir: .*\n/m, '').replace(/^ {2}send-ping: .*\n/m, '');
  site.write('nightshift.yaml', without);
});
afterEach(async () => {
  await site.close();
  await simulator.close();
});

it('previews how a scanner export is read', async () => {
  const { name } = ownersOfServers()[0]!;
  site.write(
    'scan.csv',
    `Plugin ID,CVE,Risk,Host\n1,,Critical,${name}\n2,,None,${name}\n3,,Low,printer.example.org\n`,
  );

  const { exit, out } = await site.nightshift('patch', 'preview', join(site.dir, 'scan.csv'));

  expect(exit).toBe(0);
  expect(out).toContain(
    'Layout: Nessus or Tenable.io table\nThe file has 2 findings on 2 hosts: 1 critical, 1 low.',
  );
  expect(out).toContain('Hosts that match a server: 1. Hosts that match no server: 1.');
  expect(out).toMatch(/printer\.example\.org .* none +1 low/);
  expect(out).toContain('1 row: Risk is None');
});

it('asks Placement nothing, even if the list has a hypervisor', async () => {
  const { name } = Object.values(simulator.world.state.hypervisors)[0]!;
  const findings = [{ id: 'CVE-2026-1234', tags: ['EGI-Critical'] }];
  site.write(
    'patches.ndjson',
    `${JSON.stringify({ host: name, lastReport: new Date().toISOString(), findings })}\n`,
  );
  const placement = { service: 'placement', answer: 403, times: 1 } as const;
  simulator.faults.api.push(placement);

  const { exit, out } = await site.nightshift('run', 'patch-compliance', '--go', '--follow');

  expect([exit, placement.times]).toEqual([0, 1]);
  expect(out).toMatch(new RegExp(`${name} +The feed reports`));
});

it('does not call a run of read-bounces a dry run, because it marks addresses', async () => {
  const { exit, out } = await site.nightshift('run', 'read-bounces', '--option', 'mailbox=');

  expect([exit, out]).toEqual([0, expect.stringContaining('This job has no dry run')]);
});

it('notifies the owners of the servers in a patch list once, and previews their mails', async () => {
  const [first, second] = ownersOfServers();
  drop(first!, second!);
  const daemon = site.start('daemon');
  await daemon.says(/ready|listen/i);

  const dry = await site.nightshift('run', 'patch-compliance');
  expect(dry).toMatchObject({ exit: 0, out: expect.stringContaining('has not sent the 2 notices') });
  expect(await mailsTo(OPERATORS)).toEqual([]);

  const acted = await site.nightshift('run', 'patch-compliance', '--go', '--follow');
  expect(acted).toMatchObject({ exit: 0 });
  await eventually('mails', async () => (await mails()).length >= 2);
  const again = await site.nightshift('run', 'patch-compliance', '--go', '--follow');
  expect(again).toMatchObject({ exit: 0 });
  await eventually(
    'all mails to be sent',
    async () => (await site.redis.zcard('{nightshift}:outbox:due')) === 0,
  );

  for (const { owner, name } of [first!, second!]) {
    const [mail, ...more] = await mailsTo(owner);
    expect(more).toEqual([]);
    expect(mail?.subject).toMatch(/^Urgent: 1 of your servers needs security updates by /);
    expect(mail?.text).toContain(name);
    expect(mail?.text).toContain('openssl 3.0.11 has a critical vulnerability (CVE-2026-1234)');
    expect(mail?.messageId).toMatch(new RegExp(`^<patch-compliance\\.${owner.split('@')[0]}.*\\.first\\.`));
  }
  expect(await mailsTo(OPERATORS)).toHaveLength(1);

  const next = await site.nightshift('mail', 'preview', 'patch-notice', '--owner', first!.owner);
  const nobody = await site.nightshift('mail', 'preview', 'patch-notice', '--owner', 'x@nobody.example');
  expect(next).toMatchObject({
    exit: 0,
    err: expect.stringContaining('If nothing changes, this notice will be sent no earlier than'),
  });
  expect(next.out).toMatch(/^Subject: Urgent: 1 of your servers needs security updates by /);
  expect(next.out).toContain(first!.name);
  expect(nobody).toMatchObject({ exit: 2, out: '', err: expect.stringContaining('x@nobody.example') });
});

it('notifies operators once that the patch list is missing, without mailing owners or closing findings', async () => {
  const [first, second] = ownersOfServers();
  drop(first!, second!);
  const daemon = site.start('daemon');
  await daemon.says(/ready|listen/i);
  expect(await site.nightshift('run', 'patch-compliance', '--go', '--follow')).toMatchObject({ exit: 0 });
  await eventually('mails', async () => (await mails()).length >= 3);
  const before = await tables();
  const mailsBefore = (await mails()).length;

  await rm(join(site.dir, 'patches.ndjson'));
  const failed = await site.nightshift('run', 'patch-compliance', '--go', '--follow');
  site.write('patches.ndjson', 'no list\n');
  const failedAgain = await site.nightshift('run', 'patch-compliance', '--go', '--follow');

  expect(failed.exit).toBe(1);
  expect(failed.out + failed.err).toContain('patches.ndjson');
  expect(failedAgain.exit).toBe(1);
  await eventually('the alarm', async () => (await mails()).length > mailsBefore);
  expect(await tables()).toEqual(before);
  const alarms = (await mails()).slice(mailsBefore);
  expect(alarms.map(({ to }) => to)).toEqual([OPERATORS]);

  drop(first!, second!);
  expect(await site.nightshift('run', 'patch-compliance', '--go', '--follow')).toMatchObject({ exit: 0 });
  await eventually('the all-clear', async () => (await mailsTo(OPERATORS)).length === 3);
  expect(await mailsTo(first!.owner)).toHaveLength(1);
});

interface OwnedServer {
  readonly id: string;
  readonly name: string;
  readonly owner: string;
}

/** One server per owner. */
function ownersOfServers(): OwnedServer[] {
  const all = Object.values(simulator.world.state.servers).flatMap(({ id, name, metadata, createdAt }) =>
    metadata['owner']?.includes('@') && createdAt < Date.now() - 8 * 86_400_000
      ? [{ id, name, owner: metadata['owner'] }]
      : [],
  );
  return all.filter(({ owner }, n) => all.findIndex((each) => each.owner === owner) === n);
}

function drop(...servers: readonly OwnedServer[]): void {
  const lines = servers.map(({ id }) => ({
    serverId: id,
    os: 'Debian 12',
    lastReport: new Date().toISOString(),
    findings: [
      {
        id: 'CVE-2026-1234',
        tags: ['EGI-Critical'],
        package: 'openssl',
        installed: '3.0.11',
        fixed: '3.0.15',
      },
    ],
  }));
  const count = { hosts: lines.length };
  site.write('patches.ndjson', [...lines, count].map((line) => `${JSON.stringify(line)}\n`).join(''));
}

async function tables(): Promise<unknown> {
  const names = ['patch-cases', 'patch-notices', 'patch-owners'];
  return Promise.all(names.map((name) => site.redis.hgetall(`{nightshift}:table:${name}`)));
}

async function mailsTo(address: string) {
  return (await mails()).filter(({ to }) => to === address);
}

/** In order of arrival. */
async function mails() {
  const folder = join(site.dir, 'mail');
  const files = existsSync(folder) ? readdirSync(folder).filter((file) => file.endsWith('.eml')) : [];
  const all = await Promise.all(files.map(async (file) => simpleParser(readFileSync(join(folder, file)))));
  return all
    .map(({ to, subject, text, messageId, date }) => ({
      to: [to ?? []]
        .flat()
        .map((each) => each.text)
        .join(),
      subject,
      text,
      messageId,
      at: date?.getTime() ?? 0,
    }))
    .toSorted((a, b) => a.at - b.at);
}
