/** Ready-made rules. Their sources, and what they assume, are in docs/guides/owner-deadlines.md. */
import type { z } from 'zod';
import { RuleSchema, type Severity } from './rule-schema.ts';

type RuleInput = z.input<typeof RuleSchema>;
type Match = RuleInput['match'];
type Rules = readonly z.output<typeof RuleSchema>[];

const URGENT = { remind: 'daily', critical: true } as const;
const EGI_CRITICAL: RuleInput = {
  match: { tags: ['EGI-Critical'] },
  grace: '7d',
  clockStart: 'advisory',
  ...URGENT,
};
const REBOOT: RuleInput = { match: { rebootRequired: true }, grace: '5wd', remind: '2wd' };
const UPDATES: RuleInput = { match: { pendingSecurity: true }, grace: '30d' };
const SILENCE: RuleInput = { match: { notReportingFor: '7d' }, grace: '7d' };
const WITHOUT_VULNERABILITY = [REBOOT, UPDATES, SILENCE];

const EXPLOITED: RuleInput = { match: { kev: true }, grace: '14d', ...URGENT };
const SERIOUS: RuleInput = { match: { severity: ['critical', 'high', 'unknown'] }, grace: '14d' };
const UNHURRIED_REBOOT: RuleInput = { ...REBOOT, grace: '14d', remind: 'weekly' };

/** EGI's deadline for what its security officers tag, those of Cyber Essentials for the rest. */
export const defaultRules = parseOnFirstUse([EGI_CRITICAL, EXPLOITED, REBOOT, SERIOUS, UPDATES, SILENCE]);

const TOTAL: Match = { impact: ['total', 'unknown'] };
const AUTOMATABLE: Match = { automatable: ['yes'] };
const MAYBE_AUTOMATABLE: Match = { automatable: ['yes', 'unknown'] };
const THREE_DAYS = { grace: '3d', ...URGENT };

/** The 16 rows of the directive. The two with "fix on system upgrade" have no deadline, and so no rule. */
const BOD_26_04: readonly RuleInput[] = [
  {
    name: 'exploited, exposed, total impact',
    match: { kev: true, exposed: true, ...TOTAL },
    ...THREE_DAYS,
    triage: true,
  },
  {
    name: 'exploited, automatable, total impact',
    match: { kev: true, ...MAYBE_AUTOMATABLE, ...TOTAL },
    ...THREE_DAYS,
    triage: true,
  },
  {
    name: 'exploited, exposed, automatable',
    match: { kev: true, exposed: true, ...AUTOMATABLE },
    ...THREE_DAYS,
  },
  {
    name: 'exposed, automatable, total impact',
    match: { exposed: true, ...AUTOMATABLE, ...TOTAL },
    ...THREE_DAYS,
  },
  { name: 'exploited', match: { kev: true }, grace: '14d' },
  { name: 'exposed, automatable', match: { exposed: true, ...AUTOMATABLE }, grace: '14d' },
  { name: 'exposed, total impact', match: { exposed: true, ...TOTAL }, grace: '14d' },
  { name: 'exposed', match: { exposed: true, impact: ['partial'] }, grace: '60d' },
  { name: 'automatable', match: AUTOMATABLE, grace: '60d' },
];

/** FedRAMP leaves the impact rating to the provider; severity stands in for it. */
const RATINGS: readonly (readonly [Rating, Severity[]])[] = [
  ['N5', ['critical']],
  ['N4', ['high', 'unknown']],
  ['N3', ['medium']],
  ['N2', ['low']],
];
type Rating = 'N5' | 'N4' | 'N3' | 'N2';
type Timeframes = readonly [reachable: string, notReachable: string, notLikelyExploitable: string];

export const PRESET_NAMES = [
  'cisa-bod-26-04',
  'fedramp-vdr-b',
  'fedramp-vdr-c',
  'fedramp-vdr-d',
  'egi',
  'recommended',
  'none',
] as const;

export const PRESETS: Readonly<Record<(typeof PRESET_NAMES)[number], () => Rules>> = {
  'cisa-bod-26-04': preset(BOD_26_04),
  'fedramp-vdr-b': fedramp({
    N5: ['4d', '8d', '32d'],
    N4: ['8d', '32d', '64d'],
    N3: ['32d', '64d', '192d'],
    N2: ['96d', '160d', '192d'],
  }),
  'fedramp-vdr-c': fedramp({
    N5: ['2d', '4d', '16d'],
    N4: ['4d', '8d', '64d'],
    N3: ['16d', '32d', '128d'],
    N2: ['48d', '128d', '192d'],
  }),
  'fedramp-vdr-d': fedramp({
    N5: ['12h', '1d', '8d'],
    N4: ['2d', '8d', '32d'],
    N3: ['8d', '16d', '64d'],
    N2: ['24d', '96d', '192d'],
  }),
  egi: preset([EGI_CRITICAL, { match: { tags: ['EGI-High'] }, grace: '6w', clockStart: 'advisory' }]),
  recommended: parseOnFirstUse([EGI_CRITICAL, EXPLOITED, UNHURRIED_REBOOT, SERIOUS, UPDATES, SILENCE]),
  none: parseOnFirstUse([]),
};

/** The deadlines of an outside body do not wait for our notices. */
export function followsOutsideDeadline(rule: Rules[number], name: keyof typeof PRESETS = 'none'): boolean {
  const ofOutsideBody = name === 'recommended' ? [] : PRESETS[name]().slice(0, -WITHOUT_VULNERABILITY.length);
  return rule.kevDueDate === true || ofOutsideBody.includes(rule);
}

/** VDR-TFR-PVR and VDR-TFR-KEV. Exploitation counts as automatable unless it is known not to be (VER-EVA-AIA). */
function fedramp(timeframes: Readonly<Record<Rating, Timeframes>>): () => Rules {
  return preset(
    RATINGS.flatMap(([rating, severity]) => {
      const [reachable, notReachable, unlikely] = timeframes[rating];
      const rule = (name: string, match: Match, grace: string): RuleInput => ({
        name: `${rating}, ${name}`,
        match: { severity, ...match },
        grace,
        // A short deadline cannot wait for the digest after a weekend.
        ...(/^(\d+h|[1-4]d)$/.test(grace) && URGENT),
        ...(match.kev && { kevDueDate: true, ...URGENT }),
      });
      return [
        rule('exploited, exposed', { kev: true, exposed: true }, reachable),
        rule('exploited', { kev: true }, notReachable),
        rule('likely exploitable, exposed', { ...MAYBE_AUTOMATABLE, exposed: true }, reachable),
        rule('likely exploitable', MAYBE_AUTOMATABLE, notReachable),
        rule('not likely exploitable', {}, unlikely),
      ];
    }),
  );
}

/** Takes the rules of an outside body, and adds the default rules for findings that name no vulnerability. */
function preset(rules: readonly RuleInput[]): () => Rules {
  return parseOnFirstUse([...rules, ...WITHOUT_VULNERABILITY]);
}

/** Every command loads this file, and a site uses only one of the lists. */
function parseOnFirstUse(rules: readonly RuleInput[]): () => Rules {
  let parsed: Rules | undefined;
  return () => (parsed ??= rules.map((rule) => RuleSchema.parse(rule)));
}
