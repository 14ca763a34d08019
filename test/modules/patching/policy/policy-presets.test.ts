/** The ready-made policies against the tables of their sources. */
import { describe, expect, it } from 'vitest';
import { type Exposure, formatExposure } from '../../../../src/modules/patching/policy/exposure.ts';
import { PolicySchema, workingTimeOf } from '../../../../src/modules/patching/policy/policy.ts';
import { compileRules, dueDateOf, ruleFor } from '../../../../src/modules/patching/policy/policy-rules.ts';
import type { Assessment } from '../../../../src/modules/patching/policy/vulnerabilities.ts';
import type { Finding } from '../../../../src/modules/patching/polls/patch-feed.ts';

const CVE = 'CVE-2026-1234';
const SEEN = new Date('2026-11-20T09:00:00Z');
const EXPOSED = { state: 'exposed', tcp: [[443, 443]], udp: [], restricted: false } as const;

interface Situation extends Partial<Finding> {
  /** CISA's due date, if it is exploited. */
  readonly kevDue?: string;
  readonly exposure?: Exposure;
  readonly assessment?: Assessment | undefined;
}

function deadline(
  settings: object,
  { kevDue, exposure = { state: 'internal' }, assessment, ...more }: Situation,
) {
  const policy = PolicySchema.parse(settings);
  const cves: Record<string, string> = kevDue ? { [CVE]: kevDue } : {};
  const kev = { releasedAt: SEEN.toISOString(), cves };
  const rules = compileRules(policy, { kev, assessments: new Map(assessment ? [[CVE, assessment]] : []) });
  const found = ruleFor({ finding: { id: CVE, tags: [], ...more }, kind: 'advisory' }, rules, {
    exposure,
    kev,
  });
  return {
    grace: found ? `${found.rule.grace}${found.rule.triage ? '+triage' : ''}` : 'none',
    due: found && dueDateOf(SEEN, found, workingTimeOf(policy, 'UTC')).toISOString().slice(0, 16),
  };
}

describe('cisa-bod-26-04', () => {
  const assessments: (Assessment | undefined)[] = [
    { automatable: 'yes', impact: 'total' },
    { automatable: 'yes', impact: 'partial' },
    { automatable: 'no', impact: 'total' },
    { automatable: 'no', impact: 'partial' },
    undefined,
  ];

  it.each<[string, Situation, string]>([
    [
      'exploited and exposed',
      { kevDue: '2026-11-21', exposure: EXPOSED },
      '3d+triage 3d 3d+triage 14d 3d+triage',
    ],
    ['exploited', { kevDue: '2026-11-21' }, '3d+triage 14d 14d 14d 3d+triage'],
    ['exposed', { exposure: EXPOSED }, '3d 14d 14d 60d 14d'],
    ['possibly exposed', { exposure: { state: 'unknown', why: '' } }, '3d 14d 14d 60d 14d'],
    ['neither', {}, '60d 60d none none none'],
  ])('sets the CISA deadlines in this case: %s', (_, situation, expected) => {
    const graces = assessments.map(
      (assessment) => deadline({ preset: 'cisa-bod-26-04' }, { ...situation, assessment }).grace,
    );
    expect(graces.join(' ')).toBe(expected);
  });
});

describe('fedramp-vdr', () => {
  const columns: Situation[] = [
    { exposure: EXPOSED },
    {},
    { exposure: EXPOSED, assessment: { automatable: 'no', impact: 'total' } },
  ];

  it.each([
    ['b', '4d 8d 32d, 8d 32d 64d, 32d 64d 192d, 96d 160d 192d'],
    ['c', '2d 4d 16d, 4d 8d 64d, 16d 32d 128d, 48d 128d 192d'],
    ['d', '12h 1d 8d, 2d 8d 32d, 8d 16d 64d, 24d 96d 192d'],
  ])('sets the FedRAMP deadlines for class %s', (name, expected) => {
    const row = (score: number) =>
      columns
        .map((column) => deadline({ preset: `fedramp-vdr-${name}` }, { ...column, score }).grace)
        .join(' ');
    expect([9.8, 7.5, 5, 2].map(row).join(', ')).toBe(expected);
  });

  it.each<[string, Situation, string]>([
    ['after a number of hours', { score: 9.8, exposure: EXPOSED }, '2026-11-20T21:00'],
    ['on CISA’s date if that is earlier', { score: 5, kevDue: '2026-11-25' }, '2026-11-25T17:00'],
    ['on its own date if that is earlier', { score: 5, kevDue: '2027-01-01' }, '2026-12-06T17:00'],
    ['the next day if CISA’s date has passed', { score: 5, kevDue: '2024-06-20' }, '2026-11-21T17:00'],
  ])('sets the due date of a finding under a FedRAMP preset (due %s)', (_, situation, due) => {
    expect(deadline({ preset: 'fedramp-vdr-d' }, situation).due).toBe(due);
  });
});

it.each<[Situation, string]>([
  [{ tags: ['EGI-Critical'] }, '7d'],
  [{ tags: ['EGI-High'] }, '6w'],
  [{ tags: ['High'] }, 'none'],
  [{ tags: ['EGI-High'], packages: ['bpftool', 'kernel'] }, '2d'],
])('checks custom rules before the egi preset for the finding %j', (situation, grace) => {
  const rules = [{ match: { kev: true, package: ['kernel*'] }, grace: '2d' }];
  expect(deadline({ preset: 'egi', rules, kev: [CVE.toLowerCase()] }, situation).grace).toBe(grace);
});

it.each([
  [
    {
      tcp: [
        [22, 22],
        [8000, 8100],
      ],
    },
    'the Internet on ports 22 and 8000-8100',
  ],
  [{ udp: [[53, 53]] }, 'the Internet on TCP port 443 and on UDP port 53'],
  [{ tcp: [[1, 65_535]] }, 'the Internet on all TCP ports'],
  [{ tcp: [] }, 'the Internet'],
  [{ restricted: true }, 'parts of the Internet on port 443'],
] as const)('describes the open ports %j in plain words', (more, text) => {
  expect(formatExposure({ ...EXPOSED, ...more })).toBe(`reachable from ${text}`);
});

it.each([
  [{ preset: 'recommended' }, 'firstNotice'],
  [{ preset: 'cisa-bod-26-04' }, 'firstSeen'],
  [{ preset: 'fedramp-vdr-c' }, 'firstSeen'],
  [{ preset: 'fedramp-vdr-c', clockStart: 'advisory' }, 'advisory'],
  [{ preset: 'none', rules: [{ match: { kev: true }, grace: '14d', kevDueDate: true }] }, 'firstSeen'],
])('starts the time for an exploited vulnerability under %j at %s', (written, clockStart) => {
  const exploited = compileRules(PolicySchema.parse(written)).find(({ rule }) => rule.match.kev);

  expect(exploited?.clockStart).toBe(clockStart);
});
