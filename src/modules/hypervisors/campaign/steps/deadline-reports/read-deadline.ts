/** The option `by`: a date, or a security advisory that states one. */
import { PermanentError } from '../../../../../common/errors.ts';
import { formatInstant, formatList } from '../../../../../common/format.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { parseDeadline } from '../../../../../common/time/parse-deadline.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { advisoryAddress, NO_DEADLINE } from '../../../options/deadline-option.ts';
import { findDeadlines } from '../../../outlook/deadlines/advisory-deadline.ts';

const TIMEOUT_MS = 30_000;
/** Returns the deadline, rounded down to a minute. It fails if the date is unknown or has passed. */
export function readDeadline(ctx: Context<unknown>, by: string): Promise<EpochMs> {
  const { zone = 'UTC' } = ctx;
  return ctx.step('read the deadline', { effect: 'read', label: 'Read the deadline' }, async (scope) => {
    if (by === NO_DEADLINE)
      throw new PermanentError(
        `"${by}" is no deadline here; to withdraw one, run: nightshift run ${CAMPAIGN_JOB} --by ${by} --go`,
      );
    const url = advisoryAddress(by);
    const deadline =
      url === undefined ? parseDeadline(by, zone, scope.now()) : await fromAdvisory(ctx, url, scope);
    if (deadline === undefined)
      throw new PermanentError(
        `there is no ${by} within half a year of today; give the deadline with its year`,
      );
    if (deadline > scope.now()) return deadline.setUTCSeconds(0, 0);
    throw new PermanentError(
      `the deadline ${by} has passed (${formatInstant(deadline, zone)}); give a later date`,
    );
  });
}

async function fromAdvisory(ctx: Context<unknown>, url: string, { signal }: StepScope): Promise<Date> {
  const { status, body } = await ctx.http(
    { method: 'GET', url, headers: {} },
    { timeoutMs: TIMEOUT_MS, signal },
  );
  const unusable = (why: string): Error =>
    new PermanentError(`the advisory at ${url} ${why}; give the date instead`);
  if (status !== 200) throw unusable(`cannot be read (HTTP ${status})`);
  const deadlines = findDeadlines(body);
  if (deadlines[0] === undefined) throw unusable('states no deadline');
  if (deadlines.length === 1) return deadlines[0];
  throw unusable(
    `states several deadlines: ${formatList(deadlines.map((date) => formatInstant(date, 'UTC')))}`,
  );
}
