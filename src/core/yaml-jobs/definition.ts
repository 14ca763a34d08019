/** Types of a parsed YAML job. */

import type { Option } from './options.ts';
import type { RawStep } from './raw-steps.ts';
import type { StepCondition } from './schemas.ts';
import type { StepAction, StepType } from './steps/step-type.ts';
import type { Targets } from './targets/targets.ts';

/** A step of a job. */
export interface YamlStep {
  /** Its name, or one generated from its type and position; unique in the job. */
  readonly label: string;
  readonly action: StepAction;
  /** Whether it runs once per target; otherwise once per run. */
  readonly each: boolean;
  /** The host on which its commands run, if not the target; a template. */
  readonly on?: string;
  readonly when?: StepCondition;
  /** Templates of the items for which it is repeated. */
  readonly forEach?: readonly string[];
  /** Whether `forEach` is the text that a step has printed, so that each line is an item. */
  readonly loopsOverLines?: true;
  /** Names of its outputs that other steps use. */
  readonly wanted: readonly string[];
  /** Steps that run if it fails. */
  readonly handler: readonly YamlStep[];
  /** Whether the next step runs even if this one fails, provided that its handler succeeds. */
  readonly continueOnError: boolean;
}

export interface Definition {
  readonly name: string;
  readonly title?: string;
  readonly summary: string;
  readonly options: Readonly<Record<string, Option>>;
  readonly targets?: Targets;
  readonly timeoutMs?: number;
  readonly overlap?: 'queue' | 'refuse';
  /** The name of the folder in which its local steps start. Without it, they start in `jobsDir`. */
  readonly workDir?: string;
  /** See `Job.restricted`. */
  readonly restricted: boolean;
  /** See `Job.alerts`. */
  readonly alerts?: false;
  /** After a failed step the next one runs, and the run fails at the end. */
  readonly keepGoing: boolean;
  /** The run may succeed although it reached no target, or every step failed. */
  readonly mayDoNothing: boolean;
  /** See `Job.readsAnyHost`. */
  readonly readsAnyHost: boolean;
  /** It also runs on hosts that a claim or an outage holds. */
  readonly includeHeldHosts: boolean;
  readonly steps: readonly YamlStep[];
  readonly onError: readonly YamlStep[];
  readonly finally: readonly YamlStep[];
  /** Names of the secrets and the target variables that its steps use. */
  readonly secrets: readonly string[];
  readonly targetVars: readonly string[];
  /** Whether a step runs on the daemon's machine. */
  readonly runsLocally: boolean;
}

/** A valid step with its position in the file. */
export interface PositionedStep extends RawStep {
  readonly step: YamlStep;
  readonly kind: StepType;
}
