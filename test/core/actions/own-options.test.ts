/** The line of options that accompanies a run has what sets it apart, and no secret. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { findOwnOptions } from '../../../src/core/actions/own-options.ts';
import type { Config } from '../../../src/core/config/read-config.ts';
import { Secret } from '../../../src/core/config/secret.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { alertMail } from '../../../src/core/mail/alert-mail.ts';
import { formatOptions } from '../../../src/core/reports/options-line.ts';
import { scriptMasker } from '../../../src/core/yaml-jobs/shown-scripts.ts';

const SECRET = 'correct-horse-battery';
const schema = z.object({
  limit: z.int().default(5),
  batch: z.int().default(1),
  hosts: z.array(z.string()).default([]),
  command: z.string().optional(),
  password: z.string().optional(),
});

async function lineOf(given: Record<string, Json>, read = async () => new Secret(SECRET)): Promise<string> {
  const config = { secrets: { db: { from: 'file:db', jobs: ['a'], read } } } as unknown as Config;
  const configured = { limit: 2 };
  const run = { job: 'a', schema, configured, options: { ...configured, ...given } };
  return formatOptions(await findOwnOptions(run, scriptMasker(config, 60_000)));
}

it.for<[Record<string, Json>, string]>([
  [{}, ''],
  [{ limit: 2, batch: 1 }, ''],
  [{ limit: 5 }, 'limit=5'],
  [{ hosts: ['web1', 'web2'], command: 'df -h' }, "hosts=web1,web2 command='df -h'"],
  [{ password: 'hunter2' }, "password='[secret]'"],
  [{ command: `${'x'.repeat(50)} ${SECRET}` }, `command='${'x'.repeat(50)} [secret]'`],
])('shows %j as %j', async ([given, line]) => {
  expect(await lineOf(given)).toBe(line);
});

it('shows no value if a secret of the job cannot be read', async () => {
  expect(await lineOf({ command: SECRET }, () => Promise.reject(new Error('gone')))).toBe(
    "command='[secret]'",
  );
});

it('names the options in a failure mail', () => {
  const alert = {
    kind: 'failing',
    job: 'a',
    run: 'a~1',
    state: 'failed',
    at: 0,
    since: 0,
    failures: 1,
  } as const;

  const mail = alertMail({ ...alert, ownOptions: { command: 'df -h' } }, { operators: ['ops@example.org'] });

  expect(mail?.text).toContain("Options: command='df -h'");
});
