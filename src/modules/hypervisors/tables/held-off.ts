/** Records which `holdOff` commands are in effect, and which hypervisors need them. */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { FilledCommand } from './hand-back.ts';

/**
 * The commands that are in effect, under `holdOffKey`. A command is shared if it is the same for every hypervisor, such as
 * `ceph osd set noout`. It then has one more row, under `sharedHoldOffKey`.
 */
export const HELD_OFF = defineConvertedTable<HoldOffRow>('held-off', {
  instants: { since: true, until: true },
});
/** `words` identifies the command. It is empty in the extra row of a shared command. */
type HoldOffRow = { readonly words: string; readonly since: EpochMs; readonly until?: EpochMs };
/** No reboot takes this long: older rows were left behind by a killed run. */
const ABANDONED_AFTER_MS = 12 * 60 * MINUTE_MS;
/** Other hypervisors that need exactly the same command now. */
export function listOtherUsers(
  rows: ReadonlyMap<string, HoldOffRow>,
  { name, command, now }: { name: string; command: FilledCommand; now: EpochMs },
): string[] {
  return [...rows]
    .filter(([key]) => key !== holdOffKey(name, command))
    .filter(([, row]) => row.words === identifyCommand(command) && !isAbandoned(row, now))
    .map(([key]) => key.split(' ', 1)[0]!);
}

export function isAbandoned({ since, until = since }: HoldOffRow, now: EpochMs): boolean {
  return now - until > ABANDONED_AFTER_MS;
}

export function createHoldOffRow(
  command: FilledCommand,
  now: EpochMs,
  until: string | undefined,
): HoldOffRow {
  return {
    words: identifyCommand(command),
    since: now,
    until: until === undefined ? undefined : Date.parse(until),
  };
}

/** Marks a shared command as run by Nightshift, whichever run did it first. */
export function sharedHoldOffKey(command: FilledCommand): string {
  return `all ${identifyCommand(command)}`;
}

/** Identity of a command: two with the same words are the same. */
function identifyCommand({ on, before, after }: FilledCommand): string {
  return JSON.stringify([on, before, after]);
}

export function holdOffKey(name: string, command: FilledCommand): string {
  return `${name} ${command.name}`;
}
