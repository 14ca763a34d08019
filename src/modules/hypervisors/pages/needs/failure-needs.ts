/** The items under "Needs attention" for hypervisors that a maintenance, a lost run or a fault of Nova keeps out of service. */

import { formatList } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { asTyped } from '../../../../common/text/shell-quote.ts';
import { toIso } from '../../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import { describeOrphanedChange } from '../../../../core/orphans/describe-orphans.ts';
import { CLOUD_UNAVAILABLE } from '../../../openstack/fleet/no-cloud.ts';
import { describeCloudFault } from '../../harm/crashed-machines/cloud-fault.ts';
import { DRAIN_JOB, RETURN_JOB } from '../../names/jobs.ts';
import { maintenanceWork, WORDS } from '../../names/work.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import { nameExactly } from '../../outlook/maintenances/choose-maintenance.ts';
import { describeServers } from '../../outlook/maintenances/describe-maintenance.ts';
import { describeAllStaying } from '../../outlook/maintenances/describe-retirement.ts';
import {
  isOff,
  listHostsInTrouble,
  listServerStates,
  mayStillRun,
  stageAt,
} from '../../outlook/maintenances/maintenance-state.ts';
import type { CloudFault } from '../../tables/cloud-fault.ts';
import type { listOrphanedChanges } from '../../tables/hand-back.ts';
import { isRetirement, type Maintenance } from '../../tables/maintenances.ts';
import { maintenancePath } from '../maintenances/maintenance-paths.ts';

const NAMED = 3;
const THAW = { label: 'To end the freeze', command: 'nightshift thaw' };

/** A maintenance is one item, however many of its hypervisors are late or not ready. */
export function maintenanceNeed(
  row: Maintenance,
  { maintenances: all = [], now, isFrozen }: Pick<FleetView, 'maintenances' | 'now' | 'isFrozen'>,
): OperatorNeed | undefined {
  const hosts = listHostsInTrouble(row, now);
  if (hosts.length === 0) return undefined;
  const { name, run, by, reason } = row;
  const { noun, end } = WORDS[maintenanceWork(row)];
  const [names, one] = [formatList(hosts, NAMED), hosts.length === 1];
  const servers = listServerStates(row).filter(({ host }) => hosts.includes(host));
  const byProblem = Map.groupBy(
    hosts,
    (host) => row.hosts[host]!.problem ?? 'it is not ready to be switched off',
  );
  const problems = Array.from(byProblem, ([problem, alike]) =>
    one ? asSentence(problem) : `${formatList(alike, NAMED)}: ${asSentence(problem)}`,
  );
  const staying = servers.filter(({ state }) => isRetirement(row) && state === 'left-to-you');
  const lines = [
    describeServers(servers.filter((server) => !staying.includes(server))),
    ...describeAllStaying(staying.map(({ id }) => row.servers[id]!)),
    `${quoteReason(`Requested by ${by}`, reason)}.`,
  ].filter(Boolean);
  // Ending an outage is no remedy for a server that is still running before its power is cut.
  const isBeforeCut = row.outage !== undefined && hosts.some((host) => stageAt(row, host, now) !== 'late');
  const hypervisor = one ? hosts[0]! : name;
  const exact = nameExactly(row, all, one ? hypervisor : undefined);
  const action = isBeforeCut
    ? { label: 'To see the servers that are left', command: 'nightshift drains' }
    : { label: `To end the ${noun}`, command: `nightshift undrain ${asTyped([exact])}` };
  const actions = isFrozen ? [THAW, action] : [action];
  return {
    tone: 'needs',
    headline: `The ${noun} of ${names} needs attention`,
    lines: [...problems.slice(0, 2), ...lines],
    item: { subject: hypervisor, text: [...problems.slice(0, NAMED), ...lines].join(' '), actions },
    otherwise:
      isBeforeCut && !isRetirement(row) && servers.some(mayStillRun)
        ? 'Servers that are still running when the power is cut will crash.'
        : `${names} will stay disabled, and ${servers.some(isOff) ? `${one ? 'its' : 'their'} servers will stay off` : `no new servers will be placed on ${one ? 'it' : 'them'}`}.`,
    run,
    ...(isFrozen && { command: THAW.command }),
    source: [name, maintenancePath(row, all)],
    forms: [
      ...(isFrozen ? [{ form: 'thaw', label: 'Thaw' }] : []),
      ...(isBeforeCut
        ? []
        : [{ form: 'undrain', label: end, subject: { hypervisor: exact, job: DRAIN_JOB } }]),
    ],
  };
}

/** An orphan is a change that a lost or killed run has left behind. */
export function orphanedHypervisorNeeds(changes: ReturnType<typeof listOrphanedChanges>): OperatorNeed[] {
  const byHypervisor = Map.groupBy(changes, ({ hypervisor }) => hypervisor);
  return [...byHypervisor].map(([hypervisor, orphans]) => ({
    tone: 'failed',
    headline: `${hypervisor} was left behind by a lost or killed run`,
    lines: orphans.map(describeOrphanedChange),
    otherwise: 'These changes will stay in place.',
    command: orphans[0]?.command,
    since: orphans[0]?.since,
    source: [hypervisor, pathTo('hypervisors', hypervisor)],
    forms: [{ form: 'return-orphan', label: 'Return to service', subject: { hypervisor, job: RETURN_JOB } }],
  }));
}

/** The runs that have failed for lack of the cloud's answer get no items of their own. */
export async function cloudFaultNeed(engine: Engine, fault: CloudFault): Promise<OperatorNeed> {
  const runs: string[] = [];
  for (const { run } of (await engine.failures()).flatMap(({ open }) => open)) {
    const steps = await engine.runs.journal(run);
    if (steps.some(({ state, code }) => state === 'failed' && code === CLOUD_UNAVAILABLE)) runs.push(run);
  }
  return {
    explains: { runs, breakers: [] },
    tone: 'failed',
    ...describeCloudFault(fault),
    otherwise: 'Drains and reboots will have to wait.',
    since: toIso(fault.since),
    ...(fault.kind === 'nova' && { command: 'nightshift check-config --connect' }),
    forms: [],
  };
}
