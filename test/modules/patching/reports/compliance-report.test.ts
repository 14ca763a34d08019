/** The compliance report for operators and its totals. */
import { describe, expect, it } from 'vitest';
import type { Counts } from '../../../../src/modules/patching/findings/finding-history.ts';
import { endingSoon } from '../../../../src/modules/patching/policy/exemptions.ts';
import {
  type ComplianceDay,
  complianceMail,
  describeCompliance,
  trendOf,
} from '../../../../src/modules/patching/reports/compliance-report.ts';
import { NoticeSite } from '../support/notices.ts';
import { dayAfter, FIRST_POLL, host, policy, poll, servers } from '../support/polls.ts';

const CVE = 'CVE-2026-1';

function dayOf(counts: Counts, more: Partial<ComplianceDay> = {}): ComplianceDay {
  return {
    at: FIRST_POLL,
    zone: 'Europe/London',
    acting: true,
    feed: 'pakiti',
    warnings: [],
    counts,
    notices: { owners: [], contacts: [], operators: [] },
    ambiguous: [],
    nobody: [],
    unowned: [],
    bounced: [],
    ending: [],
    ...more,
  };
}

function site() {
  const escalation = [
    { at: 'first', to: ['owner'] },
    { at: '+0d', to: ['operators'], propose: ['lock', 'networkOff'] },
  ];
  const rules = [{ match: {}, grace: '2d', remind: 'never' }];
  return new NoticeSite({ servers: servers('web', 'db'), policy: policy({ rules, escalation }) });
}

describe('the patch compliance report', () => {
  it('reports the states of servers, the queued notices, and the changes since the last report', () => {
    const one = site();
    const first = poll(FIRST_POLL, [host('web', [CVE])]);
    const before = one.memory.see(first).counts;
    one.see(first);
    const next = poll(dayAfter(3), [host('web', [CVE]), host('db', [CVE])]);
    const { counts } = one.memory.see(next);
    one.judge(next);
    const { owners, contacts, operators } = one.decide(dayAfter(3));

    const day = dayOf(counts, {
      at: dayAfter(3),
      before: trendOf({ at: FIRST_POLL, counts: before }),
      notices: { owners, contacts, operators },
    });

    const report = describeCompliance(day);

    expect(report).toEqual({
      day: 'Mon 23 Nov 2026',
      asks: '1 overdue, 1 needs attention',
      headline: '2 servers: 2 vulnerable. 2 findings are open (1 overdue).',
      lines: [
        'Needs attention',
        `  Server web web… (owner alice@alpha.example) still has ${CVE}, due Sun 22 Nov 2026 17:00 GMT. You can lock it or disconnect it from the network.`,
        'since the report to operators of Fri 20 Nov 2026  1 finding opened, 0 resolved, +1 vulnerable, -1 unknown, +1 overdue',
        'queued  1 notice: 1 about new findings',
      ],
    });
    expect(complianceMail(report, '1 notice sent').subject).toBe(
      '[nightshift] Mon 23 Nov 2026: 1 notice sent, 1 overdue, 1 needs attention',
    );
  });

  it('says that servers are unknown because they are not in the feed', () => {
    const { counts } = site().memory.see(poll(FIRST_POLL, [host('web', [CVE])]));

    expect(describeCompliance(dayOf(counts, {})).headline).toContain(
      '1 vulnerable, 1 unknown (not in the feed).',
    );
  });

  it('counts each owner who was not notified once, with the reason', () => {
    const one = site();
    one.see(poll(FIRST_POLL, [host('web', [CVE])]));
    const { owners, contacts, operators } = one.decide(FIRST_POLL);

    const { lines } = describeCompliance(
      dayOf(one.memory.see(poll(FIRST_POLL, [])).counts, { notices: { owners, contacts, operators } }),
    );

    expect(lines).toContain('queued  no notices');
    expect(lines).toContain('not notified  1 owner: 1 not due for a reminder');
  });

  it('lists problems that need an operator, truncated and without control characters', () => {
    const evil = 'x\u001b[2J\r\nBcc: a@b\u202e';
    const exemptions = [{ server: 'web', reason: evil, approvedBy: 'kim', until: '2026-11-24' }];
    const { counts } = site().memory.see(poll(FIRST_POLL, []));

    const day = dayOf(counts, {
      warnings: [`${evil} was left out`],
      ambiguous: [{ host: evil, candidates: ['web', 'db'], why: 'both are called so' }],
      nobody: Array.from({ length: 30 }, (_, i) => `host-${i}`),
      unowned: Array.from({ length: 14 }, (_, i) => ({ id: `s${i}`, name: evil, why: 'octavia made it' })),
      bounced: [{ address: '$(reboot)@alpha.example', why: `550 ${evil}` }],
      ending: endingSoon(exemptions, { now: FIRST_POLL, zone: 'Europe/London' }),
    });
    const { subject, text } = complianceMail(describeCompliance(day), 'dry run');

    expect(subject).toBe('[nightshift] Fri 20 Nov 2026: dry run, 0 overdue, 16 need attention');
    for (const line of [
      'could match web and db (both are called so). No owner is notified until you map the host',
      '  and 2 more of this kind',
      'When the address works again, run: nightshift address clear --help',
      'The exemption for server web ends on Tue 24 Nov 2026 23:59 GMT',
      'unmatched  no server was found for 30 hosts in pakiti: host-0, host-1',
      'host-11 and 18 more',
    ])
      expect(text).toContain(line);
    expect(text.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
    expect(text).not.toMatch(/^\s*Bcc/m);
    expect(text).not.toContain('clear $(');
  });
});
