/**
 * Settings of commands that need only Redis. They can be read from a configuration that has errors elsewhere,
 * but are never guessed: if it is not certain which Redis is meant, reading fails.
 */

import type { z } from 'zod';
import { asMeant } from '../../common/as-meant.ts';
import { isDamaged } from '../../common/text/decode-text.ts';
import { didYouMean } from '../../common/text/did-you-mean.ts';
import { type Fault, formatPath, issuesOf, zodMessage } from '../../common/validation-messages.ts';
import type { Json } from '../engine/job.ts';
import { baseFolderOf } from './places.ts';
import { ConfigError, readFirst, stateDirIn, valueIn } from './read-config.ts';
import { configSchema, connectionSchema, TimezoneSchema } from './schema.ts';
import type { SchemaContext } from './schema-context.ts';
import { configuredOptionsSchema } from './schemas/jobs.ts';
import { locate, type ResolveContext } from './secret.ts';
import { readSections } from './sections.ts';
import { findState, formatIgnoredVariables, withDaemonRedis } from './state.ts';
import { parseConfiguration } from './yaml.ts';

export interface ControlSettings {
  readonly file: string | undefined;
  readonly stateDir: string;
  /** Default: the private Redis in the state directory. */
  readonly redisUrl: string | undefined;
  /** The file with the certificate authority of that Redis. */
  readonly redisCa: string | undefined;
  readonly timezone: string;
  readonly jobsDir: string | undefined;
  /** The address of the web console, for links. */
  readonly publicUrl: string | undefined;
  /** The raw configuration. Undefined if the file has a syntax error. */
  readonly data: unknown;
  /** Notes for the operator about variables that were ignored. */
  readonly notes: readonly string[];
}

const REDIS_LOCATION_KEYS = ['redis', 'stateDir'] as const;

/**
 * Throws `ConfigError` if it is not certain which Redis is meant, and `WrongUser` if this user may not read
 * it.
 */
export async function readControlSettings(options: {
  readonly path?: string | undefined;
  readonly env: ResolveContext['env'];
  readonly cwd: string;
}): Promise<ControlSettings> {
  const { file, place, text, damage } = await readFirst(options);
  const yaml = parseConfiguration(text);
  const hasValidSyntax = yaml.faults.length === 0 && damage.length === 0;
  const data = hasValidSyntax ? (yaml.data ?? {}) : readPartially(text);
  const cannotLocateRedis = (faults: readonly Fault[]) => new ConfigError(place, faults, WHAT_TO_DO);
  if (data === undefined) throw cannotLocateRedis([...damage, ...yaml.faults]);

  const site = { env: options.env, cwd: baseFolderOf(file, options.cwd), jobs: {}, windows: [] };
  const typos = await typosIn(data, site);
  const state = findState(stateDirIn(data), file, options.cwd);
  // A daemon records its Redis in the state directory.
  const { connection: daemonConnection } = state;
  const env = withDaemonRedis(options.env, valueIn(valueIn(data, 'redis'), 'url'), daemonConnection);
  const configured = await parse(connectionSchema({ ...site, env, stateDir: state.path }), data);
  const faults = [...typos, ...state.faults, ...configured.faults].map((fault) => ({
    ...fault,
    line: yaml.lineOf(fault.path) ?? 1,
  }));
  const canUseDaemonRedis = daemonConnection !== undefined && faults.every(({ path }) => path[0] === 'redis');
  if (faults.length > 0 && !canUseDaemonRedis) throw cannotLocateRedis(faults);

  const redisCa = valueIn(valueIn(data, 'redis'), 'ca');
  const jobsDir = valueIn(data, 'jobsDir');
  const publicUrl = valueIn(valueIn(data, 'http'), 'publicUrl');
  return {
    file,
    data: hasValidSyntax ? data : undefined,
    stateDir: state.path,
    redisUrl:
      configured.value === undefined
        ? (daemonConnection?.redis ?? undefined)
        : configured.value.redis.url?.reveal(),
    redisCa: typeof redisCa === 'string' ? locate(redisCa, site) : undefined,
    timezone: (await parse(TimezoneSchema, data)).value?.timezone ?? 'UTC',
    jobsDir: typeof jobsDir === 'string' ? locate(jobsDir, site) : undefined,
    publicUrl: typeof publicUrl === 'string' ? publicUrl.replace(/\/$/, '') : undefined,
    notes: formatIgnoredVariables(options.env, env, state),
  };
}

/** What is certain in a file with a syntax error or damaged text: the location of Redis, and the time zone if possible. */
function readPartially(text: string): Record<string, unknown> | undefined {
  const needed = readSections(text, REDIS_LOCATION_KEYS);
  if (needed === undefined || isDamaged(JSON.stringify(needed))) return undefined;
  return { ...needed, timezone: readSections(text, ['timezone'])?.timezone };
}

/** The options that the configuration sets for a job; undefined if they cannot be read. */
export function optionsIn(
  { data }: Pick<ControlSettings, 'data'>,
  job: string,
  schema: z.ZodType,
): Readonly<Record<string, Json>> | undefined {
  const jobs = valueIn(data, 'jobs');
  return jobs === null
    ? undefined
    : configuredOptionsSchema(schema).safeParse(valueIn(valueIn(jobs, job), 'options') ?? {}).data;
}

const WHAT_TO_DO =
  'Nightshift cannot tell which Redis to use, so nothing was done. Correct the file, or pass a file that contains only `redis` and `stateDir`: nightshift -c FILE …';

async function parse<Output>(
  schema: z.ZodType<Output>,
  data: unknown,
): Promise<{ readonly value: Output | undefined; readonly faults: readonly Fault[] }> {
  const { data: value, error } = await schema.safeParseAsync(asMeant(schema, data), { error: zodMessage });
  return { value, faults: issuesOf(error) };
}

/** Unknown keys that may be typos of keys that locate Redis. */
async function typosIn(data: unknown, site: SchemaContext): Promise<Fault[]> {
  const keys = Object.keys(typeof data === 'object' && data !== null ? data : {});
  const suspects = keys.filter((key) => {
    const similarKey = didYouMean(key, REDIS_LOCATION_KEYS);
    return similarKey !== undefined && similarKey !== key;
  });
  // The whole schema is slow to load, so it is loaded only if a key resembles one of these.
  if (suspects.length === 0) return [];
  const known = Object.keys((await configSchema(site)).shape);
  return suspects.flatMap((key) => {
    const meant = known.includes(key) ? undefined : didYouMean(key, known);
    return REDIS_LOCATION_KEYS.some((needed) => needed === meant)
      ? [{ path: [key], message: `unknown key, did you mean \`${formatPath([meant!])}\`?` }]
      : [];
  });
}
