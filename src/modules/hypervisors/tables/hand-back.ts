/**
 * Before each change, a run writes a hand-back file that says how to undo it. These types are what the files record, so
 * that a hypervisor can be returned to service even if its run is lost.
 */

import { plainName } from '../../../common/names.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import type { Recovery } from '../../../core/context.ts';
import type { Json } from '../../../core/engine/job.ts';
import type { Orphan } from '../../../core/engine/runs/orphan.ts';
import type { RoleName } from '../names/roles.ts';
import { type Erasure } from './erasures.ts';
import type { FilledHoldOffCommand } from './hold-off-command.ts';

/** One change that a run has made for a hypervisor. Hand-back files store it, so its fields must not be renamed. */
type UndoableChange =
  | {
      readonly kind: 'disabled';
      readonly reason: string;
      /** What the run was going to check, from the moment when the host may have been changed. */
      readonly expected?: Json;
      readonly erasure?: Erasure | undefined;
    }
  | {
      readonly kind: 'stopped server';
      readonly id: string;
      readonly name: string;
      /** Its newest action before the stop. Null if it had none, and absent if that is unknown. */
      readonly action?: string | null;
    }
  | { readonly kind: 'unpaused server'; readonly id: string; readonly name: string }
  | { readonly kind: 'silences' }
  | { readonly kind: 'role'; readonly role: RoleName; readonly state: Json }
  | { readonly kind: 'site command'; readonly command: FilledHoldOffCommand };

/** A change that a lost or killed run has left behind. Hand-back files and journals store the change as `hold`. */
export type OrphanedChange = Orphan & { readonly hypervisor: string; readonly hold: UndoableChange };

export function returnCommand(hypervisor: string): string {
  return `nightshift orphan return ${asTyped([hypervisor])}`;
}

/** Returns what the hand-back file says about one change. */
export function undoInstructionsFor(
  hypervisor: string,
  change: UndoableChange,
): Required<Pick<Recovery, 'command' | 'summary' | 'undo'>> {
  return {
    command: returnCommand(hypervisor),
    summary: describeUndoableChange(hypervisor, change),
    undo: { hypervisor, hold: change as Json },
  };
}

function describeUndoableChange(hypervisor: string, change: UndoableChange): string {
  switch (change.kind) {
    case 'disabled':
      return `${hypervisor} is disabled in Nova with the reason "${change.reason}".`;
    case 'stopped server':
      return `${plainName(change.name)} on ${hypervisor} was stopped for a reboot.`;
    case 'unpaused server':
      return `${plainName(change.name)} on ${hypervisor} was unpaused for a moment.`;
    case 'silences':
      return `Alerts for ${hypervisor} were silenced.`;
    case 'role':
      return describePreparedRole(hypervisor, change.role);
    case 'site command':
      return `The command "${change.command.name}" was run on ${change.command.on} for the reboot of ${hypervisor}.`;
  }
}

function describePreparedRole(hypervisor: string, role: RoleName): string {
  if (role === 'ceph') return `Ceph's noout flag is set for ${hypervisor}.`;
  if (role === 'masakari') return `${hypervisor} is in maintenance in Masakari.`;
  if (role === 'routers') return `Routers were being moved off ${hypervisor}.`;
  return `The role ${role} of ${hypervisor} was prepared for a reboot.`;
}

/** Picks the changes to hypervisors out of everything that lost or killed runs have left behind. */
export function listOrphanedChanges(orphans: Iterable<Orphan>): OrphanedChange[] {
  return [...orphans].flatMap((orphan) => {
    const undo = JSON.parse(orphan.undo ?? 'null') as Partial<OrphanedChange> | null;
    if (orphan.undone || undo?.hypervisor === undefined || undo.hold === undefined) return [];
    return [{ ...orphan, hypervisor: undo.hypervisor, hold: undo.hold }];
  });
}

export function roleSubject(role: RoleName, hypervisor: string): string {
  return `role ${role} of ${hypervisor}`;
}

/** With the name of a machine, this is the subject of the file for its pinned kernel. */
export const PIN_SUBJECT = 'kernel pin of ';

/** With the id of a run, this is the subject of the file for its test server. */
export const TEST_SERVER_SUBJECT = 'test server of ';
