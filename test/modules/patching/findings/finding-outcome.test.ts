/** A finding is closed only on evidence, and its outcome says what the evidence was. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { PollEvaluation } from '../../../../src/modules/patching/findings/finding-history.ts';
import type { Poll, ReportedHost } from '../../../../src/modules/patching/polls/patch-feed.ts';
import { dayAfter, finding, host, Memory, policy, poll, type Site, servers } from '../support/polls.ts';

const CVE = 'CVE-2026-1';
const NAMES = ['app', 'web', 'x', 'y'];
const DOUBT = { servers: 10, vanishedPercent: 50 };

const at = (day: number) => dayAfter(day - 0.1).toISOString();
const listed = (day: number, names: readonly string[]) =>
  names.map((name) => host(name, [CVE], { lastReport: at(day) }));
/** The list of a day, with these entries in place of web. */
const around = (day: number, ...web: readonly ReportedHost[]) => [
  ...listed(day, ['app']),
  ...web,
  ...listed(day, ['x', 'y']),
];
const outcome = ({ servers: all }: PollEvaluation, id = CVE) => {
  const found = all.get('web')?.findings.find((one) => one.id === id);
  return found?.outcome ?? found?.standing;
};

interface Story {
  readonly first?: readonly ReportedHost[];
  readonly later: (day: number) => readonly ReportedHost[];
  readonly traits?: Partial<Poll>;
  readonly site?: Partial<Site>;
}

/** The evaluation after the first list and five later ones. */
function play({ first = listed(0, NAMES), later, traits, site }: Story): PollEvaluation {
  const memory = new Memory({ servers: servers(...NAMES), policy: policy(), doubt: DOUBT });
  memory.see(poll(dayAfter(0), first));
  return [1, 2, 3, 4, 5].map((day) => memory.see(poll(dayAfter(day), later(day), traits), site)).at(-1)!;
}

const withNames = (names: Record<string, string>) => ({
  servers: servers(...NAMES).map((one) => ({ ...one, name: names[one.id] ?? one.name })),
});
const strangers = Array.from({ length: 20 }, (_, n) => `stranger-${n}`);

it.each<[string, Story]>([
  ['the list is empty', { first: listed(0, ['web']), later: () => [] }],
  [
    'the list is empty after one poll without it',
    { first: listed(0, ['web', 'stranger']), later: (day) => (day === 1 ? listed(1, ['stranger']) : []) },
  ],
  [
    'most hosts have disappeared from the list',
    { first: listed(0, [...strangers, ...NAMES]), later: around },
  ],
  ['the list is an old copy', { later: () => around(-3) }],
  [
    'the report of the server has not changed',
    { later: (day) => around(day, host('web', [], { lastReport: at(0) })) },
  ],
  [
    'the report of the server no longer has a time',
    { later: (day) => around(day, host('web', ['CVE-2026-2'])) },
  ],
  [
    'it has lost its tags',
    { later: (day) => around(day, host('web', [finding(CVE, { tags: [] })], { lastReport: at(day) })) },
  ],
  [
    'the list has only counts',
    { later: (day) => around(day, host('web', [], { lastReport: at(day) })), traits: { countsOnly: true } },
  ],
  ['its host is listed under another name', { later: (day) => around(day, ...listed(day, ['w?b'])) }],
  ['its server was renamed', { later: (day) => listed(day, NAMES), site: withNames({ web: 'shop' }) }],
  [
    'another server has taken its name',
    { later: (day) => listed(day, NAMES), site: withNames({ web: 'old', app: 'web' }) },
  ],
])('keeps a finding open if %s', (_, story) => {
  expect(outcome(play(story))).toBe('open');
});

it.each<[string, string, Story]>([
  [
    'fixed',
    'a newer report no longer shows it',
    { later: (day) => around(day, host('web', [], { lastReport: at(day) })) },
  ],
  ['unlisted', 'its host leaves the list', { later: around }],
  [
    'unlisted',
    'an unmatched host with it was there before',
    { first: listed(0, ['other', ...NAMES]), later: (day) => around(day, ...listed(day, ['other'])) },
  ],
  [
    'unlisted',
    'a new host is known to be no server',
    {
      later: (day) => around(day, ...listed(day, ['other'])),
      site: { policy: policy({ hosts: { other: 'none' } }) },
    },
  ],
  [
    'unlisted',
    'only the report from an earlier address is left',
    {
      first: around(0, host('web', [CVE], { lastReport: at(0), supersedes: at(-2) })),
      later: (day) => around(day, ...listed(-2, ['web'])),
    },
  ],
  [
    'withdrawn',
    'no rule matches it any more',
    { later: (day) => around(day, host('web', [finding(CVE, { tags: ['Info'] })])) },
  ],
])('closes a vulnerability finding with the outcome "%s" if %s', (expected, _, story) => {
  expect(outcome(play(story))).toBe(expected);
});

it('a server whose finding is withdrawn does not count as compliant', () => {
  expect(play({ later: around, traits: { withdrawn: [CVE] } }).servers.get('web')).toMatchObject({
    state: 'unknown',
    findings: [{ outcome: 'withdrawn' }],
  });
});

it('closes a "not reporting" finding when the host disappears from a list of vulnerable servers', () => {
  expect(outcome(play({ first: around(0, ...listed(-10, ['web'])), later: around }), 'not-reporting')).toBe(
    'unlisted',
  );
});

it('closes no findings if two or more hosts are missing from the end of the list', async () => {
  const all = [...NAMES, ...strangers];
  await fc.assert(
    fc.property(
      fc.shuffledSubarray(all, { minLength: all.length }),
      fc.integer({ min: 2, max: all.length }),
      (names, lost) => {
        const { counts } = play({
          first: listed(0, names),
          later: (day) => listed(day, names.slice(0, -lost)),
        });
        expect(counts.open).toBe(NAMES.length);
      },
    ),
    { numRuns: 40 },
  );
});

it('counts a longer grace period from the day on which the finding was first seen, not from the date of the advisory', () => {
  const rules = [
    { match: { tags: ['EGI'] }, grace: '7d', clockStart: 'advisory' },
    { match: {}, grace: '14d' },
  ];
  const memory = new Memory({ servers: servers('web'), policy: policy({ rules }) });
  memory.see(poll(dayAfter(0), [host('web', [finding(CVE, { tags: ['EGI'], advisedAt: at(-13) })])]));

  expect(memory.see(poll(dayAfter(1), [host('web', [CVE])])).servers.get('web')?.findings[0]?.due).toBe(
    '2026-12-04T17:00:00Z',
  );
});

describe('an exemption in the policy', () => {
  const evaluate = (subject: object, names: Record<string, string>) => {
    const exemptions = [{ ...subject, reason: 'release', approvedBy: 'kim', until: '2027-01-31' }];
    const site = { ...withNames(names), projectNames: { alpha: 'Physics' }, policy: policy({ exemptions }) };
    return new Memory(site).see(poll(dayAfter(0), [host('web', [CVE], { serverId: 'web' })]));
  };

  it.each([
    { server: 'shop' },
    { project: 'Physics' },
    { server: 'shop', project: 'Physics' },
    { cve: 'cve-2026-1' },
  ])('applies an exemption in the policy that is given as %j', (subject) => {
    expect(outcome(evaluate(subject, { web: 'shop' }))).toBe('exempt');
  });

  it.each([
    ['No server matches the exemption', {}],
    ['2 servers have this name', { web: 'shop', app: 'shop' }],
  ])('ignores an exemption in the policy, and warns about it, if %s', (why, names) => {
    const evaluation = evaluate({ server: 'shop' }, names);

    expect([outcome(evaluation), ...evaluation.warnings]).toEqual(['open', expect.stringContaining(why)]);
  });
});
