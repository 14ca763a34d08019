/** Step type `mail`: sends a custom text or the run's report. A module delivers a text to the owners of the targets. */

import { z } from 'zod';
import { formatDay } from '../../../common/format.ts';
import { isMailAddress } from '../../../common/text/mail-address.ts';
import { quoteValue } from '../../../common/validation-messages.ts';
import type { Mail } from '../../engine/job.ts';
import { contributions } from '../../module-api/contributions.ts';
import { operatorMail } from '../../reports/operator-mail.ts';
import type { StructuredReport } from '../../reports/report.ts';
import { withFailedStdout } from '../outputs.ts';
import type { Target } from '../targets/targets.ts';
import { fillKnown, fillString, namesInTemplates } from '../template.ts';
import {
  DONE,
  FallibleStepKeys,
  type StepContext,
  type StepEnd,
  stepType,
  YamlStepFailure,
} from './step-type.ts';

const Address = z.string().refine((text) => isMailAddress(text) || namesInTemplates(text).length > 0, {
  error: 'must be an email address, `operators` or `owners`',
});
const To = z.union([z.literal(['operators', 'owners']), Address, z.array(Address).min(1)], {
  error: 'must be `operators`, `owners`, an email address or a list of addresses',
});
const Line = z
  .string()
  .min(1)
  .regex(/^[^\r\n]*$/, { error: 'must be a single line' });

const Step = z.strictObject({
  mail: z
    .strictObject({
      to: To.describe(
        'The recipients of the mail: `operators`, `owners` for one mail to each owner of the target servers, an address, a template or a list of addresses',
      ),
      template: z
        .literal('report')
        .optional()
        .describe('Set this to `report` to mail the report of the run instead of your own text'),
      subject: Line.optional().describe('The subject of the mail. It is required unless `template` is set'),
      text: z.string().min(1).optional().describe('The body of the mail, as plain text'),
    })
    .superRefine(({ to, template, subject, text }, ctx) => {
      const fault = (key: string, message: string) => ctx.addIssue({ code: 'custom', path: [key], message });
      if (template !== undefined && to === 'owners')
        fault('template', "cannot be sent to `owners`, because the report names other people's servers");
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

export interface MailToOwners {
  readonly targets: readonly Target[];
  readonly subject: string;
  readonly text: string;
}

declare module '../../module-api/define-module.ts' {
  interface Contributions {
    /**
     * Sends each owner one mail about her targets, in a step with this key, and reports who gets one. In a dry run it
     * sends nothing, and its report has the code `REFUSED` if a real run would fail.
     */
    readonly yamlOwnerMail: (
      ctx: StepContext['ctx'],
      key: string,
      mail: MailToOwners,
    ) => Promise<StructuredReport>;
  }
}

export const mail = stepType({
  schema: Step,
  read: ({ mail }) => ({
    says: `mail ${mail.template === undefined ? `"${mail.subject}"` : 'the report'} to ${[mail.to].flat().join(', ')}`,
    needsHost: false,
    ...(mail.to === 'owners' ? { mailsOwners: true } : { isReport: true }),
    async work(at) {
      if (mail.to === 'owners') return mailOwners(mail, at);
      const { ctx, key } = at;
      const to = mail.to === 'operators' ? ctx.operators : recipientsOf(mail.to, at);
      if (to.length === 0) return { verdict: 'skipped', why: 'no operators are configured (operators.mail)' };
      await ctx.mail(key, mailOf(mail, to, at));
      return DONE;
    },
  }),
});

async function mailOwners({ subject = '', text = '' }: MailStep, at: StepContext): Promise<StepEnd> {
  const { ctx, key, values, droppedOut } = at;
  const targets = at.targets.filter(({ name }) => !droppedOut?.has(name));
  if (targets.length === 0) return { verdict: 'skipped', why: 'there is no server to write about' };
  const [send] = await contributions('yamlOwnerMail');
  if (send === undefined)
    throw new YamlStepFailure('no mail was sent, because this installation has no module that knows owners');
  // A dry run lacks the outputs of earlier steps.
  const fill = ctx.acting ? fillString : fillKnown;
  const wording = { subject: fill(subject, values), text: fill(text, values) };
  return { ...DONE, report: await send(ctx, key, { targets, ...wording }) };
}

/** A value may hold several addresses, separated by commas. */
function recipientsOf(to: MailStep['to'], { values }: StepContext): string[] {
  const addresses = [to].flat().flatMap((given) =>
    namesInTemplates(given).length === 0
      ? given
      : fillString(given, values)
          .trim()
          .split(/\s*,\s*/),
  );
  const invalid = addresses.find((address) => !isMailAddress(address));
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
