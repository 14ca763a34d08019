/** Starts a job for a client of Rundeck's API. */

import type { FastifyRequest } from 'fastify';
import { z } from 'zod';
import { mayAct } from '../../../common/dry-run.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { InvalidField } from '../../../core/actions/action.ts';
import { findJob } from '../../../core/actions/find-job.ts';
import { valuesOf } from '../../../core/actions/job-options.ts';
import { startRun } from '../../../core/actions/start-run.ts';
import { assertMayOperate } from '../../../core/http/auth.ts';
import { requesterOf, type ServerContext, userOf } from '../../../core/http/context.ts';
import { Problem } from '../../../core/http/problem.ts';
import { ONLY_HOSTS } from '../../../core/yaml-jobs/options.ts';
import { splitArguments } from '../split-arguments.ts';
import type { OfferedJob } from './job-list.ts';
import { readParameters } from './parameters.ts';

const Text = z.union([z.string(), z.number(), z.boolean()]).transform(String);

const StartParameters = z
  .object({
    options: z.record(z.string(), Text),
    argString: z.string(),
    filter: z.string(),
    name: z.string(),
    runAtTime: z
      .string()
      .regex(/^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:?\d\d)$/, {
        error: 'must be a time with an offset, such as 2026-11-27T22:00:00+0100',
      })
      .transform((text) => new Date(text))
      .refine((at) => at.getTime() > Date.now(), { error: 'must be a time in the future' }),
    // The level only sets how much Rundeck logs about itself. Clients use both spellings.
    loglevel: z.string(),
    logLevel: z.string(),
  })
  .partial();

type StartParameters = z.output<typeof StartParameters>;

/** Resolves with the ID of the run. */
export async function startExecution(
  context: ServerContext,
  request: FastifyRequest,
  { job, options: renamed }: OfferedJob,
): Promise<string> {
  const { engine, config, ask } = context;
  assertMayOperate(request, job);
  // Callers cannot tell a dry run from a real one.
  const allowed = mayAct({ job, dryRun: config.dryRun, armed: config.jobs[job]?.armed ?? false, go: true });
  if (!allowed.acting) throw new Problem('refused', joinClauses('Nothing was started', allowed.why));

  const parameters = readParameters(request, StartParameters);
  const hosts = readHosts(parameters);
  const typed = Object.entries(readOptions(parameters)).map(
    ([name, text]) => [Object.hasOwn(renamed, name) ? renamed[name]! : name, [text]] as const,
  );
  const options = {
    ...valuesOf(Object.fromEntries(typed), findJob(engine.jobs, job).job.options),
    ...(hosts && { [ONLY_HOSTS]: hosts }),
  };
  const by = userOf(request);
  const why = "started through Rundeck's API";
  const { id } = await ask(() =>
    startRun(
      { ...context, requester: requesterOf(request) },
      { job, options, go: true, trigger: { kind: 'http', by }, why, startsAt: parameters.runAtTime },
    ),
  );
  return id;
}

/** `name` is the older form of `filter`. */
function readHosts({ filter, name }: StartParameters): string[] | undefined {
  if (filter !== undefined && name !== undefined)
    throw new InvalidField('name', 'cannot be combined with filter');
  const given = (filter ?? name ?? '').trim();
  if (given === '') return undefined;
  const names = /^(?:(?:node)?name: *)?(\w[\w.-]*(?:[ ,]+\w[\w.-]*)*)$/.exec(given)?.[1];
  if (names !== undefined) return names.split(/[ ,]+/);
  throw new InvalidField(
    filter === undefined ? 'name' : 'filter',
    `"${given}" is not supported; list the names of the nodes, as in "web01,web02"`,
  );
}

/** By their names in Rundeck, which ignores `argString` if options are given in another way. */
function readOptions({ options = {}, argString = '' }: StartParameters): Record<string, string> {
  if (Object.keys(options).length > 0) return options;
  const words = splitArguments(argString);
  const pairs: [string, string][] = [];
  for (let i = 0; i < words.length; i += 2) {
    const [flag = '', value] = words.slice(i, i + 2);
    if (!flag.startsWith('-') || value === undefined)
      throw new InvalidField('argString', 'must consist of pairs such as -name value');
    pairs.push([flag.slice(1), value]);
  }
  return Object.fromEntries(pairs);
}
