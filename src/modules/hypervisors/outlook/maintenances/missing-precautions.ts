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
  return Array.from(
    Map.groupBy(listMissingPrecautions(row), ({ command }) => command),
    ([command, alike]) => {
      const hosts = formatList(
        alike.map(({ host }) => host),
        NAMED,
      );
      const lack =
        command === undefined
          ? `The alerts of ${hosts} may not be silenced.`
          : `The holdOff command "${command}" is not in effect for ${hosts}.`;
      return `${lack} ${asSentence(alike[0]!.why)}`;
    },
  );
}
