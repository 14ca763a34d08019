/** Starts every server of a host that ran before its maintenance, whether Nightshift has stopped it or it has lost power. */

import { codeOf, isUnanswered } from '../../../../../common/errors.ts';
import { formatList } from '../../../../../common/format.ts';
import { serverName } from '../../../../../common/names.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { Occupancy } from '../../../../openstack/fleet/cloud.ts';
import { CLOUD_UNAVAILABLE } from '../../../../openstack/fleet/no-cloud.ts';
import { startEach } from '../../../drain/stop-and-start/steps/start-again.ts';
import { parseBootTime } from '../../../machine/probes/host-boot.ts';
import { askBoot, askGuests } from '../../../machine/probes/steps/ask-host.ts';
import { whyMightStayOff } from '../../../obstacles/servers/drain-policy.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  findHoldingClaim,
  isRetirement,
  listMaintainedServers,
  type MaintainedServer,
  type Maintenance,
  type ServerEnd,
  type ServerUpdate,
} from '../../../tables/maintenances.ts';
import { readHost } from '../../../tables/read-host.ts';
import type { LastBoot } from '../../boot-checks/new-boot.ts';
import { whoReturns } from '../due.ts';
import { judgeServer } from '../judge-server.ts';
import { readStartTime } from './find-running.ts';

/** More may overload Glance, Cinder or Neutron. */
export const STARTS_AT_ONCE = 50;
const TRIES_TO_START = 3;
/** After this time, the run of a host leaves further starts to the next one. */
const STARTS_WITHIN_MS = 20 * MINUTE_MS;

interface Starts {
  readonly servers: readonly ServerUpdate[];
  /** Why the first server that did not start has failed. */
  readonly failure?: string | undefined;
  /** Why it is not known yet which further servers have to be started. */
  readonly whyPending?: string | undefined;
}

/** Those with `off` and without `end` are to be started. */
type Found = {
  readonly servers: [string, MaintainedServer][];
  readonly whyPending?: string;
  readonly bootedAt?: EpochMs | undefined;
};

export async function startServers(
  ctx: Ctx,
  row: Maintenance,
  name: string,
  atOnce: number,
): Promise<Starts> {
  if (isRetirement(row)) return { servers: [] };
  const options = { effect: 'read', label: `List the servers to start on ${name}` } as const;
  const found = await tryStep(() =>
    ctx.step<Found>(`servers to start on ${name}`, options, (scope) => findServers(ctx, scope, row, name)),
  );
  if (!found.ok) return { servers: [], whyPending: found.error.message };
  const { servers, whyPending, bootedAt } = found.value;
  const toStart = servers.flatMap(([id, { name: serverName, off, end }]) => {
    if (off === undefined || end !== undefined) return [];
    const history = {
      hasCrashed: off.kind === 'crashed',
      hasFailedBefore: row.servers[id]?.end?.kind === 'failed' || row.servers[id]?.failedStarts !== undefined,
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

  // Those that have failed least come first, so that the time limit does not keep the same ones waiting.
  const failuresOf = (id: string): number => row.servers[id]?.failedStarts ?? 0;
  const queue = toStart.toSorted((a, b) => failuresOf(a.id) - failuresOf(b.id));
  const endAt = row.outage === undefined ? Infinity : ctx.now().getTime() + STARTS_WITHIN_MS;
  const results = new Map<string, string | Error | null>();
  for (let i = 0; i < queue.length && ctx.now().getTime() < endAt; i += atOnce) {
    for (const [id, result] of await startEach(ctx, queue.slice(i, i + atOnce), `, from ${i + 1}`))
      results.set(id, result);
    if (row.outage !== undefined && results.values().some((result) => isUnanswered(result))) break;
  }
  const label = `Record which servers run on ${name}`;
  const ends = await ctx.step(`servers started on ${name}`, { effect: 'read', label }, async ({ now }) => {
    const all: Record<string, ServerEnd> = {};
    for (const [id, { off }] of servers) {
      const result = results.get(id);
      if (result === undefined) continue;
      const end = await judgeStart(ctx, id, result, now().getTime());
      all[id] =
        end.kind === 'running'
          ? { ...end, at: await readStartTime(ctx, id, off!, { bootedAt, now: end.at }) }
          : end;
    }
    return all;
  });
  const countFailures = (id: string): number => failuresOf(id) + Number(isOwnFailure(results.get(id)));
  const failures = [...results].flatMap(([id, result]) =>
    result instanceof Error && !isGivenUp(row, countFailures(id)) ? result.message : [],
  );
  return {
    servers: servers.map(([id, server]) => [
      id,
      { ...server, end: ends[id] ?? server.end, failedStarts: countFailures(id) || undefined },
    ]),
    failure: failures[0],
    whyPending:
      whyPending ?? (results.size < queue.length ? 'not all its servers have been started yet' : undefined),
  };
}

/** A start that lacked the host or Cinder says nothing about the server. */
function isOwnFailure(result: unknown): boolean {
  return result instanceof Error && !isUnanswered(result) && codeOf(result) !== CLOUD_UNAVAILABLE;
}

/** In an outage, one server that cannot start must not keep its host out of service. */
function isGivenUp({ outage }: Maintenance, failedStarts = 0): boolean {
  return outage !== undefined && failedStarts >= TRIES_TO_START;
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
    ({ host, end, failedStarts }) =>
      host === name && (!end || (end.kind === 'failed' && !isGivenUp(row, failedStarts))),
  );
  const cutAt = bootedAt && Math.min(bootedAt, row.outage?.from ?? bootedAt);
  const servers: [string, MaintainedServer][] = [];
  for (const id of new Set([...open, ...present].map((server) => server.id))) {
    const known = open.some((server) => server.id === id)
      ? { ...row.servers[id]!, end: undefined }
      : undefined;
    const server = await ctx.cloud.server(id);
    const actions = server === undefined || cutAt === undefined ? [] : await ctx.cloud.actions(id);
    const needsSecret = server !== undefined && whyMightStayOff(server, ctx.options) === 'needs-secret';
    const judged: MaintainedServer | undefined =
      server === undefined
        ? known && { ...known, end: { kind: 'deleted', at: now } }
        : judgeServer({ host: name, now, cutAt, server, actions, needsSecret, known });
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
  if (guests.known && Math.max(guests.domains.length, guests.processes) >= active.length)
    return { servers, bootedAt };
  const gone = guests.known ? await listGone(ctx, active, guests.domains) : active;
  // Nova never notices if the site has turned off its synchronisation of power states.
  const whyGone = joinClauses(
    `Nova still lists ${formatList(gone.map(serverName), 3)} as running, but the host does not`,
    `If that lasts, run for each: openstack server reboot --hard ${gone.length === 1 ? gone[0]!.id : 'ID'}`,
  );
  return {
    servers: servers.filter(([id]) => !gone.some((server) => server.id === id)),
    whyPending: guests.known ? whyGone : guests.why,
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

/** All of them if the host's guests cannot be told apart. */
async function listGone({ cloud }: Ctx, active: Occupancy['servers'], domains: readonly string[]) {
  const gone: Occupancy['servers'][number][] = [];
  for (const server of active)
    if (!domains.includes((await cloud.domainName(server.id)) ?? '')) gone.push(server);
  return gone.length === 0 ? active : gone;
}
