/** Settings for what a site's own jobs can reach: inventories, secrets, and the daemon's machine. */
import { z } from 'zod';
import { didYouMeanMessage } from '../../common/validation-messages.ts';
import { exactlyOne, file, text } from './schema-parts.ts';
import { isReference, NO_LITERAL, type ResolveContext, readSecret } from './secret.ts';

export function jobAccessKeys(site: ResolveContext & { readonly jobs: object }) {
  const names = Object.keys(site.jobs);
  const jobs = z.array(
    text((name) => (names.includes(name) ? undefined : didYouMeanMessage('job', name, names))),
  );
  const inventory = z
    .strictObject({
      file: file(site).optional().describe('A YAML file that lists the hosts of this inventory'),
      ansible: file(site)
        .optional()
        .describe(
          'An Ansible inventory to read the hosts from, instead of a YAML file. It can be anything that `ansible -i` accepts',
        ),
    })
    .superRefine((given, ctx) => exactlyOne(given, ['file', 'ansible'], ctx));
  // Read only when a job needs it, so that an unreachable vault stops neither the daemon nor other jobs.
  const secret = z
    .strictObject(
      {
        from: z
          .string({ error: NO_LITERAL })
          .refine(isReference, { error: NO_LITERAL })
          .describe('Where to read the secret: env:NAME, file:/path or cmd:command'),
        jobs: jobs.describe('The jobs that may use this secret'),
      },
      // The usual message would quote the value, which may be the secret itself.
      {
        error: ({ code }) =>
          code === 'invalid_type' ? 'must be { from: REFERENCE, jobs: [NAME, …] }' : undefined,
      },
    )
    .transform(({ from, jobs }) => ({ from, jobs, read: () => readSecret(from, site) }));
  return {
    inventories: z
      .record(z.string(), inventory)
      .default({})
      .describe('Lists of hosts on which your own jobs can run'),
    secrets: z
      .record(z.string(), secret)
      .default({})
      .describe('Secrets for your own jobs. A job uses one as {{ secrets.NAME }}'),
    localCommands: z
      .strictObject({
        jobs: jobs
          .default([])
          .describe(
            'The jobs that may run commands on the machine of the daemon. These commands have all the privileges of the daemon',
          ),
      })
      .prefault({})
      .describe('Permission to run commands, scripts and playbooks on the machine of the daemon'),
  };
}
