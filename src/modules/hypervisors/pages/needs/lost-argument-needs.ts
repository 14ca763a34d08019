/** The items under "Needs attention" for machines that are in service without a kernel argument that they once had. */

import { formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { toIso } from '../../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import { describeLostArguments } from '../../obstacles/describe-outcome.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { ACCEPTED_DIFFERENCES } from '../../tables/accepted-differences.ts';
import { currentClaim } from '../../tables/claims.ts';
import { LOST_ARGUMENTS } from '../../tables/lost-arguments.ts';

/** One item for all machines that lack the same arguments. */
export async function lostArgumentNeeds(
  { control }: Pick<Engine, 'control'>,
  { site, hypervisors, controllers, claims = {}, now }: FleetView,
): Promise<OperatorNeed[]> {
  const [rows, acceptances] = await Promise.all([
    control.rows(LOST_ARGUMENTS),
    control.rows(ACCEPTED_DIFFERENCES),
  ]);
  if (rows.size === 0) return [];
  const { listUnaccepted, nameLostArgument } = await import('../../machine/probes/host-state.ts');
  const { acceptCommand, listAcceptanceKeys } = await import(
    '../../machine/probes/steps/accepted-differences.ts'
  );
  const losses = [...hypervisors, ...controllers].flatMap(({ name }) => {
    const row = rows.get(name);
    if (row === undefined || currentClaim(claims, name, now)) return [];
    const accepted = listAcceptanceKeys(name).flatMap((key) => acceptances.get(key)?.differences ?? []);
    const lost = listUnaccepted(row.lost, [...site.rules.acceptDifferences, ...accepted]);
    return lost.length === 0 ? [] : [{ ...row, name, lost }];
  });
  return [...Map.groupBy(losses, ({ lost }) => lost.join(' ')).values()].map((group) => {
    const names = group.map(({ name }) => name).toSorted(byName);
    const lostArguments = group[0]!.lost;
    const differences = lostArguments.map(nameLostArgument);
    const headline = `${formatList(names, 3)} booted ${describeLostArguments(lostArguments)}`;
    const forAll =
      names.length > 1
        ? ` To accept that everywhere, add ${formatList(differences)} to the option acceptDifferences.`
        : '';
    const advice = `Correct the boot loader's configuration, and request another reboot.${forAll}`;
    const command = acceptCommand(names[0]!, differences);
    return {
      tone: 'needs',
      headline,
      lines: [advice],
      otherwise: 'Services that depend on these settings of the kernel may not work.',
      since: toIso(Math.min(...group.map(({ since }) => since))),
      command,
      item: {
        code: 'kernel-arguments-lost',
        facts: { hypervisors: names, lostArguments },
        text: `${headline}. ${advice}`,
        actions: [{ label: 'If that is intended', command }],
      },
      forms: [],
    };
  });
}
