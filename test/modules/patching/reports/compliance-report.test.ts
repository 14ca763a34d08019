/** The compliance report for operators. */
import { describe, expect, it } from 'vitest';
import { endingSoon } from '../../../../src/modules/patching/policy/exemptions.ts';
import {
  NO_HOSTS,
  OWNERS_UNREAD,
  type ReportedHost,
} from '../../../../src/modules/patching/polls/patch-feed.ts';
import type { ComplianceDay } from '../../../../src/modules/patching/reports/compliance-day.ts';
import { describeCompliance } from '../../../../src/modules/patching/reports/compliance-report.ts';
import { ALICE, NoticeSite } from '../support/notices.ts';
import { dayAfter, finding, host, policy, poll, servers } from '../support/polls.ts';

const [CVE, EXPLOITED] = ['CVE-2026-1', 'CVE-2026-2'];
const NAMES = ['a', 'b', 'c', 'attacked', 'stale', 'clean', 'locked', 'missing'];

/** The findings were first seen on day 0, and were due on day 2. */
function dayOf(day: number, more: Partial<ComplianceDay> = {}): ComplianceDay {
  const all = servers(...NAMES);
  const escalation = [
    { at: 'first', to: ['owner'] },
    { at: '+0d', to: ['operators'], propose: ['lock', 'networkOff'] },
  ];
  const rules = [{ match: {}, grace: '2d', remind: 'never' }];
  const site = new NoticeSite({ servers: all, policy: policy({ rules, escalation, kev: [EXPLOITED] }) });
  const scanOn = (n: number): ReportedHost[] => {
    const scanned = { lastReport: dayAfter(n).toISOString() };
    return [
      ...['a', 'b', 'c'].map((name) => host(name, [finding(CVE, { package: 'curl' })], scanned)),
      host('attacked', [finding(EXPLOITED, { package: 'sudo' })], scanned),
      host('stale', [CVE], { lastReport: dayAfter(0).toISOString() }),
      host('clean', [], scanned),
      host('locked', [], { scanFailed: true }),
    ];
  };
  site.see(poll(dayAfter(0), scanOn(0)));
  const latest = poll(dayAfter(day), scanOn(Math.min(day, 4)), { listsClean: true });
  const evaluation = site.memory.see(latest);
  const owned = all.map((server) => ({
    server,
    evaluated: evaluation.servers.get(server.id)!,
    owner: ALICE,
  }));
  return {
    run: 'the-run',
    acting: true,
    poll: latest,
    scannedAt: dayAfter(Math.min(day, 4)).toISOString(),
    riskWarnings: [],
    evaluation,
    servers: new Map(all.map((server) => [server.id, server])),
    projects: {},
    round: { now: dayAfter(day), zone: 'Europe/London', owned, unreachable: new Map() },
    notices: site.see(latest),
    unowned: [],
    ending: [],
    reportingStrangers: [],
    lastReport: undefined,
    ...more,
  };
}

describe('the patch compliance report', () => {
  const { headline, sections, lines } = describeCompliance(dayOf(10));
  const section = (name: string) => sections.find(({ key }) => key === name);

  it('counts servers, and gives the age of the scan', () => {
    expect(headline).toBe(
      '5 servers are overdue (4 of them despite a warning) and 1 server needs a new scan.',
    );
    expect(lines[1]).toBe(
      'Of 8 servers, 1 was examined and meets the terms, 5 have open findings and the state of 2 is unknown. The latest scan is from Tue 24 Nov 2026 09:00 GMT, 6 days ago.',
    );
  });

  it('lists overdue servers by risk, with one row for those that are alike', () => {
    const escalated = 'Escalated to you. You may lock or disconnect the server.';

    expect(section('overdue')?.sheet?.rows).toEqual([
      [
        'attacked',
        `Not fixed: sudo. Attackers are exploiting this. ${escalated} The owner is ${ALICE.email}.`,
        '7 days',
      ],
      ['3 servers', `Not fixed: curl. ${escalated} They are a, b and c.`, '7 days'],
    ]);
  });

  it('names the servers that need a scan, and those that were not examined', () => {
    expect([...section('unproven')!.items!, ...section('unexamined')!.items!]).toMatchObject([
      { code: 'needs-scan', facts: { servers: ['stale'] } },
      { code: 'no-login', facts: { servers: ['locked'] } },
      { code: 'not-scanned', facts: { servers: ['missing'] } },
    ]);
  });

  it('calls a server exempt only if it has an exemption', () => {
    const day = dayOf(1);
    const site = new NoticeSite({ servers: servers('a', 'b'), policy: policy() });
    const hosts = [host('a', [CVE]), host('b', [finding(CVE, { noFix: true })])];
    const exemptions = [{ server: 'a', reason: 'a release', approvedBy: 'kim', until: '2026-12-24' }];
    const evaluation = site.memory.see(poll(dayAfter(1), hosts), { exemptions });

    expect(describeCompliance({ ...day, evaluation }).lines[1]).toContain(
      'Of 2 servers, 1 is exempt and 1 has only findings without a fix.',
    );
  });

  it('shortens long lists, and keeps untrusted text out of lines and commands', () => {
    const evil = 'x\u001b[2J\r\nBcc: a@b\u202e';
    const exemptions = [{ server: 'a', reason: evil, approvedBy: 'kim', until: '2026-11-24' }];
    const day = dayOf(1);
    const address = '$(reboot)@alpha.example';
    const owned = [{ ...day.round.owned[0]!, takeover: { reason: 'bounced', from: address } as const }];

    const text = describeCompliance({
      ...day,
      poll: { ...day.poll, warnings: [`${evil} was left out`] },
      evaluation: { ...day.evaluation, nobody: Array.from({ length: 30 }, (_, n) => `host-${n}`) },
      round: { ...day.round, owned, unreachable: new Map([[address, `550 ${evil}`]]) },
      unowned: Array.from({ length: 21 }, (_, n) => ({ id: `s${n}`, name: evil, why: 'octavia made it' })),
      ending: endingSoon(exemptions, day.round),
    }).lines.join('\n');

    for (const words of [
      'leaves out 2 more entries',
      'address clear --help',
      'ends on Tue 24 Nov',
      'host-11 and 18 more',
    ])
      expect(text).toContain(words);
    expect(text.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
    expect(text).not.toMatch(/^\s*Bcc/m);
  });
});

describe('the mail to operators', () => {
  const mailOn = (day: number, more: Partial<ComplianceDay> = {}) =>
    describeCompliance(dayOf(day, more)).mail;
  const keysOf = ({ sections }: ReturnType<typeof mailOn>) => sections.map(({ key }) => key);
  const at = dayAfter(10).toISOString();
  const lastReport = { takenAt: at, at, completeAt: at, needs: mailOn(10).needs };

  it('begins with one verdict, and leaves out what is normal', () => {
    const mail = mailOn(10);

    expect(mail).toMatchObject({
      hasNews: true,
      subject: '4 servers are overdue',
      headline: '4 servers are overdue. Notices have not helped. Contact the owners, or grant more time.',
    });
    expect(keysOf(mail)).toEqual(['summary', 'overdue', 'needs-scan', 'unexamined']);
    expect(mail.sections[0]?.text).toEqual('The latest scan was 6 days ago.');
  });

  it('has no news while only time passes, and repeats what is unsolved after a week', () => {
    expect(mailOn(11, { lastReport })).toMatchObject({ hasNews: false, hasUpdate: false });
    expect(mailOn(17, { lastReport })).toMatchObject({
      hasNews: false,
      hasUpdate: true,
      subject: '4 servers are still overdue',
    });
  });

  it('has only the news within that week', () => {
    const mail = mailOn(11, { lastReport, unowned: [{ id: 'lb', name: 'lb', why: 'octavia made it' }] });

    expect(mail).toMatchObject({ hasNews: true, subject: '1 server has findings, but no owner' });
    expect(keysOf(mail)).toEqual(['summary', 'no-owner']);
  });

  it('does not take an empty list for news, because every server may be patched', () => {
    const empty = { ...dayOf(11).poll, warnings: [NO_HOSTS] };

    expect(mailOn(11, { lastReport, poll: empty }).hasNews).toBe(false);
  });

  it('does not warn of a column of owners, which hides no finding', () => {
    const withOwners = { ...dayOf(11).poll, warnings: [OWNERS_UNREAD] };

    expect(mailOn(11, { poll: withOwners })).toEqual(mailOn(11, {}));
    expect(JSON.stringify(describeCompliance(dayOf(11, { poll: withOwners })))).toContain('owners-unread');
  });

  it('does not take a changed number in a warning for news', () => {
    const warning = (count: number) => ({ riskWarnings: [`${count} findings have no rating`] });
    const known = { ...lastReport, needs: mailOn(10, warning(3)).needs };

    expect(
      [lastReport, known].map((last) => mailOn(11, { ...warning(4), lastReport: last }).hasNews),
    ).toEqual([true, false]);
  });
});
