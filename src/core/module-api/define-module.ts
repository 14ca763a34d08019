/** What a module can contribute to the core. A module's `module.ts` lists its contributions with `defineModule`. */

import type { Layout } from '../../common/settings-layout.ts';
import type { ManualPlace } from '../console/manual/places.ts';

/**
 * The kinds of contributions, such as `config`, `actions` and `pages`. The part of the core that uses a kind adds it to
 * this interface, so that the parts do not depend on each other. src/modules/README.md says how to add one.
 */
// oxlint-disable-next-line typescript/no-empty-object-type
export interface Contributions {}

/** A file whose default export is the contribution. It is loaded on first use, so that commands start quickly. */
export type Lazy<Part> = () => Promise<{ readonly default: Part }>;

export type Module = {
  /** The name of the module's folder. */
  readonly name: string;
  /** The modules whose files and clients this module uses. */
  readonly requires: readonly string[];
  /** The job that help texts use as their example. The start page proposes it on the first day, and shows its window. */
  readonly exampleJob?: string;
  /** Where the manual explains each of its jobs. */
  readonly jobGuides?: Readonly<Record<string, ManualPlace>>;
  /** Its jobs that Nightshift starts itself when they are needed. */
  readonly helperJobs?: readonly string[];
  /**
   * The options of its jobs that only choose what a job works on. A user whose permission covers only some jobs may set
   * these, and no others.
   */
  readonly scopeOptions?: readonly string[];
  /** Which of its keys of the configuration are common, and the subjects of all of them. */
  readonly configLayout?: Layout;
  /** Flags of `nightshift run` that are short for an option of its jobs, as `--NAME VALUE` is for `--option NAME=VALUE`. */
  readonly runFlags?: readonly {
    readonly option: string;
    readonly value: string;
    readonly description: string;
  }[];
} & { readonly [Kind in keyof Contributions]?: Lazy<Contributions[Kind]> };

export function defineModule(module: Module): Module {
  return module;
}
