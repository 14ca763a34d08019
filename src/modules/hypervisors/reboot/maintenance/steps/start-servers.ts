/** Starts every server of a host that ran before its maintenance, whether Nightshift has stopped it or it has lost power. */

import { formatList } from '../../../../../common/format.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import { startEach } from '../../../drain/stop-and-start/steps/start-again.ts';
import { parseBootTime } from '../../../machine/probes/host-boot.ts';
import { askBoot, askGuests } from '../../../machine/probes/steps/ask-host.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  findHoldingClaim,
  listMaintainedServers,
  type MaintainedServer,
  type Maintenance,
  type ServerEnd,
  type ServerUpdate,
} from '../../../tables/maintenances.ts';
import { readHost } from '../../../tables/read-host.ts';
import type { LastBoot } from '../../boot-checks/new-boot.ts';
import { whoReturns } from '../due.ts';

/** The clocks of the host and of Nova may differ by this much. */
const CLOCK_MARGIN_MS = MINUTE_MS;

interface Starts {
  readonly servers: readonly ServerUpdate[];
  /** Why the first server that did not start has failed. */
  readonly failure?: string | undefined;
  /** Why it is not known yet which further servers have to be started. */
  readonly whyPending?: string | undefined;
}

/** Those with `off` and without `end` are to be started. */
type Found = { readonly servers: [string, MaintainedServer][]; readonly whyPending?: string };

export async function startServers(
  ctx: Ctx,
  row: Maintenance,
  name: string,
  atOnce: number,
): Promise<Starts> {
  const options = { effect: 'read', label: `List the servers to start on ${name}` } as const;
  const found = await tryStep(() =>
    ctx.step<Found>(`servers to start on ${name}`, options, (scope) => findServers(ctx, scope, row, name)),
  );
  if (!found.ok) return { servers: [], whyPending: found.error.message };
  const { servers, whyPending } = found.value;
  const toStart = servers.flatMap(([id, { name: serverName, off, end }]) => {
    if (off === undefined || end !== undefined) return [];
    const history = {
      hasCrashed: off.kind === 'crashed',
      hasFailedBefore: row.servers[id]?.end?.kind === 'failed',
    };
    const { action, wasInError } = off;
    const stop = {
      by: 'stop',
      action,
      wasInError,
      hypervisor: name,
      stoppedBy: row.run,
      who: whoReturns(row, name),
    } as const;
    return { id, name: serverName, ...stop, ...history };
  });
  if (toStart.length === 0) return { servers, whyPending };

  const results = new Map<string, string | Error | null>();
  for (let i = 0; i < toStart.length; i += atOnce)
    for (const [id, result] of await startEach(ctx, toStart.slice(i, i + atOnce), `, from ${i + 1}`))
      results.set(id, result);
  const label = `Record which servers run on ${name}`;
  const ends = await ctx.step(`servers started on ${name}`, { effect: 'read', label }, async ({ now }) => {
    const all: Record<string, ServerEnd> = {};
    for (const [id, result] of results) all[id] = await judgeStart(ctx, id, result, now().getTime());
    return all;
  });
  return {
    servers: servers.map(([id, server]) => [id, { ...server, end: ends[id] ?? server.end }]),
    failure: [...results.values()].find((result) => result instanceof Error)?.message,
    whyPending,
  };
}

async function judgeStart(
  { cloud }: Ctx,
  id: string,
  result: string | Error | null,
  at: EpochMs,
): Promise<ServerEnd> {
  if (result === null) return { kind: 'running', at };
  if (result instanceof Error) return { kind: 'failed', at, why: result.message };
  const server = await cloud.server(id);
  if (server === undefined) return { kind: 'deleted', at };
  return server.status === 'ACTIVE' ? { kind: 'running', at } : { kind: 'left', at, why: result };
}

/** The row may be a day old, so Nova says which servers the host has. */
async function findServers(ctx: Ctx, scope: StepScope, row: Maintenance, name: string): Promise<Found> {
  const now = scope.now().getTime();
  const bootedAt = await findNewBoot(ctx, scope, row, name);
  const present = bootedAt === undefined ? [] : (await ctx.cloud.occupancy(name)).servers;
  const open = listMaintainedServers(row).filter(
    ({ host, end }) => host === name && (!end || end.kind === 'failed'),
  );
  const servers: [string, MaintainedServer][] = [];
  for (const id of new Set([...open, ...present].map((server) => server.id))) {
    const known = open.some((server) => server.id === id)
      ? { ...row.servers[id]!, end: undefined }
      : undefined;
    const judged = await judgeServer(ctx, { name, bootedAt, now }, await ctx.cloud.server(id), known);
    if (judged !== undefined) servers.push([id, { ...row.servers[id], ...judged }]);
  }

  // A claim may have come during the checks. The start would refuse too, but that would count as a failure.
  const claim = findHoldingClaim(row, name, (await readHost(scope, name)).claim);
  if (claim !== undefined && servers.some(([, { off, end }]) => off && !end))
    return { servers: [], whyPending: `it is claimed by ${claim.by}` };

  // Until Nova notices that a guest has lost power, it calls the server ACTIVE.
  const active = present.filter(({ status }) => status === 'ACTIVE');
  if (active.length === 0) return { servers };
  const guests = await askGuests(ctx, name, ctx.options.listDomains, scope.signal);
  if (guests.known && Math.max(guests.domains.length, guests.processes) >= active.length) return { servers };
  const names = formatList(
    active.map((server) => server.name),
    3,
  );
  return {
    servers: servers.filter(([, { end }]) => end?.kind !== 'running'),
    whyPending: guests.known ? `Nova lists more running servers than the host has: ${names}` : guests.why,
  };
}

/** Undefined unless the host has booted since it was taken out of service. */
async function findNewBoot(
  ctx: Ctx,
  scope: StepScope,
  row: Maintenance,
  name: string,
): Promise<EpochMs | undefined> {
  const closedAt = Math.max(row.since, row.outage?.closeAt ?? row.since);
  if (scope.now().getTime() < closedAt && row.hosts[name]!.stage === 'planned') return undefined;
  const boot = await askBoot(ctx, name, scope.signal);
  if ('away' in boot) return undefined;
  const bootedAt = parseBootTime(boot);
  if (bootedAt !== undefined && bootedAt > row.since) return bootedAt;
  // The host's clock may be behind after a power cut. The id still shows a new boot, which cannot have come before the cut.
  const { lastBoot } = (row.hosts[name]!.expected ?? {}) as { readonly lastBoot?: LastBoot };
  return lastBoot !== undefined && lastBoot.bootId !== boot.bootId
    ? (row.outage?.from ?? row.since)
    : undefined;
}

/** Undefined for a server that the maintenance has nothing to do with. */
async function judgeServer(
  { cloud }: Ctx,
  {
    name,
    bootedAt,
    now: at,
  }: { readonly name: string; readonly bootedAt: EpochMs | undefined; readonly now: EpochMs },
  server: Server | undefined,
  known: MaintainedServer | undefined,
): Promise<MaintainedServer | undefined> {
  if (server === undefined) return known && { ...known, end: { kind: 'deleted', at } };
  const actions = bootedAt === undefined ? [] : await cloud.actions(server.id);
  const [last] = actions;
  const crash = { kind: 'crashed', at, action: last?.id ?? null } as const;
  // Nova records a stop without a user when it finds a guest gone. Before the boot, that was a shutdown from inside.
  const isAfterBoot = last?.at !== undefined && Date.parse(last.at) >= bootedAt! - CLOCK_MARGIN_MS;
  if (server.hypervisor === name && last?.byNova && last.action === 'stop' && isAfterBoot) {
    const unplanned = {
      name: server.name,
      host: name,
      ramMb: server.size.ramMb,
      fate: { kind: 'was-off' },
    } as const;
    return { ...(known ?? unplanned), off: crash, end: undefined };
  }
  if (known === undefined) return undefined;
  if (known.off !== undefined) return known;
  if (known.fate.kind === 'was-off') return undefined;
  if (server.hypervisor !== name)
    return { ...known, off: last?.action === 'evacuate' ? crash : undefined, end: { kind: 'moved', at } };
  if (server.status === 'ACTIVE') return { ...known, end: { kind: 'running', at } };
  const why =
    server.status === 'SHUTOFF' ? 'somebody else has shut it down' : `it is in the status ${server.status}`;
  return { ...known, end: { kind: 'left', at, why } };
}
