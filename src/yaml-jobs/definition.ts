/** Types of a parsed YAML job. */

import type { Option } from './options.ts';
import type { StepAction, StepType } from './step-type.ts';
import type { Targets } from './targets.ts';

/** A step of a job. */
export interface YamlStep {
  /** Its name, or one generated from its type and position; unique in the job. */
  readonly label: string;
  readonly action: StepAction;
  /** Whether it runs once per target; otherwise once per run. */
  readonly each: boolean;
  /** The hypervisor on which its commands run, if not the target; a template. */
  readonly on?: string;
  /** Whether the next step runs even if this one fails. */
  readonly continueOnError: boolean;
}

export interface Definition {
  readonly name: string;
  readonly summary: string;
  readonly options: Readonly<Record<string, Option>>;
  readonly targets?: Targets;
  readonly timeoutMs?: number;
  readonly steps: readonly YamlStep[];
  readonly onError: readonly YamlStep[];
  readonly finally: readonly YamlStep[];
}

export const STEP_LISTS = ['steps', 'onError', 'finally'] as const;
export type StepList = (typeof STEP_LISTS)[number];

/** A valid step with its position in the file. */
export interface PositionedStep {
  readonly list: StepList;
  readonly index: number;
  readonly step: YamlStep;
  readonly kind: StepType;
}

/** The parts of a file as far as they exist, so that all can be checked despite faults elsewhere. */
export interface Parts extends Readonly<Record<StepList, readonly unknown[]>> {
  readonly options: Readonly<Record<string, unknown>>;
  readonly targets: unknown;
}
