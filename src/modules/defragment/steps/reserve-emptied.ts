/** Keeps emptied hypervisors disabled for the next campaign as far as capacity allows, and re-enables the others. */

import { formatCount, formatInstant, formatList } from '../../../common/format.ts';
import { serverName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { StepScope } from '../../../core/context.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import { endReservation, reserve } from '../../hypervisors/machine/compute-service/steps/reserve.ts';
import { Verdict } from '../../hypervisors/names/verdict.ts';
import { decideDrain } from '../../hypervisors/obstacles/servers/drain-policy.ts';
import { describeDisabled } from '../../hypervisors/tables/disable-reason.ts';
import { isReasonOfReservation } from '../../hypervisors/tables/reservations.ts';
import { chooseReserved, type EmptySelection } from '../empty-hypervisors.ts';
import type { DefragmentContext } from './defragment-options.ts';
import type { NightResult } from './night-result.ts';
import type { NightPlan } from './plan-defragmentation.ts';
import { readSnapshot } from './read-snapshot.ts';

const CHOOSER = import.meta.resolve('../empty-hypervisors.ts');
const CHECK_TIMEOUT_MS = 15 * 60_000;

type NamedReason = { readonly name: string; readonly why: string };

type ReservationDecision = {
  /** The hypervisors that this run has disabled and that are empty now. */
  readonly emptied: readonly string[];
  /** The hypervisors to reserve for the campaign. */
  readonly keep: readonly string[];
  /** The hypervisors to enable again. */
  readonly open: readonly NamedReason[];
};

export interface ReservedHypervisors {
  readonly emptied: readonly string[];
  readonly kept: readonly string[];
}

/**
 * A cancelled run reserves nothing. If the cloud cannot be read, disabled hypervisors stay disabled until their
 * reservation is ended later.
 */
export async function reserveEmptied(
  ctx: DefragmentContext,
  plan: NightPlan,
  { night, cancelled }: { readonly night: NightResult; readonly cancelled: boolean },
): Promise<ReservedHypervisors> {
  const disabledByRun = [...night.disabled];
  // Hypervisors that were already empty are reserved only if the plan aims at particular hypervisors.
  const hasCandidateList = plan.aim.worth !== null;
  const alreadyEmpty =
    hasCandidateList && !cancelled ? plan.emptyNow.filter((name) => !night.disabled.has(name)) : [];
  if (disabledByRun.length === 0 && alreadyEmpty.length === 0) return { emptied: [], kept: [] };
  const decision = await tryStep(() =>
    decideReservations(ctx, plan, { disabledByRun, alreadyEmpty, cancelled }),
  );
  if (!decision.ok) {
    for (const name of disabledByRun)
      ctx.note({ subject: `hypervisor ${name}`, verdict: 'waits', why: decision.error.message });
    return { emptied: [], kept: [] };
  }
  const { emptied, keep, open: toEnable } = decision.value;
  for (const { name, why } of toEnable) {
    const ended = await endReservation(ctx, name, { run: ctx.runId, moved: night.movedOff(name) });
    const isEmpty = emptied.includes(name);
    night.recordRelease(
      ctx,
      name,
      isEmpty
        ? {
            ended,
            why: joinClauses('it was emptied, but is not reserved for a reboot', why),
            verdict: 'emptied',
          }
        : { ended, why },
    );
  }
  return { emptied, kept: await reserveAll(ctx, { night, until: Date.parse(plan.until), keep }) };
}

async function decideReservations(
  ctx: DefragmentContext,
  { until, aim }: NightPlan,
  {
    disabledByRun,
    alreadyEmpty,
    cancelled,
  }: { disabledByRun: readonly string[]; alreadyEmpty: readonly string[]; cancelled: boolean },
): Promise<ReservationDecision> {
  return ctx.step<ReservationDecision>(
    'what is empty',
    { effect: 'read', timeoutMs: CHECK_TIMEOUT_MS, label: 'Choose which empty hypervisors to reserve' },
    async (scope) => {
      const whyNotEmptied = new Map<string, string>();
      for (const name of disabledByRun) {
        const why = (await whyNoLongerOurs(ctx, name, Date.parse(until))) ?? (await whyNotEmpty(ctx, name));
        if (why !== undefined) whyNotEmptied.set(name, why);
      }
      const emptied = disabledByRun.filter((name) => !whyNotEmptied.has(name));
      const hasExpired = scope.now() >= new Date(until);
      const whyExpired = hasExpired
        ? `the reservation period ended on ${formatInstant(new Date(until), ctx.zone ?? 'UTC')}`
        : null;
      const whyReserveNone = cancelled ? 'the run was cancelled' : whyExpired;
      const { keep, open: toEnable } =
        whyReserveNone === null
          ? await chooseWithinCapacity(ctx, scope, { emptied, alreadyEmpty, most: aim.most })
          : { keep: [], open: emptied.map((name) => ({ name, why: whyReserveNone })) };
      const unreserved = toEnable.filter(({ name }) => disabledByRun.includes(name));
      const notEmptied = [...whyNotEmptied].map(([name, why]) => ({ name, why }));
      return { emptied, keep, open: [...notEmptied, ...unreserved] };
    },
  );
}

async function chooseWithinCapacity(
  ctx: DefragmentContext,
  scope: StepScope,
  {
    emptied,
    alreadyEmpty,
    most,
  }: { emptied: readonly string[]; alreadyEmpty: readonly string[]; most: number | null },
): Promise<EmptySelection> {
  const { fleet, file } = await readSnapshot(ctx, scope, { sources: [] });
  const occupied = new Set(
    fleet.servers.filter((server) => decideDrain(server).does !== 'stays').map((server) => server.hypervisor),
  );
  const inService = new Set(
    file.hypervisors.flatMap(({ name, enabled, up }) => (enabled && up ? [name] : [])),
  );
  const stillEmpty = alreadyEmpty.filter((name) => inService.has(name) && !occupied.has(name));
  const { keepEmpty, pools } = ctx.options;
  const rule = { most: most ?? fleet.hypervisors.length, headroom: { hypervisors: keepEmpty, pools } };
  return scope.compute(CHOOSER, chooseReserved, fleet, [...emptied, ...stillEmpty], rule);
}

/** Detects that an operator has enabled or disabled the hypervisor, so that the run does not undo that change. */
async function whyNoLongerOurs(
  ctx: DefragmentContext,
  name: string,
  until: EpochMs,
): Promise<string | undefined> {
  const { disabled } = await ctx.cloud.service(name);
  if (isReasonOfReservation({ run: ctx.runId, until }, disabled)) return undefined;
  return disabled === undefined ? 'someone else enabled it during the run' : describeDisabled(disabled);
}

/** Names what runs on the hypervisor or migrates to or from it; undefined when nothing does. */
async function whyNotEmpty({ cloud, options }: DefragmentContext, name: string): Promise<string | undefined> {
  const { servers, migrations } = await cloud.occupancy(name);
  const remaining = servers.filter(
    (server) => decideDrain({ ...server, locked: false }, options).does !== 'stays',
  );
  if (remaining.length > 0)
    return `it still has ${formatCount(remaining.length, 'server')}: ${formatList(remaining.map(serverName), 3)}`;
  const [migration] = migrations;
  return (
    migration &&
    `it is not empty yet, because ${migration.kind} ${migration.id} has the status ${migration.status}`
  );
}

/** Hypervisors that were empty before are disabled only now, because the moves did not involve them. */
async function reserveAll(
  ctx: DefragmentContext,
  { night, until, keep }: { night: NightResult; until: EpochMs; keep: readonly string[] },
): Promise<string[]> {
  const kept: string[] = [];
  for (const name of keep) {
    const reservation = night.disabled.has(name) ? { ours: true as const } : await reserve(ctx, name, until);
    const why = reservation.ours
      ? `it is empty and reserved for reboot-hypervisors until ${formatInstant(until, ctx.zone ?? 'UTC')}`
      : reservation.why;
    ctx.note({ subject: `hypervisor ${name}`, verdict: reservation.ours ? 'kept' : Verdict.notStarted, why });
    if (reservation.ours) kept.push(name);
  }
  return kept;
}
