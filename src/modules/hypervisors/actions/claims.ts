/** Operator actions on claims of hypervisors, shared by the command line and the API. */

import { z } from 'zod';
import { formatInstant, formatList } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { quoteReason } from '../../../common/text/no-reason.ts';
import { type EpochMs, formatInstants } from '../../../common/time/instant.ts';
import {
  type ActionContext,
  defineAction,
  parseUntil,
  ReasonBody,
  timeField,
  Why,
} from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { recordDeed } from '../outlook/history/clients/record-action.ts';
import { CLAIM_INSTANTS, CLAIMS, type Claim, ClaimSchema, hasClaimEnded } from '../tables/claims.ts';
import { listOpenHosts, listServersKeptOff } from '../tables/maintenances.ts';
import { readMaintenances } from '../tables/read-holds.ts';
import { checkMachineNames } from './check-names.ts';
import nameEndangeredDeadline from './endangered.ts';
import { readHypervisorNames } from './subjects.ts';

export interface ClaimRequest {
  readonly hypervisor: string;
  readonly by: string;
  readonly reason: string;
  readonly until: Date;
}

const NamedClaim = z
  .object({
    hypervisor: z.string(),
    ...ClaimSchema.shape,
    runUnderWay: z
      .string()
      .optional()
      .describe('Only for a new claim: the run that has already begun to work on the hypervisor'),
    holdsReturn: z
      .object({ maintenance: z.string(), servers: z.array(z.string()) })
      .optional()
      .describe(
        'Only for a new claim: the maintenance whose end it puts off for this hypervisor, and the servers that stay off',
      ),
    warning: z.string().optional().describe('Only for a new claim: why its name could not be checked'),
  })
  .meta({ id: 'Claim', description: 'A reservation that makes jobs skip a hypervisor until a given time' });
export type ShownClaim = RecordOf<typeof NamedClaim>;

const params = z.object({ hypervisor: z.string().min(1) });

export const CLAIM_HYPERVISOR = defineAction({
  id: 'claimHypervisor',
  route: ['PUT', '/claims/:hypervisor', 'Reserve a hypervisor so that jobs skip it until a given time'],
  params,
  body: z.strictObject({
    until: timeField('When the claim expires'),
    reason: Why.describe(
      'Why you are reserving the hypervisor. Reports show this reason when a job skips the hypervisor',
    ),
  }),
  result: NamedClaim,
  async run({ until, ...input }, context) {
    const request = { ...input, by: context.by, until: parseUntil(until, context) };
    const warning = await checkMachineNames([input.hypervisor], context);
    const newClaim = await claim(context.control, request, context.now);
    // In this order, a run either sees the claim or is named.
    const runUnderWay = await findRunUnderWay(input.hypervisor, context);
    return { ...newClaim, warning, runUnderWay, holdsReturn: await findHeldReturn(request, context) };
  },
  history: ({ hypervisor, reason, until }, _, context) =>
    recordDeed(context, [hypervisor], { code: 'claimed', facts: { reason, until: Date.parse(until) } }),
  description:
    'Reserves a hypervisor so that jobs skip it until the given time. A run that has not rebooted it yet stops, and gives it back as it was. You can give its full or short hostname.',
  print: ({ hypervisor, by, until, reason, runUnderWay, holdsReturn }, { zone }) => [
    `${quoteReason(`${hypervisor} is claimed by ${by} until ${formatInstant(new Date(until), zone)}`, reason)}. Jobs will skip it until then.`,
    ...(runUnderWay === undefined ? [] : [describeRunUnderWay(runUnderWay)]),
    ...(holdsReturn === undefined ? [] : [describeHeldReturn(holdsReturn)]),
  ],
  warn: async (newClaim, context) =>
    newClaim.warning ?? nameEndangeredDeadline({ kind: 'claim', key: newClaim.hypervisor }, context),
});

export const UNCLAIM_HYPERVISOR = defineAction({
  id: 'unclaimHypervisor',
  route: ['DELETE', '/claims/:hypervisor', 'Remove the claim on a hypervisor'],
  params,
  body: ReasonBody,
  result: NamedClaim,
  run: ({ hypervisor, why }, { control, by, now }) => unclaim(control, { hypervisor, by, reason: why }, now),
  history: ({ hypervisor }, { why }, context) =>
    recordDeed(context, [hypervisor], { code: 'unclaimed', facts: { reason: why } }),
  description: 'Removes the claim on a hypervisor, even if another operator made the claim.',
  print: ({ hypervisor, by, reason }) => [
    `${hypervisor} is no longer claimed. ${quoteReason(`${by} had claimed it`, reason)}.`,
  ],
});

export const LIST_CLAIMS = defineAction({
  id: 'claims',
  route: ['GET', '/claims', 'List claimed hypervisors'],
  result: z.array(NamedClaim),
  run: (_, { control, now }) => listClaims(control, now.getTime()),
  description: 'Lists claimed hypervisors, with the operator, expiry time and reason of each claim.',
  print(claims) {
    if (claims.length === 0) return ['No hypervisors are claimed.'];
    const rows = claims.map(({ hypervisor, by, until, reason }) => [hypervisor, by, { at: until }, reason]);
    return [{ columns: ['hypervisor', 'by', 'until', 'why'], rows }];
  },
});

export function describeRunUnderWay(run: string): string {
  return `A run is working on it. Unless the reboot has begun, that run will stop, start the servers that it has shut down, and give the hypervisor back as it was. After an unattended reboot, the hypervisor stays disabled until the claim ends. An outage, a resumed run and your own drain continue. To stop those: nightshift cancel ${run}`;
}

export function describeHeldReturn({ servers }: NonNullable<ShownClaim['holdsReturn']>): string {
  const held = 'It is in maintenance, and will not be checked and enabled before the claim ends.';
  if (servers.length === 0) return held;
  return `${held} ${formatList(servers, 10)} will stay off until then.`;
}

/** Undefined unless a maintenance has closed the hypervisor, and would return it before the claim ends. */
async function findHeldReturn(
  { hypervisor, until }: ClaimRequest,
  { engine, now }: ActionContext,
): Promise<ShownClaim['holdsReturn']> {
  for (const row of await readMaintenances(engineSource(engine, now))) {
    const name = listOpenHosts(row).find((host) => [host, shortName(host)].includes(hypervisor));
    if (name === undefined || row.hosts[name]!.stage === 'planned') continue;
    if ((row.hosts[name]!.askedBack?.at ?? row.until ?? 0) < until.getTime())
      return { maintenance: row.name, servers: listServersKeptOff(row, name) };
  }
  return undefined;
}

async function findRunUnderWay(
  claimed: string,
  { control, engine: { runs } }: ActionContext,
): Promise<string | undefined> {
  const fullNames = (await readHypervisorNames(control)).filter((name) => shortName(name) === claimed);
  for (const id of await runs.holders([claimed, ...fullNames].map((name) => `hypervisor ${name}`))) {
    const run = id === undefined ? undefined : await runs.get(id);
    if (run?.acting && !isOver(run.state) && !run.cancel) return id;
  }
  return undefined;
}

/** Claims that are valid at `now`, in natural order of hypervisors. */
export async function listClaims(control: RunControl, now: EpochMs): Promise<readonly ShownClaim[]> {
  const rows = [...(await control.rows(CLAIMS))].filter(([, claim]) => !hasClaimEnded(claim, now));
  return rows
    .map(([hypervisor, claim]) => ({ hypervisor, ...formatInstants(claim, CLAIM_INSTANTS) }))
    .toSorted((a, b) => a.hypervisor.localeCompare(b.hypervisor, 'en', { numeric: true }));
}

/** Claims a hypervisor, replacing an existing claim. Also deletes expired claims. */
export async function claim(
  control: RunControl,
  { hypervisor, by, reason, until }: ClaimRequest,
  now: Date,
): Promise<ShownClaim> {
  for (const [key, old] of await control.rows(CLAIMS)) {
    if (hasClaimEnded(old, now.getTime()))
      await control.setRow({ table: CLAIMS, key }, { by: 'nightshift', why: 'the claim expired' });
  }
  const value: Claim = { by, reason, since: now.getTime(), until: until.getTime() };
  await control.setRow(
    { table: CLAIMS, key: hypervisor, value },
    { by, why: reason, until: until.toISOString() },
  );
  return { hypervisor, ...formatInstants(value, CLAIM_INSTANTS) };
}

/** Ends a claim made by anybody, and returns it. Throws `RefusedError` if the hypervisor is not claimed. */
async function unclaim(
  control: RunControl,
  { hypervisor, by, reason }: Omit<ClaimRequest, 'until'>,
  now: Date,
): Promise<ShownClaim> {
  const claims = await listClaims(control, now.getTime());
  const existing = claims.find((candidate) => candidate.hypervisor === hypervisor);
  if (existing === undefined) {
    const names = claims.map((other) => other.hypervisor).join(', ');
    throw new RefusedError(
      `${hypervisor} is not claimed${names === '' ? '' : `; the claimed hypervisors are ${names}`}`,
    );
  }
  await control.setRow({ table: CLAIMS, key: hypervisor }, { by, why: reason });
  return existing;
}
