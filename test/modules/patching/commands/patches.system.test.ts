/** Commands about unpatched servers and their owners. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { openSite, type Site } from '../../../support/nightshift.ts';
import { ALICES_ROWS } from '../support/patch-rows.ts';

let site: Site;
beforeEach(async () => {
  site = await openSite();
  // Rows can only be written to an existing installation.
  await site.nightshift('schedule');
  for (const [table, rows] of Object.entries(ALICES_ROWS))
    for (const [key, row] of Object.entries(rows))
      await site.redis.hset(`{nightshift}:table:${table}`, key, JSON.stringify(row));
});
afterEach(() => site.close());

it('shows findings, dates and notices with `why owner` and `why server`', async () => {
  const owner = await site.nightshift('why', 'owner', 'Alice@alpha.example');
  const server = await site.nightshift('why', 'server', 'web');
  const nobodys = await site.nightshift('why', 'server', 'id-of-nobodys');
  const none = await site.nightshift('why', 'owner', 'bob@beta.example');

  expect(owner.out).toMatch(/^alice@alpha.example has 1 open finding, which \w+ due on Fri 4 Dec\b/);
  expect(owner.out).toMatch(/web\s+CVE-2026-1\s+(open|overdue)\s+Fri 4 Dec\b/);
  expect(owner.out).toMatch(/a first notice on Fri 20 Nov( 2026)? and a reminder on Fri 27 Nov( 2026)?\./);
  expect(server.out).toMatch(/^web is not patched. It has 1 open finding/);
  expect(server.out).toContain('The owner is alice@alpha.example, who has been notified');
  expect(nobodys.out).toContain('No notices are sent about this server');
  expect(none.exit).toBe(2);
});

it('creates, lists and ends an exemption with `exempt`, `exemptions` and `unexempt`', async () => {
  const made = await site.nightshift('exempt', 'web', 'cve-2026-1', '--until', '2w', '--reason', 'Friday');
  const listed = await site.nightshift('exemptions');
  const why = await site.nightshift('why', 'server', 'web');
  const ended = await site.nightshift('unexempt', 'server', 'id-of-web', 'cve', 'CVE-2026-1');
  await site.nightshift('exempt', 'web', '--until', '2w', '--reason', 'a freeze');
  const asTyped = await site.nightshift('unexempt', 'web');
  const after = await site.nightshift('exemptions');
  const audit = JSON.stringify(await site.redis.xrange('{nightshift}:audit', '-', '+'));

  expect(made.out).toMatch(/^Exempt until .* server web cve CVE-2026-1 \(Friday; approved by kim\)/);
  expect(listed.out).toMatch(/server id-of-web cve CVE-2026-1\s+web\s.*\skim\s+Friday/);
  expect(why.out).toMatch(/web.*exempt/);
  expect(why.out).toMatch(/CVE-2026-1 is exempt until \w{3} \d.*\. kim approved that: "Friday"\./);
  expect(ended.out).toContain('No longer exempt: server web cve CVE-2026-1');
  expect(asTyped.out).toContain('No longer exempt: server web (a freeze; approved by kim)');
  expect(after.out).toBe('There are no exemptions.\n');
  await site.nightshift('exempt', 'web', 'cve-2026-1', '--until', '2w', '--reason', 'again');
  expect((await site.nightshift('unexempt', 'web', 'cve-2026-1')).out).toBe(
    ended.out.replace('Friday', 'again'),
  );
  expect(audit).toContain('"set exemptions server id-of-web cve CVE-2026-1","by","kim","why","Friday"');
});

it('reports all invalid arguments of `exempt` together, and changes nothing', async () => {
  const wrong = await site.nightshift('exempt', 'wep', '--until', 'someday', '--reason', 'x');
  const twice = await site.nightshift('exempt', 'web', 'server:b', '--until', '2w', '--reason', 'x');
  const none = await site.nightshift('unexempt', 'server', 'id-of-web');

  expect(wrong.err).toContain('No server with findings has the name wep. Did you mean web?');
  expect(wrong.err).toContain('--until: "someday" is not a valid time');
  expect(twice.err).toContain('server:b: id-of-web is already given as the server');
  expect(none.err).toContain('there are no exemptions; nothing was changed');
  expect([wrong.exit, twice.exit, none.exit]).toEqual([2, 2, 2]);
  expect(await site.redis.exists('{nightshift}:table:exemptions')).toBe(0);
});

it('shows all records about an address with `person export`, and deletes them with `person erase`', async () => {
  const exemption = {
    exemption: {
      server: 'id-of-web',
      reason: 'asked by alice@alpha.example',
      approvedBy: 'kim',
      until: '2099-01-01',
    },
    at: '2026-11-20T09:00:00.000Z',
  };
  await site.redis.hset('{nightshift}:table:exemptions', 'server id-of-web', JSON.stringify(exemption));
  await site.redis.hset('{nightshift}:table:owner-mails', 'malice@alpha.example', '{"at":"x"}');

  const shown = await site.nightshift('person', 'export', 'Alice@alpha.example', '--json');
  const erased = await site.nightshift('person', 'erase', 'alice@alpha.example', '--reason', 'she left');
  const after = await site.nightshift('person', 'export', 'alice@alpha.example');
  const none = await site.nightshift('person', 'export', 'alice');

  expect(JSON.parse(shown.out)).toMatchObject({
    address: 'alice@alpha.example',
    tables: { ...without('patch-cases', 'patch-servers'), exemptions: { 'server id-of-web': exemption } },
  });
  expect(erased.out).toContain('alice@alpha.example was erased from 3 records.');
  expect(after.out).toBe('No data is stored about alice@alpha.example.\n');
  expect(none.err).toContain('"alice" is not a valid mail address');
  expect(await site.redis.hget('{nightshift}:table:exemptions', 'server id-of-web')).toContain(
    'asked by (erased)',
  );
  expect(await site.redis.hlen('{nightshift}:table:owner-mails')).toBe(1);
});

it('leaves an erased address in no table, even in one that no module has declared', async () => {
  const email = 'alice@alpha.example';
  const row = JSON.stringify({ email });
  await site.redis.hset('{nightshift}:table:resize-requests', 'id-of-web', row);
  await site.redis.hset('{nightshift}:table:owner-news', 'request id-of-web', row);
  await site.redis.hset('{nightshift}:table:refusals', email, row);
  await site.redis.hset('{nightshift}:table:tickets', email, '1', 'ticket-7', row);

  await site.nightshift('person', 'erase', email, '--reason', 'she left');

  const tables = await site.redis.keys('{nightshift}:table:*');
  const rows = await Promise.all(tables.map((table) => site.redis.hgetall(table)));
  expect(JSON.stringify(rows)).not.toContain(email);
  expect(tables).not.toContain('{nightshift}:table:owner-news');
  expect(rows).toContainEqual({ 'ticket-7': '{"email":"(erased)"}' });
});

function without(...tables: (keyof typeof ALICES_ROWS)[]) {
  return Object.fromEntries(
    Object.entries(ALICES_ROWS).filter(([name]) => tables.every((table) => table !== name)),
  );
}

it('lists and reports findings with the names and projects of their servers', async () => {
  const findings = await site.nightshift('findings', '--project', 'alpha');
  const owners = await site.nightshift('owners');
  const misspelt = await site.nightshift('findings', '--project', 'alhpa');
  const csv = await site.nightshift('patch-report', '--csv', 'exemptions');

  expect(findings.out).toMatch(/CVE-2026-1\s+web\s+alpha\s+alice@alpha.example/);
  expect(owners.out).toContain('Servers with findings but no known owner: 1.');
  expect(misspelt).toMatchObject({ exit: 2, err: expect.stringContaining('did you mean alpha?') });
  expect(csv.out).toBe('exempt,project,until,state,approved by,reason\n');
});
