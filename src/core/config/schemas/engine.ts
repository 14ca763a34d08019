/** Schemas of the sections `keep` and `engine`. */
import { z } from 'zod';
import { Positive } from '../schema-parts.ts';

export const KeepSchema = z.strictObject({
  runsDays: Positive.default(90).describe(
    'How many days a run is kept after it ends. The 10 newest runs of each job are always kept',
  ),
  successfulRuns: z
    .int()
    .min(10)
    .optional()
    .describe(
      'How many successful runs of each job are kept. Older ones are deleted a day after they end. By default, only `runsDays` applies',
    ),
  failedRuns: z
    .int()
    .min(10)
    .optional()
    .describe(
      'How many failed or cancelled runs of each job are kept. Older ones are deleted a day after they end, unless their failure still needs attention. By default, only `runsDays` applies',
    ),
  logsDays: Positive.default(90).describe(
    'How many days the log of a run is kept after its last line, but no longer than `runsDays`',
  ),
  mailsDays: Positive.default(30).describe('How many days the content of a sent mail is kept'),
  outputMiB: Positive.max(1024)
    .default(16)
    .describe(
      'How much output of each command is logged, in MiB. If the output is longer, only its beginning and its end are logged',
    ),
  // After an outage, schedules of up to a month are checked again.
  ledgerDays: z
    .int()
    .min(32)
    .default(400)
    .describe('How many days Nightshift remembers whether each scheduled run was started or skipped'),
});

export const EngineSchema = z
  .strictObject({
    concurrency: Positive.optional().describe(
      'How many runs one daemon executes at the same time. Waiting runs do not count, and runs that have begun go before new ones. If this is not set, the limit is 8 and holds back only new runs, and neither child runs nor runs that are watching a command count',
    ),
    leaseMs: Positive.default(6000).describe(
      'How long a daemon may be unresponsive before another daemon takes over its runs, in milliseconds',
    ),
    renewMs: Positive.default(1500).describe(
      'How often a daemon renews its lease (lock) on each run that it executes, in milliseconds. The interval must be at most half of `leaseMs`',
    ),
    reconcileMs: Positive.default(2000).describe(
      'How often a daemon looks for runs that are due or whose daemon has stopped responding, in milliseconds',
    ),
    drainMs: z
      .int()
      .min(0)
      .default(60_000)
      .describe(
        'How long a daemon that is shutting down waits for running steps to finish if they are not safe to repeat, in milliseconds',
      ),
    // One attempt to send a mail can take 100 s, and no other sender may take the mail during that time.
    hideMailMs: z
      .int()
      .min(110_000)
      .default(120_000)
      .describe(
        'How long a daemon has to send a mail before another daemon may try to send it, in milliseconds',
      ),
  })
  .superRefine(({ leaseMs, renewMs }, ctx) => {
    if (renewMs * 2 <= leaseMs) return;
    const message = `${renewMs} must be at most half of leaseMs (${leaseMs}), so that a lease survives one failed renewal`;
    ctx.addIssue({ code: 'custom', path: ['renewMs'], message });
  });
