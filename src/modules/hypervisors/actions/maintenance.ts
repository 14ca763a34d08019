/** Operator actions for hypervisors in maintenance: list them, and end a maintenance now or at another time. */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { formatInstant, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { deadlineFrom } from '../../../common/time/parse-deadline.ts';
import {
  defineRedisAction,
  InvalidField,
  OptionalWhy,
  type RedisActionContext,
  timeField,
} from '../../../core/actions/action.ts';
import { warnIfUnattended } from '../../../core/actions/no-daemon.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import { followAction } from '../../../core/reports/run-actions.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { formatStaying } from '../reboot/maintenance/maintenance-report.ts';
import {
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  type MaintenanceChange,
  type MaintenanceRecord,
  MaintenanceSchema,
  toMaintenanceRecord,
} from '../tables/maintenances.ts';

const params = z.object({ hypervisor: z.string().min(1) });

const UndrainBody = z.strictObject({
  at: timeField('End the maintenance at this time instead of now').optional(),
  acceptChanges: z
    .boolean()
    .optional()
    .describe(
      "Accept all changes that the checks find in the hypervisor's devices, CPUs, memory, systemd units and clock synchronisation. libvirt and KVM must still work",
    ),
  why: OptionalWhy,
});

export const UNDRAIN_HYPERVISOR = defineRedisAction({
  id: 'undrainHypervisor',
  redis: 'changes',
  route: ['POST', '/drains/:hypervisor/end', 'End maintenance on a hypervisor now, or change the end time'],
  params,
  body: UndrainBody.prefault({}),
  result: MaintenanceSchema,
  job: DRAIN_JOB,
  run: ({ hypervisor, ...request }, context) => undrain(hypervisor, request, context),
  description:
    'Checks a drained hypervisor and enables it. If a check fails, the hypervisor stays disabled and operators get an email. If the drain is still moving servers, it is cancelled.',
  print({ hypervisor, state, until, run }, { zone }) {
    const follow = followAction(run);
    if (state === 'draining') return [`The drain of ${hypervisor} is being cancelled.`, follow];
    if (until === null) return [`${hypervisor} will be enabled once it has passed its checks.`, follow];
    return [`${hypervisor} stays disabled until ${formatInstant(new Date(until), zone)}.`];
  },
  warn: ({ run }, { engine }) => warnIfUnattended(engine, run),
});

export const LIST_DRAINS = defineRedisAction({
  id: 'drains',
  redis: 'reads',
  route: ['GET', '/drains', 'List hypervisors in maintenance'],
  result: z.array(MaintenanceSchema),
  job: DRAIN_JOB,
  run: (_, { engine }) => listMaintenances(engine),
  description: 'Lists hypervisors that were drained for maintenance, with the operator, end time and reason.',
  print(maintenances) {
    if (maintenances.length === 0) return ['No hypervisor is in maintenance.'];
    const rows = maintenances.map(({ hypervisor, state, by, until, reason, problem, staying }) => [
      hypervisor,
      state,
      by,
      until === null ? null : { at: until },
      joinClauses(reason, problem ?? undefined, formatStaying(staying)),
    ]);
    return [{ columns: ['hypervisor', 'state', 'by', 'until', 'why'], rows }];
  },
});

/** Lists the maintenances by hypervisor, except those whose run was killed or cannot continue after a loss of data. */
export async function listMaintenances({
  control,
  runs,
}: Pick<Engine, 'control' | 'runs'>): Promise<MaintenanceRecord[]> {
  const rows = [...(await control.rows(MAINTENANCES)).values()].map(toMaintenanceRecord);
  const briefs = await runs.briefs(rows.map(({ run }) => run));
  const continuingRuns = briefs
    .filter(({ state, outdated }) => !isOver(state) && !outdated)
    .map(({ id }) => id);
  return rows
    .filter(({ run }) => continuingRuns.includes(run))
    .toSorted((a, b) => byName(a.hypervisor, b.hypervisor));
}

/** Returns the maintenance with its new end, which is null if the maintenance ends immediately. */
export async function undrain(
  typed: string,
  { at, acceptChanges = false, why }: z.output<typeof UndrainBody>,
  context: Pick<RedisActionContext, 'control' | 'by' | 'now' | 'zone'> & {
    readonly engine: Pick<Engine, 'control' | 'runs'>;
  },
): Promise<MaintenanceRecord> {
  const { control, engine, by } = context;
  const end = at === undefined ? undefined : deadlineFrom(at, context);
  if (end !== undefined && 'fault' in end) throw new InvalidField('at', end.fault);
  const endsNow = end === undefined;
  const until = endsNow ? null : end.toISOString();
  const maintenance = findMaintenance(typed, await listMaintenances(engine));
  const { hypervisor, run, state } = maintenance;

  const isWaitingForEnd = state === 'empty' || state === NEEDS_ATTENTION;
  if (isWaitingForEnd) {
    const value: MaintenanceChange = { id: randomUUID(), run, by, until, acceptChanges };
    await control.setRow({ table: MAINTENANCE_CHANGES, key: hypervisor, value }, { by, why });
    await control.signal(run);
  } else if (state === 'draining' && endsNow) await control.cancel(run, { by, why });
  else
    throw new RefusedError(
      `the maintenance of ${hypervisor} cannot be changed in its current state (${state}); try again later. To follow the run: nightshift log -f ${run}`,
    );
  return { ...maintenance, until };
}

function findMaintenance(typed: string, maintenances: readonly MaintenanceRecord[]): MaintenanceRecord {
  const names = maintenances.map(({ hypervisor }) => hypervisor);
  const name = findHypervisor(typed, names);
  const found = maintenances.find(({ hypervisor }) => hypervisor === name);
  if (found !== undefined) return found;
  throw new RefusedError(`${typed} is not in maintenance (hypervisors in maintenance: ${formatList(names)})`);
}
