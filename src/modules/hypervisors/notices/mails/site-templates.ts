/**
 * A site may have its own templates `restart-notice`, `reboot-notice` and `reboot-consent`, and its jobs may render
 * them. This file converts between their data and the entries of a list.
 */

import { z } from 'zod';
import type { RecordOf } from '../../../../common/record-type.ts';
import { formatInstants, parseInstants, toIso } from '../../../../common/time/instant.ts';
import type { Owner } from '../../../openstack/fleet/cloud.ts';
import { ENTRY_INSTANTS, type EntryOf, isLongStop, type ListEntry } from '../../names/list-entry.ts';

const RebootServer = z.strictObject({
  id: z.string(),
  name: z.string(),
  projectId: z.string(),
  /** What happens to it; `ask`: its owner is asked. */
  how: z.enum(['live', 'cold', 'stop', 'ask']),
  /** Why it cannot be moved; empty if it can. */
  why: z.string(),
  /** How long servers of its kind usually exist, or null if unknown. */
  outlook: z.string().nullable(),
  /** Nova's status when the owner was asked. A server in rescue mode, paused or resized needs more than a stop. */
  status: z.string().default('ACTIVE'),
  /** What the owner can do to avoid the restart, or null. */
  instead: z.strictObject({ text: z.string(), command: z.string() }).nullable().default(null),
});

export const RebootSchema = z.strictObject({
  owner: z.strictObject({ name: z.string().nullable(), by: z.enum(['metadata', 'user', 'project']) }),
  /** The hypervisor; empty if the mail is about several. */
  hypervisor: z.string(),
  /** Why it is rebooted; empty if the mail is about several. */
  why: z.string(),
  /** All affected servers. */
  servers: z.array(RebootServer),
  /** Hypervisors that wait for the owner's consent; may be empty. */
  hypervisors: z.array(
    z.strictObject({
      name: z.string(),
      why: z.string(),
      deadline: z.iso.datetime(),
      servers: z.array(RebootServer),
    }),
  ),
  /** Everything in it was asked before. */
  reminder: z.boolean(),
  /** Nothing happens before this time. */
  earliest: z.iso.datetime(),
  /** The first deadline for an answer; the same as `earliest` if none is needed. */
  deadline: z.iso.datetime(),
});

type AffectedServer = RecordOf<typeof RebootServer>;
export type MaintenanceMailData = RecordOf<typeof RebootSchema>;

export const RestartSchema = z.strictObject({
  /** The earliest restart comes first. */
  servers: z.array(
    z.strictObject({
      id: z.string(),
      name: z.string(),
      /** `device`, `group`, `keeps-failing`, `above-capacity`, `no-room`, `policy`, or `spare` if it is expected to move. */
      cause: z.string(),
      from: z.iso.datetime(),
      until: z.iso.datetime(),
      /** Null if there is no later night before the deadline. */
      lastChoice: z.iso.datetime().nullable(),
      /** This date replaces that of an earlier notice. */
      isRenewed: z.boolean(),
      /** The owner's request for an exception, if the operators have declined one, with their reason. */
      declined: z.strictObject({ until: z.iso.datetime(), why: z.string() }).nullable(),
    }),
  ),
});

export type RestartMailData = RecordOf<typeof RestartSchema>;

export type SiteTemplate = 'restart-notice' | 'reboot-notice' | 'reboot-consent' | 'service-notice';

/** The template that is responsible for the entry, if the site has its own. */
export function siteTemplateOf(entry: ListEntry): SiteTemplate {
  const { kind } = entry;
  // A site's own text for restarts would not say that the server loses CPU features.
  if (entry.kind === 'restart') return entry.olderCpu ? 'service-notice' : 'restart-notice';
  // Nor would it say how long a maintenance keeps the server off.
  if (isLongStop(entry)) return 'service-notice';
  if (kind === 'question') return 'reboot-consent';
  return kind === 'stop' || kind === 'cold-move' || kind === 'live-move' ? 'reboot-notice' : 'service-notice';
}

export function toRestartData(entries: readonly ListEntry[]): RestartMailData {
  const servers = entries
    .filter((entry) => entry.kind === 'restart')
    .map(
      ({
        server: { id, name },
        cause,
        from,
        until,
        lastChoice = null,
        isRenewed = false,
        declined = null,
      }) => ({
        id,
        name,
        cause,
        from,
        until,
        lastChoice,
        isRenewed,
        declined,
      }),
    );
  return { servers: [...formatInstants(servers, ENTRY_INSTANTS)] };
}

export function fromRestartData({ servers }: RestartMailData): ListEntry[] {
  return parseInstants(servers, ENTRY_INSTANTS).map(({ id, name, lastChoice, declined, ...restart }) => ({
    kind: 'restart',
    server: { id, name },
    ...restart,
    lastChoice: lastChoice ?? undefined,
    declined: declined ?? undefined,
  }));
}

const HOW = { 'live-move': 'live', 'cold-move': 'cold', stop: 'stop', question: 'ask' } as const;
const KINDS = { live: 'live-move', cold: 'cold-move', stop: 'stop' } as const;

export function toMaintenanceData(entries: readonly ListEntry[], owner: Owner): MaintenanceMailData {
  const planned = entries.filter((entry): entry is EntryOf<keyof typeof HOW> => entry.kind in HOW);
  const questions = planned.filter((entry) => entry.kind === 'question');
  const hypervisors = Array.from(
    Map.groupBy(questions, ({ hypervisor }) => hypervisor),
    ([name, alike]) => ({
      name,
      why: alike[0]!.need,
      deadline: toIso(alike[0]!.deadline),
      servers: alike.map(toAffectedServer),
    }),
  );
  const only = hypervisors.length === 1 ? hypervisors[0] : undefined;
  const earliest = toIso(Math.min(...planned.map(({ from }) => from)));
  return {
    owner: { name: owner.name ?? null, by: owner.by },
    hypervisor: only?.name ?? '',
    why: only?.why ?? '',
    servers: planned.map(toAffectedServer),
    hypervisors,
    reminder: questions.length > 0 && questions.every(({ isReminder }) => isReminder),
    earliest,
    deadline: hypervisors.map(({ deadline }) => deadline).toSorted()[0] ?? earliest,
  };
}

function toAffectedServer(entry: EntryOf<keyof typeof HOW>): AffectedServer {
  const { id, name, projectId = '' } = entry.server;
  const { why = '', outlook = null, instead = null } = entry.kind === 'question' ? entry : {};
  const status = ('status' in entry && entry.status) || 'ACTIVE';
  return { id, name, projectId, how: HOW[entry.kind], why, outlook, status, instead };
}

export function fromMaintenanceData(data: MaintenanceMailData): ListEntry[] {
  const {
    earliest: from,
    deadline,
    hypervisor,
    why: need,
    reminder: isReminder,
  } = parseInstants(data, { earliest: true, deadline: true });
  return data.servers.map(({ id, name, how, why, status, instead }): ListEntry => {
    const server = { id, name };
    if (how !== 'ask') return { kind: KINDS[how], server, from, status };
    return {
      kind: 'question',
      server,
      from,
      deadline,
      hypervisor,
      need,
      why,
      status,
      instead: instead ?? undefined,
      isReminder,
    };
  });
}
