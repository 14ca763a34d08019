/**
 * How the reboot of a hypervisor has ended: a code with its facts. `state/describe-outcome.ts` puts them into words.
 * Codes and the names of facts are stored and are part of the JSON, so never rename them.
 */
import type { PackageChange } from './package-changes.ts';

/** The code of the error with which the checks after a boot fail. Its message begins with the name of the hypervisor. */
export const CHECKS_FAILED = 'checks-failed';

export type OutcomeReason = Rebooted | Failed;

type Rebooted = {
  readonly code: 'rebooted';
  readonly facts: {
    readonly kernel: string;
    readonly bootMs: number;
    /** How many checks it has passed. */
    readonly checks: number;
    readonly wasReset: boolean;
    readonly updated: readonly PackageChange[];
  };
  /** What was observed after it had returned to service. */
  readonly remarks: readonly string[];
};

type Failed = {
  readonly code: typeof CHECKS_FAILED | 'step-failed';
  readonly facts: {
    /** The error of the step. */
    readonly finding: string;
    /** What had happened until then. */
    readonly before?: string;
  };
  /** What else went wrong during the cleanup. */
  readonly remarks: readonly string[];
};
