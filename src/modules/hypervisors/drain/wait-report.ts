/** Report on a hypervisor that waits for servers to end: start and deadline, and owner, expected lifetime and answer per server. */

import { formatCount, formatDuration, formatList } from '../../../common/format.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { ExpectedEnd } from '../../openstack/fleet/server-lifetimes.ts';
import { describeCordon } from '../probe/disable-reason.ts';

/** A server that prevents the reboot of its hypervisor. */
export interface Awaited {
  readonly server: Pick<Server, 'id' | 'name' | 'projectId'>;
  /** Why it cannot be moved: `PCI device of class gpu`. */
  readonly why: string;
  /** Name of the project, if known. */
  readonly project: string | undefined;
  /** Address of its owner, if known. */
  readonly owner: string | undefined;
  /** When its owner was notified, ISO 8601 in UTC. */
  readonly told: string | undefined;
  /** Total lifetime of such servers. */
  readonly kind: ExpectedEnd;
  /** Answer to the question whether it may be stopped; undefined if owners are not asked. */
  readonly asked: string | undefined;
  /** An answer can still be recorded for its owner. */
  readonly isOpen: boolean;
}

export interface WaitQuestion {
  readonly run: string;
  readonly since: Date;
  readonly until: Date;
  readonly servers: readonly Awaited[];
  /** Reason under which the hypervisor is disabled; undefined while it is enabled. */
  readonly disabled: string | undefined;
}

/** The content of the note about the wait. `why` continues the words "is waiting". */
export function describeWait({ run, since, until, servers, disabled }: WaitQuestion) {
  const whys = [...new Set(servers.map(({ why }) => why))];
  const isAsked = servers.some(({ asked }) => asked !== undefined);
  const rows = servers.map((one) => [
    one.server.name,
    one.project ?? one.server.projectId,
    one.owner ?? null,
    one.told === undefined ? null : { at: one.told },
    one.asked ?? null,
    whys.length > 1 ? one.why : null,
  ]);
  const [they, owners] = servers.length === 1 ? ['that server', 'its owner'] : ['they', 'their owners'];
  const agree = isAsked ? `, or for ${owners} to agree to a restart` : '';
  return {
    why: `for ${formatCount(servers.length, 'server')} to be deleted or shut down${agree}, because ${they} cannot be live-migrated (${formatList(whys, 3)})`,
    since: since.toISOString(),
    until: until.toISOString(),
    sheet: { columns: ['server', 'project', 'owner', 'notified', 'answer', 'reason'], rows },
    lines: [
      formatDisabled(disabled),
      ...formatLifetimes(servers),
      ...servers.filter(({ isOpen }) => isOpen).map((one) => recordCommand(run, one)),
    ],
  };
}

/** Servers with the same statistics share a sentence. */
function formatLifetimes(servers: readonly Awaited[]): string[] {
  return [...Map.groupBy(servers, ({ kind }) => formatLifetime(kind))].flatMap(([lifetime, alike]) => {
    const names = alike.map(({ server }) => server.name);
    return lifetime === undefined ? [] : [`Servers like ${formatList(names, 3)} ${lifetime}.`];
  });
}

function formatLifetime({ medianDays, ninetyDays, endings }: ExpectedEnd): string | undefined {
  if (medianDays === undefined) return undefined;
  const most = ninetyDays === undefined ? '' : `, and 9 in 10 within ${formatDuration(ninetyDays * DAY_MS)}`;
  return `are usually deleted within ${formatDuration(medianDays * DAY_MS)} of their creation${most} (based on ${formatCount(endings, 'server')})`;
}

function formatDisabled(disabled: string | undefined): string {
  if (disabled === undefined)
    return 'The hypervisor is no longer disabled, so new servers may be placed on it.';
  return `The hypervisor is ${describeCordon(disabled)}, so no new servers are placed on it.`;
}

function recordCommand(run: string, { server: { id, name } }: Awaited): string {
  return `To record that the owner of ${name} agrees to a restart (or refuses, with --answer no): nightshift approve ${run} 'stop ${id}' --answer yes --reason '…'`;
}

/** A wait that is in progress, as its run has recorded it. */
export type KnownWait = { readonly run: string; readonly since: string };
