/** Mails that owners and operators get, run by run, over several days. */
// @module-tag slow

import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Clients } from '../../../../src/context.ts';
import { resetBreaker } from '../../../../src/core/actions/breakers.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import type { Config } from '../../../../src/core/config/read-config.ts';
import type { DeliveryProblem } from '../../../../src/modules/openstack/owners/delivery-problems.ts';
import { ADDRESSES } from '../../../../src/modules/openstack/owners/delivery-problems.ts';
import { OWNER_REPLIES } from '../../../../src/modules/openstack/owners/tables.ts';
import { erasePerson } from '../../../../src/modules/patching/actions/person.ts';
import { previewNotice } from '../../../../src/modules/patching/actions/preview-notice.ts';
import summarize from '../../../../src/modules/patching/pages/summary-if-used.ts';
import { PATCH_DAILY_COUNTS, PATCH_REPORTS } from '../../../../src/modules/patching/tables.ts';
import { openTestBed, type TestBed, type TestEngine } from '../../../support/engine.ts';
import { readLabels } from '../../../support/step-labels.ts';
import { itemIn, look, mailsAt, PatchedSite, rowsOf, saidTo } from '../support/patching.ts';
import { dayAfter, finding, host, servers } from '../support/polls.ts';

let testBed: TestBed;
let place = 0;
let site: PatchedSite;
let process: TestEngine<Clients>;

beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

/** web and db are alice's in project alpha, mail is bob's in beta. Fri 20 Nov 2026, 09:00 in London. */
beforeEach(async () => {
  place += 1;
  site = new PatchedSite(`patch-${place}`, 'web', 'db', 'mail');
  site.give('mail', 'bob', 'beta');
  process = await site.process(testBed);
});

const owners = () => saidTo(mailsAt(testBed, site.place).owners);
const reports = () => saidTo(mailsAt(testBed, site.place).reports);

it('a run that is disarmed on its way mails no owner, and the next armed run does', {
  tags: 'quick',
}, async () => {
  site.feed = [host('web', ['CVE-1'])];

  const run = await look(await site.process(testBed, { whyDisarmed: () => 'it is not armed' }));
  expect([run.state, owners()]).toEqual(['cancelled', []]);

  await look(process);
  expect(owners()).toHaveLength(1);
});

describe('the report to operators', () => {
  const KIM = { by: 'kim', why: 'a test' };
  const latestReport = () => mailsAt(testBed, site.place).reports.at(-1)!.text.replaceAll(/\s+/g, ' ');

  async function lookOn(...days: number[]) {
    for (const day of days) {
      site.now = dayAfter(day);
      await look(process);
    }
  }

  function reply(answer: 'fixed' | 'may-stop'): Promise<void> {
    const at = site.now.getTime();
    const server = { id: 'web', name: 'web', deadline: '2026-12-04T17:00:00Z' };
    const value = {
      id: 'r1',
      from: 'alice@alpha.example',
      topic: 'patch' as const,
      at,
      askedAt: at,
      server,
      answer,
      comment: '',
    };
    return process.engine.control.setRow({ table: OWNER_REPLIES, key: 'r1', value }, KIM);
  }

  beforeEach(() => {
    site.feed = [host('web', ['CVE-1'])];
  });

  it('goes out after the first run, with the replies in the same mail', async () => {
    await reply('fixed');
    await lookOn(0, 1, 2);

    expect(reports()).toEqual([expect.stringContaining('1 server has open findings, nothing to do')]);
    expect(latestReport()).toMatch(/^You have nothing to do.*alice@alpha.example wrote: "I have fixed it."/);
  });

  it('is sent once if it is still owed', { tags: 'quick' }, async () => {
    await lookOn(0);
    const { control } = process.engine;
    const value = {
      ...(await control.row(PATCH_REPORTS, 'pakiti'))!,
      at: undefined,
    };
    await control.setRow({ table: PATCH_REPORTS, key: 'pakiti', value }, KIM);

    await lookOn(1, 2);

    expect(reports()).toHaveLength(2);
  });

  it('names a server on the day on which it is found overdue', async () => {
    await lookOn(0, 7, 13, 17);

    expect(reports().at(-1)).toContain('1 server is overdue');
  });

  it('waits for a week with new findings, and with a reply that needs no decision', async () => {
    await lookOn(0);
    site.feed = [host('web', ['CVE-1', 'CVE-2']), host('db', ['CVE-2'])];
    await reply('fixed');

    await lookOn(3, 4, 5, 6);
    expect(reports()).toHaveLength(1);
    await lookOn(7);

    expect(latestReport()).toMatch(/Since Fri 20 Nov 2026, 2 servers got new findings\..*"I have fixed it."/);
  });

  it('names the servers that were deleted since the last report, and that report', async () => {
    site.feed = [host('web', ['CVE-1']), host('db', ['CVE-1'], { unexamined: true })];
    await lookOn(0, 7);
    site.cloud.servers.delete('web');

    await lookOn(10, 11, 14);

    expect(reports()).toHaveLength(3);
    expect(latestReport()).toContain('Since Fri 27 Nov 2026, web was deleted.');
    expect(itemIn(await look(process), 'changes')?.text).not.toContain('deleted');
  });

  it('does not hold up a reply that needs a decision', async () => {
    await look(process);
    await reply('may-stop');

    await lookOn(1);

    expect(reports()).toHaveLength(2);
    expect(latestReport()).toContain('1 new reply. 1 is waiting for your decision.');
  });
});

describe('a run of patch-compliance', () => {
  it.each([
    ['on a Saturday', 1, {}],
    ['before the digest', 2.9, {}],
    ['in quiet hours', 0, { quietHours: { from: '08:00', to: '10:00' } }],
  ])('sends a test notice %s, when owners get none', async (_, day, policy) => {
    site.feed = [host('web', ['CVE-1'])];
    site.now = dayAfter(day);

    await look(process, { options: { policy } });
    await look(process, { options: { policy, to: 'kim@example.org' } });

    expect(owners()).toEqual([expect.stringContaining('kim@example.org: [for alice@alpha.example]')]);
  });

  it("counts findings under the site's day", async () => {
    site.zone = 'Australia/Brisbane';
    site.feed = [host('web', ['CVE-1'])];
    site.now = new Date('2026-11-23T09:00:00+10:00');

    await look(process);

    expect(await rowsOf(process, PATCH_DAILY_COUNTS)).toMatchObject({
      '2026-11-23': { mostCommonNew: 'CVE-1' },
    });
  });

  it('sends each owner one notice about all their findings, and reports the notices to operators', async () => {
    site.feed = [host('web', ['CVE-1']), host('db', ['CVE-2', 'CVE-3']), host('mail', ['CVE-1'])];

    const run = await look(process);

    expect(run.state).toBe('succeeded');
    expect(owners()).toEqual([
      'alice@alpha.example: 2 of your servers need security updates by Fri 4 Dec 2026',
      'bob@beta.example: 1 of your servers needs security updates by Fri 4 Dec 2026',
    ]);
    expect(reports()).toEqual(['ops@example.org: [nightshift] 3 servers have open findings, nothing to do']);
    expect(run.result).toMatchObject({ servers: 3, open: 4, sent: 2 });
    expect(await readLabels(process.engine, run.id)).toMatchObject({
      look: 'Read the feed and evaluate the servers',
      'remember 1': 'Store the findings',
    });
  });

  it('mails operators no report on a day on which owners only get reminders', async () => {
    const daysWithReminders: number[] = [];
    const daysWithReports: number[] = [];
    for (let day = 0; day < 13; day += 1) {
      site.now = dayAfter(day);
      site.feed = [host('web', ['CVE-1'], { lastReport: site.now.toISOString() })];
      const [ownersBefore, reportsBefore] = [owners().length, reports().length];
      await look(process);
      if (day > 0 && owners().length > ownersBefore) daysWithReminders.push(day);
      if (reports().length > reportsBefore) daysWithReports.push(day);
    }

    expect(daysWithReminders).not.toEqual([]);
    expect(daysWithReports).toEqual([0]);
  });

  it('reports the findings of a hypervisor to operators, and to `why` together with the servers', async () => {
    site.feed = [
      host('hv1.example.org', ['CVE-2026-1']),
      host('web', ['CVE-2026-1']),
      host('stranger', ['CVE-2026-1']),
    ];

    await look(process);

    const [report] = mailsAt(testBed, site.place).reports;
    expect(report?.text).toMatch(/hv1 +The feed reports CVE-2026-1 \(High\)/);
    expect(report?.text).toContain('1 host: stranger');
    const context = { config: { timezone: 'UTC', jobs: {} }, now: site.now };
    expect((await explainSubject(process.engine, 'cve-2026-1', context))?.report).toMatchObject({
      headline: 'The feed pakiti reports CVE-2026-1 on hv1. 1 server in 1 project has CVE-2026-1.',
      sections: [{ key: 'servers', sheet: { rows: [expect.any(Array)] } }],
    });
  });

  it('stores nothing and sends no mail if there are no new findings', async () => {
    site.feed = [host('web', ['CVE-1'])];
    await look(process);
    // The run after a first notice stores the beginning of the owner's period.
    await look(process);
    const before = await tables();
    const mails = testBed.sent.length;

    site.now = dayAfter(3);
    const run = await look(process);

    expect(run.state).toBe('succeeded');
    expect(await tables()).toEqual(before);
    expect(testBed.sent).toHaveLength(mails);
  });

  it('records the number of findings on each day with a poll, for the trend chart', async () => {
    site.feed = [host('web', ['CVE-1']), host('db', ['CVE-2'])];
    await look(process);
    site.now = dayAfter(3);
    await look(process);

    expect(Object.fromEntries(await process.engine.control.rows(PATCH_DAILY_COUNTS))).toEqual({
      '2026-11-20': { open: 2, overdue: 0, servers: { open: 2, overdue: 0 }, mostCommonNew: 'CVE-1' },
      '2026-11-23': { open: 2, overdue: 0, servers: { open: 2, overdue: 0 } },
    });
  });

  it('reports nothing new if the feed file is unchanged', async () => {
    site.feed = [host('web', ['CVE-1'])];
    site.more = { takenAt: site.now.toISOString() };
    await look(process);

    site.now = dayAfter(3);
    await look(process);

    expect(reports()).toHaveLength(1);
  });

  it('still reports findings as new after a manual dry run has seen them', { tags: 'quick' }, async () => {
    site.feed = [host('web', ['CVE-1'])];
    await look(process, { acting: false, trigger: { kind: 'cli', by: 'kim' } });
    expect(reports()).toEqual([]);

    site.now = dayAfter(3);
    const run = await look(process, { acting: false });

    expect(itemIn(run, 'changes')?.facts).toMatchObject({ opened: 1 });
    expect(reports()).toHaveLength(1);
  });

  it('does not send the patch report again after the data of a person named in it has been erased', async () => {
    const escalation = [{ at: 'first', to: ['owner', 'operators'] }];
    const options = { policy: { timezone: 'Europe/London', escalation } };
    site.feed = [host('web', ['CVE-1'])];
    await look(process, { options });
    await erasePerson(process.engine.control, 'alice@alpha.example', { by: 'kim', why: 'she asked' });

    site.now = dayAfter(3);
    const run = await look(process, { options });

    expect(itemIn(run, 'changes')?.facts).toMatchObject({ opened: 0 });
  });

  it('names a stopped server to operators, and does not ask its owner to log in', async () => {
    site.feed = [host('web', ['CVE-1'])];
    Object.assign(site.cloud.servers.get('web')!, { status: 'SHUTOFF' });

    const run = await look(process);

    expect(itemIn(run, 'stopped')?.facts).toMatchObject({ servers: ['web'] });
    expect(mailsAt(testBed, site.place).owners).toEqual([]);
  });

  it('when a feed is replaced, withdraws the findings that only the old feed reported', async () => {
    site.feed = [host('web', ['CVE-1'])];
    await look(process);
    site.feedName = 'wazuh';
    site.feed = [host('stranger', ['CVE-2'])];

    for (const day of [3, 4]) {
      site.now = dayAfter(day);
      await look(process, { options: { feed: 'wazuh' } });
    }

    expect(owners()).toEqual([
      'alice@alpha.example: 1 of your servers needs security updates by Fri 4 Dec 2026',
      'alice@alpha.example: Update on our security notice for 1 of your servers',
    ]);
  });

  it('if a vulnerability list is suddenly much shorter, reports that once and closes no findings until an operator confirms the list', async () => {
    const options = { doubtAt: { servers: 3 } };
    site.feed = ['web', 'db', 'mail'].map((name) => host(name, ['CVE-1']));
    await look(process, { options });
    const ask = async (day: number) => {
      site.now = dayAfter(day);
      return look(process, { options });
    };

    site.feed = [host('web', ['CVE-1'])];
    const doubted = await ask(1);
    const again = await ask(2);
    expect(doubted.report?.sections?.find(({ key }) => key === 'doubted')?.items).toMatchObject([
      {
        code: 'breaker-open',
        text: expect.arrayContaining([expect.stringContaining('pakiti lists 1 of the 3 servers')]),
        actions: [
          {
            command: "nightshift reset-breaker 'feed pakiti' --reason '…'",
            path: '/do/reset-breaker?name=feed+pakiti',
          },
        ],
      },
    ]);
    expect(again.result).toMatchObject({ open: 3 });
    expect(reports()).toHaveLength(2);
    expect(reports()[1]).toMatch(/scan is not trusted/);
    expect(await rowsOf(process, 'breakers')).toMatchObject({ 'feed pakiti': { state: 'open' } });

    const { control } = process.engine;
    const asked = { name: 'feed pakiti', by: 'kim', why: 'a new image is out' };
    await resetBreaker(control, asked, site.now);
    // It takes two complete polls in a row.
    await ask(3);
    const accepted = await ask(4);

    expect(accepted.result).toMatchObject({ open: 1 });
    expect(await rowsOf(process, 'breakers')).toEqual({});
  });

  it('trusts a vulnerability feed again once its list is complete', async () => {
    const options = { doubtAt: { servers: 3 } };
    const whole = ['web', 'db', 'mail'].map((name) => host(name, ['CVE-1']));
    const asked: unknown[] = [];
    for (const feed of [whole, [host('web', ['CVE-1'])], whole]) {
      site.feed = feed;
      await look(process, { options });
      site.now = dayAfter(asked.length + 1);
      asked.push(await rowsOf(process, 'breakers'));
    }

    expect(asked).toEqual([{}, { 'feed pakiti': expect.objectContaining({ state: 'open' }) }, {}]);
  });

  it('stores findings but sends no mail in a dry run', async () => {
    site.feed = [host('web', ['CVE-1'])];

    const run = await look(process, { acting: false });

    expect(owners()).toEqual([]);
    expect(reports()).toEqual([
      'ops@example.org: [nightshift] 1 server has open findings, nothing to do (dry run)',
    ]);
    expect(run.report).toMatchObject({
      sheet: {
        columns: ['would be sent to', 'notice', 'servers', 'why'],
        rows: [['alice@alpha.example', 'first', 1, 'CVE-1 on web is new to this recipient']],
      },
    });
    expect(itemIn(run, 'dry-run')).toBeDefined();
    expect(Object.keys(await rowsOf(process, 'patch-cases'))).toEqual(['web']);
    expect(await rowsOf(process, 'patch-notices')).toEqual({});
  });

  it('sends reminders, escalates to the project contact after the deadline, and reports when the finding is closed', async () => {
    site.cloud.contacts.set('alpha', { email: 'lead@alpha.example', name: 'alpha', by: 'project' });
    site.feed = [host('web', ['CVE-1'])];
    for (const day of [0, 3, 7, 14, 17, 18, 19]) {
      site.now = dayAfter(day);
      await look(process);
    }
    site.feed = [host('web', [])];
    for (const day of [20, 21, 24]) {
      site.now = dayAfter(day);
      await look(process);
    }

    expect(mailsAt(testBed, site.place).owners.map(({ to, subject }) => `${to[0]} ${subject}`)).toEqual([
      'alice@alpha.example 1 of your servers needs security updates by Fri 4 Dec 2026',
      'alice@alpha.example Reminder: 1 of your servers needs security updates by Fri 4 Dec 2026',
      'alice@alpha.example Reminder: 1 of your servers needs security updates by Fri 4 Dec 2026',
      'alice@alpha.example Overdue: 1 of your servers needs security updates',
      'lead@alpha.example Overdue: 1 server in your project needs security updates',
      'alice@alpha.example Overdue: 1 of your servers needs security updates',
      'lead@alpha.example Overdue: 1 server in your project needs security updates',
      'alice@alpha.example Update on our security notice for 1 of your servers',
    ]);
    expect(reports().filter((line) => line.includes('1 server is overdue'))).toHaveLength(2);
  });
});

describe('a broken feed', () => {
  it('fails the run without mailing owners or closing findings if the feed is broken', async () => {
    site.feed = [host('web', ['CVE-1'])];
    await look(process);
    const before = await tables();
    const mails = owners();
    site.feed = Object.assign(new Error('pakiti answers nothing'), { retryable: false });

    site.now = dayAfter(3);
    const run = await look(process);

    expect(run.state).toBe('failed');
    expect(run.error).toContain('pakiti answers nothing');
    expect(owners()).toEqual(mails);
    expect(await tables()).toEqual(before);
  });

  it('closes no findings if the response of the feed is incomplete', async () => {
    site.feed = [host('web', ['CVE-1'])];
    await look(process);
    site.feed = [];
    site.more = { complete: false, warnings: ['half of it'] };
    for (const day of [3, 4, 5]) {
      site.now = dayAfter(day);
      await look(process);
    }

    expect(await rowsOf(process, 'patch-cases')).toMatchObject({
      web: { cases: [{ id: 'CVE-1', seenBy: ['pakiti'] }] },
    });
  });
});

describe('recipients of notices', () => {
  beforeEach(() => {
    site.feed = [host('web', ['CVE-1']), host('mail', [finding('CVE-1')])];
  });

  it('notifies only the owners in projects for which the job is enabled', async () => {
    site.armed = { projects: ['beta'] };

    await look(process);

    expect(owners()).toHaveLength(1);
    expect(owners()[0]).toMatch(/^bob@/);
    expect(await rowsOf(process, 'patch-owners')).toMatchObject({
      'alice@alpha.example': {
        held: { verdict: 'not told', why: '1 server is outside the projects that the job is armed for' },
      },
      'bob@beta.example': { servers: [{ id: 'mail' }] },
    });
  });

  it('notifies nobody in the projects that share the name for which the job is enabled', async () => {
    site.cloud.namesOfProjects.set('alpha', 'pilot').set('beta', 'pilot');
    site.armed = { projects: ['pilot', 'beta'] };

    await look(process);

    expect(owners()).toEqual([expect.stringMatching(/^bob@/)]);
  });

  it('fails the run if patch-compliance is enabled for host aggregates instead of projects', async () => {
    site.armed = { aggregates: ['canary'] };

    const run = await look(process);

    expect(run.state).toBe('failed');
    expect(run.error).toContain('armed: { projects: [...] }');
    expect(owners()).toEqual([]);
  });

  it('limits the number of owners notified per day, and notifies the rest on the next day', async () => {
    const options = { maxOwnersPerDay: 1 };
    await look(process, { options });
    expect(owners()).toHaveLength(1);

    site.now = dayAfter(3);
    await look(process, { options });

    expect(owners().map((line) => line.split(':')[0])).toEqual(['alice@alpha.example', 'bob@beta.example']);
  });

  it.each<{ options: Record<string, string>; whom: string[] }>([
    { options: { project: 'beta' }, whom: ['bob@beta.example'] },
    { options: { only: 'Alice@alpha.example' }, whom: ['alice@alpha.example'] },
    { options: { only: 'mail' }, whom: ['bob@beta.example'] },
  ])('notifies only the owners selected by the options $options', async ({ options, whom }) => {
    await look(process, { options });

    expect(mailsAt(testBed, site.place).owners.flatMap(({ to }) => to)).toEqual(whom);
    expect(Object.keys(await rowsOf(process, 'patch-cases')).toSorted()).toEqual(['mail', 'web']);
  });

  it('does not say that notices were redirected if there were none', async () => {
    site.feed = [];

    const run = await look(process, { options: { to: 'kim@example.org' } });

    expect(itemIn(run, 'notices')?.facts).toEqual({ count: 0 });
    expect(itemIn(run, 'redirected')).toBeUndefined();
  });

  it('can preview a notice after a manual dry run on a day without a digest', async () => {
    site.now = dayAfter(1);
    await look(process, { acting: false, trigger: { kind: 'cli', by: 'kim' } });

    const config = { jobs: {}, timezone: 'Europe/London' };
    const { about } = await previewNotice(process.engine, 'alice@alpha.example', { config, now: site.now });

    expect(about[0]).toContain('will be sent no earlier than Mon 23 Nov 2026');
  });

  it('still notifies an owner after a test copy of the notice was sent to another address', async () => {
    const run = await look(process, { options: { to: 'kim@example.org' } });
    expect(itemIn(run, 'redirected')?.text).toContain('kim@example.org');
    expect(run.report?.headline).toMatch(/ test notices? queued for kim@example\.org\.$/);
    expect(await rowsOf(process, 'patch-notices')).toEqual({});

    await look(process);

    const mails = mailsAt(testBed, site.place).owners;
    expect(mails.flatMap(({ to }) => to).toSorted()).toEqual([
      'alice@alpha.example',
      'bob@beta.example',
      'kim@example.org',
      'kim@example.org',
    ]);
    expect(new Set(mails.map(({ messageId }) => messageId)).size).toBe(4);
  });

  it('sends no notice to an address that bounced, and reports the address to operators', async () => {
    await mark({ 'bob@beta.example': { mail: '<other@example.org>' } });

    const run = await look(process);

    expect(owners()).toHaveLength(1);
    expect(itemIn(run, 'bounced')?.subject).toBe('bob@beta.example');
  });

  it('tells the project contact why they get the notices of an owner whose address bounced', async () => {
    site.cloud.contacts.set('beta', { email: 'lead@beta.example', name: 'beta', by: 'project' });
    await mark({ 'bob@beta.example': { mail: '<other@example.org>' } });

    const run = await look(process);

    const mail = mailsAt(testBed, site.place).owners.find(({ to }) => to.includes('lead@beta.example'));
    expect(mail?.text).toContain('Our mail to bob@beta.example cannot be delivered, so we are asking you');
    expect(itemIn(run, 'bounced')?.subject).toBe('bob@beta.example');
  });

  it('reminds operators every week of a server that was not examined', async () => {
    site.feed = [host('web', [], { unexamined: true })];
    const counts: number[] = [];
    for (const day of [0, 6, 7, 8]) {
      site.now = dayAfter(day);
      await look(process);
      counts.push(reports().length);
    }

    expect(counts).toEqual([1, 1, 2, 2]);
  });

  it('sends no notice about exempt findings until the exemption ends', async () => {
    const value = {
      exemption: { server: 'mail', reason: 'Friday', approvedBy: 'kim', until: '2026-11-23' },
      at: site.now.toISOString(),
    };
    await process.engine.control.setRow(
      { table: 'exemptions', key: 'server mail', value },
      { by: 'kim', why: 'Friday' },
    );

    const run = await look(process);

    expect(owners().map((line) => line.split(':')[0])).toEqual(['alice@alpha.example']);
    expect(itemIn(run, 'exemption-ends')?.subject).toBe('mail');
    site.now = dayAfter(4);
    await look(process);
    expect(owners().map((line) => line.split(':')[0])).toEqual(['alice@alpha.example', 'bob@beta.example']);
  });

  it('tells operators about a server if a service account created it and its project has no contact', async () => {
    site.cloud.users.set('octavia', 'octavia@example.org');
    site.give('mail', 'octavia', 'service');

    const run = await look(process);

    expect(owners()).toHaveLength(1);
    expect(run.report?.lines?.join('\n')).toContain(
      'It was created by a service (octavia) for an unknown user',
    );
  });
});

describe('bounced mails', () => {
  const options = { stopAt: { mails: 1, bouncedPercent: 40 } };

  it('sends no notice if the circuit breaker opens after the notices were decided', {
    tags: 'quick',
  }, async () => {
    site.feed = [host('web', ['CVE-1'])];
    const value = { state: 'open', since: site.now.toISOString(), why: 'too many bounces' };
    process = await site.process(testBed, {
      around: (call) => async (script, args, blob) => {
        if (script === 'begin-step' && 'key' in args && args.key === 'tell 1')
          await process.engine.control.setRow(
            { table: 'breakers', key: 'patch-notices', value },
            { by: 'kim', why: 'a test' },
          );
        return call(script, args, blob);
      },
    });

    const { result } = await look(process);

    expect([owners(), result]).toMatchObject([[], { sent: 0 }]);
  });

  it('stops all notices after too many bounces, until an operator resets the circuit breaker', async () => {
    site.feed = [host('web', ['CVE-1'])];
    await look(process, { options });
    const [{ messageId } = { messageId: '' }] = mailsAt(testBed, site.place).owners;
    site.now = dayAfter(3);
    await mark({ 'alice@alpha.example': { mail: messageId } });
    site.feed = [host('mail', ['CVE-1'])];

    const stopped = await look(process, { options });

    expect(owners()).toHaveLength(1);
    expect(stopped.result).toMatchObject({ sent: 0, held: { broken: 1 } });
    const breakers = await rowsOf(process, 'breakers');
    expect(breakers).toMatchObject({
      'patch-notices': {
        state: 'open',
        why: 'of 1 mail sent to owners within 14 days, 1 bounced (the limit is 40%)',
      },
    });

    const closed = { state: 'closed', since: site.now.toISOString(), why: 'a typo', by: 'kim' } as const;
    await process.engine.control.setRow(
      { table: 'breakers', key: 'patch-notices', value: closed },
      { by: 'kim', why: 'a typo' },
    );
    site.now = dayAfter(4);
    await look(process, { options });

    expect(owners()).toHaveLength(2);
  });
});

async function mark(addresses: Readonly<Record<string, { mail: string }>>): Promise<void> {
  for (const [key, { mail }] of Object.entries(addresses)) {
    const value: DeliveryProblem = {
      state: 'bounced',
      since: site.now.toISOString(),
      why: 'no such user',
      source: 'bounce',
      mail,
    };
    await process.engine.control.setRow({ table: ADDRESSES, key, value }, { by: 'kim', why: 'a test' });
  }
}

async function tables() {
  const names = [
    'patch-cases',
    'patch-notices',
    'patch-owners',
    'patch-trends',
    'patch-mailed',
    'patch-reports',
  ];
  return Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, await rowsOf(process, name)] as const)),
  );
}

it('warns in a dry run and in the status if the site has a limit that is too low, until the configuration has a better one', async () => {
  const names = Array.from({ length: 500 }, (_, n) => `vm${n}`);
  for (const server of servers(...names)) {
    site.cloud.servers.set(server.id, { ...server, userId: server.id });
    site.cloud.users.set(server.id, `${server.id}@example.org`);
  }
  site.feed = names.map((name) => host(name, [finding('CVE-1', { tags: ['EGI-Critical'] })]));
  site.now = dayAfter(3);
  site.configured = { maxOwnersPerDay: 50 };
  const needsWith = async (options: object) => {
    const config = { feeds: { pakiti: {} }, timezone: 'UTC', jobs: { 'patch-compliance': { options } } };
    const summary = await summarize({
      config: config as unknown as Config,
      now: site.now.getTime(),
      rows: (table) => process.engine.control.rows(table),
    });
    return summary?.needs?.map(({ headline }) => headline);
  };

  const run = await look(process, { acting: false, trigger: { kind: 'cli' }, options: site.configured });
  const trial = await look(process, { acting: false, options: { maxOwnersPerDay: 167 } });

  expect(run.report?.headline).toBe('300 owners will be notified too late.');
  expect(run.report?.lines?.join(' ')).toContain('maxOwnersPerDay of patch-compliance to 167 or more');
  expect(itemIn(trial, 'limit-too-low')).toBeUndefined();
  expect(await needsWith(site.configured)).toEqual(['300 owners will be notified too late']);
  expect(await needsWith({})).toEqual([]);
  expect(await needsWith({ maxOwnersPerDay: 167 })).toEqual([]);
});
