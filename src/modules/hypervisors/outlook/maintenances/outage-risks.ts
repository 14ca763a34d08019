/** What would hold the shutdown of a planned outage. `status`, `freeze`, `reload` and the mails all ask here. */

import { type Armed, whyNotArmed } from '../../../../common/dry-run.ts';
import { formatInstant, formatList } from '../../../../common/format.ts';
import { rootJobOf } from '../../../../common/run-names.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import { formatSet } from '../../names/maintenance-name.ts';
import type { OutageFault } from '../../names/outage-plan.ts';
import { maintenanceNoun } from '../../names/work.ts';
import { listHostsIn, type MaintainedServer, type Maintenance } from '../../tables/maintenances.ts';
import type { FleetView } from '../fleet/fleet-view.ts';

const NAMED = 5;

export type OutageRisk =
  | OutageFault
  | { readonly code: 'freeze' | 'dry-run' }
  | { readonly code: 'unarmed'; readonly hosts: readonly string[] }
  | { readonly code: 'role'; readonly why: string };

/** What can be judged at once, without asking a host. */
export interface Permission {
  readonly isFrozen: boolean;
  readonly isDryRun: boolean;
  readonly armedOf: (job: string) => Armed;
  /** Undefined if no job has seen the host. */
  readonly aggregatesOf: (host: string) => readonly string[] | undefined;
}

/** Empty once the shutdown has begun, because each host then has its own problem. */
export function listOutageRisks(row: Maintenance, permission: Permission, now: EpochMs): OutageRisk[] {
  const { outage } = row;
  const hosts = listHostsIn(row, 'planned', 'draining').filter((name) => !row.hosts[name]!.askedBack);
  if (outage === undefined || now >= outage.from || hosts.length === 0) return [];
  // A retirement may have nothing to do for months.
  const isMoveNear = ({ fate, end }: MaintainedServer) =>
    fate.kind === 'moves' && !end && fate.at < now + DAY_MS;
  if (outage.isFinal && !Object.values(row.servers).some(isMoveNear)) return [];
  // The job that has planned an outage lends it its arming.
  const armed = permission.armedOf(DRAIN_JOB) || permission.armedOf(rootJobOf(row.run));
  const unarmed = hosts.filter((name) => {
    const aggregates = permission.aggregatesOf(name);
    return aggregates === undefined ? armed === false : whyNotArmed(armed, aggregates) !== undefined;
  });
  return [
    ...(permission.isFrozen ? [{ code: 'freeze' } as const] : []),
    ...(permission.isDryRun ? [{ code: 'dry-run' } as const] : []),
    ...(unarmed.length > 0 ? [{ code: 'unarmed', hosts: unarmed } as const] : []),
    ...(outage.roles?.refusals ?? []).map((why) => ({ code: 'role', why }) as const),
    ...(outage.faults ?? []),
  ];
}

/** A configuration that cannot be read says nothing about the arming. */
export function permissionIn({ site: { arming }, observed, isFrozen = false }: FleetView): Permission {
  return {
    isFrozen,
    isDryRun: arming?.isDryRun ?? false,
    armedOf: (job) => (arming === undefined ? true : (arming.jobs[job] ?? false)),
    aggregatesOf: (host) => observed.get(host)?.seen?.aggregates,
  };
}

/** Whether servers would go on running into the cut. */
export function holdsServers({ code }: OutageRisk): boolean {
  return code === 'freeze' || code === 'dry-run' || code === 'unarmed';
}

export function describeRisk(risk: OutageRisk): string {
  const held = 'so Nightshift will neither move nor shut down';
  switch (risk.code) {
    case 'freeze':
      return `Work is frozen, ${held} its servers. To end the freeze, run: nightshift thaw`;
    case 'dry-run':
      return `The configuration says dryRun: true, ${held} its servers.`;
    case 'unarmed':
      return `${DRAIN_JOB} is not armed for ${formatList(risk.hosts, NAMED)}, ${held} the servers there.`;
    case 'role':
      return asSentence(risk.why);
    case 'unreachable':
      return asSentence(
        joinClauses(`Nightshift cannot check ${formatList(risk.hosts, NAMED)} over SSH`, risk.why),
      );
    case 'alertmanager':
      return asSentence(joinClauses('its alerts cannot be silenced', risk.why));
  }
}

export function summarizeRisk(row: Maintenance, { now, zone }: Pick<FleetView, 'now' | 'zone'>): string {
  const { name, outage } = row;
  return `The ${maintenanceNoun(row)} of ${formatSet(name)} ${outage!.isFinal ? 'by' : 'on'} ${formatInstant(outage!.from, zone, now)} is at risk`;
}

/** For the command that has just frozen work or changed the arming. Undefined if it holds no outage. */
export function nameEndangeredOutages(view: FleetView, cause: 'freeze' | 'reload'): string | undefined {
  const permission = { ...permissionIn(view), isFrozen: cause === 'freeze' };
  const sentences = (view.maintenances ?? []).flatMap((row) => {
    const risk = listOutageRisks(row, permission, view.now).find(holdsServers);
    if (risk === undefined) return [];
    const why = cause === 'freeze' ? 'No server is moved or shut down during a freeze.' : describeRisk(risk);
    return `${summarizeRisk(row, view)}. ${why}`;
  });
  return sentences.join(' ') || undefined;
}
