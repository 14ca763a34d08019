/** Finds, reads and validates the configuration file, and reports all errors with their lines. */

import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { z } from 'zod';
import { asMeant } from '../../common/as-meant.ts';
import { messageOf, readingFault } from '../../common/errors.ts';
import { compareText } from '../../common/text/compare-text.ts';
import { decodeDespiteDamage, NOT_UTF8 } from '../../common/text/decode-text.ts';
import { type Fault, issuesOf, zodMessage } from '../../common/validation-messages.ts';
import { findConfigFile, missingConfig } from './config-file.ts';
import { environmentFileFaults } from './environment-file.ts';
import { formatFileFaults, JobFilesError } from './job-files.ts';
import { listNamedJobs } from './named-jobs.ts';
import { baseFolderOf } from './places.ts';
import { type CoreConfig, configSchema, jobSettingsSchema, type ModuleConfig, STATE_DIR } from './schema.ts';
import type { SchemaContext } from './schema-context.ts';
import { locate, type ResolveContext, Secret } from './secret.ts';
import { findState, formatIgnoredVariables, WrongUser, withDaemonRedis } from './state.ts';
import { parseConfiguration, type YamlFile } from './yaml.ts';

export type Config = CoreConfig &
  ModuleConfig & {
    /** Absolute path of the file; undefined without a file, in which case defaults apply. */
    readonly file: string | undefined;
    /** Sentences for operators about variables that were ignored, if any. */
    readonly notes?: readonly string[];
    /** Jobs of the site that are disabled, because their files have faults. */
    readonly brokenJobs?: readonly { readonly name: string; readonly faults: readonly Fault[] }[];
    /** How commands in mails and on pages begin, if `nightshift` alone would not find this file. */
    readonly program?: string;
    /** Set if the file has these faults, and other settings were read in its place. Only `status` does that. */
    readonly standIn?: { readonly faults: readonly Fault[]; readonly isComplete: boolean };
  };

export interface ConfigOptions extends Pick<ResolveContext, 'env'> {
  /** The working directory, to which paths on the command line and the default locations are relative. */
  readonly cwd: string;
  /** A file that must exist. Default: NIGHTSHIFT_CONFIG, else the first default location that exists. */
  readonly path?: string | undefined;
  /** The jobs that come with Nightshift; the file may set their options. */
  readonly jobs: SchemaContext['jobs'];
  /** Loads the site's own jobs from `jobsDir`; rejects if they cannot be loaded. `configured` are the jobs that the file names. */
  readonly siteJobs?: (folder: string, configured: readonly string[]) => Promise<SchemaContext['jobs']>;
  /** Is read in place of the content of the file. */
  readonly text?: string | undefined;
  /**
   * True for the daemon, which decides which Redis is used. Commands follow the last daemon with this configuration.
   * For the daemon, a secret that cannot be read now is no `ConfigError`, but a retryable error.
   */
  readonly forDaemon?: boolean;
}

/** All errors in the configuration, formatted for operators. Nothing was started. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  readonly retryable = false;
  readonly faults: readonly Fault[];

  /** `then`: the last line, about the consequence. */
  constructor(place: string, faults: readonly Fault[], then?: string) {
    const sorted = faults.toSorted((a, b) => inOrder(a.file, b.file) || (a.line ?? 0) - (b.line ?? 0));
    super(formatFaults(place, sorted, then));
    this.faults = sorted;
  }
}

/** The only errors are secrets that cannot be read at the moment, as when a secret store starts later than the daemon. */
class SecretsUnavailable extends Error {
  override readonly name = 'SecretsUnavailable';
  readonly retryable = true;
}

/** The part of the configuration about jobs, and its file. */
export type JobSettings = z.output<ReturnType<typeof jobSettingsSchema>> & Pick<Config, 'file'>;

/** Reads and validates the configuration, including secrets. Throws `ConfigError` with all errors. */
export function readConfig(options: ConfigOptions): Promise<Config> {
  return readWith<CoreConfig & ModuleConfig>(configSchema, options, { withState: true });
}

/** As `readConfig`, but only for settings of jobs. */
export function readJobSettings(options: ConfigOptions): Promise<JobSettings> {
  return readWith(jobSettingsSchema, options, { withState: false });
}

async function readWith<Settings extends { readonly mailTemplates?: string | undefined }>(
  schemaOf: (site: SchemaContext) => z.ZodType<Settings> | Promise<z.ZodType<Settings>>,
  options: ConfigOptions,
  { withState }: { readonly withState: boolean },
): Promise<Settings & Pick<Config, 'file' | 'notes'>> {
  const { cwd, env, jobs, forDaemon = false } = options;
  const { file, place, text, damage } = await readFirst(options);
  const notUtf8 = [...damage, ...(file === undefined ? [] : environmentFileFaults(file))];
  if (options.text === undefined && notUtf8.length > 0) throw new ConfigError(place, notUtf8);
  const yaml = parseConfiguration(options.text ?? text);
  const data = yaml.data ?? {};
  const broken = yaml.data === undefined && yaml.faults.length > 0;

  const state = withState ? findState(stateDirIn(data), file, cwd) : undefined;
  const unavailable = new Set<string>();
  const context: ResolveContext = {
    env: forDaemon ? env : withDaemonRedis(env, valueIn(valueIn(data, 'redis'), 'url'), state?.connection),
    cwd: baseFolderOf(file, cwd),
    onUnavailable: (message) => unavailable.add(message),
  };
  const ownJobs = await loadSiteJobs(data, context, options.siteJobs);
  const schema = await schemaOf({
    ...context,
    jobs: { ...jobs, ...ownJobs.jobs },
    configuredJobs: namesIn(data, 'jobs'),
    windows: namesIn(data, 'windows'),
    mailboxes: namesIn(data, 'mailboxes'),
    stateDir: state?.path,
  });
  const parsed = broken
    ? undefined
    : await schema.safeParseAsync(asMeant(schema, data), { error: zodMessage });
  const found = [...(state?.faults ?? []), ...ownJobs.faults, ...issuesOf(parsed?.error)];
  const faults = [...yaml.faults, ...found.map((fault) => withLine(fault, yaml))];
  if (parsed?.data?.mailTemplates !== undefined)
    for (const fault of await faultsOfTemplates(parsed.data.mailTemplates))
      faults.push(withLine(fault, yaml));
  if (forDaemon && faults.length > 0 && faults.every(({ message }) => unavailable.has(message)))
    throw new SecretsUnavailable(formatFaults(place, faults, 'This may pass, so try again later.'));
  if (faults.length > 0 || !parsed?.success) throw new ConfigError(place, faults);

  const notes = state ? formatIgnoredVariables(env, context.env, state) : [];
  return { ...parsed.data, file, ...(notes.length > 0 && { notes }) };
}

/** The text of the configuration file, empty without a file. Throws `ConfigError` if it cannot be read. */
export async function readFirst({ path, env, cwd }: Pick<ConfigOptions, 'path' | 'env' | 'cwd'>): Promise<{
  readonly file: string | undefined;
  /** Name of the file in messages. */
  readonly place: string;
  readonly text: string;
  /** A fault if some bytes are not UTF-8. The rest of the text still serves commands such as `freeze`. */
  readonly damage: readonly Fault[];
}> {
  const file = findConfigFile(path, { env, cwd });
  if (file === undefined) {
    missingConfig.publish(undefined);
    return { file, place: 'configuration', text: '', damage: [] };
  }
  const place = placeOf(file, cwd);
  try {
    const bytes = await readFile(file);
    const damage = isUtf8(bytes) ? [] : [{ path: [], message: `the file ${NOT_UTF8}` }];
    return { file, place, text: decodeDespiteDamage(bytes), damage };
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EACCES') throw new WrongUser(file);
    throw new ConfigError(place, [{ path: [], message: `the file ${readingFault(error)}` }]);
  }
}

/** The configured state directory or the default. The schema reports a value that is not a text. */
export function stateDirIn(data: unknown): string {
  const given = valueIn(data, 'stateDir');
  return typeof given === 'string' && given !== '' ? given : STATE_DIR;
}

/** All secrets in the configuration, which logs must not show. */
export function secretsIn(value: unknown): Secret[] {
  if (value instanceof Secret) return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(secretsIn) : [];
}

/** Loads the site's own jobs first, because the rest of the configuration sets their options. */
async function loadSiteJobs(
  data: unknown,
  context: ResolveContext,
  siteJobs: ConfigOptions['siteJobs'],
): Promise<{ jobs: SchemaContext['jobs']; faults: Fault[] }> {
  const folder = valueIn(data, 'jobsDir');
  if (typeof folder !== 'string' || folder === '' || siteJobs === undefined) return { jobs: {}, faults: [] };
  try {
    return { jobs: await siteJobs(locate(folder, context), listNamedJobs(data)), faults: [] };
  } catch (error) {
    if (error instanceof JobFilesError) return { jobs: error.jobs, faults: [...error.faults] };
    return { jobs: {}, faults: [{ path: ['jobsDir'], message: messageOf(error) }] };
  }
}

/** Errors in the site's own mail templates. */
async function faultsOfTemplates(folder: string): Promise<Fault[]> {
  const { readTemplates, templateFaults } = await import('../mail/mail-templates.ts');
  try {
    const faults = templateFaults(await readTemplates(folder));
    return faults.map((fault) => ({ path: [], ...fault, file: join(folder, fault.file) }));
  } catch (error) {
    const unread = error instanceof Error && 'code' in error;
    const message = unread ? `the folder ${readingFault(error)}` : messageOf(error);
    return [{ path: ['mailTemplates'], message }];
  }
}

/**
 * All names under a key, even if their values are invalid, so that references to them can be checked at the same
 * time.
 */
function namesIn(data: unknown, key: 'jobs' | 'windows' | 'mailboxes'): string[] {
  const named = valueIn(data, key);
  return typeof named === 'object' && named !== null ? Object.keys(named) : [];
}

export function valueIn(data: unknown, key: string): unknown {
  return typeof data === 'object' && data !== null ? (data as Record<string, unknown>)[key] : undefined;
}

function withLine(fault: Fault, yaml: YamlFile): Fault {
  if (fault.file !== undefined) return fault;
  const line = yaml.lineOf(fault.path);
  return line === undefined ? fault : { ...yaml.asWritten(fault), line };
}

function placeOf(file: string, cwd: string): string {
  const inside = relative(cwd, file);
  return inside.startsWith('..') ? file : inside;
}

/** Errors without a file of their own come first. */
function inOrder(a = '', b = ''): number {
  return compareText(a, b);
}

function formatFaults(place: string, faults: readonly Fault[], then?: string): string {
  const own = faults
    .filter(({ file }) => file === undefined)
    .map(({ path, message, line }) => ({
      path,
      message,
      file: place,
      ...(line === undefined ? {} : { line }),
    }));
  const ownJobs = faults.filter(({ file }) => file !== undefined);
  const count = faults.length === 1 ? '1 error' : `${faults.length} errors`;
  const end = then ?? `${count}; nothing was started.`;
  return [...formatFileFaults([...own, ...ownJobs]), end].join('\n');
}

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** Further files from which a module has read its settings. */
    readonly settingsFiles: (config: Config) => (string | undefined)[];
    /** A check beyond the schema, for `check-config` and a reload. Returns warnings, and throws `ConfigError` for faults. */
    readonly checkConfig: (config: Config) => Promise<string[]> | string[];
  }
}
