/** Step type `wait`: waits for a duration, or until a probe matches or a URL answers. */

import { z } from 'zod';
import { messageOf, PermanentError } from '../../../common/errors.ts';
import { formatDuration } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { notADuration } from '../../../common/time/duration.ts';
import { poll } from '../../steps/pause.ts';
import { formatCommand, PROBE_TIMEOUT_MS, runProbe, wordsOf } from '../run-command.ts';
import { Duration, Probe } from '../schemas.ts';
import { fillUrl, Url } from './http.ts';
import { DONE, FallibleStepKeys, type StepContext, type StepEnd, stepType } from './step-type.ts';

const MARGIN_MS = 60_000;

const Limits = {
  within: Duration.describe('How long to wait for the expected result before the step fails, such as 5m'),
  every: Duration.prefault('10s').describe('How long to wait before checking again for the expected result'),
};
const Until = Probe.extend(Limits);
const UntilUp = z.strictObject({
  http: Url.describe('A URL that must respond with a status from 200 to 299'),
  ...Limits,
});

const Step = z.strictObject({
  wait: z
    .union([Duration, Until, UntilUp], {
      error: ({ input }) => `${notADuration(input)} or probe: { ssh: [...], stdout: …, within: 5m }`,
    })
    .describe('Waits for a duration such as 5m, or until a command or a URL returns the expected result'),
  on: z
    .string()
    .min(1)
    .optional()
    .describe("The host on which to run the check, instead of the job's target machine"),
  ...FallibleStepKeys,
});

type Until = z.output<typeof Until> | z.output<typeof UntilUp>;

/** What is awaited, and one look at it. `look` resolves with the reason why the wait is not over, if it is not. */
function conditionOf(
  wait: Until,
  at: StepContext,
): { what: string; look: (signal: AbortSignal) => Promise<string | undefined> } {
  if ('http' in wait) {
    const url = fillUrl(wait.http, at.values);
    return {
      what: url,
      async look(signal) {
        const { status } = await at.ctx.http(
          { method: 'GET', url, headers: {} },
          { timeoutMs: PROBE_TIMEOUT_MS, signal },
        );
        return status >= 200 && status < 300 ? undefined : `the response status was ${status}`;
      },
    };
  }
  return {
    what: `"${formatCommand(wordsOf(wait.ssh, at.values))}"`,
    async look(signal) {
      const seen = await runProbe(at, { probe: wait, host: at.host ?? '' }, signal);
      return 'fault' in seen ? seen.fault : undefined;
    },
  };
}

export const wait = stepType({
  schema: Step,
  read: ({ wait }) =>
    typeof wait === 'number'
      ? {
          says: `wait ${formatDuration(wait)}`,
          needsHost: false,
          work: async ({ ctx, key, isCleanup }) => {
            if (isCleanup) await pauseHere(wait, { ctx, key });
            else await ctx.sleep(key, wait);
            return DONE;
          },
        }
      : {
          says: `wait up to ${formatDuration(wait.within)} until ${'http' in wait ? wait.http : `"${formatCommand(wait.ssh)}"`} returns the expected result`,
          needsHost: 'ssh' in wait,
          ...('ssh' in wait ? { command: wait.ssh } : { needsRealWorld: 'http' }),
          work: (at) => (at.isCleanup ? waitHere(wait, at) : waitParked(wait, at)),
        },
});

async function waitParked(wait: Until, at: StepContext): Promise<StepEnd> {
  const { ctx, key, host = '' } = at;
  const { what, look } = conditionOf(wait, at);
  const why = `${what}${'ssh' in wait ? ` on ${host}` : ''} to return the expected result`;
  await ctx.waitUntil(key, { why, withinMs: wait.within, everyMs: wait.every }, async ({ signal, log }) => {
    const fault = await look(signal);
    if (fault !== undefined) log.info('the condition is not met yet', { why: fault });
    return fault === undefined ? true : undefined;
  });
  return DONE;
}

async function pauseHere(ms: number, { ctx, key }: Pick<StepContext, 'ctx' | 'key'>): Promise<void> {
  const options = { effect: 'read', timeoutMs: ms + MARGIN_MS } as const;
  await ctx.step<void>(key, options, ({ signal, timers }) => timers.pause(ms, signal));
}

/** For cleanup: a cancelled run can no longer be parked, so this waits within a step. */
async function waitHere(wait: Until, at: StepContext): Promise<StepEnd> {
  const { ctx, key } = at;
  const { what, look } = conditionOf(wait, at);
  const timeoutMs = wait.within + PROBE_TIMEOUT_MS + MARGIN_MS;
  await ctx.step<void>(key, { effect: 'read', timeoutMs }, async ({ signal, timers }) => {
    let last = 'the check never succeeded';
    const seen = await poll(
      async () => {
        const fault = await look(signal).catch((error: unknown) => {
          signal.throwIfAborted();
          return messageOf(error);
        });
        last = fault ?? last;
        return fault === undefined ? true : undefined;
      },
      { everyMs: wait.every, withinMs: wait.within, signal, timers },
    );
    if (seen === undefined)
      throw new PermanentError(
        joinClauses(`timed out after ${formatDuration(wait.within)} waiting for ${what}`, last),
      );
  });
  return DONE;
}
