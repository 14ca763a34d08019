/** Describes a hypervisor's wait for its servers, with the owner, the answer and the expected lifetime of each. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { createSheet } from '../../../../core/reports/sheet.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { nameDevice } from '../../../openstack/fleet/pinned.ts';
import type { ExpectedEnd } from '../../../openstack/fleet/server-lifetimes.ts';
import { consentCommand } from '../../notices/consent/consent-command.ts';

/** A server that prevents the reboot of its hypervisor. */
export interface WaitNoteRow {
  readonly server: Pick<Server, 'id' | 'name' | 'projectId'>;
  /** Why it cannot be moved: `PCI device of class gpu`. */
  readonly why: string;
  /** Name of the project, if known. */
  readonly project: string | undefined;
  /** Address of its owner, if known. */
  readonly owner: string | undefined;
  /** When its owner was notified, ISO 8601 in UTC. */
  readonly notifiedAt: string | undefined;
  /** How long servers of this kind usually exist. */
  readonly lifetime: ExpectedEnd;
  /** Answer to the question whether it may be stopped; undefined if owners are not asked. */
  readonly answer: string | undefined;
  /** An answer can still be recorded for its owner. */
  readonly needsAnswer: boolean;
  /** Set if its owner has agreed to a restart. The earliest time for it is unknown until the owner is notified. */
  readonly agreed?: { readonly from: string | undefined } | undefined;

  readonly whyNoticeIsDelayed?: string | undefined;
}

export interface WaitNoteFacts {
  readonly run: string;
  readonly since: EpochMs;
  readonly until: EpochMs;
  readonly servers: readonly WaitNoteRow[];
}

/** The content of the note about the wait. */
export function describeWait({ run, since, until, servers }: WaitNoteFacts) {
  const causes = [...new Set(servers.map(({ why }) => nameDevice(why)))];
  const areOwnersAsked = servers.some(({ answer }) => answer !== undefined);
  const [theyHave, owners] =
    servers.length === 1 ? ['it has', 'its owner has'] : ['they have', 'their owners have'];
  const orToAgree = areOwnersAsked ? `, or ${owners} to agree to a restart` : '';
  return {
    why:
      formatAllAgreed(servers) ??
      `${formatCount(servers.length, 'server')} cannot be live-migrated (${formatList(causes, 3)}), so ${theyHave} to be deleted or shut down${orToAgree}`,
    since: toIso(since),
    until: toIso(until),
    sheet: tabulateServers(servers, { showsCause: causes.length > 1 }),
    lines: [
      'The hypervisor is disabled in Nova, so no new servers are placed on it.',
      ...formatDelays(servers),
      ...formatLifetimes(servers),
      ...servers.filter(({ needsAnswer }) => needsAnswer).map((awaited) => recordCommand(run, awaited)),
    ],
  };
}

function tabulateServers(servers: readonly WaitNoteRow[], { showsCause }: { readonly showsCause: boolean }) {
  const titles = {
    server: 'server',
    project: 'project',
    owner: 'owner',
    notified: 'notified',
    answer: 'answer',
    reason: 'reason',
    from: 'restart from',
  };
  const rows = servers.map((awaited) => [
    awaited.server.name,
    awaited.project ?? awaited.server.projectId,
    awaited.owner ?? null,
    awaited.notifiedAt === undefined ? null : { at: awaited.notifiedAt },
    awaited.answer ?? null,
    showsCause ? nameDevice(awaited.why) : null,
    awaited.agreed?.from === undefined ? null : { at: awaited.agreed.from },
  ]);
  return createSheet(titles, rows);
}

/**
 * Returns undefined unless all owners have agreed. The text is shown until the next check, by when the notice
 * period may be over, so it does not say that the period is still running.
 */
function formatNoticePeriod(servers: readonly Pick<WaitNoteRow, 'agreed'>[]): string | undefined {
  if (servers.length === 0 || servers.some(({ agreed }) => agreed === undefined)) return undefined;
  return servers.some(({ agreed }) => agreed?.from === undefined)
    ? 'the notice period starts when the notice is sent'
    : 'the reboot follows the notice period';
}

function formatAllAgreed(servers: readonly WaitNoteRow[]): string | undefined {
  const period = formatNoticePeriod(servers);
  return period && `${ownersHave(servers)} agreed to a restart, and ${period}`;
}

function formatDelays(servers: readonly WaitNoteRow[]): string[] {
  return [...Map.groupBy(servers, ({ whyNoticeIsDelayed }) => whyNoticeIsDelayed)].flatMap(([why, alike]) =>
    why === undefined ? [] : [`${ownersHave(alike)} not been notified yet, because ${why}.`],
  );
}

function ownersHave(servers: readonly WaitNoteRow[]): string {
  const names = formatList(
    servers.map(({ server }) => server.name),
    3,
  );
  const hasOneOwner =
    servers.length === 1 || servers.every(({ owner }) => owner && owner === servers[0]?.owner);
  return hasOneOwner ? `The owner of ${names} has` : `The owners of ${names} have`;
}

/** Servers with the same statistics share a sentence. */
function formatLifetimes(servers: readonly WaitNoteRow[]): string[] {
  return [...Map.groupBy(servers, ({ lifetime }) => formatLifetime(lifetime))].flatMap(
    ([lifetime, alike]) => {
      const names = alike.map(({ server }) => server.name);
      return lifetime === undefined ? [] : [`Servers like ${formatList(names, 3)} ${lifetime}.`];
    },
  );
}

function formatLifetime({ medianDays, ninetyDays, endings }: ExpectedEnd): string | undefined {
  if (medianDays === undefined) return undefined;
  const nineInTen =
    ninetyDays === undefined ? '' : `, and 9 in 10 within ${formatDuration(ninetyDays * DAY_MS)}`;
  return `are usually deleted within ${formatDuration(medianDays * DAY_MS)} of their creation${nineInTen} (based on ${formatCount(endings, 'server')})`;
}

function recordCommand(run: string, { server }: WaitNoteRow): string {
  return `To record that the owner of ${server.name} agrees to a restart: ${consentCommand(run, server)}`;
}
