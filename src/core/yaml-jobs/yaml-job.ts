/** Turns the text of a YAML file, or the definition stored with a run, into a job that the engine can run. */

import { PermanentError } from '../../common/errors.ts';
import { compareText } from '../../common/text/compare-text.ts';
import type { Fault } from '../../common/validation-messages.ts';
import { parseYaml } from '../config/yaml.ts';
import type { Clients } from '../context.ts';
import type { Job } from '../engine/job.ts';
import type { Registry } from '../engine/registry.ts';
import { commandWarnings } from './check.ts';
import type { Definition } from './definition.ts';
import { callFaults, type JobCall } from './job-calls.ts';
import { OUTSIDE_WINDOW, optionsSchema } from './options.ts';
import { earlyCleanupWarnings } from './phases.ts';
import { inlineFiles, type ReadFile, rawStepsOf } from './raw-steps.ts';
import { readDefinition } from './read-definition.ts';
import { runYamlJob } from './run-job.ts';

/** A YAML job, and its definition as stored with runs. */
export interface YamlJob {
  readonly job: Job<ReturnType<typeof optionsSchema>, Clients>;
  /** The same for files that differ only in layout and comments. */
  readonly source: string;
  /** Things that are allowed, but are probably mistakes. */
  readonly warnings: readonly Fault[];
  /** The errors in its `job` steps, given all jobs of the installation. */
  readonly checkCalls: (jobs: Registry<Clients>) => Fault[];
}

/** Version of the stored format. */
const FORMAT_VERSION = 1;

/** The job defined by `text`, or all errors in the text in order of position. `readFile` reads its scripts and the files that it copies. */
export function readYamlJob(
  name: string,
  text: string,
  readFile?: ReadFile,
): YamlJob | { readonly faults: readonly Fault[] } {
  const yaml = parseYaml(text);
  if (yaml.faults.length > 0) return { faults: yaml.faults };
  if (yaml.data === undefined) return { faults: [{ path: [], message: 'the file is empty' }] };
  const fileFaults = readFile === undefined ? [] : inlineFiles(yaml.data, readFile);
  const parsed = readDefinition(name, yaml.data);
  const withPosition = (fault: Fault): Fault => ({ ...yaml.asWritten(fault), ...yaml.placeOf(fault.path) });
  if ('definition' in parsed && fileFaults.length === 0)
    return {
      job: buildJob(parsed.definition),
      source: serializeDefinition(name, yaml.data),
      warnings: [
        ...commandWarnings(rawStepsOf(yaml.data)),
        ...earlyCleanupWarnings(parsed.definition).map((message) => ({ path: ['targets'], message })),
      ],
      checkCalls: (jobs) => checkJobCalls(yaml.data, parsed.definition, jobs).map(withPosition),
    };
  const positioned = [...fileFaults, ...('faults' in parsed ? parsed.faults : [])].map(withPosition);
  return {
    faults: positioned.toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0) || (a.column ?? 0) - (b.column ?? 0)),
  };
}

function checkJobCalls(data: unknown, { options }: Definition, jobs: Registry<Clients>): Fault[] {
  return rawStepsOf(data).flatMap(({ keys, path }) => {
    if (keys.job === undefined) return [];
    const faults = callFaults({ options: {}, ...(keys.job as Pick<JobCall, 'name'>) }, options, jobs);
    return faults.map((fault) => ({ ...fault, path: [...path, 'job', ...fault.path] }));
  });
}

/** The job of a stored definition. Throws when this version of Nightshift cannot read it. */
export function restoreYamlJob(source: string): YamlJob['job'] {
  return buildJob(restoreDefinition(source));
}

/** The names of the jobs that the steps of a stored definition start. */
export function listCalledJobs(source: string): string[] {
  const { definition } = JSON.parse(source) as { definition: unknown };
  return rawStepsOf(definition).flatMap(({ keys }) => (keys.job as JobCall | undefined)?.name ?? []);
}

export function restoreDefinition(source: string): Definition {
  const { runbook, name, definition } = JSON.parse(source) as {
    runbook: number;
    name: string;
    definition: unknown;
  };
  if (runbook !== FORMAT_VERSION)
    throw new PermanentError(
      `the stored job definition has format version ${runbook}, but this release of Nightshift reads only version ${FORMAT_VERSION}`,
    );
  const parsed = readDefinition(name, definition);
  if ('definition' in parsed) return parsed.definition;
  throw new PermanentError(
    parsed.faults.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; '),
  );
}

function buildJob(definition: Definition): YamlJob['job'] {
  const { title, summary, options, targets, timeoutMs, overlap, restricted, alerts } = definition;
  return {
    title,
    summary,
    options: optionsSchema(options, targets),
    overlap,
    timeoutMs,
    restricted,
    windowNeededMs: () => targets?.takes ?? 0,
    alerts,
    selectsArmedTargets: targets !== undefined,
    readsAnyHost: definition.readsAnyHost,
    // Child runs inherit the job's maintenance window, and would otherwise refuse to start outside it.
    passesOn: [OUTSIDE_WINDOW],
    run: (ctx) => runYamlJob(ctx, definition),
  };
}

/** JSON with sorted keys, so that equal definitions have equal digests. The key `runbook` is part of the stored format. */
function serializeDefinition(name: string, definition: unknown): string {
  return JSON.stringify({ definition, name, runbook: FORMAT_VERSION }, (_, value: unknown) =>
    value !== null && typeof value === 'object' && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => compareText(a, b)))
      : value,
  );
}
