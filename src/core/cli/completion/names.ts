/**
 * Names in an installation to complete: jobs, their options, runs and hypervisors. Changes nothing, asks no cloud, and
 * loads only what the kind of name needs.
 */

import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { decodeText } from '../../../common/text/decode-text.ts';
import { findConfigFile } from '../../config/config-file.ts';
import type { Controls } from '../../installation/controls.ts';
import { jobNames } from '../../installation/job-names.ts';
import type { Completion, Position } from './position.ts';

const NEWEST_RUNS = 200;

/** `typed` is the beginning of the name. Rejects if the installation cannot be read. */
export async function namesAt(
  { placeholder = '', config, args: [first = ''] }: Position,
  typed: string,
): Promise<Completion[]> {
  // Shells pass the words as they were typed.
  const path = config?.replace(/^~(?=\/)/, process.env.HOME ?? '~');
  switch (placeholder) {
    case 'job':
      return (await jobNames(await jobsDirIn(path))).map((value) => ({ value }));
    case 'name=value': {
      const { availableJobs } = await import('../../installation/check-config.ts');
      const { optionsOf } = await import('../output/render-jobs.ts');
      const job = (await availableJobs(await jobsDirIn(path)))[first];
      return job === undefined ? [] : optionsOf(job.options).map(({ name }) => ({ value: `${name}=` }));
    }
    case 'run':
      return fromRedis(path, (engine) => (typed.includes('~') ? runIds(engine) : runNames(engine)));
    case 'question':
      return plainNames(await fromRedis(path, (engine) => openQuestions(engine, first)));
    case 'hypervisor':
    case 'subject': {
      const { listSubjects } = await import('../../actions/explain.ts');
      const subjects = (await fromRedis(path, listSubjects)).map((subject) => subject.split(' '));
      // A cloud has too many servers to offer them before the first letter.
      const nouns =
        placeholder === 'hypervisor' ? ['hypervisor'] : ['hypervisor', 'vulnerability', typed && 'server'];
      return plainNames(
        subjects.flatMap(([noun = '', ...name]) => (nouns.includes(noun) ? name.join(' ') : [])),
      );
    }
    default:
      return [];
  }
}

type Engine = Controls['engine'];

async function runIds({ runs }: Engine): Promise<Completion[]> {
  return (await runs.list({ limit: NEWEST_RUNS })).map(({ id, state }) => ({ value: id, about: state }));
}

/** The names of jobs and hypervisors, each with the state of its latest run. */
async function runNames(engine: Engine): Promise<Completion[]> {
  const { listRunNames } = await import('../../actions/run-names.ts');
  const latest = await listRunNames(engine);
  const states = new Map(
    (await engine.runs.briefs([...latest.values()])).map(({ id, state }) => [id, state]),
  );
  return [...latest].map(([value, id]) => ({ value, about: states.get(id) }));
}

async function openQuestions(engine: Engine, name: string): Promise<string[]> {
  const { findRun, listOpenQuestions } = await import('../../actions/run-names.ts');
  const run = await engine.runs.get(await findRun(engine, name, 'answer'));
  return run === undefined ? [] : listOpenQuestions(engine, run);
}

/** Bash inserts a name without quotes. */
function plainNames(names: readonly string[]): Completion[] {
  return names.filter((name) => /^\w[\w.-]*$/.test(name)).map((value) => ({ value }));
}

/** Reads only this key, without the schema of the configuration. Undefined if that fails. */
async function jobsDirIn(path: string | undefined): Promise<string | undefined> {
  const cwd = process.cwd();
  const file = findConfigFile(path, { env: process.env, cwd });
  if (file === undefined) return undefined;
  const { parseYaml } = await import('../../config/yaml.ts');
  const { data } = parseYaml(
    await readFile(file)
      .then(decodeText)
      .catch(() => ''),
  );
  const jobsDir = typeof data === 'object' && data !== null && 'jobsDir' in data ? data.jobsDir : undefined;
  return typeof jobsDir === 'string' ? resolve(dirname(file), jobsDir) : undefined;
}

async function fromRedis<T>(
  path: string | undefined,
  read: (engine: Engine, rawConfig: unknown) => Promise<T>,
): Promise<T> {
  const { openControls } = await import('../../installation/controls.ts');
  const controls = await openControls({ path, access: 'reads', logTo: { write: () => {} } });
  try {
    return await read(controls.engine, controls.settings.data);
  } finally {
    await controls.close();
  }
}
