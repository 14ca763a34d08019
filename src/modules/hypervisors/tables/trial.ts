/** What the rings demand of an update on a hypervisor, as the watches of machines and servers store it. */

export type Trial = {
  /** With `perKind`: only hosts of this kind count. */
  readonly kind?: string | undefined;
  /** So many hosts of any kind make up the first ring, unless that is the kind's own. Absent if none are set apart. */
  readonly firstRing?: number | 'of its kind';
  /** So many hosts must pass their checks. */
  readonly hosts: number;
  /** Guests must live on them for this long in all. */
  readonly guestsMs: number;
};
