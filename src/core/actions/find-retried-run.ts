/**
 * Recognises a retry that was started as an ordinary run: with `--hosts`, from a preview, or with a node filter of
 * Rundeck's API, which has no other way to retry.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Engine } from '../engine/engine.ts';
import type { Json } from '../engine/job.ts';
import { unfinishedHosts } from '../engine/runs/retries.ts';
import { ONLY_HOSTS, OUTSIDE_WINDOW } from '../yaml-jobs/options.ts';

/** A program that starts a failing job again and again must not make one family grow without end. */
const MAX_FAMILY = 20;

/** The run with an open failure that has the same options, and has left all the named hosts unfinished. */
export async function findRetriedRun(
  engine: Pick<Engine, 'runs' | 'failures'>,
  job: string,
  options: Readonly<Record<string, Json>>,
): Promise<string | undefined> {
  const hosts = options[ONLY_HOSTS];
  if (!Array.isArray(hosts)) return undefined;
  const { open = [] } = (await engine.failures()).find((failures) => failures.job === job) ?? {};
  for (const failure of open.filter(({ targets }) => targets.some((name) => hosts.includes(name)))) {
    const run = await engine.runs.getWithoutChildren(failure.run);
    if (run === undefined || run.parent !== undefined) continue;
    const isSameWork = isDeepStrictEqual(workOf(run.options), workOf(options));
    if (!isSameWork || !new Set(hosts).isSubsetOf(new Set(unfinishedHosts(run)))) continue;
    if ((await engine.runs.family(run.id)).length < MAX_FAMILY) return run.id;
  }
  return undefined;
}

function workOf(options: Json): Json {
  const { [ONLY_HOSTS]: _hosts, [OUTSIDE_WINDOW]: _window, ...others } = options as Record<string, Json>;
  return others;
}
