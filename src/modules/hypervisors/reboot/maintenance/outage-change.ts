/** Decides whether a request changes an outage that is already planned, and says what it replaces. */

import { formatInstant, formatList } from '../../../../common/format.ts';
import { asTyped } from '../../../../common/text/shell-quote.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type StructuredReport, textItems } from '../../../../core/reports/report.ts';
import { nameSwitch } from '../../../../core/reports/switches.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import { NEVER } from '../../names/outage-plan.ts';
import { isOpenIn } from '../../tables/maintenance-periods.ts';
import { isRetirement, listOpenHosts, type Maintenance, type Outage } from '../../tables/maintenances.ts';

const NAMED = 10;

type Request = Pick<Maintenance, 'name' | 'hosts' | 'reason' | 'until' | 'since'> & {
  readonly from: EpochMs;
};

interface Reader {
  readonly now: EpochMs;
  readonly zone: string;
}

/**
 * A request repeats an outage if it names its hosts, and keeps its reason or its dates. It may name further hosts, unless
 * that outage is only waiting for its last ones.
 */
export function findRepeated(rows: readonly Maintenance[], request: Request): Maintenance | undefined {
  const repeated = rows.filter((row) => {
    const open = listOpenHosts(row);
    if (row.outage === undefined || open.length === 0) return false;
    if (isRetirement(row) !== (request.until === NEVER)) return false;
    const namesAll = row.name === request.name || open.every((name) => Object.hasOwn(request.hosts, name));
    const keepsDates = row.outage.from === request.from && row.until === request.until;
    const isPast = row.until! <= request.since && listAdded(row, request).length > 0;
    return namesAll && (row.reason === request.reason || keepsDates) && !isPast;
  });
  return (
    repeated.find(({ outage }) => outage!.from === request.from) ??
    repeated.find(({ name }) => name === request.name) ??
    repeated[0]
  );
}

export function listAdded(earlier: Maintenance, { hosts }: Pick<Maintenance, 'hosts'>): string[] {
  return Object.keys(hosts).filter((name) => !isOpenIn(earlier, name));
}

/** Such as "the outage of rack-a from Sat 16 Jan 05:00 UTC to Sat 16 Jan 18:00 UTC". */
export function formatMaintenance({ name, outage, until }: Maintenance, { now, zone }: Reader): string {
  if (outage?.isFinal)
    return `the retirement of ${formatSet(name)} by ${formatInstant(outage.from, zone, now)}`;
  const end = until === null ? undefined : formatInstant(until, zone, now);
  if (outage !== undefined)
    return `the outage of ${formatSet(name)} from ${formatInstant(outage.from, zone, now)} to ${end}`;
  return `the maintenance of ${name}${end === undefined ? '' : ` until ${end}`}`;
}

/** Why a maintenance without a date cannot last as long as was asked. */
export function describeOutageInTheWay(row: Maintenance, reader: Reader): string {
  const { closeAt } = row.outage!;
  const outage = formatMaintenance(row, reader);
  return closeAt > reader.now
    ? `${outage} needs the hypervisor from ${formatInstant(closeAt, reader.zone, reader.now)}. Choose an earlier end`
    : `it has to stay out of service for ${outage}. You can work on it once no server runs there. To see which are left, run: nightshift drains`;
}

/** The report of a repeated command begins with what that replaces. */
export function withReplaced(
  { headline, sections, ...report }: StructuredReport,
  { earlier, wanted, outage }: { earlier: Maintenance; wanted: Maintenance; outage: Outage },
  reader: Reader,
): StructuredReport {
  const added = listAdded(earlier, wanted);
  const before = earlier.outage!;
  const kept = new Set(outage.commands.map(({ run }) => asTyped(run)));
  const dropped = [
    before.stopServers && !outage.stopServers && nameSwitch('stopServers'),
    before.ignoreLimits && !outage.ignoreLimits && nameSwitch('ignoreLimits'),
    before.outsideWindow && !outage.outsideWindow && nameSwitch('outsideWindow'),
    ...before.commands.map(({ run }) => !kept.has(asTyped(run)) && `the command \`${asTyped(run)}\``),
  ].filter((one) => one !== false);
  const sentences = [
    `This replaces ${formatMaintenance(earlier, reader)}.`,
    earlier.reason !== wanted.reason && `Its reason was "${earlier.reason}".`,
    added.length > 0 && `It adds ${formatList(added, NAMED)}.`,
    dropped.length > 0 && `It drops ${formatList(dropped)}.`,
  ];
  return {
    ...report,
    headline: sentences.filter(Boolean).join(' '),
    sections: [{ key: 'outage', text: headline }, ...sections],
  };
}

/** An operator who has meant to move an outage, but has changed its reason, must see that there are now two. */
export function describeUnchanged(others: readonly Maintenance[], hosts: readonly string[], reader: Reader) {
  const sharing = others.filter((row) => hosts.some((name) => isOpenIn(row, name)));
  const sentences = sharing.map(
    (row) => `This does not change ${formatMaintenance(row, reader)}: "${row.reason}".`,
  );
  return { key: 'unchanged', items: textItems(sentences) };
}
