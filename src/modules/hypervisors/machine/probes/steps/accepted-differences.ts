/** The differences that an operator has accepted for the current reboot or maintenance of one hypervisor, or for its kind. */
import { shortName } from '../../../../../common/names.ts';
import { shellQuote } from '../../../../../common/text/shell-quote.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { RefusedError } from '../../../../../core/engine/errors.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import type { RunControl } from '../../../../../core/engine/runs/run-control.ts';
import type { DeclaredTable } from '../../../../../core/engine/table-name.ts';
import { findHypervisor } from '../../../names/find-hypervisor.ts';
import { ACCEPTED_DIFFERENCES, keyOfKind } from '../../../tables/accepted-differences.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { COMMAND_ENDED, LOST_CPU_FEATURE, OWN_CHECK, REINSTALL_CHECK } from '../differences.ts';

type Scope = Pick<StepScope, 'table'>;

/** The daemon's watches can read tables too, but only a step can write them. */
export interface RowReader {
  readonly table: <Row extends Json>(
    table: DeclaredTable<Row>,
  ) => { get(key: string): Promise<Row | undefined> };
}

export async function readAccepted({ table }: RowReader, name: string): Promise<readonly string[]> {
  const rows = await Promise.all(listAcceptanceKeys(name).map((key) => table(ACCEPTED_DIFFERENCES).get(key)));
  return rows.flatMap((row) => row?.differences ?? []);
}

/** Only lost CPU features can be accepted for a kind. */
export async function readAcceptedForKind({ table }: RowReader, name: string): Promise<readonly string[]> {
  const kind = (await table(LAST_SEEN).get(name))?.kind;
  return kind === undefined
    ? []
    : ((await table(ACCEPTED_DIFFERENCES).get(keyOfKind(kind)))?.differences ?? []);
}

/** The kind under which `readAcceptedForKind` looks, for a name that an operator has typed. */
export async function needKind(typed: string, control: RunControl): Promise<string> {
  const seen = await control.rows(LAST_SEEN);
  const name = findHypervisor(typed, [...seen.keys()]);
  if (typeof name !== 'string') throw new RefusedError(name.fault);
  const kind = seen.get(name)?.kind;
  if (kind !== undefined) return kind;
  throw new RefusedError(
    `the kind of ${name} is not known yet. Start a dry run first: nightshift run reboot-hypervisors`,
  );
}

/** The step that records the state calls this, because what was accepted earlier does not apply to the coming reboot. */
export function forgetAccepted({ table }: Scope, name: string): void {
  for (const key of listAcceptanceKeys(name)) table(ACCEPTED_DIFFERENCES).delete(key);
}

/** The command that accepts these differences once. An update takes a CPU feature from a whole kind. */
export function acceptCommand(name: string, ids: readonly string[]): string {
  const differences = [...new Set(ids)].map(shellQuote).join(' --difference ');
  const reach = ids.some((id) => id.startsWith(LOST_CPU_FEATURE)) ? ' --whole-kind' : '';
  return `nightshift reboot accept ${name} --difference ${differences}${reach}`;
}

export function acceptAction(name: string, ids: readonly string[]): { label: string; command: string } {
  const isOwnCheck = ids.every((id) => id.startsWith(OWN_CHECK));
  const otherwise = isOwnCheck ? 'If the check itself is wrong' : 'If the difference is intended';
  const certainties = [
    ...(ids.includes(COMMAND_ENDED) ? ['the command has ended'] : []),
    ...(ids.some((id) => id.startsWith(REINSTALL_CHECK)) ? ['its next boot installs nothing'] : []),
  ];
  const label =
    certainties.length > 0 ? `If you are sure that ${certainties.join(', and that ')}` : otherwise;
  return { label, command: acceptCommand(name, ids) };
}

/** An operator may have named the hypervisor in full or up to the first dot. */
export function listAcceptanceKeys(name: string): string[] {
  return [...new Set([name, shortName(name)])];
}
