/** How the work on one machine has ended. The values are stored and appear in JSON, so only the names may change. */

export const Verdict = {
  /** It was rebooted and verified, and is back in service. */
  rebooted: 'done',
  /** An operator's maintenance is over, and it is back in service. */
  maintained: 'done',
  /** It no longer needed a reboot when its turn came. */
  notNeeded: 'skipped',
  /** An obstacle kept the work from starting, so it was not touched. */
  notStarted: 'held',
  /** It is in service as before, without a reboot, for example because its drain failed. */
  returnedToService: 'given back',
  /** It is disabled and needs an operator. */
  failed: 'failed',
} as const;

export type Verdict = (typeof Verdict)[keyof typeof Verdict];

/** The verdicts of work that has started. */
export type StartedVerdict = (typeof Verdict)['rebooted' | 'returnedToService' | 'failed'];
