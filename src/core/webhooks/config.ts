/** The configuration key `webhooks`: URLs at which other programs can start a job by sending their own JSON payload. */
import { z } from 'zod';
import { didYouMeanMessage } from '../../common/validation-messages.ts';
import { secret, text, Word } from '../config/schema-parts.ts';
import type { ResolveContext } from '../config/secret.ts';
import { isBroken, namesInTemplates } from '../yaml-jobs/template.ts';

const Template = z
  .string()
  .refine(
    (given) =>
      !isBroken(given) && namesInTemplates(given).every((name) => /^(payload|item)(\.|$)/.test(name)),
    {
      error: 'may contain only templates of the form {{ payload.FIELD }} or {{ item.FIELD }}',
    },
  );

export function webhooksSchema(site: ResolveContext & { readonly jobs: object }) {
  const jobs = Object.keys(site.jobs);
  return z.record(
    z.string().regex(/^[\w-]+$/),
    z.strictObject({
      job: text((name) => (jobs.includes(name) ? undefined : didYouMeanMessage('job', name, jobs))).describe(
        "The job that the webhook starts. The caller's token needs the `operate` permission for this job",
      ),
      secret: secret(site)
        .optional()
        .describe(
          'A secret with which GitHub or GitLab can call this webhook instead of an API token, as a secret reference',
        ),
      go: z
        .boolean()
        .default(false)
        .describe(
          'Whether to start real runs. If false, the webhook starts dry runs. A real run also requires the job to be armed',
        ),
      forEach: Word.optional().describe(
        'The path of a list in the JSON payload, such as alerts. Each item of the list starts one run, which is queued if the job allows one run at a time. If omitted, each request starts one run',
      ),
      when: z
        .record(z.string().regex(/^(payload|item)\./), z.string())
        .default({})
        .describe(
          'Conditions that a webhook request must meet to start a run. Each entry names a field, such as payload.status or item.status, and the value that this field must have',
        ),
      options: z
        .record(z.string(), Template)
        .default({})
        .describe('Options for the job. Values may contain {{ payload.FIELD }} and {{ item.FIELD }}'),
      key: Template.optional().describe(
        'A template that identifies an event, such as {{ item.fingerprint }}. Events with the same key start only one run within a day. If omitted, every event starts a run',
      ),
    }),
  );
}

export type Webhook = z.output<ReturnType<typeof webhooksSchema>>[string];
