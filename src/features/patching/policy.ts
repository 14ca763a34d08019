/** Schema of the patch policy: rules with grace periods, escalation, digests and exemptions. */
import { z } from 'zod';
import { daysFault, parseDays, parseSpan, spanFault, timeFault, zoneFault } from '../../common/time-forms.ts';
import { WEEKDAYS } from '../../common/window.ts';
import {
  graceFault,
  offsetFault,
  remindFault,
  type WorkingTime,
  workdayFault,
} from '../../common/working-time.ts';
import { ExemptionSchema } from './exemptions.ts';

/** States of a server; the first that applies counts. `unknown`: no feed reports on it. */
export const STATES = [
  'not-reporting',
  'vulnerable',
  'outdated',
  'reboot-pending',
  'unknown',
  'compliant',
] as const;
export type ComplianceState = (typeof STATES)[number];

/** What a finding is about, which decides what the owner has to do. */
export type FindingKind = 'advisory' | 'updates' | 'reboot' | 'silence';

/** Ids of findings that are not advisories. */
export const PENDING_UPDATES = 'security-updates';
export const REBOOT_REQUIRED = 'reboot-required';
export const NOT_REPORTING = 'not-reporting';

const WORKWEEK = ['mon', 'tue', 'wed', 'thu', 'fri'] as const;
/** Most severe first. */
export const SEVERITIES = ['critical', 'high', 'medium', 'low', 'unknown'] as const;
export type Severity = (typeof SEVERITIES)[number];

const NonEmptyTexts = z.array(z.string().min(1)).min(1);
const Weekdays = z.array(z.enum(WEEKDAYS)).min(1);
const Span = form(spanFault);
const TimeOfDay = form(timeFault);

/** All given conditions must match. Without any, every finding but `not-reporting` matches. */
const MatchSchema = z.strictObject({
  tags: NonEmptyTexts.optional().describe('The finding has one of these tags from the feed'),
  severity: z
    .array(z.enum(SEVERITIES))
    .min(1)
    .optional()
    .describe('Severity by CVSS score, else by the last word of its worst tag; unknown: it has neither'),
  scoreMin: z.number().min(0).max(10).optional().describe('Minimum CVSS score'),
  kev: z.boolean().optional().describe('Whether the finding is in the list `kev`'),
  package: NonEmptyTexts.optional().describe('Package name; * matches anything'),
  rebootRequired: z.boolean().optional().describe('Whether only a reboot is missing'),
  pendingSecurity: z
    .literal(true)
    .optional()
    .describe('Security updates are pending, with or without an advisory'),
  notReportingFor: Span.optional().describe('The server has not reported for this long: 7d'),
});

const ClockStart = z.enum(['advisory', 'firstSeen']);

const RuleSchema = z.strictObject({
  match: MatchSchema,
  grace: form(graceFault).describe('7d: calendar days, 5wd: working days'),
  clockStart: ClockStart.optional().describe('Overrides the policy’s clockStart'),
  remind: form(remindFault).default('weekly').describe('daily, weekly, 3d, 2wd or never'),
  critical: z
    .boolean()
    .default(false)
    .describe('Not delayed by digests, nor by quiet hours with exceptCritical'),
});

const EscalationSchema = z.strictObject({
  at: form(offsetFault).describe('first: with the first notice; -2d, +0d, +3wd: days from the due date'),
  to: z.array(z.enum(['owner', 'projectContacts', 'operators'])).min(1),
  propose: z
    .array(z.enum(['lock', 'shelve', 'networkOff', 'reboot']))
    .min(1)
    .optional()
    .describe('Actions on the server that operators are offered; none is taken automatically'),
});

/** Defaults: EGI's deadlines for what its security officers tag, those of Cyber Essentials for the rest. */
const DEFAULT_RULES: readonly z.input<typeof RuleSchema>[] = [
  { match: { tags: ['EGI-Critical'] }, grace: '7d', clockStart: 'advisory', remind: 'daily', critical: true },
  { match: { kev: true }, grace: '14d', remind: 'daily', critical: true },
  { match: { rebootRequired: true }, grace: '5wd', remind: '2wd' },
  { match: { severity: ['critical', 'high', 'unknown'] }, grace: '14d' },
  { match: { pendingSecurity: true }, grace: '30d' },
  { match: { notReportingFor: '7d' }, grace: '7d' },
];

const DEFAULT_ESCALATION: readonly z.input<typeof EscalationSchema>[] = [
  { at: 'first', to: ['owner'] },
  { at: '-2d', to: ['owner'] },
  { at: '+0d', to: ['owner', 'projectContacts'] },
  { at: '+3d', to: ['owner', 'projectContacts', 'operators'] },
];

/** Idempotent: its output is valid input and parses to the same policy. */
export const PolicySchema = z.strictObject({
  timezone: form(zoneFault).optional().describe('Time zone of all days and times here; default: the site’s'),
  workday: z
    .strictObject({ from: TimeOfDay.default('09:00'), to: TimeOfDay.default('17:00') })
    .superRefine((workday, ctx) => addFault(ctx, workdayFault(workday)))
    .prefault({}),
  workingDays: Weekdays.default([...WORKWEEK]),
  holidays: z.array(form(daysFault)).default([]).describe('2026-12-25, or 2026-12-24..2027-01-02'),
  clockStart: ClockStart.default('firstSeen').describe(
    'advisory: when it was published or tagged, if the feed says so, but not before the server was created',
  ),
  rules: z
    .array(RuleSchema)
    .min(1)
    .default(() => DEFAULT_RULES.map((rule) => RuleSchema.parse(rule)))
    .describe('The first rule that matches a finding applies; a finding without a matching rule is ignored'),
  kev: z.array(z.string().min(1)).default([]).describe('CVEs known to be exploited'),
  minServerAge: Span.default('7d').describe('Younger servers are ignored'),
  escalation: z
    .array(EscalationSchema)
    .min(1)
    .default(() => DEFAULT_ESCALATION.map((step) => EscalationSchema.parse(step))),
  digest: z
    .strictObject({
      at: TimeOfDay.default('09:00').describe('Time of day from which digests are sent'),
      days: Weekdays.default([...WORKWEEK]),
      criticalImmediately: z.boolean().default(true),
    })
    .prefault({}),
  quietHours: z
    .strictObject({ from: TimeOfDay, to: TimeOfDay, exceptCritical: z.boolean().default(false) })
    .optional(),
  exemptions: z.array(ExemptionSchema).default([]),
  resolve: z
    .strictObject({ afterCompletePolls: z.int().min(1).max(100).default(2) })
    .prefault({})
    .describe('Number of consecutive complete polls without a finding after which it is resolved'),
  reopenKeepsClock: Span.default('14d').describe(
    'A finding that returns within this time keeps its due date',
  ),
  hosts: z
    .record(z.string().min(1), z.string().min(1))
    .default({})
    .describe('Server ids by host name in a feed, for hosts that cannot be matched otherwise'),
  services: z
    .strictObject({
      users: z.array(z.string().min(1)).default(['octavia', 'trove', 'magnum', 'heat', 'sahara', 'manila']),
      projects: z.array(z.string().min(1)).default(['service', 'services']),
    })
    .prefault({})
    .describe('Names of service users and projects, which create servers for others and read no mail'),
});

export type Policy = z.output<typeof PolicySchema>;
export type Rule = Policy['rules'][number];
export type EscalationStep = Policy['escalation'][number];

/** `zone`: the site's time zone, for a policy without one. */
export function workingTimeOf(policy: Policy, zone: string): WorkingTime {
  return {
    zone: policy.timezone ?? zone,
    days: policy.workingDays,
    ...policy.workday,
    holidays: policy.holidays.map(parseDays),
  };
}

/** The shortest `notReportingFor` of all rules; undefined without such a rule. */
export function longestSilence({ rules }: Pick<Policy, 'rules'>): number | undefined {
  const spans = rules.flatMap(({ match }) => match.notReportingFor ?? []).map(parseSpan);
  return spans.length === 0 ? undefined : Math.min(...spans);
}

/** Schema of a text that `faultOf` accepts. A number is checked as if it were quoted. */
function form(faultOf: (text: string) => string | undefined) {
  const error = ({ input }: { input?: unknown }) =>
    typeof input === 'number' ? faultOf(String(input)) : undefined;
  return z.string({ error }).superRefine((text, ctx) => addFault(ctx, faultOf(text)));
}

function addFault(ctx: z.core.$RefinementCtx, message: string | undefined): void {
  if (message !== undefined) ctx.addIssue({ code: 'custom', message });
}
