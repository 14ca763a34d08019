/** Asks the present configuration whether a run still has the permission with which it was created. */

import { mayAct } from '../../common/dry-run.ts';
import { messageOf, PermanentError } from '../../common/errors.ts';
import { rootJobOf, topRunOf } from '../../common/run-names.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import type { RunStart } from '../engine/execution/worker.ts';

interface Site {
  readonly config: Config;
  readonly jobs: Engine['jobs'];
}

/** Undefined while the run may make changes. A child run has the arming of the run at the top of its tree. */
export function whyDisarmed(
  { config, jobs }: Site,
  { id, trigger }: Pick<RunStart, 'id' | 'trigger'>,
): string | undefined {
  const job = rootJobOf(id);
  const { followsUp } = jobs.get(job)?.job ?? {};
  const followed = followsUp && trigger.kind === 'run' ? [rootJobOf(trigger.by ?? id)] : [];
  const armed = [job, ...followed, ...(followsUp ?? [])].some((name) => config.jobs[name]?.armed);
  const allowed = mayAct({ job, dryRun: config.dryRun, armed, go: true });
  return allowed.acting ? undefined : allowed.why;
}

/**
 * Fails a run before its first step, if its permission was withdrawn while it was waiting for its turn or its start time.
 * A child run belongs to work that has begun, and is stopped at its first disruptive step.
 */
export async function assertMayBegin(site: Site, run: RunStart): Promise<void> {
  const { followsUp, holdsIfDisarmed, hasNoDryRun } = site.jobs.get(run.job)?.job ?? {};
  const beginsAnyway = run.id !== topRunOf(run.id) || followsUp || holdsIfDisarmed || hasNoDryRun;
  if (beginsAnyway && !run.wasDeferred) return;
  const why = whyDisarmed(site, run);
  if (why !== undefined)
    throw new PermanentError(`nothing was done when the start time came, because ${why}`, {
      code: 'not-armed',
    });
  if (run.wasDeferred && run.trigger.kind === 'http') await assertTokenMayStart(site, run);
}

/** Only the API starts a run later, so the trigger names a token. */
async function assertTokenMayStart(
  { config, jobs }: Site,
  { job, trigger, options }: RunStart,
): Promise<void> {
  const refusal = (why: string): PermanentError =>
    new PermanentError(joinClauses('nothing was done when the start time came', why), { code: 'forbidden' });
  const token = config.http.tokens.find(({ name }) => name === trigger.by);
  if (token === undefined)
    throw refusal(`The token ${trigger.by}, which started this run, is no longer in http.tokens`);
  const { assertMayStart } = await import('../http/option-permissions.ts');
  await assertMayStart({ config, engine: { jobs } }, token, job, options as Record<string, unknown>).catch(
    (error: unknown) => {
      throw refusal(messageOf(error));
    },
  );
}
