/** The interface for background work that a module does in the daemon, such as watching a mailbox. */

import type { Config } from '../config/read-config.ts';
import type { Clients } from '../context.ts';
import type { Engine } from '../engine/engine.ts';
import type { Log } from '../engine/job.ts';
import type { PeriodicTask } from '../engine/upkeep/periodic-tasks.ts';
import type { Expiry } from '../health/trouble.ts';

export interface BackgroundContext {
  readonly config: Config;
  readonly log: Log;
  /** The clients that a dry run of this job would get. */
  readonly clientsOf: (job: string) => Clients;
  /** Available once the first periodic task runs. */
  readonly engine: () => Engine<Clients>;
}

export interface BackgroundWork {
  /** They run only in a daemon. */
  readonly periodicTasks: readonly PeriodicTask[];
  /** The credentials that it has found to expire, of which operators are warned in time. */
  expiries?(): readonly Expiry[];
  /** Resolves when everything that the tasks started has ended. */
  end(): Promise<void>;
}

type StartBackgroundWork = (installation: BackgroundContext) => BackgroundWork;

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** Work that the daemon does outside runs. */
    readonly background: StartBackgroundWork;
  }
}
