/**
 * Describes the servers that were lost, which means that they failed after Nightshift had moved them or rebooted their
 * host.
 */
import { formatCount, formatList } from '../../../../common/format.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import type { ReportAction, ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, reportText } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { LostServer, Symptom } from '../../tables/watched-servers.ts';
import { isHostFailure } from '../../tables/watched-servers.ts';
import { isStillDown } from './still-down.ts';

export const MAX_NAMED = 3;

/** A power cut can cost thousands of servers. */
const MAX_LISTED = 100;

const AFTERWARDS = { started: 'It has been started again', deleted: 'It has been deleted since' } as const;

const QEMU_LOST = 'The log of libvirt shows that its QEMU crashed or was killed';
const COINCIDENCE = 'It ran for a while first, so its owner may be the cause';

/** Completes a sentence about the server. */
export function describeSymptom(symptom: Symptom): string {
  switch (symptom.kind) {
    case 'error':
      return 'is in ERROR';
    case 'paused':
      return 'is stuck in a paused state';
    case 'stopped':
      return 'stopped running';
    case 'host-crashed':
      return 'went down with its hypervisor';
    case 'evacuated':
      return 'was evacuated from its failed hypervisor';
    case 'silent':
      return `no longer responds at ${symptom.address}`;
  }
}

export function describeLoss(loss: LostServer): string {
  const { name, symptom, work, hypervisor } = loss;
  if (work === 'hosted' || isHostFailure(loss)) return `${name} ${describeSymptom(symptom)} ${hypervisor}`;
  const after = {
    moved: 'its migration to',
    restarted: 'its restart on',
    stayed: 'its failed migration off',
  };
  return `${name} ${describeSymptom(symptom)} after ${after[work]} ${hypervisor}${loss.stillRuns ? ', but is still running there' : ''}`;
}

/** Completes a sentence about these servers. People take "lost" for a loss of data, so messages avoid that word. */
export function nameHarm(lost: readonly LostServer[]): string {
  if (!lost.every(({ stillRuns }) => stillRuns)) return 'went down';
  return `${lost.length === 1 ? 'was' : 'were'} left in ERROR`;
}

/** `3 servers went down`. */
export function countLosses(lost: readonly LostServer[]): string {
  return `${formatCount(lost.length, 'server')} ${nameHarm(lost)}`;
}

export function resetStateCommand(serverId: string): string {
  return `openstack server set --state active ${serverId}`;
}

export function describeLosses(lost: readonly LostServer[]): string {
  const count = lost.length === 1 ? `a server ${nameHarm(lost)}` : countLosses(lost);
  return joinClauses(count, ...lost.slice(0, MAX_NAMED).map(describeLoss));
}

function explainLoss(loss: LostServer) {
  const { symptom, isBlamed } = loss;
  const afterwards =
    symptom.kind === 'stopped' && symptom.afterwards ? AFTERWARDS[symptom.afterwards] : undefined;
  const mayBeDown = afterwards === undefined && symptom.kind !== 'evacuated';
  const isQemuLost = symptom.kind === 'stopped' && symptom.isQemuLost;
  const mayBeCoincidence = !isBlamed && !isHostFailure(loss) && !isQemuLost;
  const doubt = mayBeCoincidence ? COINCIDENCE : undefined;
  return { cause: isQemuLost ? QEMU_LOST : doubt, afterwards, needsStart: mayBeDown && !mayBeCoincidence };
}

function lossItem(loss: LostServer): ReportItem {
  const { id, hypervisor, symptom } = loss;
  const { cause, afterwards, needsStart } = explainLoss(loss);
  return {
    code: 'server-lost',
    facts: { server: id, hypervisor, symptom: symptom.kind },
    text: asSentence(joinClauses(describeLoss(loss), cause, afterwards)),
    actions: needsStart ? restartActions([loss]) : [],
  };
}

/** The servers have the same hypervisor and symptom. Only `openstack server start` takes several. */
function restartActions(alike: readonly LostServer[]): ReportAction[] {
  const { hypervisor, symptom, stillRuns } = alike[0]!;
  const ids = alike.map(({ id }) => id);
  if (stillRuns)
    return ids.map((id) => ({
      label: 'Check its volumes and ports, and then run',
      command: resetStateCommand(id),
    }));
  const label = (count: number): string =>
    `If ${count === 1 ? 'it is' : 'they are'} still down and ${hypervisor} is working, run`;
  return symptom.kind === 'stopped' || symptom.kind === 'host-crashed'
    ? [{ label: label(ids.length), command: `openstack server start ${ids.join(' ')}` }]
    : ids.map((id) => ({ label: label(1), command: `openstack server reboot --hard ${id}` }));
}

/** By server id. */
export type OwnersOfLosses = Readonly<
  Record<string, { readonly email: string; readonly isMailed?: boolean }>
>;

function describeOwners(lost: readonly LostServer[], owners: OwnersOfLosses): string {
  if (lost.length === 1) {
    const { id, name } = lost[0]!;
    const owner = owners[id];
    if (owner === undefined) return `The owner of ${name} is unknown`;
    return `The owner of ${name}, ${owner.email}, ${owner.isMailed ? 'gets a mail about this' : 'has not been told'}`;
  }
  const untold = lost.filter(({ id }) => !owners[id]?.isMailed);
  if (untold.length === 0) return `The owners of ${nameServers(lost, MAX_NAMED)} get a mail about this`;
  const names = untold.map(({ id, name }) => `${name} (${owners[id]?.email ?? 'unknown'})`);
  return `Nightshift has not told the ${untold.length === 1 ? 'owner' : 'owners'} of ${formatList(names, MAX_LISTED)}`;
}

function nameServers(lost: readonly LostServer[], shown = MAX_LISTED): string {
  return formatList(
    lost.map(({ name }) => name),
    shown,
  );
}

/**
 * What an alarm adds to its incidents: whether the owners know, and one command for the servers that may be down. Servers
 * with the same story are one item.
 */
export function lossesInAlarm(lost: readonly LostServer[], owners: OwnersOfLosses): ReportSection {
  const isInIncident = (loss: LostServer): boolean => loss.isBlamed || isStillDown(loss);
  const storyOf = (loss: LostServer): string =>
    JSON.stringify([
      describeLoss({ ...loss, name: '' }),
      explainLoss(loss),
      isStillDown(loss),
      isInIncident(loss),
    ]);
  const items = Array.from(Map.groupBy(lost, storyOf).values(), (alike): ReportItem => {
    const first = alike[0]!;
    const { cause, afterwards, needsStart } = explainLoss(first);
    const others = alike.length > 1 ? `The same has happened to ${nameServers(alike.slice(1))}` : undefined;
    const isTold = isInIncident(first) && (cause ?? afterwards) === undefined;
    const story = isTold ? [] : [describeLoss(first), cause, afterwards, others];
    return {
      text: asSentence(joinClauses(...story, describeOwners(alike, owners))),
      actions: needsStart && !isStillDown(first) ? restartActions(alike) : [],
    };
  });
  return { key: 'lost', items: items.slice(0, MAX_LISTED) };
}

export function lossSection(lost: readonly LostServer[]): ReportSection {
  const items = lost.slice(0, MAX_LISTED).map(lossItem);
  const others = lost.length - items.length;
  const rest = {
    text: `${formatCount(others, 'more server')} went down. \`nightshift why SERVER\` says what happened to each.`,
  };
  return {
    key: 'lost',
    title: lost.every(({ stillRuns }) => stillRuns) ? 'Servers in ERROR' : 'Servers that went down',
    state: NEEDS_ATTENTION,
    items: others > 0 ? [...items, rest] : items,
  };
}

/** For a report about the server itself. The time of a stop or a crash is known, but not that of the other symptoms. */
export function datedLossItem(loss: LostServer): ReportItem {
  const { symptom, noticedAt } = loss;
  const when =
    'at' in symptom && symptom.at !== undefined
      ? reportText`This server went down on ${{ at: symptom.at }}.`
      : reportText`Nightshift noticed the ${loss.stillRuns ? 'error' : 'failure'} of this server on ${{ at: noticedAt }}.`;
  const item = lossItem(loss);
  return { ...item, text: joinSentences([when, item.text]) };
}
