/** Implements `nightshift hosts`: lists targets as a run would select them, logs in to them, and records host keys. */
import { appendFile, mkdir, readFile, realpath, rename, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf } from '../../common/errors.ts';
import { layerOptions } from '../../common/option-layers.ts';
import { UserError } from '../../common/user-error.ts';
import { formatPath, issuesOf, unknownNameMessage, zodMessage } from '../../common/validation-messages.ts';
import type { Config } from '../config/read-config.ts';
import type { Clients } from '../context.ts';
import type { Job, Json } from '../engine/job.ts';
import { readSiteFolder } from '../installation/jobs.ts';
import { optionsSchema } from '../yaml-jobs/options.ts';
import { optionValues } from '../yaml-jobs/run-values.ts';
import { listTargetCandidates } from '../yaml-jobs/targets/target-sources.ts';
import {
  filterCandidates,
  formatWhere,
  nounOf,
  type TargetCandidate,
  type Targets,
  targetsSchema,
} from '../yaml-jobs/targets/targets.ts';
import { namesUnder, type Values } from '../yaml-jobs/template.ts';
import { restoreDefinition } from '../yaml-jobs/yaml-job.ts';
import { listedAs, type NewHostKey, withoutKeysOf } from './ssh/known-hosts.ts';
import { isPortLeftToOpenSsh } from './ssh/openssh-options.ts';
import { SshError } from './ssh/ssh-connection.ts';
import { routeTo } from './ssh/ssh-route.ts';

export interface HostQuery {
  readonly job: string | undefined;
  readonly optionsFor: (schema: Job['options']) => Readonly<Record<string, Json>>;
  readonly from: string | undefined;
  /** Keys of `targets.where`. With a job, they narrow its targets. */
  readonly where: object;
  /** Those that match no target count as plain SSH hosts, as they do in the `on` of a step. */
  readonly plainNames?: readonly string[];
}

export interface HostStatus {
  readonly name: string;
  /** `user@address:port`; null without SSH settings. */
  readonly login: string | null;
  /** Its groups, aggregates or project. */
  readonly groups: readonly string[];
  readonly tags: readonly string[];
  readonly connection: 'ok' | 'new key' | 'failed' | 'skipped' | 'not tested';
  readonly why?: string;
  /** See `HostAccess`. */
  readonly caveat?: string;
  readonly newKey?: NewHostKey;
  /** The key that it has presented instead of the listed one. */
  readonly changedKey?: NewHostKey;
}

export interface FoundHosts {
  readonly noun: string;
  /** Completes "No host is …". */
  readonly where: string;
  readonly candidates: readonly TargetCandidate[];
}

const LOGIN_MS = 30_000;
/** Anything else is a pattern. */
const HOST_NAME = /^\w[\w.-]*$/;

export async function findHosts(config: Config, clients: Clients, query: HostQuery): Promise<FoundHosts> {
  const job = query.job === undefined ? undefined : await targetsOfJob(config, query.job, query);
  const from = job?.targets.from ?? query.from ?? (clients.inventory ? 'hosts' : 'hypervisors');
  const { data: asked, error } = targetsSchema(from).safeParse(
    { from, where: query.where },
    { error: zodMessage },
  );
  if (asked === undefined) throw new UserError(`Invalid filter for ${from}: ${formatIssues(error)}`);
  const { targets, values } = job ?? { targets: asked, values: new Map() };
  const known = await listTargetCandidates(clients, targets, values);
  const isUnknown = (name: string): boolean =>
    filterCandidates(known, targetsSchema(from).parse({ from, where: { name } }), values).length === 0;
  const unlisted = [...new Set(query.plainNames)].filter((name) => HOST_NAME.test(name) && isUnknown(name));
  return {
    noun: nounOf(targets),
    where: [...new Set([targets, asked])].map((one) => formatWhere(one, values)).join(', '),
    candidates: [
      ...filterCandidates(filterCandidates(known, targets, values), asked, values),
      ...unlisted.map((name) => ({ target: { name, zone: '' }, facts: {} })),
    ],
  };
}

async function targetsOfJob(
  { jobsDir, jobs }: Config,
  name: string,
  { optionsFor }: HostQuery,
): Promise<{ targets: Targets; values: Values }> {
  if (!Object.hasOwn(jobs, name)) throw new UserError(unknownNameMessage('job', name, Object.keys(jobs)));
  const source = jobsDir === undefined ? undefined : (await readSiteFolder(jobsDir)).jobs.get(name)?.source;
  const { targets, options = {} } = source === undefined ? {} : restoreDefinition(source);
  if (targets === undefined) throw new UserError(`${name} is not a YAML job with \`targets\`.`);
  const used = namesUnder('options', targets);
  const relaxed = Object.entries(options).map(
    ([key, option]) => [key, used.includes(key) ? option : { ...option, required: false }] as const,
  );
  const schema = optionsSchema(Object.fromEntries(relaxed), { mustChoose: false });
  const { data, error } = schema.safeParse(layerOptions(schema, jobs[name]?.options, optionsFor(schema)), {
    error: zodMessage,
  });
  if (data === undefined) throw new UserError(`Invalid options for ${name}: ${formatIssues(error)}`);
  return { targets, values: optionValues(data) };
}

function formatIssues(error: Parameters<typeof issuesOf>[0]): string {
  return issuesOf(error)
    .map(({ path, message }) => `${formatPath(path)}: ${message}`)
    .join('; ');
}

/** Logs in only if `clients` is given. Never rejects. */
export async function hostStatusOf(
  { target, facts, unusable }: TargetCandidate,
  { ssh }: Config,
  clients?: Clients,
): Promise<HostStatus> {
  const { name, access } = target;
  const groups =
    facts.group?.filter((group) => group !== 'all') ?? facts.aggregate ?? facts.project?.slice(0, 1) ?? [];
  let status: HostStatus = {
    name,
    login: null,
    groups,
    tags: facts.tag ?? [],
    connection: 'not tested',
    caveat: access?.caveat,
  };
  if (unusable !== undefined) return { ...status, connection: 'skipped', why: unusable };
  try {
    if (ssh !== undefined) {
      const { user, host, port } = routeTo(name, ssh, access).to;
      const withPort = isPortLeftToOpenSsh(ssh, port) ? '' : `:${port}`;
      status = { ...status, login: `${user}@${host.includes(':') ? `[${host}]` : host}${withPort}` };
    }
    if (clients === undefined) return status;
    const { exit, stdout, stderr } = await clients.host(name, access).run(['true'], { timeoutMs: LOGIN_MS });
    if (exit === 0) return { ...status, connection: 'ok' };
    return {
      ...status,
      connection: 'failed',
      why: `the host accepts the login but does not run commands: ${(stderr || stdout).trim()}`,
    };
  } catch (error) {
    if (error instanceof SshError && error.newKey)
      return { ...status, connection: 'new key', newKey: error.newKey };
    const changedKey = error instanceof SshError ? error.changedKey : undefined;
    return { ...status, connection: 'failed', why: messageOf(error), ...(changedKey && { changedKey }) };
  }
}

/** Removes the old keys of the host from all files, and lists its new one in the first. */
export async function replaceHostKey(files: readonly string[], key: NewHostKey, by: string): Promise<void> {
  for (const file of files) {
    const before = await readFile(file, 'utf8').catch(() => '');
    const after = withoutKeysOf(before, listedAs(key));
    if (after === before) continue;
    try {
      // A daemon may be reading the file.
      const path = await realpath(file);
      await writeFile(`${path}.new`, after, { mode: (await stat(path)).mode });
      await rename(`${path}.new`, path);
    } catch (error) {
      throw new UserError(`Cannot remove the old key of ${key.host} from ${file} (${messageOf(error)}).`);
    }
  }
  await trustHostKeys(files[0]!, [key], by);
}

/** Appends the keys to a known_hosts file, with who confirmed them. */
export async function trustHostKeys(file: string, keys: readonly NewHostKey[], by: string): Promise<void> {
  const lines = keys.map(({ line }) => `${line} confirmed by ${by} ${new Date().toISOString()}\n`);
  try {
    await mkdir(dirname(file), { recursive: true, mode: 0o700 });
    const before = await readFile(file, { encoding: 'utf8', flag: 'a+' });
    const separator = before === '' || before.endsWith('\n') ? '' : '\n';
    await appendFile(file, separator + lines.join(''));
  } catch (error) {
    throw new UserError(
      `Cannot write to ${file} (${messageOf(error)}). Add ${keys.length === 1 ? 'this line' : 'these lines'} to the file yourself: ${keys.map(({ line }) => line).join('\n')}`,
    );
  }
}
