/**
 * Before each change, a run writes a hand-back file that says how to undo it. These types are what the files record, so
 * that a hypervisor can be returned to service even if its run is lost.
 */
import { asTyped } from '../../../common/text/shell-quote.ts';
import type { Recovery } from '../../../core/context.ts';
import type { Json } from '../../../core/engine/job.ts';
import type { Orphan } from '../../../core/engine/runs/orphan.ts';
import type { RoleName } from '../names/roles.ts';

/** One change that a run has made for a hypervisor. Hand-back files store it, so its fields must not be renamed. */
export type UndoableChange =
  | {
      readonly kind: 'disabled';
      readonly reason: string;
      /** What the run was going to check, from the moment when the host may have been changed. */
      readonly expected?: Json;
    }
  | {
      readonly kind: 'stopped server';
      readonly id: string;
      readonly name: string;
      /** Its newest action before the stop. Absent if the file is from a release that did not record it. */
      readonly action?: string | null;
    }
  | { readonly kind: 'silences' }
  | { readonly kind: 'role'; readonly role: RoleName; readonly state: Json }
  | { readonly kind: 'site command'; readonly command: FilledHoldOffCommand };

export type OrphanedChange = Orphan & { readonly hypervisor: string; readonly hold: UndoableChange };

export function returnCommand(hypervisor: string): string {
  return `nightshift orphan return ${asTyped([hypervisor])}`;
}

/** Returns what the hand-back file says about one change. */
export function undoInstructionsFor(
  hypervisor: string,
  hold: UndoableChange,
): Required<Omit<Recovery, 'caution'>> {
  return {
    command: returnCommand(hypervisor),
    summary: describeUndoableChange(hypervisor, hold),
    undo: { hypervisor, hold: hold as Json },
  };
}

function describeUndoableChange(hypervisor: string, hold: UndoableChange): string {
  switch (hold.kind) {
    case 'disabled':
      return `${hypervisor} is disabled in Nova with the reason "${hold.reason}".`;
    case 'stopped server':
      return `${hold.name} on ${hypervisor} was stopped for a reboot.`;
    case 'silences':
      return `Alerts for ${hypervisor} were silenced.`;
    case 'role':
      return describePreparedRole(hypervisor, hold.role);
    case 'site command':
      return `The command "${hold.command.name}" was run on ${hold.command.on} for the reboot of ${hypervisor}.`;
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

/** A site command to run before the reboot, and the one that undoes it. Both must tolerate being run twice. */
export interface HoldOffCommand {
  readonly name: string;
  /** The host on which both run. */
  readonly on: string;
  readonly before: readonly string[];
  readonly after: readonly string[];
  /** Exits 0 when somebody else has already done what `before` does. Then neither command runs. */
  readonly unless?: readonly string[];
  /** Instructions for undoing it by hand. Default: `after` over ssh. */
  readonly undo?: string;
}

/** The command with its templates filled in for one hypervisor. */
export interface FilledHoldOffCommand extends HoldOffCommand {
  /** True when it does not depend on the hypervisor, such as Ceph's `noout`, so that one command serves all. */
  readonly shared: boolean;
}
