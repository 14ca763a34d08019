/** Schema of the patch policy: rules with grace periods, escalation, digests and exemptions. */

import { z } from 'zod';
import { ADDS, LAYERS, without } from '../../../common/option-layers.ts';
import { durationMs } from '../../../common/time/duration.ts';
import { withPaddedHour } from '../../../common/time/spellings.ts';
import { daysFault, parseDays, timeFault, zoneFault } from '../../../common/time/time-forms.ts';
import { WEEKDAYS } from '../../../common/time/window.ts';
import { offsetFault, type WorkingTime, workdayFault } from '../../../common/time/working-time.ts';
import { ServicesSchema } from '../../openstack/owners/recipient.ts';
import { ExemptionSchema } from './exemptions.ts';
import { ExposureSchema } from './exposure.ts';
import { defaultRules, PRESET_NAMES, PRESETS } from './policy-presets.ts';
import { addFault, ClockStart, form, RuleSchema, Span } from './rule-schema.ts';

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
export const UNSUPPORTED_OS = 'unsupported-os';

const WORKWEEK = ['mon', 'tue', 'wed', 'thu', 'fri'] as const;
const Weekdays = z.array(z.enum(WEEKDAYS)).min(1);
const TimeOfDay = form(timeFault).overwrite(withPaddedHour);

const EscalationSchema = z.strictObject({
  at: form(offsetFault).describe(
    'When this escalation step happens: `first` for the first notice, or an offset from the due date such as -2d, +0d or +3wd (working days)',
  ),
  to: z
    .array(z.enum(['owner', 'projectContacts', 'operators']))
    .min(1)
    .describe('Who is notified at this step'),
  propose: z
    .array(z.enum(['lock', 'shelve', 'networkOff', 'reboot']))
    .min(1)
    .optional()
    .describe(
      'Actions to suggest to operators, such as locking the server. Nightshift never takes these actions itself',
    ),
});

const DEFAULT_ESCALATION: readonly z.input<typeof EscalationSchema>[] = [
  { at: 'first', to: ['owner'] },
  { at: '-2d', to: ['owner'] },
  { at: '+0d', to: ['owner', 'projectContacts'] },
  { at: '+3d', to: ['owner', 'projectContacts', 'operators'] },
];

/** Idempotent: its output is valid input and parses to the same policy. */
export const PolicySchema = z.strictObject({
  timezone: form(zoneFault)
    .optional()
    .describe('Time zone for all dates and times in the patch policy. Default: the top-level `timezone`'),
  workday: z
    .strictObject({
      from: TimeOfDay.default('09:00').describe('Start of the working hours (HH:MM)'),
      to: TimeOfDay.default('17:00').describe('End of the working hours (HH:MM)'),
    })
    .superRefine((workday, ctx) => addFault(ctx, workdayFault(workday)))
    .prefault({})
    .describe(
      'Your working hours. A patch deadline that is given in days expires at the end of the working hours on its last day',
    ),
  workingDays: Weekdays.default([...WORKWEEK]).describe('Days of the week that count as working days'),
  holidays: z
    .array(form(daysFault))
    .register(LAYERS, ADDS)
    .default([])
    .describe('Dates or date ranges that are not working days, such as 2026-12-25 or 2026-12-24..2027-01-02'),
  clockStart: ClockStart.optional().describe(
    'When the time allowed for patching starts. The default is `firstNotice`, which is when the relay accepts the first notice of the finding. Rules that follow CISA or FedRAMP default to `firstSeen`, which is when the patch feed first reports the finding. With `advisory`, it starts when the advisory was published or tagged, if the feed has that date, but never before the server was created',
  ),
  preset: z
    .enum(PRESET_NAMES)
    .optional()
    .describe(
      'A built-in set of rules for patch deadlines. Your own `rules` are checked first. With `none`, only they apply',
    ),
  rules: z
    .array(RuleSchema)
    .min(1)
    .register(LAYERS, {
      combine: (below: unknown[], above: unknown[]) => [...without(above, below), ...below],
    })
    .optional()
    .describe(
      'Your own rules that give findings a deadline. They need a `preset`. The first matching rule applies. Findings that match no rule are ignored',
    ),
  kev: z
    .array(z.string().min(1))
    .register(LAYERS, ADDS)
    .default([])
    .describe('CVEs to treat as known to be exploited, in addition to the catalog in `vulnerabilities.kev`'),
  exposure: ExposureSchema.prefault({}).describe(
    'The network outside the cloud, which decides which servers are reachable from the Internet',
  ),
  minServerAge: Span.default('7d').describe(
    'The patch policy does not apply to servers that are younger than this, such as 12h or 7d',
  ),
  waitForAutoUpdates: Span.optional().describe(
    'Delays the first notice until a scan shows that the finding has lasted this long, so that owners with automatic updates get no mail. By default, only pending updates wait: 3d with the preset `recommended`. The delay ends after half of the time to the deadline. It does not apply to exploited vulnerabilities or to rules with `critical: true`',
  ),
  escalation: z
    .array(EscalationSchema)
    .min(1)
    .default(() => DEFAULT_ESCALATION.map((step) => EscalationSchema.parse(step)))
    .describe('Escalation steps: who is notified about an open finding, and when'),
  digest: z
    .strictObject({
      at: TimeOfDay.default('09:00').describe(
        'Earliest time of day for the digest (HH:MM). Schedule the job at or after this time',
      ),
      days: Weekdays.default([...WORKWEEK]).describe('Days of the week on which digests are sent'),
      criticalImmediately: z
        .boolean()
        .default(true)
        .describe('Send notices for rules with `critical: true` without waiting for the digest'),
    })
    .prefault({})
    .describe('When owners receive their daily digest, a single notice about all of their servers'),
  quietHours: z
    .strictObject({
      from: TimeOfDay.describe('Start of the quiet hours (HH:MM)'),
      to: TimeOfDay.describe('End of the quiet hours (HH:MM)'),
      exceptCritical: z
        .boolean()
        .default(false)
        .describe('Send notices for rules with `critical: true` even during quiet hours'),
    })
    .optional()
    .describe('The hours of the day during which no patch notices are sent'),
  exemptions: z
    .array(ExemptionSchema)
    .register(LAYERS, ADDS)
    .default([])
    .describe(
      'Temporary exemptions from the patch policy. You can also add exemptions with the command `patch exempt`',
    ),
  resolve: z
    .strictObject({
      afterCompletePolls: z
        .int()
        .min(1)
        .max(100)
        .default(2)
        .describe(
          'How many times in a row a finding must be absent from a complete read of the patch feed before it is closed',
        ),
    })
    .prefault({})
    .describe('Settings for closing findings that the patch feed no longer reports'),
  reopenKeepsClock: Span.default('14d').describe(
    'A closed finding that reappears within this time, such as 14d, keeps its original due date. Pending updates and reboots get a new one if they were seen fixed',
  ),
  hosts: z
    .record(z.string().min(1), z.string().min(1))
    .default({})
    .describe(
      'Maps host names in the patch feed to server IDs, for hosts that cannot be matched automatically. Use `none` for a host that is not a server in this cloud',
    ),
  services: ServicesSchema,
});

export type Policy = z.output<typeof PolicySchema>;
/** What decides which rule a finding gets. */
export type RuleSet = Pick<Policy, 'rules' | 'preset' | 'kev' | 'clockStart'>;
export type Rule = z.output<typeof RuleSchema>;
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

/** A finding that matches no rule is closed, so a site must say whether its own rules are the only ones. */
export function whyPolicyIsRefused({ rules, preset }: Pick<Policy, 'rules' | 'preset'>): string | undefined {
  if (rules === undefined)
    return preset === 'none'
      ? '`policy.preset` is `none` and there are no `policy.rules`, so every finding would be closed. Add rules, or choose another preset.'
      : undefined;
  return preset === undefined
    ? '`policy.rules` is set without `policy.preset`. Add `preset: recommended` or another preset to keep its deadlines for all other findings, or `preset: none` to ignore the findings that your rules do not match.'
    : undefined;
}

/** The site's own rules, then those of its preset; the defaults if it has neither. */
export function rulesOf({ rules, preset }: Pick<Policy, 'rules' | 'preset'>): readonly Rule[] {
  return preset === undefined ? (rules ?? defaultRules()) : [...(rules ?? []), ...PRESETS[preset]()];
}

/**
 * How long a first notice waits for automatic updates; 0 if it does not wait. Only a site can decide to hold back the
 * warning of a vulnerability, or that its servers reboot by themselves.
 */
export function autoUpdateWaitMs(
  { waitForAutoUpdates, preset }: Pick<Policy, 'waitForAutoUpdates' | 'preset'>,
  kind: FindingKind,
): number {
  const wait = waitForAutoUpdates ?? (preset === 'recommended' && kind === 'updates' ? '3d' : undefined);
  return wait === undefined ? 0 : durationMs(wait);
}

/** The shortest `notReportingFor` of all rules; undefined without such a rule. */
export function longestSilence(policy: Pick<Policy, 'rules' | 'preset'>): number | undefined {
  const spans = rulesOf(policy)
    .flatMap(({ match }) => match.notReportingFor ?? [])
    .map(durationMs);
  return spans.length === 0 ? undefined : Math.min(...spans);
}
