/** Package lists that a check was to refresh but could not, and how a report says so. */

import { formatDuration, formatList } from '../../../../common/format.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import type { OldLists } from '../../tables/reboot-need.ts';
import type { HostPackages } from '../package-managers/host-packages.ts';

export function findOldLists({ repositories }: HostPackages): OldLists | undefined {
  if (repositories.kind === 'unknown' || repositories.notRefreshed === undefined) return undefined;
  return { why: repositories.notRefreshed, ageSeconds: repositories.listsAge };
}

/** One item for each reason why package lists could not be refreshed. */
export function oldListsSection(
  machines: Readonly<Record<string, { readonly why: string; readonly oldLists?: OldLists }>>,
): ReportSection {
  const hosts = Object.entries(machines).flatMap(([name, { oldLists }]) =>
    oldLists ? [{ name, ...oldLists }] : [],
  );
  const items = Array.from(
    Map.groupBy(hosts, ({ why }) => why),
    ([why, group]) => {
      const hypervisors = group.map(({ name }) => name);
      const age = formatDuration(1000 * Math.max(...group.map(({ ageSeconds }) => ageSeconds)));
      const text = `The package lists of ${formatList(hypervisors, 3)} could not be refreshed, because ${why}. They are up to ${age} old, so newer updates may be missing here.`;
      return { code: 'lists-not-refreshed', facts: { hypervisors }, text };
    },
  );
  return { key: 'oldLists', title: 'Old package lists', items };
}
