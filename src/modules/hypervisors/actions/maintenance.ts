/** Operator actions for maintenance on demand: start it, list it, and end it now or at another time. */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { formatInstant, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { asSentence, joinClauses } from '../../../common/text/sentence.ts';
import { deadlineFrom } from '../../../common/time/parse-deadline.ts';
import {
  type ActionContext,
  defineAction,
  defineRedisAction,
  InvalidField,
  OptionalWhy,
  parseUntil,
  type RedisActionContext,
  timeField,
  Why,
} from '../../../core/actions/action.ts';
import { warnIfUnattended } from '../../../core/actions/no-daemon.ts';
import { startRun } from '../../../core/actions/start-run.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import { isOver } from '../../../core/engine/runs/runs.ts';
import { followAction } from '../../../core/reports/run-actions.ts';
import { formatStaying } from '../maintenance/maintenance-report.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { MaintenanceOptions } from '../options/maintenance-options.ts';
import {
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  type Maintenance,
  type MaintenanceChange,
  type MaintenanceRecord,
  MaintenanceSchema,
  toMaintenanceRecord,
} from '../tables/maintenances.ts';

const params = z.object({ hypervisor: z.string().min(1) });

/** An option of the job without its default, so that the site's configuration applies unless it is given. */
function switchFor(name: 'stopServers' | 'moveStopped' | 'takeOver' | 'ignoreLimits' | 'outsideWindow') {
  const option = MaintenanceOptions.shape[name];
  return option
    .unwrap()
    .optional()
    .describe(option.description ?? '');
}

/** A field that `startDrain` does not name is passed to the job as the option of the same name. */
const DrainBody = z.strictObject({
  reason: Why.describe(MaintenanceOptions.shape.reason.description ?? ''),
  until: timeField('When to enable the hypervisor again').optional(),
  exec: z
    .array(z.string().min(1))
    .optional()
    .describe(
      'Shell commands to run on the hypervisor once it is empty. If no end time is set, the hypervisor is enabled after the last command',
    ),
  stopServers: switchFor('stopServers'),
  moveStopped: switchFor('moveStopped'),
  takeOver: switchFor('takeOver'),
  ignoreLimits: switchFor('ignoreLimits'),
  outsideWindow: switchFor('outsideWindow'),
  go: z
    .boolean()
    .optional()
    .describe('Drain the hypervisor for real. By default, the drain is only previewed'),
});
export type DrainRequest = z.output<typeof DrainBody>;

const StartedDrain = z.object({ run: z.string(), acting: z.boolean(), dryRunBecause: z.string().optional() });

export const DRAIN_HYPERVISOR = defineAction({
  id: 'drainHypervisor',
  route: [
    'POST',
    '/drains/:hypervisor',
    'Drain a hypervisor for maintenance, or preview the drain unless `go` is true',
  ],
  params,
  body: DrainBody,
  result: StartedDrain,
  job: DRAIN_JOB,
  run: ({ hypervisor, ...request }, context) => startDrain(hypervisor, request, context, 'http'),
  description: `Moves the servers off a hypervisor, using the settings of reboot-hypervisors, and keeps it disabled. Operators get a reminder before the maintenance ends. The hypervisor is then checked and enabled. This is only a preview unless dryRun is false, the job ${DRAIN_JOB} is armed, and you pass --go.`,
  epilog: 'Example: nightshift drain hv07 --until "Thu 12:00" --reason "disk swap" --go',
  flags: { exec: { placeholder: 'command' } },
  print: (started) => [formatStarted(started)],
});

export function formatStarted({ run, dryRunBecause }: z.output<typeof StartedDrain>): string {
  return dryRunBecause === undefined
    ? `Started the drain in run ${run}.`
    : `This is a dry run, so nothing will be changed. ${asSentence(dryRunBecause)}`;
}

export async function startDrain(
  hypervisor: string,
  { until, exec = [], go = false, reason, ...switches }: DrainRequest,
  context: ActionContext,
  kind: 'cli' | 'http',
) {
  if (until === undefined && exec.length === 0)
    throw new InvalidField('until', 'is required unless there are commands to run');
  const options = {
    hypervisor,
    reason,
    // The end is passed as an exact time, so that a run that starts late does not take "Thu 12:00" for next week.
    ...(until !== undefined && { until: `${parseUntil(until, context).toISOString().slice(0, 16)}Z` }),
    ...(exec.length > 0 && { commands: exec.map((line) => ({ run: ['sh', '-c', line] })) }),
    ...withoutFalse(switches),
  };
  const trigger = { kind, by: context.by };
  const { id, acting } = await startRun(context, { job: DRAIN_JOB, options, go, trigger, why: reason });
  return { run: id, acting: acting.acting, dryRunBecause: acting.acting ? undefined : acting.why };
}

/** A switch that is off leaves the job's option as it is configured. */
function withoutFalse<Value>(fields: Readonly<Record<string, Value | undefined>>): Record<string, Value> {
  return Object.fromEntries(
    Object.entries(fields).filter(
      (field): field is [string, Value] => field[1] !== undefined && field[1] !== false,
    ),
  );
}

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
  return rows
    .filter(({ run }) => briefs.some(({ id, state, outdated }) => id === run && !isOver(state) && !outdated))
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
  const until = end?.toISOString() ?? null;
  const maintenance = findMaintenance(typed, await listMaintenances(engine));
  const { hypervisor, run, state } = maintenance;

  if (state === 'empty' || state === NEEDS_ATTENTION) {
    const value: MaintenanceChange = { id: randomUUID(), run, by, until, acceptChanges };
    await control.setRow({ table: MAINTENANCE_CHANGES, key: hypervisor, value }, { by, why });
    await control.signal(run);
  } else if (state === 'draining' && until === null) await control.cancel(run, { by, why });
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
