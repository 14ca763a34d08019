/** A server's oldest open request sets the pace of its notices, and only urgent findings interrupt it. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { openTemplates, readTemplates } from '../../../../src/core/mail/mail-templates.ts';
import type { Exemption } from '../../../../src/modules/patching/policy/exemptions.ts';
import type { Finding } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { upTo } from '../../../support/property-runs.ts';
import { factsAt } from '../support/notice-facts.ts';
import { CONTACT, NoticeSite } from '../support/notices.ts';
import { dayAfter, finding, host, policy, poll, servers } from '../support/polls.ts';

const templates = openTemplates(await readTemplates(), 'Europe/London');
const RULES = [
  { match: { tags: ['Critical'] }, grace: '7d', critical: true },
  { match: { tags: ['Soon'] }, grace: '3d' },
  { match: { tags: ['Quiet'] }, grace: '14d', remind: 'never' },
  { match: {}, grace: '14d' },
];

/** A finding that the feed shows from this day on. Of two with one id, the later replaces the earlier. */
type Arrival = readonly [day: number, finding: Finding];

const kernel = (n: number, tag = 'High', name = 'kernel') =>
  finding(`CVE-2026-${n}`, { package: name, tags: [tag] });

/** Day 0 is a Friday. The owner never acts. */
function play(arrivals: readonly Arrival[], days: number, exemptions: readonly Exemption[] = []) {
  const site = new NoticeSite({ servers: servers('web'), policy: policy({ rules: RULES }), exemptions });
  const mails = Array.from({ length: days }, (_, day) => {
    const shown = new Map(arrivals.filter(([from]) => from <= day).map(([, one]) => [one.id, one]));
    const one = poll(dayAfter(day), [host('web', [...shown.values()])]);
    return factsAt({ site, one, more: { contacts: { alpha: CONTACT } } }).map((facts) => ({
      day,
      kind: facts.kind,
      ...templates.write('patch-notice', facts),
    }));
  }).flat();
  return { site, mails, schedule: mails.map(({ day, kind }) => `${day} ${kind}`) };
}

describe('later findings on a server', () => {
  const FIRST: Arrival = [0, kernel(0)];

  it('change neither the days nor the kinds of the mails to its owner and her contact', async () => {
    const alone = play([FIRST], 40).schedule;

    await fc.assert(
      fc.property(fc.uniqueArray(fc.integer({ min: 1, max: 39 }), { maxLength: 12 }), (days) => {
        expect(play([FIRST, ...days.map((day): Arrival => [day, kernel(day)])], 40).schedule).toEqual(alone);
      }),
      { numRuns: upTo(50) },
    );
  });

  it('are listed in the next reminder, and keep their own due dates', () => {
    const { site, mails } = play([FIRST, [3, kernel(3, 'High', 'sudo')]], 8);

    expect(mails.map(({ day, text }) => [day, text.includes('CVE-2026-3')])).toEqual([
      [0, false],
      [7, true],
    ]);
    expect(site.memory.rows.get('web')?.cases.map(({ due }) => due.slice(0, 10))).toEqual([
      '2026-12-04',
      '2026-12-07',
    ]);
  });

  it.each<[string, Arrival[], number]>([
    ['it is due before the older one', [FIRST, [3, kernel(1, 'Soon')]], 3],
    ['it would be due before the next reminder', [FIRST, [19, kernel(1, 'Soon')]], 19],
    [
      'the older one has no reminders',
      [
        [0, kernel(0, 'Quiet')],
        [25, kernel(1)],
      ],
      25,
    ],
  ])('get a notice of their own if %s', (_, arrivals, day) => {
    expect(play(arrivals, day + 1).schedule.at(-1)).toBe(`${day} first`);
  });
});

describe('an urgent finding', () => {
  const OVERDUE: Arrival[] = [
    [0, kernel(0)],
    [3, kernel(1)],
  ];

  it.each<[string, Arrival[], string]>([
    ['is new', [[20, kernel(9, 'Critical')]], 'Urgent: '],
    [
      'follows another urgent one',
      [
        [19, kernel(8, 'Critical')],
        [20, kernel(9, 'Critical')],
      ],
      'Urgent: ',
    ],
    [
      'was known, and is overdue already',
      [
        [3, kernel(9)],
        [20, kernel(9, 'Critical')],
      ],
      'Overdue and urgent: ',
    ],
  ])('leads the mail of the same day if it %s', (_, arrivals, prefix) => {
    const mail = play([...OVERDUE, ...arrivals], 21).mails.find(
      ({ day, kind }) => day === 20 && kind !== 'contact',
    )!;

    expect(mail.subject).toBe(`${prefix}1 of your servers needs security updates`);
    expect(mail.text).toMatch(/This is urgent because of CVE-2026-9\b.* on web/);
    expect(mail.text).toContain('including a critical vulnerability (CVE-2026-9)');
    expect(mail.html).toContain('<b>This is urgent because of CVE-2026-9');
  });

  it('is escalated to the contact although she has heard of the server before', () => {
    const { schedule } = play([...OVERDUE, [20, kernel(9, 'Critical')]], 29);

    expect(schedule.filter((mail) => mail.endsWith('contact'))).toEqual([
      '17 contact',
      '18 contact',
      '28 contact',
    ]);
  });
});

describe('time that was granted until day 30', () => {
  const NARROW = {
    server: 'web',
    cve: 'CVE-2026-0',
    reason: 'requested by the owner',
    approvedBy: 'kim',
    until: '2026-12-20',
  };
  const GRANTED = { ...NARROW, grantedAt: dayAfter(0).toISOString(), coversPackage: 'kernel' };
  const standingOf = (later: Finding, exemptions: Exemption[], day = 5) => {
    const { memory } = new NoticeSite({
      servers: servers('web'),
      policy: policy({ rules: RULES }),
      exemptions,
    });
    return memory.see(poll(dayAfter(day), [host('web', [later])])).servers.get('web')!.findings[0];
  };

  it.each<[string, Finding, Exemption[], string]>([
    ['a later finding of the package', kernel(1), [GRANTED], 'exempt'],
    ['a kernel with another name', kernel(1, 'High', 'linux-image-6.8.0-90-generic'), [GRANTED], 'exempt'],
    ['another package', kernel(1, 'High', 'sudo'), [GRANTED], 'open'],
    ['a finding without a package', finding('CVE-2026-1'), [GRANTED], 'open'],
    ['an urgent finding', kernel(1, 'Critical'), [GRANTED], 'open'],
    ['another server', kernel(1), [{ ...GRANTED, server: 'db' }], 'open'],
    ['a later finding, if only the reason is that of a reply', kernel(1), [NARROW], 'open'],
    [
      'a finding whose own exemption was ended',
      kernel(1),
      [GRANTED, { ...GRANTED, cve: 'CVE-2026-1', until: '2026-11-21' }],
      'open',
    ],
  ])('decides on %s', (_, later, exemptions, standing) => {
    expect(standingOf(later, exemptions)?.standing).toBe(standing);
  });

  it('says nothing about a finding that comes after its end', () => {
    expect(standingOf(kernel(1), [GRANTED], 35)).not.toHaveProperty('exemptionEndedAt');
  });

  it('keeps everybody from hearing of the package until it ends', () => {
    const { mails } = play(
      [
        [0, kernel(0)],
        [3, kernel(1)],
        [10, kernel(2)],
      ],
      32,
      [GRANTED],
    );

    expect(mails.map(({ day }) => day)).toEqual([31]);
    expect(mails[0]?.text).toContain('The extra time that we granted has ended.');
  });

  it.each([
    ['ends for a finding of the request that becomes urgent', GRANTED, [20]],
    [
      'holds if the finding had become urgent before',
      { ...GRANTED, grantedAt: dayAfter(20.1).toISOString() },
      [],
    ],
    ['holds if an operator has exempted the finding herself', NARROW, []],
  ])('%s', (_, exemption, days) => {
    const { mails } = play(
      [
        [0, kernel(0)],
        [20, kernel(0, 'Critical')],
      ],
      21,
      [exemption],
    );

    expect(mails.map(({ day, subject }) => [day, subject])).toEqual(
      days.map((day) => [day, expect.stringMatching(/^Urgent: .* by Thu 17 Dec/)]),
    );
  });

  it('gives a finding that becomes urgent the whole time of its new rule', () => {
    const { site, mails } = play(
      [
        [0, kernel(0)],
        [1, kernel(1)],
        [20, kernel(1, 'Critical')],
      ],
      21,
      [GRANTED],
    );

    expect(mails).toMatchObject([
      { day: 20, subject: 'Urgent: 1 of your servers needs security updates by Thu 17 Dec 2026' },
    ]);
    expect(site.memory.rows.get('web')?.cases[1]).not.toHaveProperty('missedDue');
  });
});
