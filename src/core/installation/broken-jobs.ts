/**
 * Replaces each job whose file cannot be loaded with a placeholder, so that the other jobs keep running. Runs of the
 * placeholder fail with the errors of the file, which are reported to operators like any other failure.
 */

import { z } from 'zod';
import { PermanentError } from '../../common/errors.ts';
import { fingerprint } from '../../common/fingerprint.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { type Fault, formatPath } from '../../common/validation-messages.ts';
import type { Clients } from '../context.ts';
import type { Engine } from '../engine/engine.ts';
import type { RegisteredJob, Registry } from '../engine/registry.ts';

export interface BrokenJob {
  readonly name: string;
  readonly faults: readonly Fault[];
}

const DEFINITION = 'broken:';

export function formatBrokenJob({ name, faults }: BrokenJob): string {
  const reasons = faults.map(({ file, line, path, message }) =>
    [line && `line ${line}`, file && formatPath(path), message].filter(Boolean).join(': '),
  );
  return joinClauses(
    `The job ${name} is disabled, because ${faults[0]?.file ?? 'its file'} cannot be loaded`,
    ...reasons,
  );
}

/**
 * The jobs that the configuration names, but that have no file. A name like that of a shipped job stays an
 * error of the configuration: other jobs follow the restrictions in those settings, and must not run without them.
 */
export function missingJobs(
  configured: readonly string[],
  { folder, shipped, own }: { folder: string; shipped: readonly string[]; own: readonly string[] },
): BrokenJob[] {
  return configured
    .filter(
      (name) => !shipped.includes(name) && !own.includes(name) && didYouMean(name, shipped) === undefined,
    )
    .map((name) => {
      const message = `there is neither ${name}.yaml nor ${name}.ts in ${folder}. Restore the file, or remove ${name} from the configuration`;
      return { name, faults: [{ path: ['jobs', name], message }] };
    });
}

/** Adds a stand-in for each of these jobs that is not in the registry. */
export function withStandIns(jobs: Registry<Clients>, broken: readonly BrokenJob[]): Registry<Clients> {
  return new Map([...standInsFor(broken).map((job) => [job.name, job] as const), ...jobs]);
}

/** A file whose name no job may have gets none. */
export function standInsFor(broken: readonly BrokenJob[]): RegisteredJob<Clients>[] {
  return broken
    .filter(({ name }) => /^[a-z][a-z0-9-]*$/.test(name))
    .map((one) => {
      const why = formatBrokenJob(one);
      const job = {
        summary: 'Disabled, because the job file has errors. Run `nightshift check-config` to list them.',
        options: z.record(z.string(), z.json()),
        // Lower than any real version, so that open runs of the job wait for its repair.
        version: 0,
        isStandIn: true,
        run: () => Promise.reject(new PermanentError(why, { code: 'broken-job' })),
      };
      return { name: one.name, job, definition: DEFINITION + fingerprint(why) };
    });
}

/** Tells operators now, not only when the job is next due: starts each stand-in once for each state of its file. */
export async function reportBrokenJobs(engine: Engine<Clients>): Promise<void> {
  for (const { name: job, definition } of engine.jobs.values())
    if (definition.startsWith(DEFINITION))
      await engine.create({
        id: `${job}~${definition.replace(':', '-')}`,
        job,
        options: {},
        trigger: { kind: 'cron' },
        acting: false,
      });
}
