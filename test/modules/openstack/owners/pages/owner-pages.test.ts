/** Replies by link from end to end: real jobs write the mails, and their links are opened over HTTP without a token. */
// @module-tag slow

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import patchCompliance from '../../../../../jobs/patch-compliance.ts';
import { formatInstant } from '../../../../../src/common/format.ts';
import { explainSubject } from '../../../../../src/core/actions/explain.ts';
import { findSubject } from '../../../../../src/core/actions/resolve-name.ts';
import type { Json } from '../../../../../src/core/engine/job.ts';
import type { OutgoingMail } from '../../../../../src/core/engine/outbox.ts';
import { linkIssuer, readLink } from '../../../../../src/modules/openstack/clients/mail-links.ts';
import { readRecentMails } from '../../../../../src/modules/openstack/owners/recent-mails.ts';
import { LINKED_MAILS } from '../../../../../src/modules/openstack/owners/tables.ts';
import type { ShownReply } from '../../../../../src/modules/patching/actions/replies.ts';
import type { ReportedHost } from '../../../../../src/modules/patching/polls/patch-feed.ts';
import { ConsoleClient } from '../../../../core/console/support/client.ts';
import { OPERATE, openTestServer, READ, type TestServer } from '../../../../core/http/support/server.ts';
import { hypervisor } from '../../../../support/builders.ts';
import { clientsOver } from '../../../../support/clients.ts';
import { eventually } from '../../../../support/engine.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';
import { REBOOT_JOBS } from '../../../../support/reboot-jobs.ts';
import { followWaits } from '../../../../support/run-job.ts';
import { finding, host, poll, servers } from '../../../patching/support/polls.ts';

const [ALICE, BOB, LEAD, OPS] = [
  'alice@alpha.example',
  'bob@beta.example',
  'lead@alpha.example',
  'ops@example.org',
];
const DAY_MS = 86_400_000;
/** Operator actions use the real clock, so the days of these tests begin tomorrow at noon. */
const START = (Math.floor(Date.now() / DAY_MS) + 1.5) * DAY_MS;
const EVERY_DAY = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];
const POLICY = {
  preset: 'none',
  rules: [{ match: {}, grace: '7d', remind: 'daily' }],
  workingDays: EVERY_DAY,
  digest: { days: EVERY_DAY },
};

let api: TestServer;
let clients: ReturnType<typeof clientsOver>;
let cloud: FakeCloud;
let feed: ReportedHost[];
let day: number;

const timeOn = (n: number) => new Date(START + n * DAY_MS);
const dateOn = (n: number) => timeOn(n).toISOString().slice(0, 10);
const report = (name: string, n: number, findings = ['CVE-1']) =>
  host(name, findings, { os: 'Debian 12', lastReport: timeOn(n).toISOString() });

beforeEach(async () => {
  day = 0;
  cloud = new FakeCloud([hypervisor('hv1'), hypervisor('hv2')], servers('web', 'db'));
  cloud.users.set('alice', ALICE).set('bob', BOB);
  cloud.projectContacts = async () => ({ alpha: { email: LEAD, by: 'project' } });
  Object.assign(cloud.servers.get('db')!, { userId: 'bob', projectId: 'beta' });
  feed = [report('web', 0), report('db', 0)];
  clients = clientsOver({
    cloud,
    host: (name) => cloud.host(name),
    feed: (name) => ({ name, poll: async () => poll(timeOn(day), feed) }),
    issueLinks: (expires) => linkIssuer(() => api.engine.control, api.url)(expires),
    armed: true,
  });
  api = await openTestServer({
    jobs: { ...REBOOT_JOBS, 'patch-compliance': patchCompliance },
    engine: { clientsFor: async () => clients, clock: { now: () => timeOn(day), realMs: (ms) => ms } },
  });
});
afterEach(() => api.close());

/** Works on a run, and returns the new mails. */
async function work(run: string): Promise<OutgoingMail[]> {
  await api.engine.control.wake(run);
  await api.engine.workRunTree(run);
  await api.engine.sendMails();
  return api.testBed.sent.splice(0);
}

async function patchRunOn(n: number, more: Record<string, Json> = {}): Promise<OutgoingMail[]> {
  day = n;
  const options = { feed: 'pakiti', policy: POLICY, ...more };
  const run = await api.engine.create({
    job: 'patch-compliance',
    options,
    trigger: { kind: 'cron' },
    acting: true,
  });
  const mails = await work(run);
  expect(await api.engine.runs.get(run)).toMatchObject({ state: 'succeeded' });
  return mails;
}

function textTo(address: string, mails: readonly OutgoingMail[]): string {
  return mails.flatMap(({ to, text }) => (to.includes(address) ? text : [])).join('');
}

function linkTo(address: string, mails: readonly OutgoingMail[], purpose = 'reply'): string {
  return new RegExp(`/mail/${purpose}/\\S+`).exec(textTo(address, mails))![0];
}

const open = (link: string) => api.ask(link, { token: null });

function submit(link: string, fields: Record<string, string>) {
  const body = new URLSearchParams({ server: 'all', ...fields }).toString();
  return api.ask(link, {
    method: 'POST',
    token: null,
    body,
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
  });
}

async function replies(): Promise<ShownReply[]> {
  return (await api.ask('/api/v1/replies')).json.replies as ShownReply[];
}

async function serversOnPage(link: string): Promise<string[]> {
  return (await open(link)).text.match(/(?<=name="server" value=")[^"]+/g) ?? [];
}

describe('links in mails to owners', () => {
  const answer = { answer: 'not-mine' };

  it('shows an owner what was sent when a link in a mail is opened, and changes nothing', async () => {
    const mails = await patchRunOn(0);
    const { text } = await open(linkTo(ALICE, mails, 'verify'));
    const link = linkTo(ALICE, mails);
    for (const method of ['GET', 'HEAD'])
      expect(await api.ask(`${link}?server=all&answer=fixed`, { method, token: null })).toMatchObject({
        status: 200,
      });

    for (const words of [ALICE, '1 of your servers needs', 'sudo apt update']) expect(text).toContain(words);
    expect(await replies()).toEqual([]);
    expect(await submit(link, answer)).toMatchObject({ status: 200 });
    expect(api.testBed.logged.join()).not.toContain(link);
  });

  it('rejects a reply link that is forged, signed with another key, meant for another purpose or expired', async () => {
    const mails = await patchRunOn(0);
    const link = linkTo(ALICE, mails);
    const token = link.split('/').at(-1)!;
    const changed = Array.from(
      token,
      (sign, i) => token.slice(0, i) + (sign === 'A' ? 'B' : 'A') + token.slice(i + 1),
    );
    const verifyToken = linkTo(ALICE, mails, 'verify').split('/').at(-1)!;
    const { engine: other } = await api.testBed.engine(
      {},
      { prefix: '{other}', stateDir: `${api.testBed.stateDir}/other` },
    );
    const foreign = await linkIssuer(() => other.control, '')(timeOn(9));
    const [bobsServer] = await serversOnPage(linkTo(BOB, mails));

    for (const forged of [
      ...changed,
      token.slice(0, -1),
      `${token}=`,
      `${token}/`,
      'é'.repeat(38),
      'x',
      verifyToken,
    ])
      expect(await submit(`/mail/reply/${forged}`, answer)).toMatchObject({ status: 404 });
    expect(await open(`/mail/verify/${token}`)).toMatchObject({ status: 404 });
    expect(await submit(foreign.reply, answer)).toMatchObject({ status: 404 });
    expect(await readLink(other.control, { purpose: 'reply', token }, timeOn(0))).toBe('invalid');
    expect(await submit(link, { ...answer, server: bobsServer! })).toMatchObject({ status: 422 });
    day = 30;
    expect(await submit(link, answer)).toMatchObject({ status: 410 });
    expect(await replies()).toEqual([]);

    feed = [report('web', 30)];
    await patchRunOn(30);
    const kept = await api.engine.control.rows<{ at: string }>('linked-mails');
    expect(new Set([...kept.values()].map(({ at }) => at))).toEqual(new Set([timeOn(30).toISOString()]));
  });

  it('keeps one reply per server, even with concurrent requests, and takes no other after "not my server"', async () => {
    Object.assign(cloud.servers.get('db')!, { userId: 'alice' });
    const older = linkTo(ALICE, await patchRunOn(0));
    const link = linkTo(ALICE, await patchRunOn(1));
    const [server = ''] = await serversOnPage(link);

    const results = await Promise.all(
      Array.from({ length: 10 }, () => submit(link, { server, answer: 'fixed' })),
    );

    expect(new Set(results.map(({ status }) => status))).toEqual(new Set([200]));
    expect((await replies()).map((one) => one.answer)).toEqual(['fixed']);
    expect(await submit(link, answer)).toMatchObject({ status: 200 });
    expect((await submit(link, answer)).text).toContain('your answer is saved');
    for (const used of [link, older])
      expect(await submit(used, { answer: 'more-time', until: dateOn(20) })).toMatchObject({ status: 409 });
    expect((await replies()).map((one) => one.answer).toSorted()).toEqual(['not-mine', 'not-mine']);
  });

  it('lists every problem on the reply page, including those that the mail only counts', async () => {
    const findings = Array.from({ length: 150 }, (_, n) => finding(`CVE-${n}`, { package: `lib-${n}` }));
    feed = [host('web', findings)];

    const mails = await patchRunOn(0);
    const { text } = await open(linkTo(ALICE, mails));

    expect(textTo(ALICE, mails)).toContain('and 40 more. The link above has the full list.');
    expect(new Set(text.match(/lib-\d+/g)).size).toBe(150);
  });

  it('accepts a link with trailing punctuation that a mail client has included', async () => {
    const link = linkTo(ALICE, await patchRunOn(0));

    for (const end of ['.', ').']) expect(await open(`${link}${end}`)).toMatchObject({ status: 200 });
  });

  it("combines an owner's reply about many servers into a single decision for operators", async () => {
    const names = Array.from({ length: 12 }, (_, n) => `node-${12 - n}`);
    for (const server of servers(...names)) cloud.servers.set(server.id, server);
    feed = names.map((name) => report(name, 0));
    const mails = await patchRunOn(0);
    const [text, link] = [textTo(ALICE, mails), linkTo(ALICE, mails)];
    const listed = (await open(link)).text.match(/(?<=<span><b>)node-\d+/g);

    await submit(link, { answer: 'more-time', until: dateOn(20) });
    const [, id] = /reply accept (\S+)/.exec(textTo('ops@example.org', await patchRunOn(1)))!;
    await api.post(`/api/v1/replies/${id}/accept`, {});

    expect(text.match(/sudo apt update/g)).toHaveLength(1);
    expect(text.indexOf(link)).toBeLessThan(text.indexOf('12 servers have the same problem'));
    expect(listed).toEqual(names.toReversed());
    expect((await replies()).map(({ decision }) => decision?.verdict)).toEqual(names.map(() => 'accepted'));
    expect(textTo(ALICE, await patchRunOn(2)).match(/We agree/g)).toHaveLength(1);
  });

  it('ignores replies to a test copy of a mail, and replies from a former owner or a person whose data was erased', async () => {
    expect(await submit(linkTo(LEAD, await patchRunOn(0, { to: LEAD })), answer)).toMatchObject({
      status: 409,
    });
    const mails = await patchRunOn(1);
    Object.assign(cloud.servers.get('web')!, { userId: 'bob' });
    await submit(linkTo(ALICE, mails), answer);
    await api.post(`/api/v1/people/${BOB}/erase`, { why: 'requested' });

    expect(await submit(linkTo(BOB, mails), answer)).toMatchObject({ status: 410 });
    expect(textTo(BOB, await patchRunOn(2))).toContain('ID web');
  });

  it('explains invalid input in the reply form, and keeps what the owner typed', async () => {
    const link = linkTo(ALICE, await patchRunOn(0));
    for (const [fields, fault] of [
      [{ answer: 'maybe' }, 'Choose one of the answers'],
      [{ answer: 'more-time', until: '2027-02-31' }, 'Enter the new deadline'],
      [{ answer: 'more-time', until: dateOn(2) }, 'In that mail, the deadline for web is already'],
      [{ answer: 'more-time', until: dateOn(91) }, 'Choose a date before'],
      [{ answer: 'may-stop', from: `${dateOn(0)}T11:00` }, 'is in the past'],
      [{ answer: 'may-stop', from: dateOn(0) }, 'is in the past'],
      [{ answer: 'may-stop', from: 'soon' }, 'Enter the date and time'],
    ] as const) {
      const { status, text } = await submit(link, { ...fields, comment: '<b>busy' });

      expect([status, text]).toEqual([422, expect.stringContaining(fault)]);
      expect(text).toContain('&lt;b&gt;busy');
    }
    expect(await api.post(link, answer)).toMatchObject({ status: 415 });
    expect(await replies()).toEqual([]);
  });
});

describe("an operator's answer to a patch notice on the owner's behalf", () => {
  async function openForm() {
    await patchRunOn(0);
    const kim = await ConsoleClient.signedIn(api.url, OPERATE);
    return { kim, form: await kim.open('/do/answer-for-owner?server=web&topic=patch') };
  }

  it("counts like the owner's own, so that she is not reminded of a server that is not hers", async () => {
    const { kim, form } = await openForm();

    await form.press('Save the answer', { answer: 'not-mine' });

    expect(await replies()).toMatchObject([{ from: ALICE, answer: 'not-mine' }]);
    expect((await kim.open('/activity')).text).toMatch(
      /kim answered "This is not my server" about web\S*, on behalf of its owner/,
    );
    const mails = await patchRunOn(2);
    expect([textTo(ALICE, mails) === '', textTo(BOB, mails) === '']).toEqual([true, false]);
  });

  it('shows the name of the server and what was typed as text', async () => {
    const hostile = '"><img src=x>';
    Object.assign(cloud.servers.get('web')!, { name: `web${hostile}` });
    feed = [{ ...report('web', 0), serverId: 'web' }];
    const { kim, form } = await openForm();

    const refused = await form.press('Save the answer', {
      answer: 'more-time',
      time: hostile,
      comment: hostile,
    });
    expect(await replies()).toEqual([]);
    const saved = await form.press('Save the answer', { answer: 'may-stop', comment: hostile });
    const list = await kim.open('/compliance/replies');
    const mail = (await patchRunOn(0.1)).find(({ to }) => to.includes(OPS));

    for (const { html = '' } of [form, refused, saved, list, mail!]) {
      expect(html).toContain('img src=x');
      expect(html).not.toContain('<img src=x');
    }
  });
});

describe('the reply to a patch notice', () => {
  let first: OutgoingMail[];
  beforeEach(async () => {
    first = await patchRunOn(0);
    day = 0.1;
  });

  it('pauses reminders after a "fixed" reply for a week, or until a newer report still shows the finding', async () => {
    for (const owner of [ALICE, BOB]) await submit(linkTo(owner, first), { answer: 'fixed' });
    expect(textTo(ALICE, await patchRunOn(1))).toBe('');
    feed[0] = report('web', 1.5);
    const second = await patchRunOn(2);

    expect(textTo(ALICE, second)).toContain('that it was fixed, but we could not confirm');
    expect(textTo(BOB, second)).toBe('');
    expect(textTo(BOB, await patchRunOn(7.15))).toContain('could not confirm');
  });

  it('lets the latest answer count until an operator has decided', { tags: 'quick' }, async () => {
    const link = linkTo(ALICE, first);
    expect((await submit(link, { answer: 'may-stop', from: '' })).text).toContain(
      'You can change your answer',
    );
    day = 0.2;
    await submit(link, { answer: 'more-time', until: dateOn(20) });
    const given = await replies();

    expect(given).toMatchObject([{ answer: 'more-time', needsDecision: true }]);
    expect(textTo(OPS, await patchRunOn(1))).toContain(`nightshift reply accept ${given[0]!.id}`);
    await api.post(`/api/v1/replies/${given[0]!.id}/accept`, {});
    expect(await submit(link, { answer: 'fixed' })).toMatchObject({ status: 409 });
  });

  it('takes another answer after a declined one, and quotes no reason that was not given', async () => {
    const link = linkTo(ALICE, first);
    await submit(link, { answer: 'more-time', until: dateOn(20) });
    await api.post(`/api/v1/replies/${(await replies())[0]!.id}/decline`, { why: 'no reason given' });

    expect((await open(link)).text).toMatch(/^(?!.*Our comment).*cannot accept.*another answer below/s);
    expect(await submit(link, { answer: 'more-time', until: dateOn(10) })).toMatchObject({ status: 200 });
    expect(await replies()).toMatchObject([{ needsDecision: true }, { decision: { verdict: 'declined' } }]);
  });

  it('ends a request for more time when the server is patched', async () => {
    await submit(linkTo(ALICE, first), { answer: 'more-time', until: dateOn(20) });
    feed[0] = report('web', 0.5, []);
    const mails = await patchRunOn(1);
    const [reply] = await replies();

    expect(textTo(OPS, mails)).not.toContain('reply accept');
    expect(reply).toMatchObject({ needsDecision: false, hasEnded: true });
    expect(await api.post(`/api/v1/replies/${reply!.id}/accept`, {})).toMatchObject({ status: 409 });
    expect((await api.ask('/api/v1/exemptions')).json.exemptions).toEqual([]);
  });

  it('stops promising time to an owner, and reminds her again, once her exemption is ended', async () => {
    const link = linkTo(ALICE, first);
    await submit(link, { answer: 'more-time', until: dateOn(20) });
    await api.post(`/api/v1/replies/${(await replies())[0]!.id}/accept`, {});
    await patchRunOn(1);
    expect((await open(link)).text).toContain('You have until');

    await api.ask(`/api/v1/exemptions/${encodeURIComponent('server web cve CVE-1')}`, { method: 'DELETE' });

    expect((await open(link)).text).toMatch(
      /^(?!.*You have until).*no longer holds.*Please fix its security/s,
    );
    expect(textTo(ALICE, await patchRunOn(2))).toContain('CVE-1');

    await submit(link, { answer: 'more-time', until: dateOn(25), comment: 'One more week' });
    expect(await replies()).toMatchObject([{ needsDecision: true }, { decision: { verdict: 'accepted' } }]);
    await api.post(`/api/v1/replies/${(await replies())[0]!.id}/accept`, {});
    expect((await open(link)).text).toMatch(/Your comment: “One more week”.*You have until/s);
  });

  it('mails no promise of time whose exemption was ended before the next run', async () => {
    await submit(linkTo(ALICE, first), { answer: 'more-time', until: dateOn(20) });
    await api.post(`/api/v1/replies/${(await replies())[0]!.id}/accept`, {});
    await api.ask(`/api/v1/exemptions/${encodeURIComponent('server web cve CVE-1')}`, { method: 'DELETE' });

    const texts = textTo(ALICE, await patchRunOn(1)) + textTo(ALICE, await patchRunOn(2));

    expect(texts).toMatch(/^(?!.*You have until).*CVE-1/s);
  });

  it('changes the answer for all servers, even if one of them has it already', async () => {
    Object.assign(cloud.servers.get('db')!, { userId: 'alice' });
    const link = linkTo(ALICE, await patchRunOn(1));
    const [one = '', other = ''] = await serversOnPage(link);
    await submit(link, { server: one, answer: 'fixed' });
    await submit(link, { server: other, answer: 'more-time', until: dateOn(20) });
    day = 1.1;
    await submit(link, { answer: 'fixed' });

    expect((await replies()).map(({ answer }) => answer)).toEqual(['fixed', 'fixed']);
  });

  it('mentions a restart that a campaign has announced, when it asks for a reboot', async () => {
    await announceRestartOf('web');
    feed = feed.map((reported) => ({ ...reported, rebootRequired: true }));
    const mails = await patchRunOn(1);

    expect(textTo(ALICE, mails)).toContain('We plan a restart for our own maintenance');
    expect(textTo(BOB, mails)).toMatch(/^(?!.*We plan).*sudo reboot/s);
  });

  it('puts a second unconfirmed "fixed" to the operators instead of escalating it, and exempts what they accept', async () => {
    await submit(linkTo(ALICE, first), { answer: 'fixed' });
    feed[0] = report('web', 1.5);
    await submit(linkTo(ALICE, await patchRunOn(2)), { answer: 'fixed' });
    feed[0] = report('web', 8.5);
    const waiting = await patchRunOn(9);
    const disputes = (await replies()).filter(({ needsDecision }) => needsDecision);

    expect([textTo(ALICE, waiting), textTo(LEAD, waiting), disputes.length]).toEqual(['', '', 1]);
    expect(textTo(OPS, waiting)).toContain(`nightshift reply accept ${disputes[0]!.id}`);
    expect(await api.post(`/api/v1/replies/${disputes[0]!.id}/accept`, {})).toMatchObject({ status: 200 });
    expect(textTo(ALICE, await patchRunOn(10))).toContain('our check is wrong');
    feed[0] = report('web', 29.5);
    expect(textTo(ALICE, await patchRunOn(30))).toBe('');
  });

  it('tells operators, and no owner, of a finding whose installed version is its fix', async () => {
    const contradiction = { id: 'CVE-1', tags: [], package: 'curl', installed: '8.5.0-2', fixed: '8.5.0-2' };
    feed[0] = { ...report('web', 8.5), findings: [contradiction] };
    const mails = await patchRunOn(9);

    expect([textTo(ALICE, mails), textTo(LEAD, mails)]).toEqual(['', '']);
    expect(textTo(OPS, mails)).toMatch(/names\s+the\s+installed\s+version\s+as\s+the\s+fix/);
  });

  it('moves the deadline after a "more time" reply only if an operator accepts, and notifies everyone once', async () => {
    for (const owner of [ALICE, BOB])
      await submit(linkTo(owner, first), { answer: 'more-time', until: dateOn(20) });
    const waiting = await patchRunOn(1);
    const ids = Object.fromEntries((await replies()).map(({ from, id }) => [from, id]));
    expect(textTo(ALICE, waiting)).toBe('');
    expect(textTo(OPS, waiting)).toContain(`nightshift reply accept ${ids[ALICE]}`);
    expect(textTo(OPS, await patchRunOn(2))).not.toContain('reply accept');

    await api.post(`/api/v1/replies/${ids[ALICE]}/accept`, {});
    await api.post(`/api/v1/replies/${ids[BOB]}/decline`, { why: 'It is being exploited.' });
    const decided = await patchRunOn(3);

    expect(await api.post(`/api/v1/replies/${ids[BOB]}/accept`, {})).toMatchObject({ status: 409 });
    expect((await api.ask('/api/v1/exemptions')).json.exemptions).toMatchObject([
      { server: 'web', cve: 'CVE-1' },
    ]);
    expect(textTo(ALICE, decided)).toContain('We agree. You have until');
    expect(textTo(BOB, decided)).toContain(
      'Please follow our latest notice about this server. Our comment: It is being exploited.',
    );
    expect(textTo(BOB, decided)).toContain('CVE-1');
    expect(textTo(ALICE, await patchRunOn(20))).toBe('');
    expect(textTo(ALICE, await patchRunOn(21))).toContain('CVE-1');
  });

  it('ends reminders when an owner replies "you may stop it", but still escalates to operators and reports new findings', async () => {
    await submit(linkTo(ALICE, first), { answer: 'may-stop', from: `${dateOn(3)}T18:00` });
    feed[0] = report('web', 12);
    const overdue = await patchRunOn(12);
    feed[0] = report('web', 13, ['CVE-1', 'CVE-2']);

    expect(textTo(ALICE, overdue) + textTo(LEAD, overdue)).toBe('');
    expect(textTo(OPS, overdue)).toMatch(/web .*CVE-1.*Escalated to you.*You may stop it/);
    expect(textTo(OPS, overdue)).toMatch(/Decide\n +web in the project alpha .*wrote 11 days ago/);
    expect(await replies()).toMatchObject([{ needsDecision: true, time: `${dateOn(3)}T18:00:00.000Z` }]);
    expect(textTo(ALICE, await patchRunOn(13)).match(/CVE-\d/g)).toEqual(['CVE-2']);

    const [reply] = await replies();
    for (const verdict of ['accept', 'decline'])
      await api.post(`/api/v1/replies/${reply!.id}/${verdict}`, { why: 'as discussed' });
    expect(textTo(ALICE, await patchRunOn(14))).toContain('CVE-1');
  });

  it('notifies the project contact after a "not my server" reply, and then operators', async () => {
    await submit(linkTo(ALICE, first), { answer: 'not-mine' });
    const second = await patchRunOn(1);
    await submit(linkTo(LEAD, second), { answer: 'not-mine' });
    const third = await patchRunOn(2);

    expect(textTo(ALICE, [...second, ...third]) + textTo(LEAD, third)).toBe('');
    expect(textTo(LEAD, second)).toContain(`${ALICE} told us that this is not their server`);
    expect(textTo(OPS, third)).toContain(`${LEAD} replied "not my server"`);
  });
});

describe('the reply to a request to stop a server', () => {
  let first: OutgoingMail[];

  function campaign(): Promise<string> {
    const options = { pollMs: 1, owners: { ask: true, noticeHours: 0, gatherMinutes: 0 } };
    return api.engine.create({ job: 'reboot-hypervisors', options, trigger: { kind: 'cron' }, acting: true });
  }

  /** Lets the daemon follow the wait, and returns the new mails. */
  async function follow(): Promise<OutgoingMail[]> {
    await followWaits(
      { engine: api.engine as never, clients, reasonsOfWaits: cloud.reasonsOfWaits },
      { pollMs: 1 },
    );
    return api.testBed.sent.splice(0);
  }

  const end = () =>
    eventually('the end of the wait', async () => {
      await follow();
      return cloud.calls.includes('uncordon hv1');
    });

  beforeEach(async () => {
    cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
    for (const server of cloud.servers.values()) Object.assign(server, { pinned: 'PCI device of class gpu' });
    const run = await campaign();
    first = await work(run);
    // The campaign ends once the relay has accepted its mails.
    await work(run);
  });

  it('follows an owner\'s reply by rebooting at the chosen time, or by asking the project contact after "not my server"', async () => {
    const agree = (link: string, n: number) =>
      submit(link, { answer: 'may-stop', from: `${dateOn(n)}T12:00` });
    expect((await agree(linkTo(BOB, first), 15)).text).toContain('We can wait for db only until');
    await agree(linkTo(BOB, first), 12);
    await submit(linkTo(ALICE, first), { answer: 'not-mine' });
    await agree(linkTo(LEAD, await follow()), 1);

    day = 11.99;
    expect(await follow()).toEqual([]);
    expect(cloud.calls).toEqual(['cordon hv1']);
    day = 12;
    await end();

    expect(cloud.calls.map((call) => call.split(' ')[0]).join(' ')).toBe(
      'cordon cordon stop stop reboot start start uncordon',
    );
    expect(cloud.violations).toEqual([]);
  });

  it('lets an operator answer for the owner within the same limits, and records who did', async () => {
    const kim = await ConsoleClient.signedIn(api.url, OPERATE);
    const label = 'Answer for the owner about the restart…';
    const form = await (await kim.open('/servers/db')).follow(label);
    const agree = (n: number) =>
      form.press('Save the answer', { answer: 'may-stop', time: `${dateOn(n)} 12:00` });

    expect(form.text).toContain(`${BOB} was asked on`);
    expect((await agree(15)).text).toContain('We can wait for db only until');
    expect(await replies()).toEqual([]);
    await agree(12);

    expect(await replies()).toMatchObject([
      { from: BOB, answer: 'may-stop', time: timeOn(12).toISOString() },
    ]);
    expect((await kim.open('/activity')).text).toMatch(
      /answered "You may stop[^"]*" about db, on behalf of its owner/,
    );
    expect((await (await ConsoleClient.signedIn(api.url, READ)).open('/servers/db')).text).not.toContain(
      label,
    );
    expect((await kim.open('/do/answer-for-owner?server=db&topic=patch')).text).toContain('No answer about');
  });

  it('accepts a plain yes, and a yes from the current minute', { tags: 'quick' }, async () => {
    day = 45 / 86_400;
    const yes = () => submit(linkTo(ALICE, first), { answer: 'may-stop', from: '' });
    const answers = [
      await yes(),
      await yes(),
      await submit(linkTo(BOB, first), { answer: 'may-stop', from: `${dateOn(0)}T12:00` }),
    ];
    await end();

    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200]);
    expect(answers[0]?.text).toContain('You may stop and restart it.');
    expect(cloud.calls).toContain('reboot hv1');
  });

  it('shows the text of the mail for verification, and only its own servers to each owner', async () => {
    const verification = (await open(linkTo(ALICE, first, 'verify'))).text;
    const page = (await open(linkTo(ALICE, first))).text;

    expect(verification).toContain('We will not stop this server before');
    expect(verification).not.toContain(linkTo(ALICE, first));
    expect([page.includes('<b>web</b>'), page.includes('<b>db</b>')]).toEqual([true, false]);
  });

  it('lets an owner take her consent back while the hypervisor is waiting', async () => {
    await submit(linkTo(ALICE, first), { answer: 'may-stop', from: `${dateOn(5)}T12:00` });
    day = 0.1;
    await submit(linkTo(ALICE, first), { answer: 'more-time', until: dateOn(40) });
    await submit(linkTo(BOB, first), { answer: 'may-stop', from: '' });
    day = 6;
    await end();

    expect((await replies()).map(({ answer }) => answer).toSorted()).toEqual(['may-stop', 'more-time']);
    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
  });

  it("asks the project's contact in place of a creator who has left, and ignores her consent", {
    tags: 'quick',
  }, async () => {
    for (const owner of [ALICE, BOB])
      await submit(linkTo(owner, first), { answer: 'may-stop', from: `${dateOn(1)}T12:00` });
    cloud.departed.add('alice');
    day = 2;
    const mails = await follow();

    expect(cloud.calls).toEqual(['cordon hv1']);
    expect(textTo(ALICE, mails)).toBe('');
    expect(await open(linkTo(ALICE, first))).toMatchObject({ status: 410 });
    await submit(linkTo(LEAD, mails), { answer: 'may-stop', from: `${dateOn(3)}T12:00` });
    day = 3;
    await end();
    expect(cloud.calls).toContain('reboot hv1');
  });

  it('ignores consent to stop a server after the server gets a new owner', async () => {
    Object.assign(cloud.servers.get('web')!, { userId: 'bob' });
    for (const owner of [ALICE, BOB])
      await submit(linkTo(owner, first), { answer: 'may-stop', from: `${dateOn(1)}T12:00` });
    day = 2;
    await follow();

    expect(await replies()).toHaveLength(2);
    expect(cloud.calls).toEqual(['cordon hv1']);
  });

  it('stops waiting after an "it must keep running" reply, and does not ask again before the given date', async () => {
    await submit(linkTo(BOB, first), { answer: 'more-time', until: dateOn(40) });
    await end();

    expect(
      await submit(linkTo(ALICE, first), { answer: 'may-stop', from: `${dateOn(1)}T12:00` }),
    ).toMatchObject({ status: 409 });
    day = 40;
    await work(await campaign());
    expect(cloud.calls).toEqual(['cordon hv1', 'uncordon hv1']);
    day = 41;
    expect(textTo(BOB, await work(await campaign()))).toContain('whether we may');
  });
});

const KIM = { by: 'kim', why: 'a test' };
const HOSTILE = '"><img src=x>';
const change = (id: string, fields: object) => Object.assign(cloud.servers.get(id)!, fields);
const wordsOn = async (link: string) => (await open(link)).text.replaceAll(/(?:<[^>]*>|\s)+/g, ' ');

async function announceRestartOf(id: string): Promise<OutgoingMail[]> {
  change(id, { metadata: { 'nightshift:drain': 'stop' } });
  const options = { pollMs: 1, hosts: ['hv1'], allow: { stop: true }, owners: {} };
  return work(
    await api.engine.create({ job: 'reboot-hypervisors', options, trigger: { kind: 'cron' }, acting: true }),
  );
}

describe('the page behind a patch notice', () => {
  it('follows what is open, done and planned, and stops asking once all is done', async () => {
    feed[0] = host('web', [finding('CVE-1', { package: 'curl' }), finding('CVE-2', { package: 'sudo' })]);
    const link = linkTo(ALICE, await patchRunOn(0));
    await announceRestartOf('web');
    feed[0] = report('web', 1, ['CVE-2', 'CVE-3']);
    await patchRunOn(1);
    const partly = await wordsOn(link);
    feed[0] = report('web', 2, []);
    for (const n of [2, 3]) await patchRunOn(n);

    expect(partly).toMatch(
      /Please fix its security problems by .* sudo has .*CVE-3.*Not found by our latest check: CVE-1\./,
    );
    expect(partly).toContain(`last report ${formatInstant(timeOn(1), api.config.timezone)}`);
    expect(partly).toMatch(/^(?!.*curl).* web .*You must.*Planned Restart on/);
    expect(await wordsOn(link)).toMatch(
      / web .*No security problem is left to fix Fixed: CVE-1, CVE-2 and CVE-3/,
    );
    expect(await serversOnPage(link)).toEqual([]);
  });

  it.each<[string, (link: string) => Promise<unknown>]>([
    ['a run has found its new owner', () => patchRunOn(1)],
    ['a run for somebody else has', () => patchRunOn(1, { only: BOB })],
    ['she has said that it is not hers', (link) => submit(link, { answer: 'not-mine' })],
  ])("hides a server's findings from its former owner once %s", { tags: 'quick' }, async (_, learn) => {
    const link = linkTo(ALICE, await patchRunOn(0));
    expect(await wordsOn(link)).toContain('CVE-1');
    change('web', { userId: 'bob' });

    await learn(link);

    expect(await wordsOn(link)).toMatch(/^(?!.*CVE-1).*web .*no longer asking you about this server/);
  });

  async function linkToListedServers(): Promise<string> {
    const link = linkTo(ALICE, await patchRunOn(0));
    for (const [key, mail] of await api.engine.control.rows(LINKED_MAILS)) {
      const value = { ...mail, question: { ...mail.question!, showsAllServers: undefined } };
      await api.engine.control.setRow({ table: LINKED_MAILS, key, value }, KIM);
    }
    return link;
  }

  async function linkOfContact(): Promise<string> {
    cloud.users.delete('alice');
    cloud.contacts.set('alpha', { email: LEAD, by: 'project' });
    return linkTo(LEAD, await patchRunOn(0));
  }

  it.each<[string, string[], () => Promise<string>]>([
    ['her notice', ['db', 'web'], async () => linkTo(ALICE, await patchRunOn(0))],
    ['a notice that is only about its own servers', ['web'], linkToListedServers],
    ["a notice to the project's contact", ['web'], linkOfContact],
    ['a test notice', [], async () => linkTo(ALICE, await patchRunOn(0, { to: ALICE }))],
  ])(
    'after its reader has got another server, the link of %s shows %j',
    { tags: 'quick' },
    async (_, shown, getLink) => {
      const link = await getLink();
      change('db', { userId: 'alice', projectId: 'alpha' });
      await patchRunOn(1);
      await announceRestartOf('db');

      const words = await wordsOn(link);

      expect(new Set(words.match(/\b(?:web|db)\b/g))).toEqual(new Set(shown));
      expect(words.includes('a serious vulnerability (CVE-1)')).toBe(shown.length > 0);
      expect((await submit(link, { answer: 'fixed' })).status).toBe(shown.length > 0 ? 200 : 409);
    },
  );

  it('is the only page for owners that shows findings', async () => {
    await patchRunOn(0);

    expect(await wordsOn(linkTo(ALICE, await announceRestartOf('web')))).toMatch(/^(?!.*CVE-1).* web /);
  });

  it('is mentioned with its deadline behind another link, once its owner has had the notice', {
    tags: 'quick',
  }, async () => {
    const link = linkTo(ALICE, await announceRestartOf('web'));
    const dryRun = { job: 'patch-compliance', options: { feed: 'pakiti', policy: POLICY }, acting: false };
    await work(await api.engine.create({ ...dryRun, trigger: { kind: 'cron' } }));
    expect(await wordsOn(link)).not.toContain('security');

    await patchRunOn(0.1);

    expect(await wordsOn(link)).toMatch(
      /asked you to fix security problems on your servers\. The deadline is/,
    );
  });

  it('is named with its server behind the link of a restart, unless that link is an old one', async () => {
    change('db', { userId: 'alice', projectId: 'alpha' });
    feed = [report('db', 0)];
    await patchRunOn(0);
    const link = linkTo(ALICE, await announceRestartOf('web'));

    expect(await wordsOn(link)).toMatch(
      /^(?!.*CVE-1).* web .*Planned Restart on.* db .*You must Please fix its security problems by .*Our mail of .* has the steps/,
    );

    for (const [key, mail] of await api.engine.control.rows(LINKED_MAILS)) {
      const value = { ...mail, question: { ...mail.question!, showsEvents: undefined } };
      await api.engine.control.setRow({ table: LINKED_MAILS, key, value }, KIM);
    }
    expect(await wordsOn(link)).toMatch(/^(?!.* db ).*Our mail about them has the details/);
  });

  it("is not named behind the link of a restart that went to a project's contact", async () => {
    change('db', { userId: 'alice', projectId: 'alpha' });
    await linkOfContact();

    expect(await wordsOn(linkTo(LEAD, await announceRestartOf('web')))).toMatch(
      /^(?!.* db ).* web .*Restart on/,
    );
  });

  it("tells a project's contact that there is more than the link may show", async () => {
    const link = await linkOfContact();
    change('db', { userId: 'alice', projectId: 'alpha' });
    await patchRunOn(1);
    await announceRestartOf('db');

    expect(await wordsOn(link)).toMatch(/maintenance also affects other servers of yours on/);
    expect(await wordsOn(link)).toMatch(/security problems on other servers\. The deadline is/);
  });

  it('has the commands and the day of the check that the mail has, and shows the saved answer in its form', async () => {
    feed[0] = host('web', ['CVE-1'], { os: 'Debian 12' });
    const link = linkTo(ALICE, await patchRunOn(0));
    await submit(link, { answer: 'more-time', until: dateOn(20), comment: 'after the release' });

    const { text } = await open(link);

    expect(text).toMatch(/found by our check of.*<pre>sudo apt update &amp;&amp; sudo apt upgrade<\/pre>/s);
    expect(text).toMatch(
      new RegExp(`"more-time" required checked.*value="${dateOn(20)}".*>after the release<`, 's'),
    );
  });

  it('describes a problem of 300 servers once, and folds their list', async () => {
    const names = Array.from({ length: 300 }, (_, n) => `node-${n}`);
    for (const server of servers(...names)) cloud.servers.set(server.id, server);
    feed = names.map((name) => report(name, 0));
    const link = linkTo(ALICE, await patchRunOn(0));
    feed = names.map((name, n) => report(name, 1, n < 120 ? [] : ['CVE-1']));
    await patchRunOn(1);

    const unfolded = (await open(link)).text.replaceAll(/<details.*?<\/details>/gs, '');

    expect(unfolded).toMatch(
      /these 180 servers.*Please fix.*these 120 servers.*No security problem is left.*All 180 servers/s,
    );
    expect(unfolded.match(/CVE-1|node-/g)).toEqual(['CVE-1']);
  });
});

describe('a creator who has left the project', () => {
  it('is replaced by its contact, and her links show and accept nothing', async () => {
    const first = await patchRunOn(0);
    cloud.departed.add('alice');
    const mails = await patchRunOn(1);

    expect(textTo(ALICE, mails)).toBe('');
    expect(textTo(LEAD, mails)).toContain('alice created this server and has left the project');
    for (const purpose of ['reply', 'verify'])
      expect(await open(linkTo(ALICE, first, purpose))).toMatchObject({
        status: 410,
        text: expect.not.stringContaining('CVE-1'),
      });
    expect(await submit(linkTo(ALICE, first), { answer: 'fixed' })).toMatchObject({ status: 410 });
    expect(await replies()).toEqual([]);
  });

  it('cannot answer, although no run has noticed that yet', { tags: 'quick' }, async () => {
    const link = linkTo(ALICE, await patchRunOn(0));
    cloud.departed.add('alice');

    expect(await submit(link, { answer: 'may-stop' })).toMatchObject({ status: 410 });
    expect([await replies(), (await open(link)).status]).toEqual([[], 410]);
  });

  it('has her earlier offer declined when an operator accepts it, and gets no mail', {
    tags: 'quick',
  }, async () => {
    await submit(linkTo(ALICE, await patchRunOn(0)), { answer: 'may-stop' });
    const [offer] = await replies();
    cloud.departed.add('alice');

    const { text } = await api.ask(`/api/v1/replies/${offer!.id}/accept`, { method: 'POST', body: {} });

    expect(text).toContain('declined, because its sender has left the project');
    expect(await replies()).toMatchObject([{ needsDecision: false, decision: { verdict: 'declined' } }]);
    expect(textTo(ALICE, await patchRunOn(1))).toBe('');
  });

  it('is still taken for the owner while the cloud does not answer', async () => {
    const link = linkTo(ALICE, await patchRunOn(0));
    cloud.departed.add('alice');
    cloud.owners = () => Promise.reject(new Error('ECONNRESET'));

    expect(await submit(link, { answer: 'fixed' })).toMatchObject({ status: 200 });
  });

  it('keeps her servers in other projects behind the same link', { tags: 'quick' }, async () => {
    change('db', { userId: 'alice', name: 'kept-db' });
    change('web', { name: 'left-web' });
    feed = [report('left-web', 0), report('kept-db', 0)];
    const link = linkTo(ALICE, await patchRunOn(0));
    expect(await wordsOn(link)).toContain('left-web');
    cloud.memberships = async () => ({ 'alpha alice': 'left', 'beta alice': 'member' });
    await patchRunOn(1);

    expect(await wordsOn(link)).toContain('kept-db');
    expect(await wordsOn(link)).not.toContain('left-web');
    await submit(link, { answer: 'fixed' });
    expect(JSON.stringify(await replies())).not.toContain('left-web');
    expect(await replies()).toHaveLength(1);
  });

  it('leaves the contact a notice of her own before a shutdown', { tags: 'quick' }, async () => {
    cloud.hosts.get('hv2')!.kernel = '6.1.0-28';
    const first = await announceRestartOf('web');
    cloud.departed.add('alice');
    day = 3;
    const mails = await announceRestartOf('web');

    expect(textTo(ALICE, first)).toContain('web');
    expect([textTo(ALICE, mails), textTo(LEAD, mails)]).toEqual(['', expect.stringContaining('web')]);
    expect(cloud.calls.filter((call) => call.startsWith('stop'))).toEqual([]);
  });

  it('is reported to operators if the project has no contact', async () => {
    cloud.departed.add('bob');

    expect(textTo(OPS, await patchRunOn(0)).replaceAll(/\s+/g, ' ')).toContain(
      'has left the project, which has no contact',
    );
  });
});

describe('what the service desk learns', () => {
  const ask = (words: string) => explainSubject(api.engine, words, { config: api.config, now: timeOn(day) });
  const why = async (words: string) =>
    (await ask(words))?.present?.filter((line) => !line.startsWith('>')).join(' ');
  const mailsOf = (owner: string) => readRecentMails(api.engine, owner);
  beforeEach(() => void change('web', { addresses: ['172.16.0.5'] }));

  it.each(['web', '172.16.0.5', 'alpha', ALICE])(
    'about %s covers patches, and restarts once there are any',
    async (words) => {
      await patchRunOn(0);
      expect(await why(words)).toMatch(/^(?!.*restart).*1 open finding/i);

      await announceRestartOf('web');

      expect((await why(words))?.split('Recent mails')[0]).toMatch(/1 open finding.*restart/i);
    },
  );

  it('includes servers without findings, and their pages, on a site that runs only patch-compliance', async () => {
    change('db', { addresses: ['172.16.0.6'] });
    feed = [report('web', 0)];
    await patchRunOn(0);
    const [kim, lee] = [
      await ConsoleClient.signedIn(api.url, OPERATE),
      await ConsoleClient.signedIn(api.url, READ),
    ];

    expect(await why('172.16.0.6')).toContain('no findings and no planned work for the server db');
    expect((await kim.open('/servers/web')).text).toContain('Answer for the owner about the patches');
    expect((await (await lee.open('/search?q=172.16.0.5')).follow('web')).text).toMatch(
      /^(?!.*Answer for).*CVE-1/s,
    );
  });

  it("lists an owner's mails of every job without their links, until she is erased", async () => {
    const sent = await announceRestartOf('web');
    expect(await why(`owner ${ALICE}`)).toContain('The mail relay accepted it');
    sent.push(...(await patchRunOn(1)));
    const lee = await ConsoleClient.signedIn(api.url, READ);
    const page = await (await lee.open(`/why?subject=owner+${ALICE}`)).follow('Read all 2 mails');

    for (const shown of [page.html, JSON.stringify(await ask(ALICE))]) {
      for (const { to, subject } of sent) if (to.includes(ALICE)) expect(shown).toContain(subject);
      expect(shown).toContain('sudo apt update');
      expect(shown).not.toMatch(/\/mail\/(?:reply|verify)\/|ID db/);
    }
    await api.post(`/api/v1/people/${ALICE}/erase`, { why: 'requested' });
    expect(await ask(ALICE)).toBeUndefined();
    expect(await mailsOf(BOB)).toHaveLength(1);
  });

  it("includes the owner's reply and an exemption, which her page and the report show too", async () => {
    feed = [report('web', 0)];
    const link = linkTo(ALICE, await patchRunOn(0));
    await submit(link, { answer: 'fixed', comment: 'by hand' });
    await api.post('/api/v1/exemptions', { server: 'web', until: '2w', reason: 'a release' });
    await patchRunOn(1);
    const [latest] = await api.engine.runs.list({ job: 'patch-compliance', limit: 1 });

    expect(await why('web')).toMatch(/CVE-1 is exempt until .* replied on .*"I have fixed it".*"by hand"/);
    expect((await open(link)).text).toContain('You have an exemption for CVE-1 until');
    expect(JSON.stringify((await api.engine.runs.get(latest!.id))?.report)).toMatch(
      /^(?!.*has open findings).*1 is exempt/,
    );
  });

  it('includes the full name of a server whose domain was left out', async () => {
    change('db', { name: 'web2.alpha.example' });
    await patchRunOn(0);

    for (const words of ['web2', 'server web2'])
      await expect(findSubject(api.engine, words, {})).rejects.toThrow('did you mean "web2.alpha.example"?');
  });

  it('shows the names of servers and findings as text', async () => {
    change('web', { name: `web${HOSTILE}\u001b[2J` });
    feed = [{ ...report('web', 0, [HOSTILE]), serverId: 'web' }];
    const link = linkTo(ALICE, await patchRunOn(0));
    const lee = await ConsoleClient.signedIn(api.url, READ);
    const pages = [(await open(link)).text];
    for (const path of [
      `/owner-mails?owner=${ALICE}`,
      `/why?subject=owner+${ALICE}`,
      '/why?subject=project+alpha',
      '/search?q=172.16.0.5',
    ])
      pages.push((await lee.open(path)).html);

    for (const html of pages) expect(html).toMatch(/^(?!.*<img src=x).*img src=x/s);
    expect((await ask(ALICE))?.present?.join()).not.toContain('\u001b');
  });
});
