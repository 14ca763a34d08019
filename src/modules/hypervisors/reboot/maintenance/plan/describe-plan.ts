/** What an operator reads before she confirms an outage. */

import {
  formatClock,
  formatCount,
  formatDay,
  formatInstant,
  formatList,
} from '../../../../../common/format.ts';
import { plainName } from '../../../../../common/names.ts';
import { asSentence, joinClauses } from '../../../../../common/text/sentence.ts';
import { shellQuote } from '../../../../../common/text/shell-quote.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { sum } from '../../../../../common/totals.ts';
import {
  type ReportSection,
  type StructuredReport,
  textItems,
  withoutEmptySections,
} from '../../../../../core/reports/report.ts';
import { addSwitch } from '../../../../../core/reports/switches.ts';
import { formatHowToReset } from '../../../drain/targets/avoided-targets.ts';
import type { DataFinding } from '../../../names/data-finding.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { formatSet, listWords } from '../../../names/maintenance-name.ts';
import type {
  MoveBan,
  OutagePlan,
  OutageRefusal,
  OutageRequest,
  PlannedServer,
  SpeedUp,
  WhyStays,
} from '../../../names/outage-plan.ts';
import { describeNoSafeTarget } from '../../../obstacles/describe-room.ts';
import { describeServerCause, formatZoneOfRoom } from '../../../obstacles/servers/describe-server-cause.ts';
import {
  describeDataOfHosts,
  describeStayingServers,
} from '../../../outlook/maintenances/describe-retirement.ts';
import { describeLeftServers } from '../../../outlook/maintenances/left-to-you.ts';
import { nightOf } from '../../../tables/nights.ts';
import { describeNextBoots, type NextBoot } from '../updates/next-boots.ts';

const NAMED = 10;
const LIFTED_BY_FLAGS: readonly MoveBan[] = ['no-permission', 'no-notice', 'no-night'];

interface Reader {
  /** The run whose report this is. */
  readonly run: string;
  readonly now: EpochMs;
  readonly zone: string;
}

export function describeOutagePlan(
  request: OutageRequest,
  plan: OutagePlan & { readonly boots: readonly NextBoot[] },
  reader: Reader,
): StructuredReport {
  const { zone, now } = reader;
  const closing = plan.closeAt <= now ? 'In a few minutes' : `From ${formatInstant(plan.closeAt, zone, now)}`;
  const isOne = listWords(request.name).length === 1;
  const isRefused = plan.refusals.length > 0;
  const sections: ReportSection[] = [
    {
      key: 'refusals',
      items: textItems(plan.refusals.map((refusal) => asSentence(describeOutageRefusal(refusal)))),
    },
    {
      key: 'closing',
      text: isRefused ? '' : `${closing} ${isOne ? 'it takes' : 'they take'} no new servers.`,
    },
    describeMoves(plan.servers, reader),
    describeStops(plan, reader),
    { key: 'bars', text: plan.bars && describeBars(plan.bars) },
    { key: 'claims', text: plan.claimedRoom && describeCostOfClaims(plan.claimedRoom) },
    { key: 'speed-up', text: plan.speedUp && describeSpeedUp(plan.speedUp) },
    { key: 'left', title: 'Left to you', ...withEveryName(describeLeft(plan.servers), reader) },
    { key: 'updates', title: 'Updates', items: textItems(describeNextBoots(plan.boots)) },
    { key: 'losses', title: 'Other outages', items: textItems(plan.losses.map(describeLoss)) },
  ];
  const verb = isRefused ? 'cannot be taken out' : `${isOne ? 'is' : 'are'} out`;
  return {
    headline: `${describeSet(request)} ${verb} ${describePeriod(request, reader)}.`,
    sections: withoutEmptySections(sections),
  };
}

export function describeRetirementPlan(
  request: OutageRequest,
  plan: OutagePlan & { readonly data: readonly (readonly [host: string, readonly DataFinding[]])[] },
  reader: Reader,
): StructuredReport {
  const { servers, refusals } = plan;
  const isRefused = refusals.length > 0;
  const byWay = Object.groupBy(servers, ({ fate }) => {
    if (fate.kind === 'left-to-you') return LIFTED_BY_FLAGS.includes(fate.ban) ? 'restart' : 'left';
    return (fate.kind === 'moves' && fate.way) || 'live';
  });
  const closing = `Within a few minutes, Nightshift closes the ${request.hosts.length === 1 ? 'hypervisor' : 'hypervisors'} to new servers.`;
  const sections: ReportSection[] = [
    { key: 'refusals', items: textItems(refusals.map((one) => asSentence(describeRetirementRefusal(one)))) },
    { key: 'closing', text: isRefused ? '' : closing },
    { ...describeMoves(byWay.live ?? [], reader), title: 'Move live' },
    { ...describeMoves(byWay.stopped ?? [], reader), key: 'stopped', title: 'Move while stopped' },
    describeRestarts(byWay.restart ?? [], reader),
    { key: 'bars', text: plan.bars && describeBars(plan.bars) },
    { key: 'claims', text: plan.claimedRoom && describeCostOfClaims(plan.claimedRoom) },
    {
      key: 'left',
      title: 'Left to you',
      ...withEveryName(describeLeft(byWay.left ?? [], describeStayingServers), reader),
    },
    describeDataOfHosts(plan.data),
    { key: 'losses', title: 'Other outages', items: textItems(plan.losses.map(describeLoss)) },
  ];
  const date = formatInstant(request.from, reader.zone, reader.now);
  const left = byWay.left?.length ?? 0;
  const outcome = isRefused
    ? `cannot be retired by ${date}`
    : `will be retired by ${date}${left > 0 ? `, if you deal with ${formatCount(left, 'server')} that Nightshift cannot move` : ''}`;
  return {
    headline: `${describeSet(request)} ${outcome}.`,
    sections: withoutEmptySections(sections),
  };
}

/** A refused preview shows here what the flag that it asks for would allow. */
function describeRestarts(servers: readonly PlannedServer[], reader: Reader): ReportSection {
  if (servers.length === 0) return { key: 'restarts' };
  const first = Math.min(...servers.flatMap(({ fate }) => (fate.kind === 'moves' ? fate.at : [])));
  const when = Number.isFinite(first)
    ? `, from ${formatInstant(first, reader.zone, reader.now)}. Owners get their notice now.`
    : '.';
  const byLabel = Map.groupBy(servers, ({ fate }) => {
    if (fate.kind === 'moves' && fate.cpu !== undefined && fate.cause?.code === 'no-room')
      return `room only on CPUs of ${fate.cpu}`;
    const cause = 'cause' in fate ? fate.cause : undefined;
    if (cause !== undefined && cause.code !== 'no-room') return labelOf(cause);
    return `no room for a live migration${formatZoneOfRoom(cause ?? {})}`;
  });
  const groups = Array.from(byLabel, ([label, alike]) => ({
    servers: alike,
    describe: (names: string) => `${names} (${label})`,
    each: asSentence(label),
  }));
  return {
    key: 'restarts',
    title: 'Move with a restart',
    text: `${formatCount(servers.length, 'server')}${when}`,
    ...withEveryName(groups, reader),
  };
}

export function describeRetirementRefusal(refusal: OutageRefusal): string {
  switch (refusal.code) {
    case 'in-maintenance':
      return joinClauses(
        `the retirement of ${formatSet(refusal.other)} already includes ${formatList(refusal.hosts, NAMED)}`,
        `To change that one, name all its hypervisors, and use --reason ${shellQuote(refusal.reason ?? '')}`,
      );
    case 'no-window':
      return `the maintenance window leaves no time to move ${formatCount(refusal.servers.length, 'server')}. Choose a later date, or add --outside-window (option outsideWindow)`;
    case 'no-permission':
      return `${formatCount(refusal.servers.length, 'server')} can move only with a restart. To accept that, add --stop-servers (option stopServers)`;
    case 'no-notice':
      return `owners must hear of a restart ${refusal.noticeHours} h ahead, which leaves too little time before the date. Choose a later date, or add --ignore-limits (option ignoreLimits)`;
    case 'cannot-be-spared':
      return refusal.why;
  }
}

function describeSet({ name, hosts }: OutageRequest): string {
  return hosts.length === 1 && hosts[0]!.startsWith(name)
    ? name
    : `${formatSet(name)} (${formatCount(hosts.length, 'hypervisor')})`;
}

function describePeriod({ from, until }: OutageRequest, { zone, now }: Reader): string {
  const day = formatDay(from, zone, now);
  return day === formatDay(until, zone, now)
    ? `on ${day} from ${formatClock(from, zone)} to ${formatClock(until, zone)}`
    : `from ${day} ${formatClock(from, zone)} to ${formatInstant(until, zone, now)}`;
}

export function describeOutageRefusal(refusal: OutageRefusal): string {
  switch (refusal.code) {
    case 'in-maintenance':
      return describeOverlap(refusal);
    case 'no-window':
      return `the maintenance window leaves no time to move ${formatCount(refusal.servers.length, 'server')}. Choose a later start, or ${addSwitch('outsideWindow')}`;
    case 'no-permission':
      return `${formatCount(refusal.servers.length, 'server')} would be off for the whole outage. To accept that, ${addSwitch('stopServers')}`;
    case 'no-notice':
      return `the owners would hear of the shutdown only ${refusal.hoursLeft} h ahead, instead of ${refusal.noticeHours} h. Choose a later start, or ${addSwitch('ignoreLimits')}`;
    case 'cannot-be-spared':
      return refusal.why;
  }
}

function describeOverlap({ other, hosts, reason }: OutageRefusal & { code: 'in-maintenance' }): string {
  const overlap = `the maintenance of ${formatSet(other)} holds ${formatList(hosts, NAMED)} at that time, counting the nights in which servers move`;
  const change =
    reason &&
    `To change that outage instead, name all its hypervisors, and use --reason ${shellQuote(reason)}`;
  return joinClauses(overlap, change, 'To see its dates, run: nightshift drains');
}

/** Servers with the same fate, and the text that is built around their names. */
interface Group {
  readonly servers: readonly PlannedServer[];
  readonly describe: (names: string) => string;
  /** What the list of all servers says about each of these. */
  readonly each: string;
}

/** If a group has too many servers for a line, the texts become the summary of a list with an item for each server. */
function withEveryName(groups: readonly Group[], { run }: Reader): Pick<ReportSection, 'items' | 'summary'> {
  const texts = textItems(groups.map(({ servers, describe }) => describe(listNames(servers, NAMED))));
  if (groups.every(({ servers }) => listNames(servers, NAMED) === listNames(servers)))
    return { items: texts };
  const actions = [{ label: 'To see each server', command: `nightshift show ${run} --verbose` }];
  return {
    items: groups.flatMap(({ servers, each }) =>
      servers.map(({ name }) => ({ subject: plainName(name), text: each })),
    ),
    summary: [...texts, { text: '', actions }],
  };
}

function describeMoves(servers: readonly PlannedServer[], reader: Reader): ReportSection {
  const { zone, now } = reader;
  const moves = servers.flatMap((server) =>
    server.fate.kind === 'moves' ? { server, at: server.fate.at } : [],
  );
  const nights = Array.from(Map.groupBy(moves, ({ at }) => nightOf(at, zone)).values(), (alike) => ({
    servers: alike.map(({ server }) => server),
    describe: (names: string) =>
      `${formatCount(alike.length, 'server')}, from ${formatInstant(alike[0]!.at, zone, now)}: ${names}`,
    each: `From ${formatInstant(alike[0]!.at, zone, now)}.`,
  }));
  return { key: 'moves', title: 'Move', ...withEveryName(nights, reader) };
}

/** A refused preview shows here what the flag that it asks for would allow. */
function describeStops({ servers, stopAt, noticeBy }: OutagePlan, reader: Reader): ReportSection {
  const { zone, now } = reader;
  const stops = servers.flatMap((server) => {
    const { fate } = server;
    const goesOff =
      fate.kind === 'goes-off' || (fate.kind === 'left-to-you' && LIFTED_BY_FLAGS.includes(fate.ban));
    return goesOff ? { server, label: labelOf(fate.cause) } : [];
  });
  if (stops.length === 0) return { key: 'stops' };
  const causes = Array.from(
    Map.groupBy(stops, ({ label }) => label),
    ([label, alike]) => {
      const stopped = alike.map(({ server }) => server);
      const gib = Math.ceil(sum(stopped.map(({ ramMb }) => ramMb)) / 1024);
      return {
        servers: stopped,
        describe: (names: string) => `${names} (${label}; ${gib} GiB)`,
        each: asSentence(label),
      };
    },
  );
  const isShortNotice = now > noticeBy && servers.some(({ fate }) => fate.kind === 'goes-off');
  const notice = isShortNotice
    ? ' Owners who have not been told yet get their notice at once, with less time than usual.'
    : '';
  const when =
    stopAt <= now
      ? 'at once. Owners who have not been told yet have no time to prepare.'
      : `on ${formatInstant(stopAt, zone, now)}.${notice}`;
  return {
    key: 'stops',
    title: 'Go off',
    text: `${formatCount(stops.length, 'server')}, ${when}`,
    ...withEveryName(causes, reader),
  };
}

function describeBars(bars: NonNullable<OutagePlan['bars']>): string {
  return joinClauses(
    `Other hypervisors have room, but ${describeNoSafeTarget(bars)}`,
    formatHowToReset(bars),
  );
}

function describeCostOfClaims({ claims, servers }: NonNullable<OutagePlan['claimedRoom']>): string {
  const hosts = formatList(
    claims.map(({ key, by }) => `${key} (claimed by ${by})`),
    3,
  );
  return `${formatCount(servers, 'more server')} could move with the room on ${hosts}. To use it, run: nightshift unclaim ${claims[0]!.key}`;
}

function describeSpeedUp({ parallel, outsideWindow }: SpeedUp): string {
  const limits = parallel && Object.entries(parallel).map(([name, limit]) => `${name}: ${limit}`);
  const changes = [
    limits && `set \`parallel: { ${limits.join(', ')} }\` in the options of ${CAMPAIGN_JOB}`,
    outsideWindow && addSwitch('outsideWindow'),
  ];
  return `To give every migration time, ${changes.filter(Boolean).join(', and ')}.`;
}

function labelOf(cause: WhyStays): string {
  if (cause.code === 'no-headroom') return 'no room beside the spare capacity of the option headroom';
  if (cause.code === 'no-safe-target') return 'no safe target';
  if (cause.code === 'room-claimed') return 'room only on a claimed hypervisor';
  if (cause.code === 'no-time') return 'no time left for a migration';
  if (cause.code === 'not-live') return 'the drain policy rules out a live migration';
  return cause.code === 'host-down' ? 'hypervisor down' : describeServerCause(cause).label;
}

function describeLeft(servers: readonly PlannedServer[], describe = describeLeftServers): Group[] {
  const byBan = Map.groupBy(servers, ({ fate }) => (fate.kind === 'left-to-you' ? fate.ban : undefined));
  return [...byBan].flatMap(([ban, alike]) =>
    ban === undefined || LIFTED_BY_FLAGS.includes(ban)
      ? []
      : {
          servers: alike,
          describe: (names: string) => `${names} ${describe(ban, alike.length)}`,
          each: `It ${describe(ban, 1)}`,
        },
  );
}

function describeLoss({ other, servers }: OutagePlan['losses'][number]): string {
  const names = formatList(
    servers.map((name) => plainName(name)),
    NAMED,
  );
  return `The maintenance of ${other} would lose the room for ${formatCount(servers.length, 'server')}: ${names}.`;
}

function listNames(servers: readonly PlannedServer[], most?: number): string {
  return formatList(
    servers.map(({ name }) => plainName(name)),
    most,
  );
}
