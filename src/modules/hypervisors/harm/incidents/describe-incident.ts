/** Puts an incident into words: what has happened, what that has stopped, and what is waiting. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { asSentence, beginSentence, capitalised, joinClauses } from '../../../../common/text/sentence.ts';
import { onlyPartOf } from '../../../../core/breakers/breakers.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { joinLines, joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { ONLY_KIND } from '../../../openstack/fleet/host-kinds.ts';
import {
  ALL_REBOOTS,
  announceStop,
  describeStop,
  imageOfBreaker,
  kernelOfBreaker,
  LIVE_MIGRATION,
  targetOfBreaker,
} from '../../names/breakers.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { CHECKS_FAILED, SERVERS_DOWN } from '../../names/reason.ts';
import { isBatch, systemOfVersion } from '../../names/stand-ins.ts';
import { describeUpdate, findNewSystem, suspectsKernel } from '../../names/update.ts';
import { explainPresentFaults } from '../../obstacles/describe-outcome.ts';
import { listAccused } from '../../tables/reboot-breakers.ts';
import { type HostDid, hasMissedUpdate, whatHostDid } from '../../tables/reboots.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import { crashItem, describeCrash, nameOutcome } from '../crashed-machines/describe-crashes.ts';
import { describeSilence, describeSilences, silenceItem } from '../crashed-machines/describe-silences.ts';
import { countLosses, describeLoss, nameHarm } from '../lost-servers/describe-losses.ts';
import { isStillDown } from '../lost-servers/still-down.ts';
import { describeSuspects, suspectItem } from '../signs/describe-signs.ts';
import {
  type HostFailure,
  type HostTrouble,
  type Incident,
  isAway,
  isWithdrawal,
  lacksOnlyServices,
  likenessOf,
  listTroubledHosts,
  type NamedStop,
} from './incidents.ts';
import { endsWithRepair, listNextSteps } from './ways-on.ts';

const MAX_NAMED = 3;
/** A subject has no room for more beside a stop. */
const MAX_FAILED_NAMED = 2;
/** So many hosts get a line each. Further ones with troubles of a kind that has been described are only named. */
const MAX_OF_A_KIND = 3;

const ENDS_OF_STOPS: Readonly<Record<HostTrouble['kind'], string>> = {
  failed: 'A repair ends the stop.',
  lost: 'A repair ends the stop.',
  silent: 'If the host has not crashed, the stop ends by itself.',
  suspect: 'If the signs of life return without a restart, the work goes on by itself.',
  crashed: '',
};

/** For a host that answers. The findings of an installation or a new boot have their own advice. */
const ADVICE: Readonly<Record<HostDid, string>> = {
  'failed-installation': '',
  'stayed-up': 'It has not booted the update, so look for the cause on this host.',
  'never-went-down': 'Find out at once whether the command has erased another machine.',
  interrupted: 'Do not enable it in Nova, because its servers could lose their disks.',
  'booted-other-kernel': 'Its boot loader has started the wrong kernel, so check which menu it reads.',
  'awaits-reboot': 'Once nothing holds the host, a resume makes up for the reboot.',
  'booted-update': '',
  vanished: '',
};

export function incidentItem(incident: Incident): ReportItem {
  const { troubles, stops } = incident;
  const hosts = listTroubledHosts(troubles);
  const { code, facts } = troubles[0] ? identify(troubles[0]) : { code: 'breaker-open', facts: {} };
  return {
    subject: hosts.length === 0 ? undefined : formatList(hosts, MAX_NAMED),
    code,
    facts: { ...facts, hypervisors: hosts, breakers: stops.map(({ name }) => name) },
    text: (hosts.length > 1 ? joinLines : joinSentences)(describeIncident(incident)),
    actions: listNextSteps(incident),
  };
}

export function incidentSection(incidents: readonly Incident[]): ReportSection {
  return { key: 'attention', state: NEEDS_ATTENTION, items: incidents.map(incidentItem) };
}

/** `Kernel 6.1.0-51 is stopped: hv06 has not come back`. */
export function incidentHeadline({ troubles, stops: [stop] }: Incident): string {
  const [first] = troubles;
  if (first === undefined) return capitalised(describeStop(stop!.name));
  const cause = summarizeTroubles(troubles.filter(({ kind }) => kind === first.kind));
  return stop === undefined ? beginSentence(cause) : announceStop(stop.name, cause);
}

/** The troubles are all of one kind. */
function summarizeTroubles(troubles: readonly HostTrouble[]): string {
  const hosts = listTroubledHosts(troubles);
  const { kind } = troubles[0]!;
  const isNamed = hosts.length <= (kind === 'failed' ? MAX_FAILED_NAMED : MAX_NAMED);
  const names = isNamed ? formatList(hosts) : formatCount(hosts.length, 'machine');
  const has = hosts.length === 1 ? 'has' : 'have';
  switch (kind) {
    case 'failed': {
      const failures = troubles.flatMap((one) => (one.kind === 'failed' ? one.failure : []));
      if (failures.every(({ repair }) => repair?.isEnabled)) return `${names} failed and ${has} been enabled`;
      if (failures.every(lacksOnlyServices)) return `a service is down on ${names}`;
      return `${names} ${has} ${failures.every(isAway) ? 'not come back' : 'failed'}`;
    }
    case 'crashed':
      return `${names} ${has} ${nameOutcome(troubles.flatMap((one) => (one.kind === 'crashed' ? [one.crash] : [])))}`;
    case 'silent':
      return describeSilences(hosts.map((name) => ({ name })));
    case 'lost': {
      const lost = troubles.flatMap((one) => (one.kind === 'lost' ? one.servers : []));
      return `${countLosses(lost)} on ${names}`;
    }
    case 'suspect':
      return describeSuspects(troubles.flatMap((one) => (one.kind === 'suspect' ? one.servers : [])));
  }
}

/** One paragraph for each cause, and one for the consequences. They follow the name of the host, or the headline. */
export function describeIncident(incident: Incident): ReportText[] {
  const { troubles, stops } = incident;
  const causes =
    troubles.length === 0
      ? [asSentence(stops[0]!.why)]
      : [...Map.groupBy(troubles, ({ kind }) => kind).values()].flatMap((alike, i) =>
          describeKind(alike, i === 0 && listTroubledHosts(troubles).length === 1 ? 'It' : undefined),
        );
  return [...causes, describeConsequences(incident)].filter(({ length }) => length > 0);
}

function describeKind(troubles: readonly HostTrouble[], subject: string | undefined): ReportText[] {
  const groups =
    troubles.length <= MAX_OF_A_KIND
      ? troubles.map((trouble) => [trouble])
      : [...Map.groupBy(troubles, likenessOf).values()];
  const others = listTroubledHosts(groups.slice(MAX_OF_A_KIND).flat());
  const described = groups
    .slice(0, MAX_OF_A_KIND)
    .map(([first, ...alike]) =>
      joinSentences([
        describeHostTrouble(first!, subject),
        alike.length === 0 ? '' : `The same has happened to ${formatList(listTroubledHosts(alike), 20)}.`,
      ]),
    );
  return others.length === 0
    ? described
    : [
        ...described,
        `${troubles[0]?.kind === 'failed' ? 'There are other failures on' : 'This also affects'} ${formatList(others, 20)}.`,
      ];
}

export function describeHostTrouble(trouble: HostTrouble, subject = trouble.host): ReportText {
  const advise = (advice: string) =>
    trouble.claim === undefined ? advice : `${trouble.claim.by} has claimed it.`;
  switch (trouble.kind) {
    case 'failed':
      return joinSentences([
        describeFailure(trouble.failure, subject),
        advise(adviseOnFailure(trouble.failure)),
      ]);
    case 'crashed':
      return joinSentences([
        describeCrash(trouble.crash, subject),
        trouble.crash.isDown ? 'It is still down.' : 'It is running again.',
        advise(
          trouble.crash.isDown
            ? 'Repair it and power it on.'
            : 'Look for the cause with `journalctl -k -b -1`, and in the log of its BMC.',
        ),
      ]);
    case 'silent':
      return joinSentences([
        describeSilence(trouble.silence, subject),
        advise('Check its network and its console. If it is down, repair it and power it on.'),
      ]);
    case 'lost':
      return joinSentences([
        describeLost(trouble.servers),
        trouble.isHostDisabled ? `Nightshift has disabled ${trouble.host}.` : '',
      ]);
    case 'suspect': {
      const { servers } = trouble;
      return joinSentences([
        servers.length > 1 ? `${describeSuspects(servers)}.` : '',
        suspectItem(servers[0]!).text,
      ]);
    }
  }
}

function describeFailure(failure: HostFailure, subject: string): ReportText {
  const { name, record, repair, hasServersOff } = failure;
  if (record.reason?.code === SERVERS_DOWN)
    return `${name} returns to service by itself once its harmed servers are repaired or deleted.`;
  const finding = asSentence(explainPresentFaults(record, repair));
  const state = describePlace(failure, 'It');
  // After a finding, "it" would be the unit or the device.
  const findingAndState = `${finding} ${describePlace(failure, 'The host')}`;
  const did = whatHostDid(record);
  const system = did && findNewSystem(record);
  if (system !== undefined) {
    if (did === 'interrupted')
      return `${subject} was interrupted during its reinstallation with ${system}. ${findingAndState}`;
    const otherwise = did === 'never-went-down' ? 'never went down during' : 'has failed during';
    return `${subject} ${did === 'vanished' || isAway(failure) ? 'has not come back from' : otherwise} its reinstallation with ${system}. ${findingAndState}`;
  }
  if (did === 'failed-installation')
    return `${subject} has failed to install ${describeUpdate(record)}. ${findingAndState}`;
  // Without this time, it is not known whether there was a reboot.
  if (record.requestedAt === undefined) return `${subject} has failed. ${findingAndState}`;
  const update = `${suspectsKernel(record) && !hasMissedUpdate(record) ? 'into' : 'for'} ${describeUpdate(record)}`;
  if (did === 'stayed-up' && !isAway(failure))
    return reportText`${subject} stayed up when it was to reboot ${update} on ${{ day: record.requestedAt }}. ${findingAndState}`;
  const reboot = reportText`was rebooted ${update} on ${{ day: record.requestedAt }}`;
  if (!isAway(failure))
    return subject === name
      ? reportText`${name} ${reboot}. ${findingAndState}`
      : reportText`${finding} The host ${reboot}. ${state}`;
  const servers =
    hasServersOff && record.reason?.code === CHECKS_FAILED ? record.reason.facts.before : undefined;
  return joinSentences([
    reportText`${subject} has not answered since its reboot ${update} on ${{ at: record.requestedAt }}.`,
    state,
    servers ? asSentence(servers) : '',
  ]);
}

function describePlace({ record, repair }: HostFailure, host: 'It' | 'The host'): string {
  if (repair?.isEnabled)
    return `Somebody has enabled ${host.toLowerCase()}, so Nova may place new servers on it.`;
  const wasDrained = record.requestedAt !== undefined && !record.hasStoppedServers;
  return wasDrained ? `${host} is disabled and has no running servers.` : `${host} is still disabled.`;
}

function adviseOnFailure(failure: HostFailure): string {
  if (failure.isKernelRejected && isAway(failure))
    return 'That kernel is rejected, so boot the previous one at its console.';
  if (failure.isKernelRejected && failure.repair?.kind === 'healed')
    return 'That kernel is rejected, so boot the previous one before the host gets servers again.';
  if (failure.record.isCancelled) return 'Its run was cancelled and cannot be resumed.';
  if (failure.retriesStart) return 'Nightshift keeps trying to start its servers for a day.';
  if (lacksOnlyServices(failure))
    return 'The host answers over SSH, so read the log of that service, and check the message bus.';
  if (failure.isLeftToDaemon) return 'Nightshift checks it again by itself once everything answers.';
  if (isAway(failure)) return 'Look at its console.';
  const did = whatHostDid(failure.record);
  return did === undefined || failure.repair?.kind === 'healed' ? '' : ADVICE[did];
}

function describeLost(servers: readonly LostServer[]): string {
  const down = servers.filter((loss) => isStillDown(loss) && !loss.stillRuns).map(({ name }) => name);
  const [they, are, them] = down.length === 1 ? ['it', 'is', 'it'] : ['they', 'are', 'them'];
  const others = servers.slice(1).map(({ name }) => name);
  return asSentence(
    joinClauses(
      `the server ${describeLoss(servers[0]!)}`,
      others.length === 0 ? undefined : `${formatList(others, MAX_NAMED)} ${nameHarm(servers.slice(1))} too`,
      down.length === 0
        ? undefined
        : `${down.length === servers.length ? they : formatList(down, MAX_NAMED)} ${are} still down, and Nightshift does not start ${them}`,
    ),
  );
}

function describeConsequences({
  troubles,
  stops,
  waiting = [],
  dueAt,
  exposed = [],
  wouldBoot = [],
  kindLabels = {},
}: Incident): ReportText {
  const targets = stops.flatMap(({ name }) => targetOfBreaker(name) ?? []);
  const wider = stops.filter(({ name }) => targetOfBreaker(name) === undefined);
  return joinSentences([
    ...wider.map((stop) => `${capitalised(describeStop(stop.name))}${describeReach(stop, kindLabels)}.`),
    exposed.length === 0
      ? ''
      : `That update is ${troubles.length === 0 ? '' : 'also '}running on ${formatList(exposed, 5)}.`,
    wouldBoot.length === 0
      ? ''
      : `${formatList(wouldBoot, MAX_NAMED)} would start that kernel at the next boot.`,
    targets.length === 0 ? '' : `No further server is migrated to ${formatList(targets, MAX_NAMED)}.`,
    endsWithRepair(stops) && troubles[0] ? ENDS_OF_STOPS[troubles[0].kind] : '',
    ...stops.map((stop) => describeOwnEnd(stop, { hasTroubles: troubles.length > 0 })),
    adviseCorrection(wider.map(({ name }) => name)),
    stops.length === 0 ? '' : describeWaiting(waiting.length, dueAt),
  ]);
}

/** Kernels and images have their own ways back. */
function adviseCorrection(stops: readonly string[]): string {
  const accused = stops
    .filter((name) => !kernelOfBreaker(name) && !imageOfBreaker(name))
    .flatMap(listAccused);
  if (accused.length === 0) return '';
  if (accused.some(systemOfVersion))
    return 'If the command or its image was at fault, correct that before the reinstallation goes on.';
  return accused.some(isBatch)
    ? 'If the update was at fault, undo or correct it on every host before you lift the stop.'
    : 'If the update was at fault, downgrade it by hand, or provide a corrected version.';
}

function describeWaiting(count: number, dueAt: Incident['dueAt']): ReportText {
  const held = formatCount(count, 'host is', 'hosts are');
  if (dueAt === undefined) return count === 0 ? '' : `${held} waiting.`;
  return reportText`${count === 0 ? 'The' : `${held} waiting, and the`} deadline is ${{ day: dueAt }}.`;
}

/** For the stops that no repair of a host ends. Beside troubles, their own reason is not shown. */
function describeOwnEnd(stop: NamedStop, { hasTroubles }: { readonly hasTroubles: boolean }): string {
  if (stop.name === LIVE_MIGRATION) return 'Each night one server is tried, and a success ends the stop.';
  if (imageOfBreaker(stop.name))
    return 'If that QEMU was at fault, deploy the previous image or a corrected one. Nightshift then moves the guests off it.';
  if (!isWithdrawal(stop)) return '';
  return hasTroubles
    ? 'The repositories have also withdrawn that kernel.'
    : "Read your distribution's announcements. The stop ends by itself once the kernel is on offer again, or replaced.";
}

function describeReach(stop: NamedStop, kindLabels: NonNullable<Incident['kindLabels']>): string {
  if (stop.name === LIVE_MIGRATION) return ', but hosts without running servers are still patched';
  if (stop.name === ALL_REBOOTS) return '';
  if (imageOfBreaker(stop.name)) return ', so no server is migrated to a host with that image';
  const kind = onlyPartOf(stop);
  const label = kind && (kindLabels[kind] ?? kind);
  return label === undefined || label === ONLY_KIND ? '' : ` on hosts of the kind "${label}"`;
}

/** These codes and facts are part of the JSON. */
function identify(trouble: HostTrouble): Pick<ReportItem, 'code' | 'facts'> {
  const { host } = trouble;
  switch (trouble.kind) {
    case 'failed':
      return { code: 'reboot-failed', facts: trouble.failure.facts };
    case 'crashed':
      return crashItem(trouble.crash);
    case 'silent':
      return silenceItem(trouble.silence);
    case 'lost': {
      const servers = trouble.servers.filter(isStillDown).map(({ id }) => id);
      return {
        code: trouble.isOver ? 'server-lost' : 'servers-still-down',
        facts: { hypervisor: host, servers },
      };
    }
    case 'suspect':
      return suspectItem(trouble.servers[0]!);
  }
}
