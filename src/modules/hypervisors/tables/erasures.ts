/**
 * The hypervisors for which a command has been started that may erase them, or that needs them empty. Each is recorded
 * before its command: in a row, in the host's hand-back file, and, if it erases, in its reason in Nova.
 */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import type { RoleName } from '../names/roles.ts';
import type { Update } from '../names/update.ts';

/** By hypervisor. Read it with `readErasure`, which also knows what only a hand-back file or Nova still says. */
export const ERASURES = defineTable<Erasure>('erasures');

/** Hand-back files store it, so its fields must not be renamed. */
export type Erasure = {
  /** A `provision` is the erasing command of a drain. Any other command of a drain is `whileEmpty`, and erases nothing. */
  readonly kind: 'reinstallation' | 'provision' | 'whileEmpty';
  readonly run: string;
  readonly since: EpochMs;
  /** The reason in Nova that keeps the host disabled. */
  readonly reason: string;
  /** Absent if only Nova has remembered the erasure. */
  readonly command?: ErasingCommand | undefined;
  /** What the checks compare the host with. */
  readonly expected?: Json | undefined;
  readonly roles?: readonly RoleName[] | undefined;
  /** The update that a reinstallation brings. */
  readonly update?: Update | undefined;
  /** The host has passed all checks since, and may be enabled. The row stays until then. */
  readonly isChecked?: true | undefined;
};

type ErasingCommand = {
  readonly host: string;
  /** That of its step, which names its record on `host`. */
  readonly idempotencyKey: string;
  readonly text: string;
  /** Set only once it cannot be started again. */
  readonly hasEnded?: true | undefined;
};

/** Whether the host must not be enabled. */
export function isUnsettled(
  erasure: Erasure | undefined,
): erasure is Erasure & { readonly isChecked?: undefined } {
  return erasure !== undefined && !erasure.isChecked;
}

/** Whether a server on the host could lose its disk, now or at the next boot. */
export function mayBeErased(erasure: Erasure | undefined): boolean {
  return isUnsettled(erasure) && erasure.kind !== 'whileEmpty';
}

export function withEndedCommand(erasure: Erasure): Erasure {
  return { ...erasure, command: erasure.command && { ...erasure.command, hasEnded: true } };
}

/** Why the host of an open erasure stays disabled. */
export function describeErasure({ kind, command }: Erasure): string {
  const what = command ? `\`${command.text}\` on ${command.host}` : 'a command';
  return kind === 'whileEmpty'
    ? `${what} may still be running`
    : `${what} may erase it or has erased it, and it has not passed its checks since`;
}
