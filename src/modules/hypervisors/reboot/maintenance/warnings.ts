/** The mails that warn operators of what endangers a maintenance, and the one that they get a day before an outage. */

import { formatCount, formatInstant, formatList } from '../../../../common/format.ts';
import { plainName, shortName } from '../../../../common/names.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type ReportSection, textItems } from '../../../../core/reports/report.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { formatMaintenanceName, maintenanceNoun } from '../../names/work.ts';
import {
  describeMissingPrecautions,
  listMissingPrecautions,
} from '../../outlook/maintenances/missing-precautions.ts';
import { describeRisk, holdsServers, summarizeRisk } from '../../outlook/maintenances/outage-risks.ts';
import { type MaintainedServer, type Maintenance, type Outage } from '../../tables/maintenances.ts';
import { listClosedHosts } from './due.ts';
import type { News, Reader } from './news.ts';

const NAMED = 10;

/** Each risk is news once more on the last day. */
export function describeRisks(
  row: Maintenance,
  { from, stopAt, isFinal }: Outage,
  reader: Reader,
): News | undefined {
  const { now, zone, risks = [] } = reader;
  if (risks.length === 0 || now >= stopAt) return undefined;
  const subject = risks.every(({ code }) => code === 'role')
    ? `${formatSet(row.name)} can no longer be spared for the outage on ${formatInstant(from, zone, now)}`
    : summarizeRisk(row, reader);
  const when = now >= from - DAY_MS ? 'on the last day before' : 'before';
  const crash =
    !isFinal && risks.some(holdsServers) ? ' Servers that are still running then will crash.' : '';
  return {
    keys: risks.map(({ code }) => `${code === 'role' ? 'roles' : code} ${when} ${from}`),
    subject,
    report: {
      headline: `${subject}. The ${maintenanceNoun(row)} is still planned.${crash}`,
      sections: [{ key: 'risks', state: NEEDS_ATTENTION, items: textItems(risks.map(describeRisk)) }],
    },
  };
}

/** What Nightshift and the operators have yet to do, for the mail of the last day. */
export function describeAgenda(
  row: Maintenance,
  { from, stopAt }: Outage,
  { now, zone }: Reader,
): ReportSection {
  const at = (time: number): string => formatInstant(time, zone, now);
  const remaining = Object.values(row.servers).filter(({ end }) => end === undefined);
  const { moves, 'goes-off': stops } = Object.groupBy(remaining, ({ fate }) => fate.kind);
  const name = (servers: readonly MaintainedServer[], most?: number): string =>
    `${formatCount(servers.length, 'server')}: ${formatList(
      servers.map((one) => plainName(one.name)),
      most,
    )}`;
  const sentences = [
    moves && `Nightshift has yet to move ${name(moves, NAMED)}.`,
    stops && `On ${at(stopAt)}, Nightshift shuts down ${name(stops)}.`,
    `On ${at(from)}, a mail tells you whether the hypervisors are ready to be switched off.`,
    `Switch them on again by ${at(row.until!)}. Nightshift then checks them and returns them to service.`,
  ];
  return { key: 'agenda', items: textItems(sentences.filter((one) => one !== undefined)) };
}

export function describeUnprotected(row: Maintenance): News | undefined {
  const missing = listMissingPrecautions(row);
  if (missing.length === 0) return undefined;
  const subject = `A precaution is missing in ${formatMaintenanceName(row)}`;
  const items = textItems(describeMissingPrecautions(row));
  return {
    keys: missing.map(({ role, command = 'silences' }) => `missing ${role ?? command} until ${row.until}`),
    subject,
    report: {
      headline: `${subject}. Nightshift tries again every hour.`,
      sections: [{ key: 'precautions', state: NEEDS_ATTENTION, items }],
    },
  };
}

export function describeEnabledHosts(
  row: Maintenance,
  { from, isFinal }: Outage,
  { now, zone }: Reader,
): News | undefined {
  const hosts = listClosedHosts(row, now).filter((name) => row.hosts[name]!.wasEnabled);
  if (hosts.length === 0) return undefined;
  const [names, them] = [formatList(hosts.map(shortName), 2), hosts.length === 1 ? 'it' : 'them'];
  const text = `To keep ${them} in service, take ${them} out of the ${maintenanceNoun(row)}.`;
  const outage = `outage ${now < from ? 'on' : 'that began on'} ${formatInstant(from, zone, now)}`;
  const actions = [{ label: 'To do that', command: `nightshift undrain ${hosts.join(' ')}` }];
  return {
    keys: hosts.map((name) => `enabled ${name} ${from}`),
    subject: `Nightshift has disabled ${names} again for ${formatMaintenanceName(row)}`,
    report: {
      headline: `Somebody enabled ${names}. Nightshift has disabled ${them} again for the ${isFinal ? 'retirement' : outage}.`,
      sections: [{ key: 'next', items: [{ text, actions }] }],
    },
  };
}
