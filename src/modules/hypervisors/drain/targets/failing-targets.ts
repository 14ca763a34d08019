/** Decides which hypervisors are avoided as targets, because live migrations to them keep failing. */

import { formatCount } from '../../../../common/format.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Mail } from '../../../../core/engine/job.ts';
import { type MailSite, operatorMail } from '../../../../core/reports/operator-mail.ts';
import { createSheet } from '../../../../core/reports/sheet.ts';
import type { Migration } from '../../../openstack/fleet/cloud.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { FailedArrival, FailedArrivals } from '../../tables/failed-arrivals.ts';

/** The failures must be of different servers, because a single server may itself be the cause. */
const FAILURES_IN_A_ROW = 2;
/** This covers the next night. Afterwards the hypervisor gets another chance, as it may have been repaired. */
const AVOIDED_HOURS = 36;

/** Whether the migration failed after Nova had accepted its target. */
export function hasFailedAfterStart(migration: Migration): migration is Migration & { readonly to: string } {
  return migration.to !== undefined && (migration.status === 'failed' || migration.status === 'error');
}

/** Whether Nova found no target for the migration, or did not accept the one that was named. */
export function isRefusal({ status, to }: Migration): boolean {
  return status === 'error' && to === undefined;
}

export function withFailedArrival(before: FailedArrivals, failure: FailedArrival): FailedArrivals {
  const isKnown = before.some(({ migration }) => migration === failure.migration);
  const ofOtherServers = before.filter(({ server }) => server.id !== failure.server.id);
  return isKnown ? before : [...ofOtherServers, failure].slice(-FAILURES_IN_A_ROW);
}

export function keepsFailing(failures: FailedArrivals, now: EpochMs): boolean {
  const latest = failures.at(-1);
  if (latest === undefined || failures.length < FAILURES_IN_A_ROW) return false;
  // If all of the servers are stuck on the same source, that source may be at fault instead of the target.
  if (failures.every(({ from, hasStayed }) => hasStayed && from === latest.from)) return false;
  return now - latest.at < AVOIDED_HOURS * HOUR_MS;
}

/** Tells operators that `target` is avoided from now on. `update` names what is on trial there. */
export function failingTargetMail(
  site: MailSite,
  target: string,
  failures: FailedArrivals,
  update?: string,
): Mail {
  const subject = `Live migrations to ${target} keep failing`;
  const effect = `For the next ${AVOIDED_HOURS} hours, drains send servers to ${target} only if no other hypervisor has room.`;
  const suspicion =
    update === undefined
      ? `Check that the source can reach libvirt on ${target}.`
      : `${target} is one of the first hypervisors with ${update}, which may be the cause.`;
  const advice = `Search the logs of nova-compute and libvirt on the source and on ${target} for the server IDs below. ${suspicion}`;
  const rows = failures.map(({ server, from }) => [server.name, from, server.id]);
  return operatorMail(site, subject, {
    headline: `The last ${formatCount(failures.length, 'live migration')} to ${target} failed.`,
    sheet: createSheet({ server: 'server', source: 'source', id: 'ID' }, rows),
    sections: [
      { key: 'summary', text: effect },
      { key: 'attention', state: NEEDS_ATTENTION, items: [{ text: advice }] },
    ],
  });
}
