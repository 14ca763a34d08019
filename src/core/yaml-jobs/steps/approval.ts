/** Step type `approval`: asks an operator whether to continue, and optionally asks for a value. */

import { z } from 'zod';
import { withReason } from '../../../common/text/no-reason.ts';
import { describeValue, type ValueSpec } from '../../../common/value-spec.ts';
import { parseAnswerValue } from '../../engine/runs/answers.ts';
import { AskedValue } from '../options.ts';
import { Duration } from '../schemas.ts';
import { fillString } from '../template.ts';
import { DONE, NamedStepKeys, stepType } from './step-type.ts';

const Approval = z
  .strictObject({
    question: z.string().min(1).describe('The question to ask the operators'),
    about: z
      .preprocess((given) => [given].flat(), z.array(z.string().min(1)))
      .optional()
      .describe(
        'Lines of text that tell the operators what their answer will affect. By default, the names of the target machines are listed',
      ),
    value: AskedValue.transform((value) => value as ValueSpec)
      .optional()
      .describe(
        'A value that the operator must enter when answering yes. Declare it in the same way as a job option',
      ),
    secondPerson: z
      .boolean()
      .default(false)
      .describe('If true, the user who started the run cannot approve it'),
    within: Duration.describe('How long to wait for an operator to answer the approval request, such as 4h'),
    otherwise: z
      .enum(['yes', 'no'])
      .default('no')
      .describe('The answer to use if nobody responds to the approval request in time'),
  })
  .superRefine(
    ({ value, secondPerson, otherwise }, ctx) => {
      const fault = (message: string, ...path: string[]) => ctx.addIssue({ code: 'custom', path, message });
      if (otherwise === 'yes' && secondPerson)
        fault('cannot be yes, because `secondPerson` requires an explicit approval', 'otherwise');
      if (otherwise === 'yes' && value !== undefined && value.default === undefined)
        fault('is yes, so `value` needs a `default`', 'otherwise');
      if (value?.default !== undefined && parseAnswerValue(value, value.default) === undefined)
        fault(`is not ${describeValue(value)}`, 'value', 'default');
    },
    { when: ({ issues }) => issues.length === 0 },
  );

export const approval = stepType({
  schema: z.strictObject({
    approval: Approval.describe('Asks the operators whether to continue'),
    ...NamedStepKeys,
  }),
  whyNotInCleanup: 'cleanup steps cannot wait for an approval',
  read: ({ approval: { question, about, value: spec, within, ...rules } }) => ({
    says: `ask ${rules.secondPerson ? 'a second person ' : ''}"${question}"${spec ? ` (${describeValue(spec)})` : ''}`,
    needsHost: false,
    outputs: spec ? ['value', 'by'] : ['by'],
    async work({ ctx, key, values, target, targets }) {
      // The key has no spaces, because people type it when they answer.
      const { answer, value, by, why } = await ctx.approval(key.replaceAll(' ', '-'), {
        ...rules,
        question: fillString(question, values),
        about:
          about?.flatMap((line) => fillString(line, values).split('\n')) ??
          (target ? [target] : targets).map(({ name }) => name),
        withinMs: within,
        ...(spec && { value: spec }),
      });
      const outputs = { by, ...(value !== undefined && { value }) };
      return answer === 'yes'
        ? { ...DONE, outputs }
        : { verdict: 'held', why: withReason(`${by} answered no`, why), outputs };
    },
  }),
});
