/**
 * The option `holdOff` has commands that pause other systems during a reboot. This table records which of them are in
 * effect for which hypervisor, so that a command that several hypervisors need is undone only after the last of them.
 */

import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { FilledHoldOffCommand } from './hold-off-command.ts';

/**
 * By `appliedCommandKey`. A command is shared if it is the same for every hypervisor, such as `ceph osd set noout`. It
 * then has one more row, under `sharedCommandKey`.
 */
export const APPLIED_COMMANDS = defineConvertedTable<AppliedCommandRow>('held-off', {
  storedAs: { commandId: 'words' },
  instants: { since: true, until: true },
});

type AppliedCommandRow = {
  readonly commandId: string;
  readonly since: EpochMs;
  /** The end of the maintenance, if the command was run for one. */
  readonly until?: EpochMs;
};

/** No reboot takes this long, so an older row was left behind by a killed run. */
const ABANDONED_AFTER_MS = 12 * HOUR_MS;

export function appliedCommandKey(hypervisor: string, command: FilledHoldOffCommand): string {
  return `${hypervisor} ${command.name}`;
}

/** The row under this key says that Nightshift has run the shared command, whichever run did it first. */
export function sharedCommandKey(command: FilledHoldOffCommand): string {
  return `all ${identifyCommand(command)}`;
}

export function createAppliedRow(
  command: FilledHoldOffCommand,
  now: EpochMs,
  until: EpochMs | undefined,
): AppliedCommandRow {
  return { commandId: identifyCommand(command), since: now, until };
}

/** The row for `sharedCommandKey`. It names no command, so that it does not count as a hypervisor that needs one. */
export function toSharedRow(row: AppliedCommandRow): AppliedCommandRow {
  return { ...row, commandId: '' };
}

/** The other hypervisors that need exactly the same command now. */
export function listOtherUsers(
  rows: ReadonlyMap<string, AppliedCommandRow>,
  { name, command, now }: { name: string; command: FilledHoldOffCommand; now: EpochMs },
): string[] {
  return [...rows]
    .filter(([key]) => key !== appliedCommandKey(name, command))
    .filter(([, row]) => row.commandId === identifyCommand(command) && !isAbandoned(row, now))
    .map(([key]) => hypervisorOfKey(key));
}

export function isAbandoned({ since, until = since }: AppliedCommandRow, now: EpochMs): boolean {
  return now - until > ABANDONED_AFTER_MS;
}

function hypervisorOfKey(key: string): string {
  return key.split(' ', 1)[0]!;
}

/** Two commands are the same if they run the same words on the same host, whatever their names. */
function identifyCommand({ on, before, after }: FilledHoldOffCommand): string {
  return JSON.stringify([on, before, after]);
}
