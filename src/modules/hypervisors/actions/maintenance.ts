/** Operator actions for hypervisors in maintenance: end a maintenance now or at another time. */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { formatInstant, formatList } from '../../../common/format.ts';
import { deadlineFrom } from '../../../common/time/parse-deadline.ts';
import {
  defineAction,
  InvalidField,
  OptionalWhy,
  type RedisActionContext,
  timeField,
} from '../../../core/actions/action.ts';
import { warnIfUnattended } from '../../../core/actions/no-daemon.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunRecord } from '../../../core/engine/runs/runs.ts';
import { followAction } from '../../../core/reports/run-actions.ts';
import { findHypervisor } from '../names/find-hypervisor.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { formatSet, formatSetIs, listWords } from '../names/maintenance-name.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { describeNextRun } from '../reboot/maintenance/due.ts';
import {
  listCancelledHosts,
  listOpenHosts,
  MAINTENANCE_CHANGES,
  type Maintenance,
  type MaintenanceChange,
  type MaintenanceRecord,
  MaintenanceSchema,
  toHostMaintenance,
  toMaintenanceRecord,
} from '../tables/maintenances.ts';
import { isWithFirstRun, readMaintenances } from '../tables/read-holds.ts';

type Store = Pick<Engine, 'control' | 'runs'>;
type ChangeContext = Pick<RedisActionContext, 'control' | 'by' | 'now' | 'zone'> & {
  readonly engine: Store & Pick<Engine, 'create' | 'jobs'>;
};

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

export const UNDRAIN_HYPERVISOR = defineAction({
  id: 'undrainHypervisor',
  route: ['POST', '/drains/:hypervisor/end', 'End maintenance on a hypervisor now, or change the end time'],
  params,
  body: UndrainBody.prefault({}),
  result: MaintenanceSchema,
  job: DRAIN_JOB,
  resolve: async (words, options) => ({ ...options, hypervisor: words.join() }),
  run: ({ hypervisor, ...request }, context) => undrain(hypervisor, request, context),
  description:
    'Checks a drained hypervisor, or all those of an outage, starts their servers and enables them. If a check fails, the hypervisor stays disabled and operators get an email. A drain that is still moving servers is cancelled, and an outage that has not begun is called off.',
  print({ state, stage, from, until, name, run }, { zone }, { hypervisor: typed }) {
    const follow = followAction(run);
    if (until !== null)
      return [`The maintenance of ${formatSet(name)} now ends on ${formatInstant(new Date(until), zone)}.`];
    if (from === null && state === 'draining') return [`The drain of ${name} is being cancelled.`, follow];
    if (stage === 'planned' || stage === 'draining')
      return [`The outage of ${formatSet(typed)} is being called off.`, follow];
    const once = listWords(typed).length === 1 ? 'it has passed its' : 'they have passed their';
    return [`${from === null ? name : formatSet(typed)} will be enabled once ${once} checks.`, follow];
  },
  warn: ({ run }, { engine }) => warnIfUnattended(engine, run),
});

function readRows(engine: Store): Promise<Maintenance[]> {
  return readMaintenances(engineSource(engine, new Date()));
}

/**
 * `typed` names hosts or aggregates of one maintenance. Returns the first such host with its new end, which is null if it
 * returns now, and with the run that acts on that.
 */
export async function undrain(
  typed: string,
  { at, acceptChanges = false, why }: z.output<typeof UndrainBody>,
  context: ChangeContext,
): Promise<MaintenanceRecord> {
  const { control, engine, by, zone } = context;
  const end = at === undefined ? undefined : deadlineFrom(at, context);
  if (end !== undefined && 'fault' in end) throw new InvalidField('at', end.fault);
  const { row, hosts } = findMaintenance(typed, await readRows(engine));
  const record = {
    ...toMaintenanceRecord(toHostMaintenance(row, hosts[0]!)),
    until: end?.toISOString() ?? null,
  };
  const { run, name, outage } = row;

  if (isWithFirstRun(row)) {
    if (record.state !== 'draining' || end !== undefined)
      throw new RefusedError(
        `the maintenance of ${name} cannot be changed in its current state (${record.state}); try again later. To follow the run: nightshift log -f ${run}`,
      );
    await control.cancel(run, { by, why });
    return record;
  }
  if (end !== undefined && hosts.length < listOpenHosts(row).length)
    throw new RefusedError(
      `all hypervisors of ${name} have the same end. To change it, run: nightshift undrain ${name} --at TIME`,
    );
  if (end !== undefined && outage !== undefined && end.getTime() <= outage.from)
    throw new InvalidField('at', `must be after the start on ${formatInstant(outage.from, zone)}`);
  const base = { run, at: context.now.getTime() };
  const change: MaintenanceChange =
    end === undefined
      ? { ...base, kind: 'return', hosts, by, acceptChanges }
      : { ...base, kind: 'new-end', until: end.getTime() };
  return { ...record, run: await requestChange(context, row, change, why) };
}

/** Ends the maintenance that the run has stored or works on. Undefined if there is none, or if the run undoes it itself. */
export async function cancelMaintenance(
  context: ChangeContext,
  { id, trigger, acting }: RunRecord,
  why: string,
): Promise<string | undefined> {
  const row = (await readRows(context.engine)).find(({ run }) => run === id || run === trigger.by);
  if (row === undefined || !acting || isWithFirstRun(row)) return undefined;
  const hosts = listCancelledHosts(row);
  if (hosts.length === 0)
    return `${row.name} needs attention and stays disabled. Once it is repaired, run: nightshift undrain ${row.name}`;
  const request = { by: context.by, at: context.now.getTime(), acceptChanges: false };
  await requestChange(context, row, { kind: 'return', run: row.run, hosts, ...request }, why);
  return `The maintenance of ${formatSet(row.name)} is ending. Nightshift will return its hypervisors to service.`;
}

/** Returns the run to follow. A command that opens only Redis knows no jobs, and leaves the run to the daemon. */
async function requestChange(
  { control, engine, by }: ChangeContext,
  row: Maintenance,
  value: MaintenanceChange,
  why: string,
): Promise<string> {
  const key = `${row.name} ${randomUUID().slice(0, 8)}`;
  await control.setRow({ table: MAINTENANCE_CHANGES, key, value }, { by, why });
  return engine.jobs.has(DRAIN_JOB) ? engine.create({ ...describeNextRun(row), acting: true }) : row.run;
}

/** Takes the words of `drain`. Those of them whose hosts are back already are ignored. */
function findMaintenance(typed: string, rows: readonly Maintenance[]): { row: Maintenance; hosts: string[] } {
  const names = rows.flatMap(({ hosts }) => Object.keys(hosts));
  const wanted = listWords(typed).flatMap((word) => {
    const host = findHypervisor(word, [...new Set(names)]);
    const members =
      typeof host === 'string'
        ? [host]
        : rows.flatMap(({ name, hosts, aggregates = {} }) => {
            if (name === word) return Object.keys(hosts);
            return Object.hasOwn(aggregates, word) ? aggregates[word]! : [];
          });
    if (members.length === 0) throw notInMaintenance(word, rows);
    return members;
  });
  const found = rows
    .map((row) => ({ row, hosts: listOpenHosts(row).filter((name) => wanted.includes(name)) }))
    .filter(({ hosts }) => hosts.length > 0);
  if (found.length > 1)
    throw new RefusedError(
      `${formatList(listWords(typed))} belong to different maintenances. End one at a time, such as: nightshift undrain ${found[0]!.hosts.join(' ')}`,
    );
  if (found[0] === undefined) throw notInMaintenance(typed, rows);
  return found[0];
}

function notInMaintenance(typed: string, rows: readonly Maintenance[]): RefusedError {
  const open = formatList(rows.map(({ name }) => name));
  return new RefusedError(`${formatSetIs(typed)} not in maintenance (hypervisors in maintenance: ${open})`);
}
