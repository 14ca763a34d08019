/** Schema of the configuration file: all settings, their valid values and their defaults. */

import { resolve } from 'node:path';
import { z } from 'zod';
import { formatList } from '../../common/format.ts';
import type { Layout } from '../../common/settings-layout.ts';
import { CHANNEL_TYPES } from '../channels/channel-types.ts';
import { notificationsSchema } from '../channels/config.ts';
import { mailboxesSchema, mailSchema } from '../mail/config.ts';
import { contributions, modulesInUse } from '../module-api/contributions.ts';
import { webhooksSchema } from '../webhooks/config.ts';
import * as form from './forms.ts';
import { jobAccessKeys } from './job-access.ts';
import type { SchemaContext } from './schema-context.ts';
import { path, text, Word } from './schema-parts.ts';
import { EngineSchema, KeepSchema } from './schemas/engine.ts';
import { httpSchema } from './schemas/http.ts';
import { jobsSchema } from './schemas/jobs.ts';
import { heartbeatSchema, monitoringSchema } from './schemas/monitoring.ts';
import { operatorsSchema } from './schemas/operators.ts';
import { redisSchema } from './schemas/redis.ts';
import { sshSchema } from './schemas/ssh.ts';
import { WindowSchema } from './schemas/windows.ts';
import { SiteSchema } from './site.ts';

/** Default state directory. */
export const STATE_DIR = 'var/nightshift';

/** The keys that a module adds to the configuration file. */
type ConfigKeys = (site: SchemaContext) => z.ZodRawShape;
export type ConfigOf<Keys extends ConfigKeys> = z.output<z.ZodObject<ReturnType<Keys>>>;

/** The values of the modules' keys. Each module extends this interface next to its schema. */
export interface ModuleConfig {}

export type CoreConfig = z.output<ReturnType<typeof coreSchema>>;

/** The whole file. Parse it with `safeParseAsync`, because secrets are read during parsing. */
export async function configSchema(site: SchemaContext) {
  const shapes = (await contributions('config')).map((keysOf) => keysOf(site));
  const schema: z.ZodObject = coreSchema(site).extend(Object.assign({}, ...shapes));
  return schema as z.ZodObject & z.ZodType<CoreConfig & ModuleConfig>;
}

const CORE_LAYOUT: Layout = {
  common: [
    'dryRun',
    'timezone',
    'stateDir',
    'windows.NAME.open',
    'windows.NAME.startBy',
    'windows.NAME.backBy',
    'jobs.NAME.armed',
    'jobs.NAME.window',
    'jobs.NAME.schedule',
    'jobs.NAME.options',
    'operators.mail',
    'mail.smtp',
    'mail.from',
    'http.publicUrl',
    'http.tokens',
    'ssh.user',
    'ssh.key',
  ],
  subjects: {
    'Jobs and schedules': ['jobs', 'windows', 'jobsDir', 'inventories', 'secrets', 'localCommands'],
    'Mail and notifications': ['operators', 'mail', 'notifications', 'site', 'mailTemplates', 'mailboxes'],
    'The web console and the API': ['http', 'webhooks'],
    'The cloud and its hosts': ['ssh'],
    Monitoring: ['heartbeat', 'prometheus', 'alertmanager'],
    'The daemon and its data': ['redis', 'keep', 'engine'],
  },
};

/** The layout of the whole file. A module may add to a subject of the core or of another module. */
export function configLayout(): Layout {
  const layouts = [CORE_LAYOUT, ...modulesInUse().flatMap((module) => module.configLayout ?? [])];
  const subjects: Record<string, string[]> = {};
  for (const [title, names] of layouts.flatMap((layout) => Object.entries(layout.subjects ?? {})))
    (subjects[title] ??= []).push(...names);
  return { common: layouts.flatMap(({ common }) => common), subjects };
}

const Timezone = text(form.zoneFault)
  .default('UTC')
  .describe('The time zone of all schedules, maintenance windows and displayed times, such as Europe/London');

function coreSchema(site: SchemaContext) {
  return z.strictObject({
    dryRun: z
      .boolean()
      .default(true)
      .describe(
        'While this is true, every run is a dry run: nothing in the cloud is changed, and server owners receive no mail',
      ),
    timezone: Timezone,
    windows: z
      .record(z.string(), WindowSchema)
      .default({})
      .describe('Maintenance windows. A job selects one with its `window` setting'),
    operators: operatorsSchema(site)
      .prefault({})
      .describe('Where to send reports, alerts and requests for a decision'),
    notifications: notificationsSchema(site, Object.keys(site.jobs))
      .default({})
      .describe(
        `Additional destinations for notifications. Each needs exactly one of ${formatList(
          ['mail', ...Object.keys(CHANNEL_TYPES)].map((type) => `\`${type}\``),
          Infinity,
        )}`,
      ),
    heartbeat: heartbeatSchema(site)
      .optional()
      .describe(
        'A regular signal to your monitoring while the daemon is healthy. Set up an alert for missing heartbeats',
      ),
    ...connectionSchema(site).shape,
    jobsDir: path(site)
      .optional()
      .describe('A folder with your own jobs, one YAML or TypeScript file for each job'),
    site: SiteSchema.prefault({}).describe(
      'The name and contact details that appear in the signature of mails to server owners',
    ),
    mailTemplates: path(site)
      .optional()
      .describe(
        'A folder with your own Liquid templates for mails to server owners. Copy the templates that you want to change from config/mail/',
      ),
    http: httpSchema(site).prefault({}).describe('Settings for the HTTP API and the web console'),
    ssh: sshSchema(site).optional().describe('Settings for SSH access to hypervisors and other hosts'),
    ...jobAccessKeys(site),
    mail: mailSchema(site)
      .optional()
      .describe(
        'Settings for outgoing mail. Without this section, notices to owners wait until there is a relay, and other mails are only saved in the `mail` folder of the state directory',
      ),
    mailboxes: mailboxesSchema(site)
      .default({})
      .describe('IMAP mailboxes that jobs read. Nightshift changes nothing in them'),
    prometheus: monitoringSchema(site)
      .optional()
      .describe('Your Prometheus server, for jobs that run queries against it'),
    alertmanager: monitoringSchema(site)
      .optional()
      .describe('Your Alertmanager, for jobs that check or silence alerts'),
    jobs: jobsSchema(site)
      .prefault({})
      .describe(
        'Settings for each job, by job name. A job that is not listed may not make changes and has no schedule',
      ),
    webhooks: webhooksSchema(site)
      .default({})
      .describe(
        'URLs at which other programs can start a job. Callers send POST /api/v1/webhooks/NAME with an API token or the secret of the webhook',
      ),
    keep: KeepSchema.prefault({}).describe('How long runs, logs and mails are kept'),
    engine: EngineSchema.prefault({}).describe(
      'Concurrency and timeouts of the daemon. The defaults suit most installations',
    ),
  });
}

/**
 * Settings for jobs, without those of the installation. Other keys are ignored, and their secrets are not
 * read.
 */
export function jobSettingsSchema(site: SchemaContext) {
  return coreSchema(site)
    .pick({ timezone: true, windows: true, jobsDir: true, mailTemplates: true, jobs: true, engine: true })
    .strip();
}

/** Settings needed to reach Redis. Other keys are ignored, and their secrets are not read. */
export function connectionSchema(site: SchemaContext) {
  return z.object({
    redis: redisSchema(site).prefault({}).describe('The Redis server in which runs are stored'),
    stateDir: Word.transform((given) => site.stateDir ?? resolve(site.cwd, given))
      .prefault(STATE_DIR)
      .describe(
        'The directory for the private Redis, the logs of runs, and instructions for undoing changes by hand',
      ),
  });
}

/** The time zone in which times are shown. */
export const TimezoneSchema = z.object({ timezone: Timezone });

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** A module's keys of the configuration file. */
    readonly config: ConfigKeys;
  }
}
