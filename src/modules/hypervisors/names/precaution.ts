/**
 * A precaution is a change in another system for the downtime of a hypervisor. Each of its steps stores these details in
 * the journal, from which the page of the run lists what was paused and whether it was resumed.
 */

type PrecautionKind =
  /** A silence in Alertmanager. */
  | 'silence'
  /** A command of the site that pauses another system, from the option `holdOff`. */
  | 'hold-off'
  /** The preparation of a host role, such as Ceph's flag `noout`. */
  | 'role';

export type PrecautionDetails = {
  readonly precaution: PrecautionKind;
  /** The name of the command or the role. */
  readonly name?: string;
  /** Whether the step looks at the other system, takes the precaution, or undoes it. */
  readonly does: 'observe' | 'take' | 'undo';
};

export function precautionDetails(
  action: PrecautionDetails['does'],
  kind: PrecautionKind,
  name?: string,
): PrecautionDetails {
  return { precaution: kind, name, does: action };
}
