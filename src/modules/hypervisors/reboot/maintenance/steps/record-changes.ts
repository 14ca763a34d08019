/** Writes the events of a maintenance for its hosts and servers, with the step that changes its row. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { purposeOfMaintenance } from '../../../names/purpose.ts';
import { wasCalledOff } from '../../../tables/finished-maintenances.ts';
import { hostEventTable } from '../../../tables/host-events.ts';
import { isRetirement, type MaintainedServer, type Maintenance } from '../../../tables/maintenances.ts';
import { SERVER_MOVES } from '../../../tables/servers.ts';
import {
  addEvacuation,
  addHostEvent,
  addServerEvent,
  hasHostEvent,
} from '../../../tables/steps/record-events.ts';

type Scope = Pick<StepScope, 'table'>;

function originOf(row: Maintenance, at: EpochMs) {
  return { at, run: row.run, purpose: purposeOfMaintenance(row) };
}

export function datesOf(row: Maintenance): { from?: EpochMs | undefined; until?: EpochMs | undefined } {
  return { from: row.outage?.from, until: isRetirement(row) ? undefined : (row.until ?? undefined) };
}

/** An operator has begun or planned the maintenance, or has repeated her command. `earlier` is the row until then. */
export async function recordPlan(scope: Scope, row: Maintenance, earlier?: Maintenance): Promise<void> {
  const { run, by, reason, since, changedAt } = row;
  const [origin, dates] = [{ ...originOf(row, earlier ? changedAt : since), by }, datesOf(row)];
  const hasNewDates = earlier?.outage?.from !== row.outage?.from || earlier?.until !== row.until;
  for (const [name, { stage }] of Object.entries(row.hosts)) {
    const before = earlier?.hosts[name];
    if (before === undefined || (before.stage === 'back' && stage !== 'back'))
      await addHostEvent(
        scope,
        name,
        `${run} ${origin.at}`,
        row.outage === undefined
          ? { ...origin, code: 'drained', facts: { reason } }
          : { ...origin, code: 'outage-planned', facts: { reason, ...dates } },
      );
    else if (hasNewDates && stage !== 'back')
      await addHostEvent(scope, name, `${run} ${changedAt}`, { ...origin, code: 'redated', facts: dates });
  }
}

/** The key of a person's request for the return of a host. The request writes its event, with her reason. */
export function returnKey({ run }: Maintenance, askedAt: EpochMs | undefined): string {
  return `${run} ${askedAt}`;
}

export async function recordRowChanges(scope: Scope, before: Maintenance, after: Maintenance): Promise<void> {
  for (const [name, host] of Object.entries(after.hosts)) {
    const earlier = before.hosts[name];
    const putOff = host.putOff?.at(earlier?.putOff?.length ?? 0);
    if (putOff !== undefined) {
      const event = { ...originOf(after, putOff.at), code: 'put-off', facts: {} } as const;
      await addHostEvent(scope, name, `${after.run} ${putOff.at}`, event);
    }
    if (host.endedAt !== undefined && earlier?.endedAt === undefined)
      await recordEnd(scope, after, name, host.endedAt);
  }
  for (const [id, server] of Object.entries(after.servers))
    if (server !== before.servers[id]) await recordServer(scope, after, id, before.servers[id]);
}

/** For the hosts that have no end yet when the maintenance is over. `givenUp` says why they are not back. */
export async function recordFinish(
  scope: Scope,
  row: Maintenance,
  at: EpochMs,
  givenUp?: string,
): Promise<void> {
  for (const [name, { endedAt, stage }] of Object.entries(row.hosts)) {
    if (endedAt !== undefined) continue;
    if (givenUp === undefined || stage === 'back') await recordEnd(scope, row, name, at);
    else {
      const event = { ...originOf(row, at), code: 'maintenance-given-up', facts: { why: givenUp } } as const;
      await addHostEvent(scope, name, row.run, event);
    }
  }
}

async function recordEnd(scope: Scope, row: Maintenance, name: string, endedAt: EpochMs): Promise<void> {
  const { askedBack, outcome } = row.hosts[name]!;
  const [origin, key] = [originOf(row, endedAt), returnKey(row, askedBack?.at)];
  const isCalledOff = wasCalledOff(row, { ...row.hosts[name]!, endedAt });
  // A request that is in the history as one for a return gets no second event as a call-off.
  if (isCalledOff && !(await hasHostEvent(scope, name, 'action', key)))
    return addHostEvent(scope, name, key, { ...origin, by: askedBack?.by, code: 'called-off', facts: {} });
  const events = await scope.table(hostEventTable(name)).all();
  const isRemoved = events.values().some(({ code, at }) => code === 'left-nova' && at >= row.since);
  const facts = isRemoved ? { isRemoved } : { outcome };
  await addHostEvent(scope, name, `${row.run} ${endedAt}`, { ...origin, code: 'maintenance-ended', facts });
}

/** Only its maintenance knows of a server that goes off without a shutdown, or comes up without our start. */
async function recordServer(
  scope: Scope,
  row: Maintenance,
  id: string,
  earlier: MaintainedServer | undefined,
): Promise<void> {
  const { off, end, host: from } = row.servers[id]!;
  if (off === undefined) return;
  const [key, hasCrashed] = [`${row.run} ${off.at}`, off.kind === 'crashed'];
  if (hasCrashed && earlier?.off?.at !== off.at)
    await addServerEvent(scope, id, { ...originOf(row, off.at), key, code: 'lost-power', facts: { from } });
  if (end === undefined || end.kind === earlier?.end?.kind) return;
  const origin = originOf(row, end.at);
  const stop = (await scope.table(SERVER_MOVES).get(id))?.findLast(
    ({ how, run }) => how === 'stop' && run === row.run,
  );
  if (end.kind === 'running' && (stop?.runningAt ?? 0) < off.at) {
    const facts = { offSince: hasCrashed ? undefined : stop?.endedAt };
    if (hasCrashed || stop !== undefined)
      await addServerEvent(scope, id, { ...origin, key, code: 'running-again', facts });
  } else if (hasCrashed && end.kind === 'moved')
    await addEvacuation(scope, id, { ...origin, code: 'evacuated', facts: { from } });
  else if (hasCrashed && 'why' in end && (stop?.notStarted?.at ?? 0) < off.at)
    await addServerEvent(scope, id, {
      ...origin,
      key,
      code: 'not-started',
      facts: { kind: end.kind, why: end.why },
    });
}
