/** The words for a maintenance, its hypervisors and its servers, which `status`, `why`, `drains` and the console share. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { formatSet, formatSetIs, listWords } from '../../names/maintenance-name.ts';
import { formatMaintenanceName, hostMaintenanceWork, maintenanceNoun, WORDS } from '../../names/work.ts';
import {
  type HostMaintenance,
  type HostStage,
  isRetirement,
  listOpenHosts,
  type Maintenance,
} from '../../tables/maintenances.ts';
import { describeAllStaying, describeRetirement } from './describe-retirement.ts';
import { describeLeftServers } from './left-to-you.ts';
import {
  findFirstStop,
  isOff,
  listServerStates,
  type ServerInMaintenance,
  type ServerState,
  stageAt,
} from './maintenance-state.ts';

const NAMED = 3;

export const STAGE_NAMES: Readonly<Record<HostStage, string>> = {
  planned: 'planned',
  draining: 'draining',
  'shutting-down': 'shutting down',
  'running-commands': 'running commands',
  ready: 'ready',
  'not-ready': 'not ready',
  returning: 'returning',
  late: 'late',
  back: 'back in service',
};

/** The state of the whole maintenance, its dates, and what is left to do for its servers. */
export function describeMaintenanceState(row: Maintenance, now: EpochMs): ReportText {
  if (isRetirement(row))
    return joinSentences([describeRetirement(row, now), describeServers(listServerStates(row))]);
  const stages = Map.groupBy(Object.keys(row.hosts), (name) => stageAt(row, name, now));
  const isPlanned =
    stages.has('planned') && [...stages.keys()].every((one) => one === 'planned' || one === 'back');
  const staying = formatStaying(listOpenHosts(row).flatMap((name) => row.hosts[name]!.staying ?? []));
  return joinSentences([
    isPlanned ? '' : describeStages(row, now),
    describeDates(row, now),
    isPlanned && stages.has('back') ? `It no longer includes ${formatList(stages.get('back')!, NAMED)}.` : '',
    describeServers(listServerStates(row)),
    staying === undefined ? '' : asSentence(staying),
  ]);
}

/** Whoever swaps a disk must know that the hypervisor is not empty. */
export function formatStaying(staying: readonly string[] = []): string | undefined {
  if (staying.length === 0) return undefined;
  return `${formatCount(staying.length, 'stopped server is', 'stopped servers are')} still on the hypervisor, with any local disks: ${formatList(staying, 10)}`;
}

function describeStages(row: Maintenance, now: EpochMs): string {
  const { name } = row;
  const stages = Map.groupBy(Object.keys(row.hosts), (host) => {
    const stage = stageAt(row, host, now);
    const isStillDisabled = stage === 'back' && row.hosts[host]!.disabledByOthers !== undefined;
    return isStillDisabled ? 'still disabled' : STAGE_NAMES[stage];
  });
  const [first] = stages.keys();
  if (stages.size === 1) return `${formatSetIs(name)} ${first}.`;
  const parts = Array.from(stages, ([stage, hosts]) => {
    const subject = hosts.length > NAMED ? `${hosts.length} hypervisors` : formatList(hosts);
    return `${subject} ${hosts.length === 1 ? 'is' : 'are'} ${stage}`;
  });
  const set = listWords(name).length === 1 ? name : formatMaintenanceName(row);
  return `In ${set}, ${formatList(parts)}.`;
}

export function describeDates(row: Maintenance, now: EpochMs): ReportText {
  const { name, outage, until, hosts } = row;
  const open = listOpenHosts(row).map((host) => hosts[host]!);
  if (open.length === 0) return '';
  if (isRetirement(row)) return describeRetirement(row, now);
  const noun = maintenanceNoun(row);
  if (open.every(({ askedBack }) => askedBack)) return `${open[0]!.askedBack!.by} has ended the ${noun}.`;
  if (until !== null && until <= now) return reportText`The ${noun} was to end on ${{ at: until }}.`;
  if (open.every(({ waitsForOperator }) => waitsForOperator))
    return `The ${noun} lasts until an operator ends it.`;
  if (until === null) return `The ${noun} ends when its commands have finished.`;
  if (outage === undefined || now >= outage.from) return reportText`The ${noun} ends on ${{ at: until }}.`;
  return now < outage.stopAt
    ? reportText`An outage of ${formatSet(name)} is planned from ${{ at: outage.from }} to ${{ at: until }}.`
    : reportText`The outage begins on ${{ at: outage.from }}, and ends on ${{ at: until }}.`;
}

/** Each continues the name of one server, and the names or the number of several. */
const SERVER_PHRASES: Partial<Record<ServerState, readonly [one: string, many: string]>> = {
  failed: ['did not start', 'did not start'],
  'left-to-you': ['is left to you', 'are left to you'],
  'goes-off': ['will be shut down', 'will be shut down'],
  restarts: ['will be moved with a restart', 'will be moved with a restart'],
  moves: ['will be moved', 'will be moved'],
  'not-moved': ['has not been moved yet', 'have not been moved yet'],
  stopping: ['has been told to shut down', 'have been told to shut down'],
  crashed: ['has lost power', 'have lost power'],
  off: ['is off', 'are off'],
};

/** Leaves out the servers for which the maintenance is over. */
export function describeServers(servers: readonly Pick<ServerInMaintenance, 'name' | 'state'>[]): string {
  const parts = [...Map.groupBy(servers, ({ state }) => SERVER_PHRASES[state])].flatMap(([words, alike]) => {
    if (words === undefined) return [];
    const names = alike.map(({ name }) => plainName(name));
    const subject = names.length > NAMED ? formatCount(names.length, 'server') : formatList(names);
    return `${subject} ${words[names.length === 1 ? 0 : 1]}.`;
  });
  return parts.join(' ');
}

/** What happens to one server, without its name. */
export function describeServerState(
  server: ServerInMaintenance,
  { outage }: Maintenance,
  now: EpochMs,
): ReportText {
  const { state, fate, end } = server;
  if (end !== undefined && 'why' in end)
    return `${state === 'failed' ? 'It did not start' : 'Nightshift has not started it'}. ${asSentence(end.why)}`;
  if (state === 'left-to-you' && fate !== undefined && outage?.isFinal)
    return describeAllStaying([{ ...server, fate, name: 'It' }]).join('');
  if (state === 'restarts' && fate?.kind === 'moves')
    return reportText`It will be restarted on another hypervisor, on ${{ at: fate.at }} at the earliest.`;
  if (state === 'moves' && fate?.kind === 'moves' && fate.way === 'stopped')
    return reportText`It will be moved while it is stopped, on ${{ at: fate.at }} at the earliest.`;
  if (state === 'moves' && fate?.kind === 'moves' && fate.at <= now)
    return 'It is waiting for its live migration.';
  if (state === 'goes-off' && outage !== undefined && findFirstStop(outage) <= now)
    return 'Its shutdown is due. It will be started again at the end.';
  if (state === 'moves' && fate?.kind === 'moves')
    return reportText`It will be live-migrated, on ${{ at: fate.at }} at the earliest.`;
  if (state === 'goes-off' && outage !== undefined)
    return reportText`It will be shut down on ${{ at: findFirstStop(outage) }}, and started again at the end.`;
  if (state === 'left-to-you' && fate?.kind === 'left-to-you')
    return `It ${describeLeftServers(fate.ban, 1)}`;
  return isOff(server) || state === 'stopping' ? 'It will be started when its hypervisor is back.' : '';
}

/** Empty unless an open maintenance has something left to say about the server. */
export function describeServerInMaintenance(
  id: string,
  now: EpochMs,
  maintenances: readonly Maintenance[] = [],
): ReportText {
  const texts = maintenances.flatMap((row) => {
    const server = id in row.servers ? listServerStates(row).find((one) => one.id === id) : undefined;
    const text = server === undefined ? '' : describeServerState(server, row, now);
    if (server === undefined || text === '') return [];
    const state = isOff(server) ? 'off for' : 'affected by';
    return [`It is ${state} ${formatMaintenanceName(row)}.`, text];
  });
  return joinSentences(texts);
}

const HOST_PHRASES: Readonly<Record<HostStage, string>> = {
  // Something else may have disabled it, and its dates say that the outage is yet to come.
  planned: '',
  draining: 'It is being drained, so servers may still be running on it.',
  'shutting-down': 'Its remaining servers are being shut down.',
  'running-commands': 'The maintenance commands are running on it.',
  ready: 'No server is running on it.',
  'not-ready': 'It is not ready to be switched off.',
  returning: 'It returns to service once it has passed its checks.',
  late: 'It has not returned to service.',
  back: 'It is back in service.',
};

/** The state of one hypervisor, the dates that still apply to it, and who has asked for the maintenance. */
export function describeHostMaintenance(maintenance: HostMaintenance): ReportText {
  const { by, reason } = maintenance;
  return joinSentences([
    describeHostState(maintenance),
    describeDatesOfHost(maintenance),
    `${quoteReason(`The ${WORDS[hostMaintenanceWork(maintenance)].noun} was requested by ${by}`, reason)}.`,
  ]);
}

export function describeHostState({
  stage,
  problem,
  dataLeft = [],
  ...maintenance
}: HostMaintenance): string {
  if (problem !== null) return asSentence(problem);
  if (!maintenance.isRetirement || stage !== 'ready') return HOST_PHRASES[stage];
  return ['It is retired, and no server is left on it.', ...dataLeft.map(asSentence)].join(' ');
}

function describeDatesOfHost(maintenance: HostMaintenance): ReportText {
  const { stage, from, until } = maintenance;
  const work = hostMaintenanceWork(maintenance);
  const { noun } = WORDS[work];
  if (work === 'retirement' && (stage === 'planned' || stage === 'draining'))
    return reportText`It is to be retired by ${{ at: from! }}.`;
  if (until === null) return '';
  if (stage === 'returning' || stage === 'late')
    return reportText`The ${noun} was to end on ${{ at: until }}.`;
  return from !== null && (stage === 'planned' || stage === 'draining')
    ? reportText`An outage is planned from ${{ at: from }} to ${{ at: until }}.`
    : reportText`The ${noun} ends on ${{ at: until }}.`;
}
