/** The operator action that starts a job again, on the targets where a run of it has failed or was interrupted. */

import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import { asSentence, joinClauses } from '../../common/text/sentence.ts';
import type { Engine } from '../engine/engine.ts';
import { RefusedError } from '../engine/errors.ts';
import { triggerOf } from '../engine/runs/attended.ts';
import { type Json, type RunRecord, RunSchema } from '../engine/runs/records.ts';
import { describeRetriedHosts } from '../engine/runs/retries.ts';
import { ONLY_HOSTS, OUTSIDE_WINDOW } from '../yaml-jobs/options.ts';
import { formatSharedSteps, sharedStepsOf } from '../yaml-jobs/shared-steps.ts';
import { targetsLeft, targetsToRetry } from '../yaml-jobs/targets/target-results.ts';
import { defineAction, OptionalWhy } from './action.ts';
import { describeOvertakings, Force, offerOtherHosts, refuseHazards } from './continue-hazards.ts';
import { whyCommandsRemain, whyNoRetry } from './pending-actions.ts';
import { getRun } from './resolve-name.ts';
import { startRun } from './start-run.ts';

export function optionsOfRetry(
  run: { readonly options: Json },
  hosts: readonly string[],
): Record<string, Json> {
  // Permission to leave the window was given for that run only.
  const { [OUTSIDE_WINDOW]: _, ...options } = run.options as Readonly<Record<string, Json>>;
  return { ...options, [ONLY_HOSTS]: hosts };
}

function whyNoHost({ id, retriedHosts }: RunRecord, held: boolean): string {
  if (retriedHosts === undefined)
    return `${id} has no host that failed or was ${held ? 'interrupted or skipped' : 'interrupted'}`;
  return joinClauses(`${id} has no host left to retry`, ...describeRetriedHosts(retriedHosts));
}

/** Another run that was killed on these hosts may have left commands running, just like the run itself. */
async function whyHostsHaveCommands(
  { runs }: Pick<Engine, 'runs'>,
  run: RunRecord,
  hosts: readonly string[],
): Promise<string | undefined> {
  const rows = await runs.hosts.rows(run.job, hosts);
  const ids = new Set(rows.flatMap(({ last }) => (last?.outcome === 'interrupted' ? last.run : [])));
  const others = await Promise.all([...ids].map((id) => runs.getWithoutChildren(id)));
  return [run, ...others].map((one) => one && whyCommandsRemain(one)).find(Boolean);
}

export const RETRY_RUN = defineAction({
  id: 'retryRun',
  history: 'The start of the new run is recorded.',
  route: ['POST', '/runs/:id/retry', 'Start the job of a run again, on the hosts where it failed'],
  params: z.object({ id: z.string() }),
  body: z
    .strictObject({
      held: z
        .boolean()
        .default(false)
        .describe('Also run the job on the hosts that the original run skipped or did not reach'),
      hosts: z
        .array(z.string())
        .optional()
        .describe('Limit the new run to those of its hosts that have these names'),
      force: Force,
      go: z
        .boolean()
        .default(false)
        .describe('Allow the new run to make changes. By default, it is a dry run'),
      why: OptionalWhy,
    })
    .prefault({}),
  result: RunSchema.extend({
    hosts: z.array(z.string()).describe('The hosts on which the new run repeats the job'),
    sharedSteps: z
      .array(z.string())
      .describe(
        'The steps that the new run repeats although they run once for all hosts, such as a migration',
      ),
    dryRunBecause: z.string().optional(),
  }),
  description:
    'Starts a new run of a YAML job with the same options, only on the hosts where the given run has failed or was interrupted. Hosts that another run with these options has repaired or is working on are left out. The new run starts with the first step and uses the current version of the job. Steps that run only once per run are also repeated, and the command names them. Leave out --go to see them first.',
  flags: { hosts: false },
  async run({ id, held, hosts: named, force, go, why }, context) {
    const { engine, by, via } = context;
    const [brief] = await engine.runs.briefs([id]);
    const seen = await engine.runs.hosts.retryCount(brief?.job ?? '');
    const run = await getRun(engine, id);
    const left = held ? targetsLeft(run, 'failed', 'interrupted', 'held') : targetsToRetry(run);
    const hosts = [...new Set(left).intersection(new Set(named ?? left))];
    const refusal =
      whyNoRetry(run) ??
      (go ? await whyHostsHaveCommands(engine, run, hosts) : undefined) ??
      (hosts.length === 0 && left.length > 0
        ? `this retry can include only ${formatList(left, 12)}`
        : undefined) ??
      (hosts.length === 0 ? whyNoHost(run, held) : undefined);
    if (refusal !== undefined) throw new RefusedError(`Nothing was started. ${asSentence(refusal)}`);
    const hazards = await describeOvertakings(engine, run, hosts);
    const offers = hazards.length === 0 ? [] : await offerOtherHosts(engine, run, hosts);
    if (go && !force) refuseHazards('Nothing was started', hazards, offers);
    const started = await startRun(context, {
      job: run.job,
      options: optionsOfRetry(run, hosts),
      trigger: triggerOf({ via, by }),
      go,
      via,
      why,
      did: `retried ${run.job} on ${formatList(hosts, 12)}`,
      retry: { of: run.id, seen },
    });
    const { acting } = started;
    return {
      ...(await getRun(engine, started.id)),
      hosts,
      sharedSteps: sharedStepsOf(engine.jobs.get(run.job)),
      ...(!acting.acting && { dryRunBecause: acting.why }),
    };
  },
  print: ({ id, hosts, sharedSteps, dryRunBecause }) => [
    `Started ${id} on ${formatList(hosts, 12)}.`,
    ...formatSharedSteps(sharedSteps),
    ...(dryRunBecause === undefined
      ? []
      : [`It is a dry run, so nothing is changed. ${asSentence(dryRunBecause)}`]),
  ],
});
