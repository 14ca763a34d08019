/** An owner is reported only after a fair warning and a scan from after the deadline. */
import { describe, expect, it } from 'vitest';
import type { PatchNotices } from '../../../../src/modules/patching/notices/notice-types.ts';
import type { ReportedHost } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { ALICE, BOB, CONTACT, NoticeSite } from '../support/notices.ts';
import { dayAfter, host, policy, poll, servers } from '../support/polls.ts';

const CVE = 'CVE-2026-1';
const contacts = { alpha: CONTACT };

/** A finding of day 0, Fri 20 Nov, is due on day 14 at 17:00. */
function siteOf(more: Record<string, unknown> = {}, owners = {}, names = ['web']) {
  const rules = [{ match: {}, grace: '14d', remind: 'daily' }];
  return new NoticeSite({ servers: servers(...names), policy: policy({ rules, ...more }) }, owners);
}

/** A run on `day` that reads a scan of the day `scanned`. */
function run(site: NoticeSite, day: number, scanned = day, more = {}) {
  const lastReport = dayAfter(scanned).toISOString();
  const hosts = site.site.servers.map(({ name }) => host(name, [CVE], { lastReport, ...more }));
  return site.see(poll(dayAfter(day), hosts), { contacts });
}

function mailsIn({ owners, contacts: others }: PatchNotices): string[] {
  return [...owners, ...others].flatMap((one) => ('send' in one ? `${one.send.kind} ${one.to.name}` : []));
}

function deadlineIn({ owners: [decision] }: PatchNotices): string | undefined {
  return decision && 'send' in decision ? decision.send.servers[0]?.open[0]?.askedBy : undefined;
}

describe('after the deadline', () => {
  it.each([
    ['the latest scan is older than the deadline', 13, {}],
    ['the scanner could not log in', 20, { scanFailed: true }],
  ])('asks operators for a scan and mails nobody if %s', (_, scanned, more) => {
    const site = siteOf();
    run(site, 0);

    const notices = run(site, 20, scanned, more);

    expect(mailsIn(notices)).toEqual([]);
    expect(notices).toMatchObject({ operators: [], overdue: [], needsScan: [{ owned: { owner: ALICE } }] });
  });

  it('escalates once as soon as a later scan shows the finding', () => {
    const site = siteOf({ rules: [{ match: {}, grace: '14d', remind: 'never' }] });
    for (const [day, scanned] of [
      [0, 0],
      [13, 13],
      [17, 13],
      [19, 13],
    ])
      run(site, day!, scanned);

    const [proven, later] = [run(site, 20), run(site, 27)];

    expect([mailsIn(proven), mailsIn(later)]).toEqual([['escalated alice', 'contact alpha'], []]);
    expect([proven.overdue.length, proven.operators.length, proven.needsScan.length]).toEqual([1, 1, 0]);
  });

  it('tells an owner of a fix while another server waits for a scan', () => {
    const site = siteOf({}, {}, ['web', 'db']);
    run(site, 0);
    const scanOn = (day: number) =>
      poll(dayAfter(day), [
        host('web', [CVE], { lastReport: dayAfter(0).toISOString() }),
        host('db', [], { lastReport: dayAfter(day).toISOString() }),
      ]);

    expect([17, 18].map((day) => mailsIn(site.see(scanOn(day))))).toEqual([[], ['resolved alice']]);
  });

  it('sends a project contact one mail about their own servers and those of others', () => {
    const site = siteOf({}, { db: CONTACT }, ['web', 'db']);
    run(site, 0);

    const notices = run(site, 20);

    expect(mailsIn(notices).toSorted()).toEqual(['escalated alice', 'escalated alpha']);
    expect(notices.owners.find(({ to }) => to === CONTACT)).toMatchObject({
      send: { servers: { length: 2 } },
    });
    expect(run(site, 21).contacts).toEqual([]);
  });
});

describe('a fair warning', () => {
  it('holds back an early step to the contact until an owner who was told late has had time to act', () => {
    const escalation = [
      { at: 'first', to: ['owner'] },
      { at: '-2d', to: ['projectContacts'] },
    ];
    const site = siteOf({ escalation });
    site.judge(poll(dayAfter(0), [host('web', [CVE])]));

    expect(mailsIn(run(site, 17))).toEqual(['first alice']);
    expect(mailsIn(run(site, 19))).toContain('contact alpha');
  });

  it('gives somebody who takes a server over on its due date until the next working day', () => {
    const owners = { web: ALICE };
    const site = siteOf({}, owners);
    run(site, 0);
    owners.web = BOB;

    expect(deadlineIn(run(site, 14))).toBe('2026-12-07T17:00:00Z');
    expect([mailsIn(run(site, 17)), mailsIn(run(site, 18))]).toEqual([
      ['reminder bob'],
      ['escalated bob', 'contact alpha'],
    ]);
  });

  it('warns an owner whose exemption has ended before anybody else is told', () => {
    const site = siteOf();
    run(site, 0);
    const exemptions = [{ server: 'web', reason: 'a freeze', approvedBy: 'kim', until: '2026-12-14' }];
    Object.assign(site.site, { exemptions });

    const warned = run(site, 25);

    expect([mailsIn(warned), deadlineIn(warned)]).toEqual([['reminder alice'], '2026-12-16T17:00:00Z']);
    expect(mailsIn(run(site, 27))).toEqual(['escalated alice', 'contact alpha']);
  });

  it('keeps a short deadline of the policy if the owner hears of it at once', () => {
    expect(deadlineIn(run(siteOf({ rules: [{ match: {}, grace: '12h' }] }), 0))).toBe('2026-11-20T21:00:00Z');
  });
});

describe('the wait for automatic updates', () => {
  const waiting = { waitForAutoUpdates: '3d' };

  it.each([
    ['a scan from two days later', 4, 2, []],
    ['a scan from three days later', 4, 3, ['first alice']],
    ['no new scan before half of the time has passed', 7, 0, []],
    ['no new scan after half of the time has passed', 10, 0, ['first alice']],
  ])('decides about the first notice with %s', (_, day, scanned, mails) => {
    const site = siteOf(waiting);

    expect([mailsIn(run(site, 0)), mailsIn(run(site, day, scanned))]).toEqual([[], mails]);
  });

  it.each<[string, object, Partial<ReportedHost>, boolean]>([
    ['pending updates', {}, { securityUpdates: 2 }, true],
    ['pending updates with 0d', { waitForAutoUpdates: '0d' }, { securityUpdates: 2 }, false],
    ['pending updates with another preset', { preset: 'egi' }, { securityUpdates: 2 }, false],
    ['a pending reboot', {}, { rebootRequired: true }, false],
    ['a serious vulnerability', {}, { findings: [{ id: CVE, tags: ['High'] }] }, false],
    ['a serious vulnerability with 3d', waiting, { findings: [{ id: CVE, tags: ['High'] }] }, true],
  ])(
    'applies by default only to the pending updates of the recommended preset: %s',
    (_, chosen, shown, waits) => {
      const site = siteOf({ preset: 'recommended', rules: undefined, ...chosen });
      const report = { findings: [], ...shown };

      expect([mailsIn(run(site, 0, -1, report)), mailsIn(run(site, 4, 4, report))]).toEqual(
        waits ? [[], ['first alice']] : [['first alice'], []],
      );
    },
  );

  it.each([{ kev: [CVE] }, { rules: [{ match: {}, grace: '14d', critical: true }] }])(
    'does not delay an urgent notice (%j)',
    (urgent) => {
      expect(mailsIn(run(siteOf({ ...waiting, ...urgent }), 0))).toEqual(['first alice']);
    },
  );
});
