/** Schema of one rule of the patch policy: which findings it matches, and how much time it allows. */

import { z } from 'zod';
import { durationFault } from '../../../common/time/duration.ts';
import { withShortUnits } from '../../../common/time/spellings.ts';
import { graceFault, remindFault } from '../../../common/time/working-time.ts';

/** Most severe first. */
export const SEVERITIES = ['critical', 'high', 'medium', 'low', 'unknown'] as const;
export type Severity = (typeof SEVERITIES)[number];

const NonEmptyTexts = z.array(z.string().min(1)).min(1);
export const Span = form(durationFault);

/** All given conditions must match. Without any, every finding matches, except `not-reporting` and those without a fix. */
const MatchSchema = z.strictObject({
  tags: NonEmptyTexts.optional().describe('Matches findings that have one of these tags in the patch feed'),
  severity: z
    .array(z.enum(SEVERITIES))
    .min(1)
    .optional()
    .describe(
      'Matches findings with one of these severities. The severity comes from the scanner’s rating, the CVSS score or the most severe tag, in that order. It is `unknown` if none of them is recognized',
    ),
  scoreMin: z.number().min(0).max(10).optional().describe('Matches findings with at least this CVSS score'),
  epssMin: z
    .number()
    .min(0)
    .max(1)
    .optional()
    .describe(
      'Matches CVEs with at least this EPSS probability, such as 0.1. Requires `vulnerabilities.epss`. Findings without a score do not match',
    ),
  fixAvailable: z
    .boolean()
    .optional()
    .describe(
      'Set to false to match findings for which the vendor has published no fix. Only rules with this setting match such findings',
    ),
  kev: z
    .boolean()
    .optional()
    .describe('Whether the CVE is known to be exploited, according to `vulnerabilities.kev` or `policy.kev`'),
  exposed: z
    .boolean()
    .optional()
    .describe('Whether the server can be reached from the Internet. An unknown exposure counts as exposed'),
  automatable: z
    .array(z.enum(['yes', 'no', 'unknown']))
    .min(1)
    .optional()
    .describe('Whether attacks can be automated, according to `vulnerabilities.assessments`'),
  impact: z
    .array(z.enum(['total', 'partial', 'unknown']))
    .min(1)
    .optional()
    .describe('How much control an attacker gains, according to `vulnerabilities.assessments`'),
  package: NonEmptyTexts.optional().describe('Matches findings in one of these packages. `*` is a wildcard'),
  rebootRequired: z
    .boolean()
    .optional()
    .describe('Whether the fix is already installed and only needs a reboot'),
  pendingSecurity: z
    .literal(true)
    .optional()
    .describe('Matches servers that have pending security updates, with or without an advisory'),
  notReportingFor: Span.optional().describe(
    'Matches servers that have not reported to the patch feed for this long, such as 7d',
  ),
});

export const ClockStart = z.enum(['advisory', 'firstSeen', 'firstNotice']);

export const RuleSchema = z.strictObject({
  name: z
    .string()
    .min(1)
    .max(100)
    .optional()
    .describe(
      "The name of the patch rule, as shown in lists and metrics. The default is a summary of the rule's conditions",
    ),
  match: MatchSchema.describe('The conditions of the rule. A finding must meet all of them'),
  grace: form((text) => (graceHours(text) === undefined ? graceFault(text) : undefined)).describe(
    'Time that the owner has to fix the finding, such as 12h (hours), 7d (calendar days), 2w (weeks) or 5wd (working days)',
  ),
  kevDueDate: z
    .boolean()
    .optional()
    .describe(
      "Use the due date from CISA’s catalog of known exploited vulnerabilities (KEV) if it is earlier than the rule's own deadline. If that date has passed, the finding is due on the next day",
    ),
  triage: z
    .boolean()
    .optional()
    .describe('Also ask the owner to check whether the server has been compromised'),
  clockStart: ClockStart.optional().describe(
    'When the time that this rule allows for patching starts. Overrides `policy.clockStart`',
  ),
  remind: form(remindFault)
    .default('weekly')
    .describe(
      'How often the server owner is reminded of an open finding: daily, weekly, never, or an interval such as 3d or 2wd (working days)',
    ),
  critical: z
    .boolean()
    .default(false)
    .describe(
      'Treat the findings as urgent. Their notices wait neither for the daily digest nor for the reminders of older findings. With `quietHours.exceptCritical`, they are also sent during quiet hours',
    ),
});

/** The number in `12h`; undefined for a grace period in days. */
export function graceHours(grace: string): number | undefined {
  return /^[1-9]\d{0,2}h$/.test(withShortUnits(grace)) ? Number.parseInt(grace, 10) : undefined;
}

/** Schema of a text that `faultOf` accepts. A number is checked as if it were quoted. */
export function form(faultOf: (text: string) => string | undefined) {
  const error = ({ input }: { input?: unknown }) =>
    typeof input === 'number' ? faultOf(String(input)) : undefined;
  return z.string({ error }).superRefine((text, ctx) => addFault(ctx, faultOf(text)));
}

export function addFault(ctx: z.core.$RefinementCtx, message: string | undefined): void {
  if (message !== undefined) ctx.addIssue({ code: 'custom', message });
}
