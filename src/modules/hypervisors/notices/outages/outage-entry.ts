/** What the row of a maintenance means for the owner of a server, and whether that is news to her. Mails and her page both ask here. */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ListEntry, OutageEntry, StopLength } from '../../names/list-entry.ts';
import { isOutagePutOff } from '../../tables/maintenance-periods.ts';
import type { MaintainedServer, Maintenance } from '../../tables/maintenances.ts';

const LATE_AFTER_MS = HOUR_MS;

/** `told` is the entry that she has read last. Returns undefined if the maintenance does not concern her. */
export function findOutageEntry(
  row: Maintenance,
  id: string,
  told: ListEntry | undefined,
  now: EpochMs,
): OutageEntry | undefined {
  const entry = findEntry(row, id, told, now);
  // The reason of a drain without a date was written for operators.
  if (entry === undefined || row.outage === undefined || row.outage.isFinal) return entry;
  return entry.kind === 'outage-over' || 'downFrom' in entry ? { ...entry, outageReason: row.reason } : entry;
}

function findEntry(
  row: Maintenance,
  id: string,
  told: ListEntry | undefined,
  now: EpochMs,
): OutageEntry | undefined {
  const server = row.servers[id];
  if (row.outage?.isFinal) return server && findRetirementEntry(row, server, told, now);
  if (server === undefined) return told && { kind: 'outage-over', how: 'moved' };
  const { off, end, host } = server;
  if (end?.kind === 'deleted') return undefined;
  if (isPutOff(row, server)) return announce(row, server, told, now);
  if (off !== undefined) {
    const down = { downFrom: off.at, wentOff: off.kind === 'crashed' ? 'lost-power' : undefined } as const;
    if (end?.kind === 'running') return { kind: 'running-again', ...down, downUntil: end.at };
    // It was evacuated.
    if (end?.kind === 'moved') return { kind: 'running-again', ...down };
    if (end?.kind === 'left') return { kind: 'left-down', ...down };
    if (end?.kind === 'failed' || isLate(row, host, now)) return { kind: 'still-down', ...down };
    if (!isReturningEarly(row, host, now)) return { kind: 'down', ...down, until: row.until ?? undefined };
    return told?.kind === 'still-down' ? { kind: 'still-down', ...down } : { kind: 'down', ...down };
  }
  if (row.outage === undefined || (told === undefined && !needsNotice(row, server, now))) return undefined;
  const { from } = row.outage;
  if (end?.kind === 'moved') return { kind: 'outage-over', how: 'moved' };
  if (isOver(row, server))
    return { kind: 'outage-over', how: (end?.at ?? now) < from ? 'called-off' : 'ended' };
  if (isLate(row, host, now)) return { kind: 'still-down', downFrom: from, wentOff: 'unknown' };
  return announce(row, server, told, now);
}

/** Only a restart concerns her. Its notice stands while room comes and goes, until the server has moved or the date is over. */
function findRetirementEntry(
  row: Maintenance,
  server: MaintainedServer,
  told: ListEntry | undefined,
  now: EpochMs,
): OutageEntry | undefined {
  const { fate, end, restartAt, restartedAt } = server;
  const [date, earlier] = [row.outage!.from, told?.kind === 'outage' ? told : undefined];
  if (end?.kind === 'deleted') return undefined;
  if (end !== undefined && restartedAt !== undefined) return { kind: 'running-again', downFrom: restartedAt };
  if (end !== undefined) return earlier && { kind: 'outage-over', how: 'moved-without-restart' };
  if (isOver(row, server) || now >= date) return earlier && { kind: 'outage-over', how: 'stays' };
  if (fate.kind !== 'moves' || fate.way !== 'restart' || restartAt === undefined)
    return earlier && { ...earlier, isRenewed: false };
  const isRenewed = earlier !== undefined && (earlier.until !== date || earlier.from !== restartAt);
  return {
    kind: 'outage',
    how: 'move',
    from: restartAt,
    until: date,
    reason: row.reason,
    cpu: fate.cpu,
    isRenewed,
  };
}

/** Whether the server has been started again because the outage has got a later date. */
export function isPutOff({ hosts }: Maintenance, { off, end, host }: MaintainedServer): boolean {
  return off !== undefined && end?.kind === 'running' && hosts[host]?.stage === 'planned';
}

/** The outage has got a later date, so its end says nothing about the servers that are off now. */
function isReturningEarly(row: Maintenance, host: string, now: EpochMs): boolean {
  // Its return may not have begun yet, as while it is still shutting down.
  if (isOutagePutOff(row, now)) return true;
  const { hosts, outage } = row;
  const stage = hosts[host]?.stage;
  return outage !== undefined && now < outage.stopAt && (stage === 'returning' || stage === 'late');
}

function needsNotice(row: Maintenance, server: MaintainedServer, now: EpochMs): boolean {
  if (isOver(row, server) || server.fate.kind === 'was-off') return false;
  return server.fate.kind !== 'moves' || now >= row.outage!.lastCallAt;
}

function isOver({ hosts }: Maintenance, { end, host }: MaintainedServer): boolean {
  return end !== undefined || (hosts[host]?.stage ?? 'back') === 'back';
}

/** A host that is known to stay out gets no hour of grace, and no run would come at the end of that hour. */
function isLate({ hosts, until }: Maintenance, host: string, now: EpochMs): boolean {
  const { stage, waitsForOperator = false, graceUntil = 0 } = hosts[host] ?? {};
  if (stage === 'returning' && now < graceUntil) return false;
  if (until === null) return stage === 'late' || waitsForOperator;
  return now >= until + (stage === 'late' ? 0 : LATE_AFTER_MS) && stage !== 'back';
}

/**
 * A notice stands while room comes and goes, and while its owner has switched the server off. She hears that the server
 * is spared only once it has moved.
 */
function announce(
  { outage, until, reason }: Maintenance,
  { fate }: MaintainedServer,
  told: ListEntry | undefined,
  now: EpochMs,
): OutageEntry {
  const earlier = told?.kind === 'outage' ? told : undefined;
  const { how, ban } = chooseHow(fate, earlier);
  // An urgent outage is planned or moved after its usual time for the shutdown.
  const from = Math.max(outage!.stopAt, now);
  const hasNewDates =
    earlier !== undefined && (Math.max(earlier.from, now) !== from || earlier.until !== until);
  return { kind: 'outage', how, ban, from, until: until!, reason, isRenewed: hasNewDates };
}

type Way = Pick<OutageEntry & { readonly kind: 'outage' }, 'how' | 'ban'>;

function chooseHow(fate: MaintainedServer['fate'], earlier: Way | undefined): Way {
  if (fate.kind === 'goes-off') return { how: 'stop' };
  if (fate.kind === 'left-to-you')
    return fate.ban === 'host-down' ? { how: 'host-down' } : { how: 'left', ban: fate.ban };
  const isHostBack = earlier?.how === 'host-down' && fate.kind === 'moves';
  return earlier === undefined || isHostBack ? { how: 'possible' } : earlier;
}

/** That a server goes down as announced is no news. */
export function isNews(entry: OutageEntry, told: ListEntry | undefined): boolean {
  if (told === undefined) return true;
  if (entry.kind === 'outage')
    return (
      told.kind !== 'outage' ||
      entry.how !== told.how ||
      entry.reason !== told.reason ||
      entry.isRenewed === true
    );
  if (entry.kind !== 'down') return entry.kind !== told.kind;
  if (told.kind === 'stop') return isLongerThanAnnounced(entry, told);
  if (told.kind === 'outage') return told.how === 'possible' || told.until !== (entry.until ?? told.until);
  return told.kind === 'down' ? told.until !== entry.until : entry.until !== undefined;
}

function isLongerThanAnnounced(
  { downFrom, until = 0 }: { readonly downFrom: EpochMs; readonly until?: EpochMs | undefined },
  told: StopLength,
): boolean {
  return until > (told.until ?? downFrom + (told.offForMs ?? 0));
}

/** The maintenance has nothing more to say about the server, unless it gets a new date. */
export function isLastEntry({ kind }: OutageEntry | ListEntry): boolean {
  return kind === 'running-again' || kind === 'left-down' || kind === 'outage-over';
}

/** Names the end in the notice of a drain without a date. `until` is that of the drain which was tried at `now`. */
export function withStopLength(entry: ListEntry, until: EpochMs | null | undefined, now: EpochMs): ListEntry {
  if (entry.kind !== 'stop' || until === null || until === undefined) return entry;
  return until > entry.from + LATE_AFTER_MS ? { ...entry, until } : { ...entry, offForMs: until - now };
}

/** Whether the server should run again within minutes, or has been started and is still being watched. */
export function isStarting(
  row: Maintenance,
  { off, end, host, fate }: MaintainedServer,
  now: EpochMs,
): boolean {
  const { stage, advancingRun, stalledAt, refusal } = row.hosts[host] ?? {};
  if (fate.kind === 'moves' && fate.way === 'restart' && stage === 'draining')
    return end === undefined && fate.at <= now && (stalledAt ?? refusal) === undefined;
  if (off === undefined || (stage !== 'returning' && stage !== 'late')) return false;
  return (
    advancingRun !== undefined || (end === undefined && stage === 'returning' && !isLate(row, host, now))
  );
}
