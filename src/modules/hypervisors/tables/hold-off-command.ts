/** The site's commands that pause other systems during a reboot, as the option `holdOff` and hand-back files have them. */

/** A site command to run before the reboot, and the one that undoes it. Both must tolerate being run twice. */
export type HoldOffCommand = {
  readonly name: string;
  /** The host on which both run. */
  readonly on: string;
  readonly before: readonly string[];
  readonly after: readonly string[];
  /** Exits 0 when somebody else has already done what `before` does. Then neither command runs. */
  readonly unless?: readonly string[];
  /** Instructions for undoing it by hand. Default: `after` over ssh. */
  readonly undo?: string;
};

/** The command with its templates filled in for one hypervisor. */
export type FilledHoldOffCommand = HoldOffCommand & {
  /** True when it does not depend on the hypervisor, such as Ceph's `noout`, so that one command serves all. */
  readonly shared: boolean;
};
