/** Decisions about notices: who gets one, about what, when, and why others do not. */
import { describe, expect, it } from 'vitest';
import type { NoticeDecision } from '../../../../src/modules/patching/notices/notice-types.ts';
import { ALICE, BOB, CONTACT, NoticeSite, said } from '../support/notices.ts';
import { dayAfter, FIRST_POLL, finding, host, policy, poll, servers } from '../support/polls.ts';

const HOUR_MS = 3_600_000;
const CVE = 'CVE-2026-1';
const RULES = [
  { match: { tags: ['Critical'] }, grace: '7d', remind: 'daily', critical: true },
  { match: { tags: ['High'] }, grace: '14d' },
];

function siteOf(more: Record<string, unknown> = {}, names = ['web', 'db']) {
  const owners = { db: BOB };
  return new NoticeSite({ servers: servers(...names), policy: policy({ rules: RULES, ...more }) }, owners);
}

const web = (...findings: Parameters<typeof host>[1] & object) => host('web', findings);
const critical = (id: string) => finding(id, { tags: ['Critical'] });

function only(decisions: readonly NoticeDecision[]): NoticeDecision {
  expect(decisions).toHaveLength(1);
  return decisions[0]!;
}

function sentBy(decision: NoticeDecision) {
  if (!('send' in decision)) throw new Error(`held: ${decision.why}`);
  return decision.send;
}

describe('notices to one owner', () => {
  it('sends a first notice about all findings, with an ID made from the owner, the kind and the day', () => {
    const site = siteOf();

    const decision = only(site.see(poll(FIRST_POLL, [web(CVE, 'CVE-2026-2')])).owners.slice(0, 1));

    expect(said([decision])).toEqual([`first alice@alpha.example: web ${CVE}=first CVE-2026-2=first`]);
    expect(sentBy(decision)).toMatchObject({
      id: 'patch-compliance.alice@alpha.example.first.20261120',
      thread: [],
      period: '20261120',
    });
    expect(decision.why).toBe(`${CVE} on web is new to this recipient (plus 1 other finding)`);
  });

  it.each([
    ['weekly', 7, 'reminder'],
    ['weekly', 6, 'grace'],
    ['daily', 3, 'reminder'],
    ['3d', 3, 'reminder'],
    ['2wd', 3, 'grace'],
    ['2wd', 4, 'reminder'],
    ['never', 7, 'grace'],
  ])(
    'decides whether a reminder is due (interval: %s, days since the first notice: %d, expected: %s)',
    (remind, days, kind) => {
      const site = siteOf({ rules: [{ match: {}, grace: '60d', remind }] }, ['web']);
      site.see(poll(FIRST_POLL, [web(CVE)]));

      const { owners } = site.see(poll(dayAfter(days), [web(CVE)]));

      expect(said(owners)[0]).toMatch(new RegExp(`^${kind} `));
    },
  );

  it('sends patch notices two days before the due date, just after it, and three days later, all in one mail thread', () => {
    const site = siteOf({ rules: [{ match: {}, grace: '14d', remind: 'never' }] }, ['web']);
    const kinds = Array.from({ length: 24 }, (_, day) => {
      const decision = only(site.see(poll(dayAfter(day), [web(CVE)])).owners);
      return 'send' in decision ? [day, decision.send.kind, decision.send.thread.length] : [];
    });

    // Due Fri 4 Dec at 17:00: two days before is Wed 2 Dec (12), over is it on Mon 7 Dec (17), three days later
    // is Mon 7 Dec 17:00, so Tue 8 Dec (18).
    expect(kinds.filter((one) => one.length > 0)).toEqual([
      [0, 'first', 0],
      [12, 'reminder', 1],
      [17, 'escalated', 1],
      [18, 'escalated', 1],
    ]);
  });

  it('gives the owner until the end of the next working day if a finding is already overdue in the first notice', () => {
    const rules = [{ match: {}, grace: '7d', clockStart: 'advisory', remind: 'never' }];
    const site = siteOf({ rules }, ['web']);
    const old = finding(CVE, { advisedAt: '2026-10-01T00:00:00Z' });

    const first = sentBy(only(site.see(poll(FIRST_POLL, [web(old)])).owners));

    expect(first.kind).toBe('first');
    expect(first.servers[0]!.open[0]).toMatchObject({ overdue: true, askedBy: '2026-11-23T17:00:00Z' });
    // The mail on Friday sets the deadline to Monday evening.
    expect(said(site.see(poll(dayAfter(3), [web(old)])).owners)).toEqual(['grace alice@alpha.example']);
    expect(said(site.see(poll(dayAfter(4), [web(old)])).owners)[0]).toMatch(/^escalated /);
  });

  it('notifies the owner when a patch deadline is brought forward', () => {
    const site = siteOf({}, ['web']);
    site.see(poll(FIRST_POLL, [web(CVE)]));

    const { owners } = site.see(poll(dayAfter(3), [web(critical(CVE))]));

    expect(said(owners)).toEqual([`worse alice@alpha.example: web ${CVE}=worse`]);
  });

  it('if a vulnerability in an old list turns out to be exploited, gives the owner the whole of the shorter grace period', () => {
    const rules = [{ match: { kev: true }, grace: '3d' }, ...RULES];
    const site = siteOf({ rules }, ['web']);
    const weekly = poll(FIRST_POLL, [web(CVE)]);
    site.see(weekly);

    site.judge(weekly, { now: dayAfter(5), policy: policy({ rules, kev: [CVE] }) });

    expect(site.decide(dayAfter(5)).owners).toMatchObject([
      { send: { kind: 'worse', servers: [{ open: [{ askedBy: '2026-11-28T17:00:00Z' }] }] } },
    ]);
  });

  it('does not escalate if a shortened deadline passed before the owner could be notified', () => {
    const site = siteOf({}, ['web']);
    const contacts = { alpha: CONTACT };
    const on = (day: number, more = {}) =>
      site.see(poll(dayAfter(day), [web(critical(CVE))]), { contacts, ...more });
    site.see(poll(FIRST_POLL, [web(CVE)]));
    on(1, { maxOwnersPerDay: 0 });
    expect(on(10, { maxOwnersPerDay: 0 }).contacts).toEqual([]);

    const [told, lastDay, late] = [on(11), on(15), on(17)];

    expect(told.owners).toMatchObject([
      { send: { kind: 'worse', servers: [{ open: [{ overdue: true, askedBy: '2026-12-05T17:00:00Z' }] }] } },
    ]);
    expect([told.contacts, lastDay.contacts]).toEqual([[], []]);
    expect(said([...late.owners, ...late.contacts]).join()).toMatch(/^escalated .*,contact /);
  });

  it('sends one notice when all findings are closed, and no more after that', () => {
    const site = siteOf({}, ['web']);
    site.see(poll(FIRST_POLL, [web(CVE)]));
    // One complete poll without the finding neither resolves it nor causes a notice.
    expect(said(site.see(poll(dayAfter(3), [])).owners)).toEqual(['not shown alice@alpha.example']);

    expect(said(site.see(poll(dayAfter(4), [])).owners)).toEqual([
      `resolved alice@alpha.example: web (${CVE})`,
    ]);
    expect(said(site.see(poll(dayAfter(5), [])).owners)).toEqual(['nothing alice@alpha.example']);
    expect(site.log.size).toBe(0);
  });

  it('reports closed findings in the same notice as open findings', () => {
    const site = siteOf({}, ['web']);
    site.see(poll(FIRST_POLL, [web(CVE, 'CVE-2026-2')]));
    site.see(poll(dayAfter(3), [web('CVE-2026-2')]));

    expect(said(site.see(poll(dayAfter(4), [web('CVE-2026-2')])).owners)).toEqual([
      'grace alice@alpha.example',
    ]);
    expect(said(site.see(poll(dayAfter(7), [web('CVE-2026-2')])).owners)).toEqual([
      `reminder alice@alpha.example: web CVE-2026-2=reminder (${CVE})`,
    ]);
  });

  it('notifies the owner when a closed finding reappears', () => {
    const site = siteOf({}, ['web']);
    site.see(poll(FIRST_POLL, [web(CVE)]));
    for (const day of [3, 4]) site.see(poll(dayAfter(day), []));

    expect(said(site.see(poll(dayAfter(5), [web(CVE)])).owners)).toEqual([
      `first alice@alpha.example: web ${CVE}=first`,
    ]);
  });

  it('sends no notice during an exemption, and escalates after it ends', () => {
    const exemptions = [{ server: 'web', reason: 'in a freeze', approvedBy: 'kim', until: '2026-12-31' }];
    const site = siteOf({ exemptions }, ['web']);

    expect(said(site.see(poll(FIRST_POLL, [web(CVE)])).owners)).toEqual(['exempt alice@alpha.example']);
    expect(said(site.see(poll(dayAfter(42), [web(CVE)])).owners)[0]).toMatch(/^first /);
    // An exemption sets the due date to its end, Thu 31 Dec; the first mail after that is on Fri 1 Jan, overdue.
    expect(said(site.see(poll(dayAfter(46), [web(CVE)])).owners)[0]).toMatch(/^escalated /);
  });

  it('does not notify the owner of findings that the latest report does not show', () => {
    const site = siteOf({}, ['web']);
    site.see(poll(FIRST_POLL, [web(CVE)]));

    const { owners } = site.see(poll(dayAfter(10), [], { complete: false }));

    expect(said(owners)).toEqual(['not shown alice@alpha.example']);
    expect(only(owners).why).toBe('the latest report does not show 1 open finding on a running server');
  });
});

describe('the time at which notices are sent', () => {
  const at = (time: string) => poll(new Date(`${time}Z`), [web(CVE)]);
  const urgent = (time: string) => poll(new Date(`${time}Z`), [web(critical(CVE))]);

  it.each([
    ['2026-11-20T08:59:59', 'the next digest is on Fri 20 Nov 2026 09:00 GMT'],
    ['2026-11-21T10:00:00', 'the next digest is on Mon 23 Nov 2026 09:00 GMT'],
    ['2026-12-25T10:00:00', 'the next digest is on Tue 29 Dec 2026 09:00 GMT'],
  ])('postpones a digest of patch notices at %s, because %s', (time, why) => {
    const site = siteOf({ holidays: ['2026-12-25', '2026-12-28'] }, ['web']);

    expect(only(site.see(at(time)).owners)).toMatchObject({ hold: 'digest', why });
    expect(said(site.decide(new Date(`${time}Z`)).owners)).toEqual(['digest alice@alpha.example']);
    expect(said(siteOf({}, ['web']).see(urgent(time)).owners)[0]).toMatch(/^first /);
  });

  it.each([
    // The clocks went back at 02:00 BST on Sun 25 Oct, and go forward at 01:00 GMT on Sun 28 Mar.
    ['2026-10-23T08:00:00', 'first'],
    ['2026-10-26T08:59:00', 'digest'],
    ['2026-10-26T09:00:00', 'first'],
    ['2027-03-26T08:59:00', 'digest'],
    ['2027-03-29T08:00:00', 'first'],
  ])(
    'schedules digests in the time zone of the policy, including daylight saving time (time: %s, expected: %s)',
    (time, kind) => {
      expect(said(siteOf({}, ['web']).see(at(time)).owners)[0]).toMatch(new RegExp(`^${kind} `));
    },
  );

  it.each([
    ['2026-11-20T18:00:00', {}, 'quiet hours last until Sat 21 Nov 2026 08:00 GMT'],
    ['2026-11-20T07:59:00', {}, 'quiet hours last until Fri 20 Nov 2026 08:00 GMT'],
    ['2026-11-20T17:59:00', {}, undefined],
    ['2026-11-20T18:00:00', { exceptCritical: true }, undefined],
  ])('decides whether quiet hours postpone a notice at %s, given the settings %j', (time, more, why) => {
    const site = siteOf({ quietHours: { from: '18:00', to: '08:00', ...more } }, ['web']);

    const decision = only(site.see(urgent(time)).owners);

    if (why === undefined) expect(decision).toHaveProperty('send');
    else expect(decision).toMatchObject({ hold: 'quiet hours', why });
  });

  it('sends an owner one digest per day, and at most one extra notice for critical findings', () => {
    const site = new NoticeSite({ servers: servers('web', 'shop'), policy: policy({ rules: RULES }) });
    const later = (hours: number) => new Date(FIRST_POLL.getTime() + hours * HOUR_MS);
    site.see(poll(FIRST_POLL, [web(CVE)]));

    expect(said(site.see(poll(later(1), [web(CVE), host('shop', [CVE])])).owners)).toEqual([
      'sent alice@alpha.example',
    ]);
    expect(said(site.see(poll(later(2), [web(CVE, critical('CVE-2026-3'))])).owners)).toEqual([
      `worse alice@alpha.example: web CVE-2026-3=first ${CVE}`,
    ]);
    expect(said(site.see(poll(later(3), [web(CVE, critical('CVE-2026-4'))])).owners)).toEqual([
      'sent alice@alpha.example',
    ]);
    expect(said(site.see(poll(dayAfter(3), [web(CVE, critical('CVE-2026-4'))])).owners)[0]).toMatch(
      /^first /,
    );
  });
});

describe('limits on who is notified', () => {
  const both = poll(FIRST_POLL, [web(CVE), host('db', [critical(CVE)])]);

  it('limits the number of owners notified per day, starting with the most urgent', () => {
    const site = siteOf();

    const { owners } = site.see(both, { maxOwnersPerDay: 1 });

    expect(said(owners)).toEqual([`first bob@beta.example: db ${CVE}=first`, 'too many alice@alpha.example']);
    expect(said(site.decide(FIRST_POLL, { maxOwnersPerDay: 1 }).owners)).toEqual([
      'too many alice@alpha.example',
      'grace bob@beta.example',
    ]);
    expect(said(site.see(poll(dayAfter(3), both.hosts), { maxOwnersPerDay: 2 }).owners)).toContain(
      `first alice@alpha.example: web ${CVE}=first`,
    );
  });

  it('sends no notices to owners in projects for which the job is not enabled', () => {
    const site = siteOf();
    const { owners } = site.see(both, { pilot: new Set(['beta']) });

    expect(said(owners).toSorted()).toEqual(['pilot alice@alpha.example', 'pilot bob@beta.example']);
    expect(site.log.size).toBe(0);
  });

  it('sends no notice to an address that bounces', () => {
    const unreachable = new Map([['alice@alpha.example', '550 no such user']]);
    const [, alice] = siteOf().see(both, { unreachable }).owners;

    expect(alice).toMatchObject({
      hold: 'bounced',
      why: 'mail to alice@alpha.example cannot be delivered: 550 no such user',
    });
  });

  it('sends no notices while the circuit breaker for bounces is open', () => {
    const { owners } = siteOf().see(both, { broken: 'one in ten mails came back' });

    expect(owners.map((one) => one.why)).toEqual([
      'one in ten mails came back',
      'one in ten mails came back',
    ]);
  });
});

it('sends every owner a first notice, even if other owners are due for daily reminders', () => {
  const names = ['a', 'b', 'c', 'd', 'e'];
  const owners = Object.fromEntries(names.map((name) => [name, { ...BOB, email: `${name}@x.example` }]));
  const site = new NoticeSite({ servers: servers(...names), policy: policy({ rules: RULES }) }, owners);
  const hosts = names.map((name) => host(name, [name === 'e' ? CVE : critical(CVE)]));
  const mailsTo: string[][] = [];

  // From Monday to Thursday, with nothing patched.
  for (const day of [3, 4, 5, 6]) {
    const decisions = site.see(poll(dayAfter(day), hosts), { maxOwnersPerDay: 2 }).owners;
    mailsTo.push(decisions.flatMap((one) => ('send' in one ? `${one.to.email[0]} ${one.send.kind}` : [])));
  }

  expect(mailsTo).toEqual([
    ['a first', 'b first'],
    ['c first', 'd first'],
    ['e first', 'a reminder'],
    ['b reminder', 'c reminder'],
  ]);
});

describe('contacts and operators', () => {
  const RUDE = { rules: [{ match: {}, grace: '2d', remind: 'never' }] };
  const contacts = { alpha: CONTACT };

  it('escalates from the owner to the project contact once, and then to operators with suggested actions', () => {
    const escalation = [
      { at: 'first', to: ['owner'] },
      { at: '+0d', to: ['owner', 'projectContacts'] },
      { at: '+3d', to: ['operators'], propose: ['lock'] },
    ];
    const site = siteOf({ ...RUDE, escalation }, ['web']);
    const days = [0, 3, 4, 5, 6].map((day) => {
      const { owners, contacts: told, operators } = site.see(poll(dayAfter(day), [web(CVE)]), { contacts });
      return [day, ...said([...owners, ...told]), ...operators.map(({ propose, since }) => [propose, since])];
    });

    expect(days).toEqual([
      [0, `first alice@alpha.example: web ${CVE}=first`],
      [3, `escalated alice@alpha.example: web ${CVE}=escalated`, `contact lead@alpha.example: web ${CVE}`],
      [4, 'grace alice@alpha.example'],
      [5, 'grace alice@alpha.example'],
      [6, 'grace alice@alpha.example', [['lock'], '2026-11-25T17:00:00.000Z']],
    ]);
  });

  it('does not send project contacts an escalation about their own servers', () => {
    const site = new NoticeSite(
      { servers: servers('web'), policy: policy(RUDE) },
      { web: { ...CONTACT, email: 'Lead@alpha.example' } },
    );
    site.see(poll(FIRST_POLL, [web(CVE)]), { contacts });

    const { owners, contacts: told } = site.see(poll(dayAfter(3), [web(CVE)]), { contacts });

    expect(said([...owners, ...told])).toEqual([`escalated Lead@alpha.example: web ${CVE}=escalated`]);
  });
});

describe('the log of notices', () => {
  it('leaves the notice log unchanged if nothing is sent', () => {
    const site = siteOf({}, ['web']);
    site.see(poll(FIRST_POLL, [web(CVE)]));

    const { owners, spent } = site.see(poll(dayAfter(3), [web(CVE)]));

    expect(owners.map(({ row }) => row)).toEqual([undefined]);
    expect(spent.size).toBe(0);
  });

  it('removes deleted servers from the notice log, unless only some servers were checked', () => {
    const site = siteOf({}, ['web']);
    site.see(poll(FIRST_POLL, [web(CVE)]));

    expect(site.ask(dayAfter(3), { servers: [], partial: true }).spent.size).toBe(0);
    expect(site.ask(dayAfter(3), { servers: [] }).spent).toEqual(new Map([[ALICE.email, null]]));
  });

  it('handles finding IDs that are names of inherited object properties', () => {
    const site = siteOf({}, ['web']);

    for (const day of [0, 3]) {
      const { owners } = site.see(poll(dayAfter(day), [web('constructor', '__proto__')]));
      expect(said(owners)).toEqual([
        day === 0
          ? 'first alice@alpha.example: web __proto__=first constructor=first'
          : 'grace alice@alpha.example',
      ]);
    }
  });
});
