/**
 * A precaution is a change in another system for the downtime of a hypervisor. Its steps record their part in it, and
 * the page of the run lists it from there. The values are stored in journals.
 */

export type PrecautionDetails = {
  /** An Alertmanager silence, a command of the option `holdOff`, or the preparation of a host role such as Ceph. */
  readonly precaution: 'silence' | 'hold-off' | 'role';
  /** The name of that command or role. */
  readonly name?: string;
  readonly does: 'observe' | 'take' | 'undo';
};

export function precautionDetails(
  action: PrecautionDetails['does'],
  kind: PrecautionDetails['precaution'],
  name?: string,
): PrecautionDetails {
  return { precaution: kind, name, does: action };
}
