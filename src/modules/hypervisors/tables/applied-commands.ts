/** Records which `holdOff` commands are in effect, and which hypervisors need them. */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { FilledHoldOffCommand } from './hand-back.ts';

/**
 * The commands that are in effect, under `appliedCommandKey`. A command is shared if it is the same for every hypervisor, such as
 * `ceph osd set noout`. It then has one more row, under `sharedCommandKey`.
 */
export const APPLIED_COMMANDS = defineConvertedTable<AppliedCommandRow>('held-off', {
  instants: { since: true, until: true },
});
/** `words` identifies the command. It is empty in the extra row of a shared command. */
type AppliedCommandRow = { readonly words: string; readonly since: EpochMs; readonly until?: EpochMs };
/** No reboot takes this long: older rows were left behind by a killed run. */
const ABANDONED_AFTER_MS = 12 * 60 * MINUTE_MS;
/** Other hypervisors that need exactly the same command now. */
export function listOtherUsers(
  rows: ReadonlyMap<string, AppliedCommandRow>,
  { name, command, now }: { name: string; command: FilledHoldOffCommand; now: EpochMs },
): string[] {
  return [...rows]
    .filter(([key]) => key !== appliedCommandKey(name, command))
    .filter(([, row]) => row.words === identifyCommand(command) && !isAbandoned(row, now))
    .map(([key]) => key.split(' ', 1)[0]!);
}

export function isAbandoned({ since, until = since }: AppliedCommandRow, now: EpochMs): boolean {
  return now - until > ABANDONED_AFTER_MS;
}

export function createAppliedRow(
  command: FilledHoldOffCommand,
  now: EpochMs,
  until: EpochMs | undefined,
): AppliedCommandRow {
  return {
    words: identifyCommand(command),
    since: now,
    until,
  };
}

/** Marks a shared command as run by Nightshift, whichever run did it first. */
export function sharedCommandKey(command: FilledHoldOffCommand): string {
  return `all ${identifyCommand(command)}`;
}

/** Identity of a command: two with the same words are the same. */
function identifyCommand({ on, before, after }: FilledHoldOffCommand): string {
  return JSON.stringify([on, before, after]);
}

export function appliedCommandKey(name: string, command: FilledHoldOffCommand): string {
  return `${name} ${command.name}`;
}
