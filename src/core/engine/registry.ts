/** Registry of jobs, loaded from a folder: one file each, named after the job. */
import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { z } from 'zod';
import { messageOf } from '../../common/errors.ts';
import { NOT_UTF8 } from '../../common/text/decode-text.ts';
import type { Job } from './job.ts';

export interface RegisteredJob<Clients = unknown> {
  readonly name: string;
  readonly job: Job<z.ZodType, Clients>;
  /** `sha256:…` of the file: identifies the version of the job that a run began with. */
  readonly definition: string;
  /**
   * The complete definition, for jobs whose runs must finish with the one they began with: stored with the
   * first run and read back by `EngineOptions.revive`. Without it a run continues with the current version.
   */
  readonly source?: string;
  /** For a job whose `run` would first have to load its code: does so, and returns the whole job. */
  readonly load?: () => Promise<Job<z.ZodType, Clients>>;
}

export type Registry<Clients = unknown> = ReadonlyMap<string, RegisteredJob<Clients>>;

/** Some job files could not be loaded; `jobs` holds the others. */
export class JobsNotLoaded<Clients> extends Error {
  override readonly name = 'JobsNotLoaded';
  readonly retryable = false;
  /** Reasons by job name. */
  readonly reasons: ReadonlyMap<string, string>;
  readonly jobs: Registry<Clients>;

  constructor(reasons: ReadonlyMap<string, string>, jobs: Registry<Clients>) {
    super([...reasons.values()].join('\n'));
    this.reasons = reasons;
    this.jobs = jobs;
  }
}

/** The URL from which a job file is imported. */
type UrlOf = (file: string) => string;

/** Loads every `*.ts` of the folder. Throws `JobsNotLoaded`, naming each file that is not a valid job. */
export async function loadJobs<Clients>(
  folder: string,
  urlOf: UrlOf = (file) => pathToFileURL(file).href,
): Promise<Registry<Clients>> {
  const files = (await readdir(folder)).filter((file) => /^[a-z][a-z0-9-]*\.ts$/.test(file)).toSorted();
  const loaded = await Promise.allSettled(files.map((file) => loadJob<Clients>(join(folder, file), urlOf)));
  const jobs = new Map(
    loaded.flatMap((one) => (one.status === 'fulfilled' ? [[one.value.name, one.value] as const] : [])),
  );
  const reasons = new Map(
    loaded.flatMap((one, i) =>
      one.status === 'rejected' ? [[basename(files[i]!, '.ts'), messageOf(one.reason)] as const] : [],
    ),
  );
  if (reasons.size > 0) throw new JobsNotLoaded(reasons, jobs);
  return jobs;
}

async function loadJob<Clients>(file: string, urlOf: UrlOf): Promise<RegisteredJob<Clients>> {
  const source = await readFile(file);
  // Node would replace the odd bytes without a word, also in the names that the job compares.
  if (!isUtf8(source)) throw new TypeError(`${file} ${NOT_UTF8}`);
  const module = await importJob<Clients>(file, urlOf);
  const job = module.default;
  if (typeof job?.run !== 'function' || typeof job.summary !== 'string' || job.options === undefined) {
    throw new TypeError(`${file} is not a valid job: its default export must come from defineJob`);
  }
  const digest = createHash('sha256').update(source).digest('hex');
  return { name: basename(file, '.ts'), job, definition: `sha256:${digest}` };
}

async function importJob<Clients>(
  file: string,
  urlOf: UrlOf,
): Promise<{ default?: Job<z.ZodType, Clients> }> {
  try {
    return (await import(urlOf(file))) as { default?: Job<z.ZodType, Clients> };
  } catch (error) {
    throw new TypeError(`${locationOf(error, file)} cannot be loaded: ${messageOf(error)}`, { cause: error });
  }
}

/** The file, with the line number if the stack trace contains one. */
function locationOf(error: unknown, file: string): string {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  const [, rest = ''] = stack.replaceAll(/\?site=\d+/g, '').split(`${file}:`);
  const [line] = /^\d+/.exec(rest) ?? [];
  return line === undefined ? file : `${file}:${line}`;
}

export function jobsByName<Clients>(registry: Registry<Clients>) {
  return Object.fromEntries([...registry].map(([name, { job }]) => [name, job]));
}
