/** The words for the precautions of a maintenance that their last renewal could not put in place. */

import { formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { listOpenHosts, type Maintenance, type MissingPrecaution } from '../../tables/maintenances.ts';

const NAMED = 5;

export function listMissingPrecautions(row: Maintenance): (MissingPrecaution & { readonly host: string })[] {
  return listOpenHosts(row).flatMap((host) =>
    (row.hosts[host]!.precautions?.renewal?.missing ?? []).map((missing) => ({ ...missing, host })),
  );
}

/** One text for each precaution, however many hosts lack it. */
export function describeMissingPrecautions(row: Maintenance): string[] {
  const groups = Map.groupBy(listMissingPrecautions(row), ({ command, role }) => `${command} ${role}`);
  return Array.from(groups.values(), (alike) => {
    const hosts = formatList(
      alike.map(({ host }) => host),
      NAMED,
    );
    return `${describeLack(alike[0]!, hosts)} ${asSentence(alike[0]!.why)}`;
  });
}

function describeLack({ command, role }: MissingPrecaution, hosts: string): string {
  if (command !== undefined) return `The holdOff command "${command}" is not in effect for ${hosts}.`;
  if (role === undefined) return `The alerts of ${hosts} may not be silenced.`;
  if (role === 'ceph') return `Ceph's noout flag may not be set for ${hosts}.`;
  if (role === 'masakari') return `${hosts} may not be in maintenance in Masakari.`;
  return `The role ${role} of ${hosts} may not be prepared.`;
}
