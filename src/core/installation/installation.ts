/** Creates an installation: the engine with configuration, clients and jobs. */

import { mkdirSync } from 'node:fs';
import { mayAct } from '../../common/dry-run.ts';
import { messageOf } from '../../common/errors.ts';
import { withProgram } from '../../common/suggested-commands.ts';
import { escapeHtml } from '../../common/text/escape-html.ts';
import { HOUR_MS } from '../../common/time/duration.ts';
import { listAskingRuns, listSubjectOptions, loadNoteRecorder } from '../actions/run-names.ts';
import { bindToArming } from '../arming/bind-to-arming.ts';
import { assertMayBegin, whyDisarmed } from '../arming/disarming.ts';
import { engineMessages } from '../channels/notification-routing.ts';
import { listSchedules } from '../config/job-schedules.ts';
import type { StandIn } from '../config/last-configuration.ts';
import { type Config, secretsIn } from '../config/read-config.ts';
import { writeConnection } from '../config/state.ts';
import type { Clients } from '../context.ts';
import type { CronJob } from '../engine/cron.ts';
import { Engine, type EngineOptions } from '../engine/engine.ts';
import type { Deliver, OutgoingMail } from '../engine/outbox.ts';
import type { Registry } from '../engine/registry.ts';
import type { Fault } from '../health/trouble.ts';
import { REFUSALS } from '../mail/refusals.ts';
import { contributions } from '../module-api/contributions.ts';
import { orphanTask } from '../orphans/find-orphans.ts';
import { withStandIns } from './broken-jobs.ts';
import { readConfigWithJobs } from './check-config.ts';
import { mailHostOf, mailPaceOf, type OpenedClients, openClients } from './clients.ts';
import { declaredJobs } from './declared-jobs.ts';
import { heartbeatTasks } from './heartbeat.ts';
import { ownJobs } from './jobs.ts';
import { createLog, type DaemonLog, type LogOptions } from './log.ts';
import { loadMigrationSteps } from './migration-steps.ts';
import { redactor, textRedactor } from './redact.ts';
import { reachRedis } from './redis-connection.ts';
import { successfulRunsByJob } from './run-storage.ts';
import { jobSchedule } from './scheduled-starts.ts';
import { prepareStateDirectory } from './state-directory.ts';

/** An older backup can be restored while the daemon is running, and a migration that has failed is tried again. */
const MIGRATE_EVERY_MS = 10_000;

export interface Installation {
  readonly config: Config;
  readonly engine: Engine<Clients>;
  readonly log: DaemonLog;
  /** Clients for looking at the outside world without a run. */
  clientsOf(job: string): Clients;
  /** The faults that only this daemon can see, as of its latest look. */
  ownFaults(): readonly Fault[];
  /** Migrates the data if an earlier release has written it. Only a daemon does this. */
  migrate(): Promise<void>;
  /** Hands over active runs and closes all connections. */
  close(): Promise<void>;
}

export interface OpenOptions {
  /** A configuration file that must exist. Default: the usual locations. */
  readonly path?: string | undefined;
  /** Destination of the log. Default: standard error, as JSON. */
  readonly logTo?: LogOptions['destination'];
  /** True for the service: commands then use its Redis. */
  readonly isDaemon?: boolean;
  /** Also opens data that has not been migrated, as a daemon does. Otherwise that throws `OlderFormat`. */
  readonly anyFormat?: boolean;
  /** The daemon is already running, and keeps running if this fails. */
  readonly isReload?: boolean;
  /** See `Config.program`. */
  readonly program?: string;
  /** A further check of the configuration, before anything is opened. Throws to refuse it. */
  readonly check?: (config: Config) => Promise<void>;
  /** Settings to use in place of a file that has `faults`. */
  readonly standIn?: StandIn & Pick<NonNullable<Config['standIn']>, 'faults'>;
  /** Default: those that come with Nightshift. */
  readonly builtInJobs?: Registry<Clients> | undefined;
  /** A command does not load the daemon's watches, and loads the steps of a built-in job only to execute it. */
  readonly isCommand?: boolean;
  /** Default: the real clock and the configured connections. */
  readonly surroundings?: Partial<Surroundings>;
}

/** What a simulation replaces, so that it can play the whole installation in its own time and cloud. */
export interface Surroundings {
  adaptClients(clients: OpenedClients): OpenedClients;
  openEngine(options: EngineOptions<Clients>): Promise<Engine<Clients>>;
}

const REAL_SURROUNDINGS: Surroundings = {
  adaptClients: (clients) => clients,
  openEngine: (options) => Engine.open(options),
};

/**
 * Opens the installation for the command line or the daemon. Throws `ConfigError` or `RedisAway`; then nothing was
 * started.
 */
export async function openInstallation({
  path,
  logTo,
  isDaemon = false,
  anyFormat = isDaemon,
  isReload = false,
  program,
  check,
  standIn,
  builtInJobs,
  isCommand = false,
  surroundings: replaced,
}: OpenOptions = {}): Promise<Installation> {
  const surroundings = { ...REAL_SURROUNDINGS, ...replaced };
  const read = await readConfigWithJobs(path, {
    forDaemon: isDaemon,
    allowBrokenJobs: true,
    text: standIn?.text,
    builtInJobs,
  });
  const config: Config = {
    ...read.config,
    ...(standIn && { standIn }),
    ...(program && { program }),
  };
  await check?.(config);
  prepareStateDirectory(config);
  const secrets = secretsIn(config);
  const log = createLog({ secrets, ...(logTo === undefined ? {} : { destination: logTo }) });
  const jobs = withStandIns(
    new Map([...(builtInJobs ?? (await (isCommand ? declaredJobs() : ownJobs()))), ...read.jobsOfSite]),
    config.brokenJobs ?? [],
  );
  const clients = surroundings.adaptClients(
    await openClients(config, secrets, { control: () => engine.control }),
  );
  const { stateDir } = config;
  const deliver = siteDelivery(clients.deliver, program, textRedactor(secrets));
  const watching = isCommand ? undefined : await import('../health/health-watch.ts');
  const health =
    watching &&
    new watching.HealthWatch({
      config,
      engine: () => engine,
      expiries: () => background.flatMap((work) => work.expiries?.() ?? []),
      mailHost: mailHostOf(config),
      deliver,
      log,
    });
  const place = { url: config.redis.url?.reveal(), ca: config.redis.ca, stateDir };
  const redis = await reachRedis(place, log).catch(async (error: unknown) => {
    if (isDaemon && !isReload) await health?.noteFailedStart(messageOf(error));
    clients.close();
    throw error;
  });
  if (isDaemon) publishConnection(config, log);
  if (isDaemon && redis.warning !== undefined) log.warn(redis.warning);
  if (isDaemon && config.jobsDir !== undefined) {
    const { warnOfChildGrants } = await import('./child-grants.ts');
    for (const warning of warnOfChildGrants(jobs, config)) log.warn(warning);
  }
  const redact = redactor(secrets);
  const daemon = { unhealthyReason: async () => health?.unhealthyReason(), node: () => engine.node };
  const clientsOf = (job: string): Clients => clients.forRun({ job, acting: false });
  const outsideRuns = { config, log, clientsOf, engine: () => engine };
  const background = (isCommand ? [] : await contributions('background')).map((start) => start(outsideRuns));
  const migrate = (): Promise<void> => engine.migration.run(() => loadMigrationSteps(config));
  const engine: Engine<Clients> = await surroundings.openEngine({
    redis,
    stateDir,
    jobs,
    anyFormat,
    isCommand,
    clientsFor: async (run) => {
      if (run.acting && run.start !== undefined) await assertMayBegin({ config, jobs }, run.start);
      await clients.jobSecrets.preload(run.job);
      return clients.forRun(run);
    },
    bindContext: bindToArming,
    whyDisarmed: (run) => whyDisarmed({ config, jobs }, run),
    deliver,
    mailPace: mailPaceOf(config),
    refusals: REFUSALS,
    revive: async (source) => (await import('../yaml-jobs/yaml-job.ts')).restoreYamlJob(source),
    log,
    mailHost: mailHostOf(config),
    ...engineMessages(config, redact),
    longWaitMs: longWaitsOf(config),
    schedules: schedulesOf(config, jobs),
    recordNotes: await loadNoteRecorder(() => engine),
    subjectOptions: await listSubjectOptions(),
    redact,
    concurrency: config.engine.concurrency,
    timings: config.engine,
    keep: { ...config.keep, successfulRunsByJob: successfulRunsByJob(config) },
    listAskingRuns: () => listAskingRuns(engine),
    periodicTasks: [
      { what: 'migrate the data', everyMs: MIGRATE_EVERY_MS, work: migrate },
      orphanTask(() => engine, stateDir),
      ...heartbeatTasks(config, daemon, log),
      ...background.flatMap(({ periodicTasks }) => periodicTasks),
      ...(health?.tasks ?? []),
    ],
  });
  return {
    config,
    engine,
    log,
    clientsOf,
    ownFaults: () => health?.ownFaults ?? [],
    migrate,
    async close() {
      await Promise.all([health, ...background].map(async (work) => work?.end()));
      await engine.close();
      clients.close();
    },
  };
}

/** Records this daemon's Redis, so that commands find it from any directory and shell. */
function publishConnection({ file, redis, stateDir }: Config, log: DaemonLog): void {
  try {
    mkdirSync(stateDir, { recursive: true, mode: 0o700 });
    writeConnection(stateDir, { file, redis: redis.url?.reveal() });
  } catch (error) {
    log.warn('could not record which Redis this daemon uses, so commands may not find it', {
      stateDir,
      why: messageOf(error),
    });
  }
}

/** Scheduled jobs. A schedule counts as the `--go` of a run. */
function schedulesOf(config: Config, registry: Registry<Clients>): CronJob[] {
  const { jobs, dryRun, timezone } = config;
  return Object.entries(jobs).flatMap(([job, settings]) => {
    if (listSchedules(settings).length === 0) return [];
    const { timezone: zone = timezone, armed, overlap, catchUp } = settings;
    const { acting } = mayAct({ job, dryRun, armed, go: true });
    const { window } = jobSchedule(config, job);
    const shared = { job, zone, overlap, catchUp, window, acting };
    const schedules = listSchedules(settings, registry.get(job)?.job.options);
    return schedules.map((schedule) => ({ ...schedule, ...shared }));
  });
}

function longWaitsOf({ jobs }: Config): Record<string, number> {
  return Object.fromEntries(
    Object.entries(jobs).map(([job, { longWaitHours }]) => [job, longWaitHours * HOUR_MS]),
  );
}

/** Masks secrets in errors, which are stored and shown: a relay may quote a password that it refuses. */
function siteDelivery(
  deliver: Deliver,
  program: string | undefined,
  redact: (text: string) => string,
): Deliver {
  return (mail, done) =>
    deliver(withSiteProgram(mail, program), done).catch((error: unknown) => {
      if (error instanceof Error && redact(error.message) !== error.message)
        error.message = redact(error.message);
      throw error;
    });
}

/** Rewrites the commands that a mail suggests, in each of its forms. */
function withSiteProgram(mail: OutgoingMail, program: string | undefined): OutgoingMail {
  const { text, wrappedText, html, chat } = mail;
  return {
    ...mail,
    text: withProgram(text, program),
    ...(wrappedText && { wrappedText: withProgram(wrappedText, program) }),
    ...(html && { html: withProgram(html, program && escapeHtml(program)) }),
    ...(chat && { chat: withProgram(chat, program) }),
  };
}
