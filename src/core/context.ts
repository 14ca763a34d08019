/** The type of `ctx` in jobs, and `defineJob`. Jobs import both through the public `src/context.ts`. */

import { z } from 'zod';
import type { Armed } from '../common/dry-run.ts';
import type { EpochMs } from '../common/time/instant.ts';
import type { SiteWindow } from '../common/time/window.ts';
import type { JobConfig } from './config/schemas/jobs.ts';
import type { EngineContext, Job, Json, StepScope } from './engine/job.ts';
import type { Host, HostAccess } from './hosts/host.ts';
import type { InventoryHost } from './hosts/host-inventory.ts';
import type { LocalMachine } from './hosts/local-machine.ts';
import type { CallHttp } from './http-client/http-call.ts';
import type { Mailbox } from './mail/mailbox.ts';
import type { MailTemplateName, RenderMail } from './mail/owner-mail.ts';
import type { Alertmanager, Prometheus } from './monitoring/monitoring.ts';
import type { ReportItem } from './reports/report.ts';

export type { ChildEnd, ForkedRun, StepScope, Verdict } from './engine/job.ts';

/**
 * Clients for outside systems, and settings of the site. Modules add their own members, such as `cloud`, in the file
 * that their `module.ts` names as `clients`.
 */
export interface Clients {
  /** A hypervisor, or any other host; an inventory host is `host(name, access)`. */
  host(name: string, access?: HostAccess): Host;
  /** The hosts of all inventories. Absent if none is configured. */
  readonly inventory?: () => Promise<readonly InventoryHost[]>;
  /** The daemon's machine. Absent unless the job is in `localCommands.jobs`. */
  readonly local?: LocalMachine;
  /**
   * The current value of a secret. Throws a PermanentError unless it is granted to the job. It is masked in logs and
   * errors; pass text that might contain it through `redact` before a step returns, reports or mails it.
   */
  readonly secret?: (name: string) => Promise<string>;
  readonly redact?: (text: string) => string;
  /** Only in the demo: why its host cannot run this command, or undefined if it can. Asking changes nothing. */
  readonly whyNotSimulated?: (host: string, argv: readonly string[]) => Promise<string | undefined>;
  /** How much output of each command is kept. */
  readonly outputBytes?: number;
  /** The address of the web console, without a final slash. Absent unless `http.publicUrl` is set. */
  readonly consoleUrl?: string | undefined;
  readonly http: CallHttp;
  /** Absent if it is not configured. */
  readonly prometheus?: Prometheus;
  /** Absent if it is not configured. */
  readonly alertmanager?: Alertmanager;
  /** The mailbox with this name. Throws a PermanentError if it is not configured. Opens no connection before it is read. */
  mailbox(name: string): Mailbox;
  /** Recipients for mails to operators: addresses, and the channels that take this job's reports. */
  readonly operators: readonly string[];
  /** Set if the site has not configured mail, so that no mail reaches anybody. */
  readonly lacksMail?: boolean;
  /** Renders a mail to an owner from the site's template. */
  readonly letter: RenderMail;
  /** Whether the site has its own version of a template. Default: it has none. */
  readonly hasOwnTemplate?: (name: MailTemplateName) => Promise<boolean>;
  readonly armed: Armed;
  /** The site's time zone. Default: UTC. */
  readonly zone?: string;
  /** Maintenance window of the job. Absent if none is configured. */
  readonly window?: SiteWindow;
  /** The options of a job in the site's configuration, not validated. Absent without a configuration. */
  readonly optionsOf?: (job: string) => Readonly<Record<string, unknown>>;
  /** When and where a job acts, by the site's configuration. Absent without a configuration. */
  readonly scheduleOf?: (job: string) => JobSchedule;
  /** Where the site's other jobs stand, for a job's own report. Absent without a configuration. */
  readonly summarizeJobs?: (scope: StepScope) => Promise<ReportItem[]>;
  readonly handback: Handback;
}

export interface JobSchedule extends Pick<Clients, 'armed' | 'window'> {
  /** The site's setting `dryRun` overrules `armed`. */
  readonly isDryRun?: boolean;
  readonly cron?: string;
  /** The time zone of `cron`. */
  readonly zone?: string;
  /** Further schedules, whose runs have options of their own. */
  readonly schedules?: JobConfig['schedules'];
  /** Its starts from now on, except those during a pause. Absent if it has no schedule. */
  readonly startsWithin?: (ms: number, scope: StepScope) => Promise<EpochMs[]>;
}

/**
 * Files outside Redis with shell commands that undo what Nightshift currently holds. One file per subject: `write`
 * replaces it, and `clear` does nothing if it does not exist. `clear` also leaves a file alone that another run has
 * written, unless both runs belong to the same top-level run, or `writtenBy` allows it because the caller has undone that
 * run's change.
 */
export interface Handback {
  write(subject: string, lines: readonly string[], recovery?: Recovery): Promise<void>;
  /** The `undo` that was written for the subject on this machine, and by which run. */
  read(subject: string): Promise<{ readonly run: string; readonly undo: Json } | undefined>;
  clear(subject: string, options?: { readonly writtenBy: readonly string[] | 'any run' }): Promise<void>;
}

/** How Nightshift itself can undo a change if the run that made it is lost or killed. */
export interface Recovery {
  /** The command that an operator runs for that. */
  readonly command: string;
  /** What the command needs to know. */
  readonly undo: Json;
  /** A sentence that says what the change is. By default, the comments at the top of the file are shown. */
  readonly summary?: string;
  /** A sentence that the operator should read before running it. */
  readonly caution?: string;
  /** The run in whose name the change is made. Default: this one. */
  readonly run?: string;
}

export type Context<Options> = EngineContext<Options> & Clients;

const NO_OPTIONS = z.strictObject({});

/** Gives `ctx.options` the type of the job's `options`. A job without that key takes no options. */
export function defineJob<Schema extends z.ZodType = typeof NO_OPTIONS>(
  job: Omit<Job<Schema, Clients>, 'options'> & { readonly options?: Schema },
): Job<Schema, Clients> {
  return { ...job, options: job.options ?? (NO_OPTIONS as z.ZodType as Schema) };
}
