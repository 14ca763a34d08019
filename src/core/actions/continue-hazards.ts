/** What may go wrong if an earlier run goes on. A resume, a retry or an approval is then refused, unless it is forced. */
import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import type { Engine } from '../engine/engine.ts';
import { RefusedError } from '../engine/errors.ts';
import { type RunRequest, showOptions } from '../engine/runs/host-rows.ts';
import { isFinished, notedHosts } from '../engine/runs/retries.ts';
import { isOver, type RunDetails } from '../engine/runs/runs.ts';
import { jobNames } from '../installation/job-names.ts';
import { formatOptions } from '../reports/options-line.ts';
import { targetsLeft } from '../yaml-jobs/targets/target-results.ts';
import { partialRetryCommand, whyNoRetry } from './pending-actions.ts';

type Reader = Pick<Engine, 'control' | 'runs'>;

const MAX_NAMES = 12;

export const Force = z
  .boolean()
  .optional()
  .describe(
    'Go on even if that overwrites what a later run has changed with other options, or repeats finished steps of a parallel branch',
  );

/** `outcome` says what has not happened, and `offers` what can be done without harm. */
export function refuseHazards(
  outcome: string,
  hazards: readonly string[],
  offers: readonly string[] = [],
): void {
  if (hazards.length > 0)
    throw new RefusedError(
      `${outcome}. ${[...hazards, ...offers].join(' ')} To go on anyway, add --force, or "force": true in the API.`,
    );
}

/** The hosts that the run will work on if it goes on. Of a TypeScript job, only the targets of its steps so far are known. */
export async function remainingHosts({ runs }: Reader, run: RunDetails): Promise<string[]> {
  if (!run.acting) return [];
  const results = notedHosts(run);
  const selected = await runs.hosts.selected(run.id);
  const isYaml = selected.length + results.size > 0;
  const named = isYaml ? selected : (await runs.journal(run.id)).flatMap(({ target }) => target ?? []);
  const repaired = new Set(
    run.retriedHosts?.flatMap(({ name, state }) => (state === 'repaired' ? name : [])),
  );
  const isUnreached = new Set(
    run.notes.flatMap(({ subject, unreached }) => (unreached ? subject.replace(/^\S+ /, '') : [])),
  );
  // An outdated run starts again from its first step. A killed one may not have marked the hosts that it has not reached.
  const isLeft = (name: string, code = results.get(name)): boolean => {
    if (run.outdated || code === undefined) return true;
    if (code === 'target-held') return isUnreached.has(name) || run.killed === true;
    return !isFinished(code) && (isOver(run.state) || run.resumes > 0 || code === 'target-undecided');
  };
  return [...new Set(named)].filter((name) => !repaired.has(name) && isLeft(name)).toSorted(byName);
}

/** One sentence for each later run that has changed some of the hosts with other options. */
export async function describeOvertakings(
  { runs }: Reader,
  earlier: Pick<RunDetails, 'id' | 'job'>,
  hosts: readonly string[],
): Promise<string[]> {
  const { run, later } = await runs.hosts.overtakings(earlier, hosts);
  if (run === undefined) return [];
  return later.map(({ run: other, options, hosts: changed }) => {
    const format = (request: RunRequest): string => {
      const texts = showOptions(request, options);
      return formatList(
        options.map((name) => (name in texts ? formatOptions({ [name]: texts[name]! }) : `no ${name}`)),
      );
    };
    return `The later run ${other.id} has changed ${formatList(changed.toSorted(byName), MAX_NAMES)} with ${format(other)}, which this run would overwrite with ${format(run)}.`;
  });
}

/** Offers a retry on the hosts that no later run has changed, if there are both kinds. */
export async function offerOtherHosts(
  { runs }: Reader,
  run: RunDetails,
  hosts: readonly string[],
): Promise<string[]> {
  if (whyNoRetry(run) !== undefined) return [];
  const { later } = await runs.hosts.overtakings(run, hosts);
  const changed = new Set(later.flatMap((overtaking) => overtaking.hosts));
  const left = new Set(targetsLeft(run, 'failed', 'interrupted', 'held'));
  const others = hosts.filter((name) => left.has(name) && !changed.has(name));
  if (changed.size === 0 || others.length === 0) return [];
  return [`To run the job only on the other hosts, use \`${partialRetryCommand(run.id, others)}\`.`];
}

/** For a run that goes on from where it is, such as after an approval. Complete sentences. */
export async function findHazards(engine: Reader, run: RunDetails): Promise<string[]> {
  return describeOvertakings(engine, run, await remainingHosts(engine, run));
}

/** A resume also rewinds the journal. */
export async function findResumeHazards(engine: Reader, run: RunDetails): Promise<string[]> {
  // Built-in jobs judge their hosts afresh, and their parallel steps look at their subject before they change it.
  if ((await jobNames(undefined)).includes(run.job)) return [];
  const steps = (await engine.control.doubtfulRepeats(run)).map((key) => `"${key}"`);
  const repeats = `The run has worked on several things at once, and would repeat ${formatList(steps, MAX_NAMES)}, which had finished. If each step names its \`target\`, a resume leaves the other targets alone.`;
  return [...(await findHazards(engine, run)), ...(steps.length === 0 ? [] : [repeats])];
}
