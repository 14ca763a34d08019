/** Step type `mail`: sends a custom text or the run's report. */

import { z } from 'zod';
import { formatDay } from '../../../common/format.ts';
import { quoteValue } from '../../../common/validation-messages.ts';
import type { Mail } from '../../engine/job.ts';
import { operatorMail } from '../../reports/operator-mail.ts';
import { withFailedStdout } from '../outputs.ts';
import { fillString, namesInTemplates } from '../template.ts';
import { DONE, FallibleStepKeys, type StepContext, stepType, YamlStepFailure } from './step-type.ts';

const ADDRESS = /^[^\s@<>]+@[^\s@<>]+$/;
const Address = z.string().refine((text) => ADDRESS.test(text) || namesInTemplates(text).length > 0, {
  error: 'must be an email address or `operators`',
});
const To = z.union([z.literal('operators'), Address, z.array(Address).min(1)], {
  error: 'must be `operators`, an email address or a list of addresses',
});
const Line = z
  .string()
  .min(1)
  .regex(/^[^\r\n]*$/, { error: 'must be a single line' });

const Step = z.strictObject({
  mail: z
    .strictObject({
      to: To.describe(
        'The recipients of the mail: the keyword `operators`, an address, a template or a list of addresses',
      ),
      template: z
        .literal('report')
        .optional()
        .describe('Set this to `report` to mail the report of the run instead of your own text'),
      subject: Line.optional().describe('The subject of the mail. It is required unless `template` is set'),
      text: z.string().min(1).optional().describe('The body of the mail, as plain text'),
    })
    .superRefine(({ template, subject, text }, ctx) => {
      const fault = (key: string, message: string) => ctx.addIssue({ code: 'custom', path: [key], message });
      if (template !== undefined && text !== undefined)
        fault('text', 'cannot be combined with `template`, which has its own text');
      if (template === undefined && text === undefined)
        fault('text', 'is missing; write a text, or set `template: report`');
      if (template === undefined && subject === undefined) fault('subject', 'is missing');
    })
    .describe('Sends an email'),
  ...FallibleStepKeys,
});

type MailStep = z.output<typeof Step>['mail'];

export const mail = stepType({
  schema: Step,
  read: ({ mail }) => ({
    says: `mail ${mail.template === undefined ? `"${mail.subject}"` : 'the report'} to ${[mail.to].flat().join(', ')}`,
    needsHost: false,
    isReport: true,
    async work(at) {
      const { ctx, key } = at;
      const to = mail.to === 'operators' ? ctx.operators : recipientsOf(mail.to, at);
      if (to.length === 0) return { verdict: 'skipped', why: 'no operators are configured (operators.mail)' };
      await ctx.mail(key, mailOf(mail, to, at));
      return DONE;
    },
  }),
});

/** A value may hold several addresses, separated by commas. */
function recipientsOf(to: MailStep['to'], { values }: StepContext): string[] {
  const addresses = [to].flat().flatMap((given) =>
    namesInTemplates(given).length === 0
      ? given
      : fillString(given, values)
          .trim()
          .split(/\s*,\s*/),
  );
  const invalid = addresses.find(
    (address) => !ADDRESS.test(address) || (address.includes(':') && ![to].flat().includes(address)),
  );
  if (invalid !== undefined)
    throw new YamlStepFailure(`no mail was sent: ${quoteValue(invalid)} is not an email address`);
  return addresses;
}

function mailOf(step: MailStep, to: readonly string[], at: StepContext): Mail {
  const { template, subject, text = '' } = step;
  const { ctx, values, job } = at;
  const title = subject === undefined ? undefined : fillString(subject, values).replaceAll(/[\r\n]+/g, ' ');
  if (template === undefined)
    return { to, subject: title ?? '', text: fillString(text, withFailedStdout(values)) };
  const report = at.report();
  const day = formatDay(ctx.now(), ctx.zone ?? 'UTC');
  const hasFailures = report.sections.some(({ state, items = [] }) => state === 'failed' && items.length > 0);
  const result = `${job}: ${report.headline.replace(/\.$/, '')}`;
  const verdict = hasFailures ? `${job} has failures that need attention` : `Report of ${job}`;
  const mail = operatorMail(ctx, [`${day}: ${result}`, result, verdict], report);
  return {
    ...mail,
    to,
    subject: title ?? mail.subject,
    reportsFailure: step.to === 'operators' && hasFailures,
  };
}
