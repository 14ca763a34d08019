/**
 * The running daemon: an installation with its HTTP server.
 *
 * A reload opens a complete second installation, and only then lets the first hand its runs over, as it would to any
 * other daemon. So new settings apply completely or not at all, and no part has to change its settings in place.
 */

import { realpathSync } from 'node:fs';
import { messageOf } from '../../common/errors.ts';
import { once } from '../../common/once.ts';
import { describeEndangered } from '../actions/endangered.ts';
import { keepLastConfiguration, readLastConfiguration } from '../config/last-configuration.ts';
import { type Config, ConfigError, readFirst } from '../config/read-config.ts';
import {
  environmentVersionOf,
  findChangedSettingsFiles,
  type SettingsSnapshot,
  takeSettingsSnapshot,
} from '../config/settings-files.ts';
import { unmonitored } from '../config/warnings.ts';
import { forgetSiteModules } from '../engine/site-modules.ts';
import { type OpenServer, openServer, type ServerOptions } from '../http/server.ts';
import { reportBrokenJobs } from '../installation/broken-jobs.ts';
import { checkByModules } from '../installation/check-by-modules.ts';
import { type DaemonStatus, removeStatus, writeStatus } from '../installation/daemon-status.ts';
import { type Installation, type OpenOptions, openInstallation } from '../installation/installation.ts';
import { auditTokens } from './audit-tokens.ts';
import { releaseMemory } from './release-memory.ts';

const COMPARE_EVERY_MS = 10_000;
const PUBLISH_EVERY_MS = 1000;

type DaemonOptions = OpenOptions & Pick<ServerOptions, 'demoToken'>;

/** An installation, with the state of the files that it was read from. Its `close` may be called repeatedly. */
interface Generation extends Installation, Pick<ServerOptions, 'demoToken'> {
  readonly settings: SettingsSnapshot;
  /** The content of the configuration file. */
  readonly text: string;
  readonly environment: string | undefined;
  /** As connected: a secret in a file may have changed since. */
  readonly redisUrl: string | undefined;
}

export class Daemon {
  readonly #options: DaemonOptions;
  /** Earlier generations that are still finishing a step. */
  readonly #retiring = new Set<Generation>();
  #current: Generation;
  #server: OpenServer | undefined;
  #comparing: NodeJS.Timeout | undefined;
  #publishing: NodeJS.Timeout | undefined;
  #lastReload: DaemonStatus['reload'];
  /** As JSON. Undefined while the status file could not be written. */
  #publishedFaults: string | undefined = '';
  #reportedChanges = '';
  #isClosed = false;

  private constructor(options: DaemonOptions, first: Generation) {
    // A reload must not fall back to another file, or to the defaults, if this one is deleted.
    this.#options = { ...options, path: first.config.file };
    this.#current = first;
  }

  /** Throws like `openInstallation`. */
  static async open(options: DaemonOptions): Promise<Daemon> {
    return new Daemon(options, await openGeneration(options));
  }

  get installation(): Installation {
    return this.#current;
  }

  /** Resolves with the URL of the console. A migration comes first, which `close` interrupts. */
  async start(): Promise<string> {
    const { engine, log } = this.#current;
    this.#logSettings('nightshift is starting');
    this.#server = await openServer(this.#current);
    const { url } = this.#server;
    const before = await readLastConfiguration(this.#current.config.stateDir);
    await this.#keepConfiguration();
    this.#publish();
    // A daemon whose migration has failed stays up, so that it raises the alarm and tries again.
    await this.#current
      .migrate()
      .catch((error: unknown) => log.error('could not migrate the data', { why: messageOf(error) }));
    if (this.#isClosed) return url;
    releaseMemory();
    await engine.start();
    if (engine.doubt === undefined) await reportBrokenJobs(engine);
    if (before !== undefined) await this.#auditTokens(before);
    this.#comparing = setInterval(() => void this.#reportChanges(), COMPARE_EVERY_MS);
    this.#publishing = setInterval(() => {
      if (JSON.stringify(this.#current.ownFaults()) !== this.#publishedFaults) this.#publish();
    }, PUBLISH_EVERY_MS);
    log.info('web console and HTTP API are listening', { url });
    if (engine.doubt === undefined) log.info('nightshift is ready');
    else if (engine.loss === undefined)
      log.info('nightshift starts no jobs until the data has been migrated');
    else log.info('nightshift starts no jobs until an operator runs: nightshift accept-redis');
    return url;
  }

  /** Applies the files as they are now, or logs why not. One call at a time. Rejects only if the daemon cannot go on. */
  async reload(): Promise<void> {
    if (this.#isClosed) return;
    const beganAt = Date.now();
    const old = this.#current;
    let next: Generation | undefined;
    try {
      forgetSiteModules();
      next = await openGeneration({
        ...this.#options,
        isReload: true,
        check: async (config) => {
          await this.#options.check?.(config);
          await checkReloadable(config, old);
        },
      });
      this.#server = await openServer({ ...next, beforeListen: () => this.#closeServer() });
    } catch (cause) {
      await next?.close();
      if (this.#isClosed) return;
      this.#server ??= await openServer(old);
      const error = messageOf(cause);
      old.log.error('reload refused: the daemon keeps running with its old settings', { why: error });
      this.#publish({ beganAt, error });
      return;
    }
    this.#current = next;
    if (this.#isClosed) return this.close();
    void this.#retire(old);
    await next.engine.start();
    this.#reportedChanges = '';
    this.#logSettings('settings reloaded', { url: this.#server.url });
    await this.#keepConfiguration();
    await this.#auditTokens(old.text);
    const { engine, config } = next;
    const site = { engine, config, now: engine.clock.now(), zone: config.timezone };
    const warning = engine.isUnmigrated ? undefined : await describeEndangered({ kind: 'reload' }, site);
    this.#publish({ beganAt, warning });
  }

  /** Hands over all runs. Does not wait for a reload, which may itself be waiting for Redis. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#comparing);
    clearInterval(this.#publishing);
    await this.#closeServer();
    await Promise.all([this.#current, ...this.#retiring].map((generation) => generation.close()));
    removeStatus(this.#current.config.stateDir);
  }

  async #closeServer(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    await server?.close();
  }

  async #retire(old: Generation): Promise<void> {
    this.#retiring.add(old);
    try {
      await old.engine.retire();
      await old.close();
      this.#retiring.delete(old);
    } catch (error) {
      old.log.warn('could not close the connections of the old settings', { why: messageOf(error) });
    }
  }

  #logSettings(message: string, more: object = {}): void {
    const { engine, config, log } = this.#current;
    for (const note of [...(config.notes ?? []), ...unmonitored(config)]) log.warn(note);
    log.info(message, {
      redis: engine.redisName,
      stateDir: config.stateDir,
      config: config.file ?? 'none: using defaults',
      dryRun: config.dryRun,
      armed: Object.entries(config.jobs)
        .filter(([, { armed }]) => armed !== false)
        .map(([name]) => name),
      ...more,
    });
  }

  async #keepConfiguration(): Promise<void> {
    const { config, text, log } = this.#current;
    await keepLastConfiguration(config.stateDir, text).catch((error: unknown) =>
      log.warn('could not keep a copy of the configuration for `nightshift status`', {
        why: messageOf(error),
      }),
    );
  }

  async #auditTokens(before: string): Promise<void> {
    const { engine, text, log } = this.#current;
    await auditTokens(engine.control, before, text).catch((error: unknown) =>
      log.warn('could not record the changed tokens in the audit log', { why: messageOf(error) }),
    );
  }

  #publish(reload = this.#lastReload): void {
    const { config, settings, log, engine } = this.#current;
    const faults = this.#current.ownFaults();
    this.#lastReload = reload;
    try {
      writeStatus(config.stateDir, { settings, node: engine.node, faults, ...(reload && { reload }) });
      this.#publishedFaults = JSON.stringify(faults);
    } catch (error) {
      if (this.#publishedFaults !== undefined)
        log.warn('could not write the status of this daemon for commands', { why: messageOf(error) });
      this.#publishedFaults = undefined;
    }
  }

  async #reportChanges(): Promise<void> {
    const { settings, log } = this.#current;
    const changed = await findChangedSettingsFiles(settings);
    if (settings !== this.#current.settings || changed.join() === this.#reportedChanges) return;
    this.#reportedChanges = changed.join();
    if (changed.length > 0) log.warn('running with old settings', { changed, next: 'nightshift reload' });
  }
}

async function openGeneration(options: DaemonOptions): Promise<Generation> {
  const readAt = Date.now();
  const { text } = await readFirst({ path: options.path, env: process.env, cwd: process.cwd() });
  const installation = await openInstallation({ ...options, isDaemon: true });
  const { config } = installation;
  return {
    ...installation,
    close: once(() => installation.close()),
    demoToken: options.demoToken,
    text,
    settings: await takeSettingsSnapshot(config, readAt),
    environment: await environmentVersionOf(config.file),
    redisUrl: config.redis.url?.reveal(),
  };
}

/** Throws `ConfigError` for changes that need a restart, for job files that have broken since, and for the faults that modules find. */
async function checkReloadable(config: Config, old: Generation): Promise<void> {
  const changes = {
    stateDir: ![old.config.stateDir, realpathSync(old.config.stateDir)].includes(config.stateDir),
    'redis.url': config.redis.url?.reveal() !== old.redisUrl,
    'the file `environment`': (await environmentVersionOf(config.file)) !== old.environment,
  };
  const faults = Object.entries(changes)
    .filter(([, hasChanged]) => hasChanged)
    .map(([what]) => ({ path: [], message: `${what} has changed` }));
  if (faults.length > 0)
    throw new ConfigError(
      config.file ?? 'configuration',
      faults,
      'Applying this change needs a restart of the daemon.',
    );
  const known = new Set(old.config.brokenJobs?.map(({ name }) => name));
  const inJobs = config.brokenJobs?.flatMap((job) => (known.has(job.name) ? [] : job.faults)) ?? [];
  if (inJobs.length > 0) throw new ConfigError(config.file ?? 'configuration', inJobs);
  await checkByModules(config);
}
