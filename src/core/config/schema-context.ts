/** What the schema of the configuration file depends on. */
import type { z } from 'zod';
import type { ResolveContext } from './secret.ts';

interface KnownJob {
  readonly options: z.ZodType;
  readonly restricted?: boolean;
  /** Its file cannot be loaded, so it is not known whether the job is restricted. */
  readonly isStandIn?: boolean;
}

/**
 * What the schema depends on: jobs by name, names of windows and mailboxes, and the context in which secrets
 * and paths are resolved.
 */
export interface SchemaContext extends ResolveContext {
  readonly jobs: Readonly<Record<string, KnownJob>>;
  /** The jobs that have settings in the file. The options of the others are not looked at. Default: all. */
  readonly configuredJobs?: readonly string[];
  readonly windows: readonly string[];
  /** Names of mailboxes. If absent, references to them are not checked. */
  readonly mailboxes?: readonly string[];
  /** The state directory that was found. Default: the configured path. */
  readonly stateDir?: string | undefined;
}
