/** What operators are told about a maintenance after it has been accepted. Each piece of news is mailed once. */

import { formatCount, formatInstant, formatList } from '../../../../common/format.ts';
import { plainName, shortName } from '../../../../common/names.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  type ReportSection,
  type StructuredReport,
  textItems,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { toSentences } from '../../../../core/reports/text.ts';
import { formatSet, formatSetIs, listWords } from '../../names/maintenance-name.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeLeftServers } from '../../outlook/maintenances/left-to-you.ts';
import { describeDisabled, isHandOverReason, isOwnReason, purposeOf } from '../../tables/disable-reason.ts';
import {
  listHostsIn,
  listMaintainedServers,
  listOpenHosts,
  type MaintainedServer,
  type Maintenance,
  type Outage,
  toHostMaintenance,
} from '../../tables/maintenances.ts';
import { findReturnTime, listOutgoing } from './due.ts';
import {
  describeMaintenance,
  describeReminder,
  summarizeMaintenance,
  summarizeReminder,
} from './maintenance-report.ts';
import type { News, Reader } from './news.ts';
import { describeRetirementProgress, listNewsOfRetirement } from './retirement-news.ts';
import { describeAgenda, describeEnabledHosts, describeRisks, describeUnprotected } from './warnings.ts';

const NAMED = 10;

/** Most of it has been reported before. */
export function listNews(row: Maintenance, reader: Reader): News[] {
  const { outage } = row;
  if (outage === undefined)
    return [...listNewsOfDrain(row, reader), describeUnprotected(row)].filter((news) => news !== undefined);
  if (outage.isFinal) return listNewsOfRetirement(row, outage, reader);
  return [
    describeRefusals(row, outage, reader),
    describeFurtherStops(row, outage, reader),
    describeLastDay(row, outage, reader),
    describeRisks(row, outage, reader),
    describeEnabledHosts(row, outage, reader),
    describeUnprotected(row),
    describeBootWarnings(row, outage, reader),
    describeReadiness(row, outage, reader),
    describeReturn(row, reader),
  ].filter((news) => news !== undefined);
}

/** Where the maintenance stands, for the report of a run. */
export function describeProgress(row: Maintenance, reader: Reader): StructuredReport {
  const { outage, name, until } = row;
  if (outage === undefined) return describeDrain(row, reader.zone).report;
  if (outage.isFinal) return describeRetirementProgress(row, reader);
  const latest =
    describeReturn(row, reader) ??
    describeReadiness(row, outage, reader) ??
    describeRisks(row, outage, reader);
  const period = [outage.from, until!].map((at) => formatInstant(at, reader.zone, reader.now));
  const headline = `${formatSetIs(name)} out from ${period[0]} until ${period[1]}.`;
  return (
    latest?.report ?? { headline, sections: withoutEmptySections([listProblems(row, listOpenHosts(row))]) }
  );
}

function listNewsOfDrain(row: Maintenance, { now, zone }: Reader): News[] {
  const [name, host] = Object.entries(row.hosts)[0]!;
  const maintenance = toHostMaintenance(row, name);
  const status = describeDrain(row, zone);
  // Nobody has heard of a maintenance that has ended with its commands.
  if (host.stage === 'back') return row.reported?.length ? [{ ...status, keys: ['over'] }] : [];
  if (maintenance.state === NEEDS_ATTENTION)
    return [{ ...status, keys: [`${host.stage} ${host.checks === 'passed'} ${row.changedAt}`] }];
  if (host.stage !== 'ready' || maintenance.until === null) return [];
  const drained = { ...status, keys: [`drained until ${row.until}`] };
  if (row.remindAt === undefined || now < row.remindAt) return [drained];
  const reminder = {
    subject: summarizeReminder(maintenance, zone),
    report: describeReminder(maintenance, zone),
  };
  return [drained, { ...reminder, keys: [`reminder of ${row.until}`] }];
}

function describeDrain(row: Maintenance, zone: string): Omit<News, 'keys'> {
  const [name, { stage, outcome = '' }] = Object.entries(row.hosts)[0]!;
  const maintenance = toHostMaintenance(row, name);
  if (stage !== 'back')
    return {
      subject: summarizeMaintenance(maintenance, zone),
      report: describeMaintenance(maintenance, zone),
    };
  const subject = `The maintenance of ${name} is over`;
  return {
    subject,
    report: { headline: `${subject}.`, sections: [{ key: 'result', text: toSentences(outcome) }] },
  };
}

/** For a sentence that begins with `hosts`, which may be all that the outage is named after. */
function nameOutageAfter(hosts: string, { name }: Maintenance): string {
  return formatSet(name) === hosts ? 'the planned outage' : `the outage of ${formatSet(name)}`;
}

function describeRefusals(row: Maintenance, { from }: Outage, { now, zone }: Reader): News | undefined {
  const refused = listHostsIn(row, 'planned', 'draining', 'shutting-down').filter(
    (name) => row.hosts[name]!.refusal !== undefined && row.hosts[name]!.problem !== undefined,
  );
  if (refused.length === 0 || now >= from) return undefined;
  const hosts = formatList(refused.map(shortName), 2);
  return {
    keys: refused.map((name) => `refused ${name} ${row.hosts[name]!.stage} ${from}`),
    subject: `${hosts} cannot be prepared for ${nameOutageAfter(hosts, row)}`,
    report: {
      headline: `${hosts} cannot be prepared for the outage on ${formatInstant(from, zone, now)}. Nightshift keeps trying.`,
      sections: [listProblems(row, refused)],
    },
  };
}

/** Room is not reserved, so more servers may have to go off than the preview has said. */
function describeFurtherStops(row: Maintenance, { from }: Outage, { now, zone }: Reader): News | undefined {
  const reported = new Set(row.reported);
  const further = listStaying(row).filter(({ key }) => !reported.has(key));
  if (further.length === 0 || now >= from || listOutgoing(row, now).length === 0) return undefined;
  const count = formatCount(further.length, 'more server');
  const whose = listWords(row.name).length === 1 ? 'its' : 'their';
  const off = further.filter(({ fate }) => fate.kind === 'goes-off');
  const left = further.filter(({ fate }) => fate.kind === 'left-to-you');
  return {
    keys: further.map(({ key }) => key),
    subject: `${count} cannot leave ${formatSet(row.name)} before ${whose} outage`,
    report: {
      headline: `${count} cannot leave ${formatSet(row.name)} before ${whose} outage on ${formatInstant(from, zone, now)}.`,
      sections: withoutEmptySections([
        { key: 'stops', text: off.length === 0 ? '' : `Nightshift will also shut down ${listNames(off)}.` },
        describeLeft(left),
        {
          key: 'plan',
          text: 'To see the reasons, repeat the command that planned the outage, without --go.',
        },
      ]),
    },
  };
}

function listStaying(row: Maintenance) {
  return listMaintainedServers(row)
    .filter(({ fate, end }) => (fate.kind === 'goes-off' || fate.kind === 'left-to-you') && end === undefined)
    .map((server) => ({ ...server, key: `${server.fate.kind} ${server.id}` }));
}

/** The news that the operator has already read in the preview. */
export function listPreviewedKeys(row: Maintenance, now: EpochMs): string[] {
  const keys = listStaying(row).map(({ key }) => key);
  return isLastDayDue(row, now) ? [...keys, lastDayKey(row.outage!)] : keys;
}

export function isLastDayDue(row: Maintenance, now: EpochMs): boolean {
  const { outage, reported = [] } = row;
  if (outage === undefined || outage.isFinal || reported.includes(lastDayKey(outage))) return false;
  return now >= outage.from - DAY_MS && now < outage.stopAt && listOutgoing(row, now).length > 0;
}

function lastDayKey({ from }: Outage): string {
  return `last day before ${from}`;
}

/** It includes the risks, so that one mail is enough. */
function describeLastDay(row: Maintenance, outage: Outage, reader: Reader): News | undefined {
  const { now, zone, boots } = reader;
  const left = listStaying(row).filter(({ fate }) => fate.kind === 'left-to-you');
  if (!boots) return undefined;
  const risks = describeRisks(row, outage, reader);
  const subject = `The outage of ${formatSet(row.name)} begins on ${formatInstant(outage.from, zone, now)}`;
  const sections = [
    ...(risks?.report.sections ?? []),
    describeLeft(left),
    describeAgenda(row, outage, reader),
    { key: 'updates', title: 'Updates', items: textItems(boots) },
  ];
  return {
    keys: [lastDayKey(outage), ...(risks?.keys ?? [])],
    subject: risks?.subject ?? subject,
    report: { headline: risks?.report.headline ?? `${subject}.`, sections: withoutEmptySections(sections) },
  };
}

function describeBootWarnings(row: Maintenance, { from }: Outage, { now }: Reader): News | undefined {
  const warned = listOutgoing(row, now).filter((name) => row.hosts[name]!.bootWarning !== undefined);
  if (warned.length === 0 || now >= from) return undefined;
  const hosts = formatList(warned.map(shortName), 2);
  const subject = `${hosts} may not boot well after ${nameOutageAfter(hosts, row)}`;
  const items = warned.map((name) => ({ subject: name, text: asSentence(row.hosts[name]!.bootWarning!) }));
  return {
    keys: warned.map((name) => `boot of ${name} ${from}`),
    subject,
    report: { headline: `${subject}.`, sections: [{ key: 'boots', state: NEEDS_ATTENTION, items }] },
  };
}

function describeLeft(servers: readonly MaintainedServer[]): ReportSection {
  const byBan = Map.groupBy(servers, ({ fate }) => (fate.kind === 'left-to-you' ? fate.ban : undefined));
  const texts = [...byBan].flatMap(([ban, alike]) =>
    ban === undefined ? [] : `${listNames(alike)} ${describeLeftServers(ban, alike.length)}`,
  );
  return { key: 'left', state: NEEDS_ATTENTION, items: textItems(texts) };
}

function describeReadiness(row: Maintenance, { from }: Outage, { now, zone }: Reader): News | undefined {
  const hosts = listOutgoing(row, now);
  if (now < from || hosts.length === 0) return undefined;
  const unready = hosts.filter((name) => !['ready', 'running-commands'].includes(row.hosts[name]!.stage));
  // A host without a problem has yet to be looked at. And once the power has been off, "ready" would invite a second cut.
  if (unready.some((name) => row.hosts[name]!.problem === undefined)) return undefined;
  if (unready.length === 0 && hosts.some((name) => row.hosts[name]!.wasOff)) return undefined;
  // The name of the outage also covers the hosts that have left it, and those may be running servers.
  const others = Object.keys(row.hosts).filter((name) => !hosts.includes(name));
  const set = others.length === 0 ? row.name : hosts.map(shortName).join();
  const subject = `${formatSetIs(set)} ${unready.length === 0 ? 'ready' : 'not ready'} to be switched off`;
  const warning = `Do not switch off ${formatList(others)}, which ${others.length === 1 ? 'is' : 'are'} no longer part of the outage.`;
  const stopped = listMaintainedServers(row).filter(
    ({ off, end }) => off?.kind === 'stopped' && end === undefined,
  );
  const end = formatInstant(row.until!, zone, now);
  const text =
    stopped.length === 0
      ? `Nightshift will check the hypervisors on ${end}.`
      : `Nightshift will check the hypervisors on ${end}, and start the ${formatCount(stopped.length, 'server')} that it has shut down.`;
  return {
    keys: unready.length === 0 ? [`ready ${from}`] : unready.map((name) => `not ready ${name} ${from}`),
    subject,
    report: {
      headline: `${subject}.`,
      sections: withoutEmptySections([
        { key: 'others', text: others.length === 0 ? '' : warning },
        listProblems(row, unready),
        { key: 'end', text },
        describeKeptDisabled(hosts.map((name) => [name, row.hosts[name]!.disabledByOthers])),
      ]),
    },
  };
}

/** Undefined while hosts are coming back in time, so that one mail is enough. */
function describeReturn(row: Maintenance, { now }: Reader): News | undefined {
  const claimed = listHostsIn(row, 'ready').filter(
    (name) => row.hosts[name]!.claimedUntil !== undefined && findReturnTime(row, name, now) !== undefined,
  );
  const late = [...listHostsIn(row, 'late'), ...claimed];
  const handedOver = listHostsIn(row, 'back').filter((name) =>
    isHandOverReason(row.hosts[name]!.disabledByOthers),
  );
  const missing = [...late, ...handedOver];
  const isOver = listOpenHosts(row).length === 0;
  if (!isOver && (late.length === 0 || listHostsIn(row, 'returning').length > 0)) return undefined;
  const servers = listMaintainedServers(row).filter(
    ({ fate, off }) => fate.kind !== 'was-off' || off !== undefined,
  );
  const down = servers.filter(({ host, end }) =>
    end ? end.kind === 'failed' || (end.kind === 'left' && end.needsPerson) : late.includes(host),
  );
  const givenUp = down.flatMap(({ name, host, end }) =>
    end?.kind === 'failed' && !late.includes(host)
      ? {
          subject: plainName(name),
          text: `${asSentence(end.why)} Nightshift has given up after three starts.`,
        }
      : [],
  );
  const exceptions = [
    ...(missing.length > 2 ? [formatCount(missing.length, 'hypervisor')] : missing.map(shortName)),
    ...(down.length === 0 ? [] : [formatCount(down.length, 'server')]),
  ];
  const wasCalledOff = isOver && Object.values(row.hosts).every(({ wasChecked }) => !wasChecked);
  let subject = summarizeReturn(row.name, missing, exceptions);
  if (wasCalledOff) subject = `The outage of ${formatSet(row.name)} is called off`;
  else if (listHostsIn(row, 'back').length === handedOver.length)
    subject = `${formatSetIs(row.name)} not back yet`;
  const stillOff =
    down.length === 0 ? '' : `${listNames(down)} ${down.length === 1 ? 'is' : 'are'} still off.`;
  return {
    keys: isOver ? ['over'] : late.map((name) => `late ${name} ${row.hosts[name]!.checks} ${row.changedAt}`),
    subject,
    report: {
      headline: `${subject}.`,
      sections: withoutEmptySections([
        { key: 'down', text: stillOff },
        listProblems(row, late),
        { key: 'given-up', state: NEEDS_ATTENTION, items: givenUp },
        { key: 'claimed', items: textItems(claimed.map((name) => `${name} returns when its claim ends.`)) },
        { key: 'servers', items: textItems([...describeServers(servers), ...describeLeftDisabled(row)]) },
      ]),
    },
  };
}

/** A host that the operator has typed by name is not first called back, and then excepted. */
function summarizeReturn(name: string, missing: readonly string[], exceptions: readonly string[]): string {
  if (exceptions.length === 0) return `${formatSetIs(name)} back`;
  const typed = listWords(name);
  const back = typed.filter((word) => !missing.some((host) => [host, shortName(host)].includes(word)));
  return back.length === typed.length || back.length === 0
    ? `${formatSetIs(name)} back, except ${formatList(exceptions)}`
    : `${formatSetIs(back.join())} back, but not ${formatList(exceptions)}`;
}

function describeServers(servers: readonly MaintainedServer[]): string[] {
  const running = servers.filter(({ off, end }) => off !== undefined && end?.kind === 'running');
  const crashed = servers.filter(({ off }) => off?.kind === 'crashed');
  const evacuated = crashed.filter(({ end }) => end?.kind === 'moved');
  const they = (alike: readonly unknown[]) => (alike.length === 1 ? 'it was' : 'they were');
  return [
    running.length > 0 && `${formatCount(running.length, 'server runs', 'servers run')} again.`,
    crashed.length > 0 && `${listNames(crashed)} lost power while ${they(crashed)} running, and crashed.`,
    evacuated.length > 0 &&
      `Masakari or an operator has rebuilt ${listNames(evacuated)} on another hypervisor.`,
    ...servers.map(
      ({ name, end }) => end?.kind === 'left' && `${plainName(name)} is not running: ${end.why}.`,
    ),
  ].filter((sentence) => sentence !== false);
}

/** Takes each host with the reason under which somebody else has disabled it, if any. */
export function describeKeptDisabled(
  hosts: readonly (readonly [string, string | undefined])[],
  noun = 'outage',
): ReportSection {
  const sentences = hosts.flatMap(([name, reason]) =>
    reason === undefined || isHandOverReason(reason)
      ? []
      : `${describeEarlierDisabling(name, reason)}. It will stay disabled after the ${noun}.`,
  );
  return { key: 'disabled', items: textItems(sentences) };
}

function describeEarlierDisabling(name: string, reason: string): string {
  return isOwnReason(reason)
    ? `${name} is already ${describeDisabled(reason)}`
    : quoteReason(`Somebody else has disabled ${name}`, reason);
}

function describeLeftDisabled(row: Maintenance): string[] {
  return listHostsIn(row, 'back').flatMap((name) => {
    const { disabledByOthers: reason } = row.hosts[name]!;
    if (reason === undefined) return [];
    if (isHandOverReason(reason) || purposeOf(reason) === 'maintenance')
      return `${name} stays ${describeDisabled(reason)}.`;
    if (isOwnReason(reason))
      return `${name} stays ${describeDisabled(reason)}. To see what it needs, run: nightshift why ${name}`;
    return `${name} stays disabled, because Nova has the reason "${reason}", which is not that of this maintenance. Enable it yourself once it may take servers.`;
  });
}

/** Hosts with the same problem share an item. */
function listProblems(row: Maintenance, hosts: readonly string[]): ReportSection {
  const troubled = hosts.filter((name) => row.hosts[name]!.problem !== undefined);
  const items = Array.from(
    Map.groupBy(troubled, (name) => row.hosts[name]!.problem!),
    ([problem, alike]) => {
      const { stage, claimedUntil, waitsForOperator, checks } = row.hosts[alike[0]!]!;
      const label =
        claimedUntil && !waitsForOperator ? 'To return it despite the claim' : 'Once it is repaired';
      const command = `nightshift undrain ${alike.length === 1 ? alike[0] : row.name}`;
      return {
        subject: formatList(alike, NAMED),
        text: asSentence(problem),
        // A host that has recovered has the command in its text.
        actions: stage === 'late' && !(waitsForOperator && checks === 'passed') ? [{ label, command }] : [],
      };
    },
  );
  return { key: 'attention', state: NEEDS_ATTENTION, items };
}

/** All of them, because the row is gone once the outage is over. */
function listNames(servers: readonly MaintainedServer[]): string {
  return formatList(servers.map(({ name }) => plainName(name)));
}
