/** Operator actions for hypervisors in maintenance: end a maintenance now or at another time. */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { formatInstant, formatList } from '../../../common/format.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { capitalised } from '../../../common/text/sentence.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import { deadlineFrom } from '../../../common/time/parse-deadline.ts';
import {
  defineAction,
  InvalidField,
  keepResult,
  OptionalWhy,
  type RedisActionContext,
  timeField,
} from '../../../core/actions/action.ts';
import { withMembers } from '../../../core/actions/name-work.ts';
import { warnIfUnattended } from '../../../core/actions/no-daemon.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import type { RunRecord } from '../../../core/engine/runs/runs.ts';
import { followAction } from '../../../core/reports/run-actions.ts';
import { type ReportText, reportText } from '../../../core/reports/text.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { formatSet, formatSetIs, listWords } from '../names/maintenance-name.ts';
import { formatPurpose, purposeOfMaintenance } from '../names/purpose.ts';
import { formatMaintenanceName, formatWork, hostMaintenanceWork, WORDS } from '../names/work.ts';
import { engineSource } from '../outlook/fleet/engine-source.ts';
import { recordDeed } from '../outlook/history/clients/record-action.ts';
import {
  chooseMaintenance,
  type NamedMaintenance,
  nameExactly,
} from '../outlook/maintenances/choose-maintenance.ts';
import { canBeCalledOff } from '../outlook/maintenances/maintenance-state.ts';
import { describeNextRun } from '../reboot/maintenance/due.ts';
import { formatMaintenance } from '../reboot/maintenance/outage-change.ts';
import { datesOf, returnKey } from '../reboot/maintenance/steps/record-changes.ts';
import { byStart, findOverlapping, periodOf } from '../tables/maintenance-periods.ts';
import {
  isRetirement,
  listCancelledHosts,
  listOpenHosts,
  MAINTENANCE_CHANGES,
  type Maintenance,
  type MaintenanceChange,
  MaintenanceSchema,
  toHostMaintenance,
  toMaintenanceRecord,
} from '../tables/maintenances.ts';
import { isWithFirstRun, readMaintenances } from '../tables/read-holds.ts';

type Store = Pick<Engine, 'control' | 'runs'>;
type Reader = Parameters<typeof formatMaintenance>[1];
type ChangeContext = Pick<RedisActionContext, 'control' | 'by' | 'now' | 'zone'> & {
  readonly engine: Store & Pick<Engine, 'create' | 'jobs'>;
};

type EndChange = Extract<MaintenanceChange, { readonly kind: 'new-end' | 'return' }>;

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

const EndedMaintenance = MaintenanceSchema.extend({
  hypervisors: z.array(z.string()).describe('All hypervisors to which the request applies'),
  remaining: z.array(z.string()).describe('The other hypervisors of the maintenance, for which it goes on'),
});

export const UNDRAIN_HYPERVISOR = defineAction({
  id: 'undrainHypervisor',
  history: 'The request records it, because a cancellation makes one too.',
  route: ['POST', '/drains/:hypervisor/end', 'End maintenance on a hypervisor now, or change the end time'],
  params,
  body: UndrainBody.prefault({}),
  result: EndedMaintenance,
  job: DRAIN_JOB,
  resolve: async (words, options) => ({ ...options, hypervisor: words.join() }),
  run: ({ hypervisor, ...request }, context) => undrain(hypervisor, request, context),
  description:
    'Checks a drained hypervisor, or all those of an outage, starts their servers and enables them. If a check fails, the hypervisor stays disabled and operators get an email. A drain that is still moving servers is cancelled, and an outage that has not begun, or a retirement, is called off. Of several maintenances, it ends the one that has begun. To choose another, give the ID of its run.',
  print({ state, stage, from, until, name, run, hypervisors, remaining, ...drain }, { zone }) {
    const typed =
      remaining.length === 0 && stage !== 'late' && stage !== 'returning' ? name : hypervisors.join();
    const follow = followAction(run);
    if (drain.isRetirement)
      return [
        `${formatSetIs(typed)} no longer being retired, and will return to service. Servers that have moved stay where they are.`,
        follow,
      ];
    if (until !== null)
      return [
        `The ${WORDS[hostMaintenanceWork({ from })].noun} of ${formatSet(name)} now ends on ${formatInstant(new Date(until), zone)}.`,
      ];
    if (from === null && state === 'draining') return [`The drain of ${name} is being cancelled.`, follow];
    if (stage === 'planned' || stage === 'draining') {
      const outage = `outage of ${formatSet(name)} on ${formatInstant(new Date(from!), zone)}`;
      if (remaining.length === 0) return [`The ${outage} is being called off.`, follow];
      return [
        `${formatSetIs(typed)} no longer part of the ${outage}. To undo that, repeat the command that planned the outage.`,
        follow,
      ];
    }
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
): Promise<RecordOf<typeof EndedMaintenance>> {
  const { control, engine, by, zone } = context;
  const end = at === undefined ? undefined : deadlineFrom(at, context);
  if (end !== undefined && 'fault' in end) throw new InvalidField('at', end.fault);
  const rows = await readRows(engine);
  const reader = { now: context.now.getTime(), zone };
  const { row, hosts } = findMaintenance(typed, rows, reader);
  const record = {
    ...toMaintenanceRecord(toHostMaintenance(row, hosts[0]!)),
    until: end?.toISOString() ?? null,
    hypervisors: [...hosts],
    remaining: listOpenHosts(row).filter((host) => !hosts.includes(host)),
  };
  const { run, name, outage } = row;

  if (isWithFirstRun(row)) {
    if (record.state !== 'draining' || end !== undefined)
      throw new RefusedError(
        `the maintenance of ${name} cannot be changed in its current state (${record.state}); try again later. To follow the run: nightshift log -f ${run}`,
      );
    await control.cancel(run, { by, why, did: `cancelled ${formatWork('drain', name)}` });
    return record;
  }
  if (end !== undefined && isRetirement(row))
    throw new InvalidField(
      'at',
      `does not apply to the retirement of ${formatSet(name)}, which has no end. To change its date, repeat your command with another --by`,
    );
  if (end !== undefined && hosts.length < listOpenHosts(row).length)
    throw new RefusedError(
      `all hypervisors of ${name} have the same end. To change it, run: nightshift undrain ${nameExactly(row, rows)} --at TIME`,
    );
  if (end !== undefined && outage !== undefined && end.getTime() <= outage.from)
    throw new InvalidField('at', `must be after the start on ${formatInstant(outage.from, zone)}`);
  const others = rows.filter((other) => other !== row && byStart(row, other) < 0);
  const next = end && findOverlapping(others, hosts, { ...periodOf(row), until: end.getTime() });
  if (next !== undefined)
    throw new InvalidField(
      'at',
      `must be before ${formatInstant(periodOf(next).closeAt, zone)}, when ${formatMaintenance(next, reader)} begins to move servers. To keep a hypervisor disabled for longer, claim it`,
    );
  const base = { run, at: context.now.getTime() };
  const change: EndChange =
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
  // Only `undrain` ends a retirement.
  if (row === undefined || !acting || isWithFirstRun(row) || isRetirement(row)) return undefined;
  const hosts = listCancelledHosts(row);
  if (hosts.length === 0)
    return `${row.name} needs attention and stays disabled. Once it is repaired, run: nightshift undrain ${row.name}`;
  const request = { by: context.by, at: context.now.getTime(), acceptChanges: false };
  await requestChange(context, row, { kind: 'return', run: row.run, hosts, ...request }, why);
  return `${capitalised(formatMaintenanceName(row))} is ending. Nightshift will return its hypervisors to service.`;
}

/** Returns the run to follow. A command that opens only Redis knows no jobs, and leaves the run to the daemon. */
async function requestChange(
  { control, engine, by }: ChangeContext,
  row: Maintenance,
  value: EndChange,
  why: string,
): Promise<string> {
  const key = `${row.name} ${randomUUID().slice(0, 8)}`;
  await control.setRow(
    { table: MAINTENANCE_CHANGES, key, value },
    { by, why, did: withMembers(describeChange(row, value), listUnnamedHosts(row, value)) },
  );
  await recordChange({ control, by }, row, value, why).catch(keepResult);
  return engine.jobs.has(DRAIN_JOB) ? engine.create({ ...describeNextRun(row), acting: true }) : row.run;
}

function recordChange(
  context: Pick<ChangeContext, 'control' | 'by'>,
  row: Maintenance,
  change: EndChange,
  reason: string,
): Promise<void> {
  const origin = { run: row.run, purpose: purposeOfMaintenance(row) };
  if (change.kind === 'new-end') {
    const facts = { ...datesOf(row), until: change.until, reason };
    return recordDeed(context, listOpenHosts(row), { ...origin, code: 'redated', facts });
  }
  const { hosts, at, acceptChanges } = change;
  const key = returnKey(row, at);
  if (isCallOff(row, change))
    return recordDeed(context, hosts, { ...origin, code: 'called-off', facts: { reason } }, key);
  const what = `asked for its return from ${formatPurpose(origin.purpose)}${acceptChanges ? ', and accepted all changes' : ''}`;
  return recordDeed(context, hosts, { ...origin, code: 'action', facts: { what, reason } }, key);
}

/** A retirement is called off in any stage. A later request only repeats the checks of its hosts. */
function isCallOff(row: Maintenance, { hosts, at }: EndChange & { readonly kind: 'return' }): boolean {
  return isRetirement(row)
    ? hosts.some((name) => row.hosts[name]!.askedBack === undefined)
    : canBeCalledOff(row, hosts, at);
}

/** The hosts of a maintenance that is named after aggregates, if the change concerns all of them. */
function listUnnamedHosts(row: Maintenance, change: EndChange): string[] {
  const isForAll = change.kind === 'new-end' || change.hosts.length === Object.keys(row.hosts).length;
  return isForAll && Object.keys(row.aggregates ?? {}).length > 0 ? listOpenHosts(row) : [];
}

function describeChange(row: Maintenance, change: EndChange): ReportText {
  const work = formatPurpose(purposeOfMaintenance(row));
  if (change.kind === 'new-end') return reportText`changed the end of ${work} to ${{ at: change.until }}`;
  const { hosts, acceptChanges } = change;
  const verb = isCallOff(row, change) ? 'called off' : 'ended';
  const part = hosts.length < Object.keys(row.hosts).length ? ` for ${formatList(hosts, 20)}` : '';
  return `${verb} ${work}${part}${acceptChanges ? ', and accepted all changes' : ''}`;
}

function findMaintenance(typed: string, rows: readonly Maintenance[], reader: Reader): NamedMaintenance {
  const choice = chooseMaintenance(typed, rows);
  if (choice.kind === 'one') return choice;
  if (choice.kind === 'none') throw notInMaintenance(choice.words, rows);
  const lines = choice.matches.map(({ row, hosts }) => {
    const words = [row.run, ...(hosts.length < listOpenHosts(row).length ? hosts : [])];
    return `For ${formatMaintenance(row, reader)} ("${row.reason}"), run: nightshift undrain ${asTyped(words)}`;
  });
  throw new RefusedError(
    [`${formatSetIs(typed)} in ${lines.length} maintenances, so nothing was changed.`, ...lines].join('\n'),
  );
}

function notInMaintenance(typed: string, rows: readonly Maintenance[]): RefusedError {
  const open = formatList([...new Set(rows.map(({ name }) => name))]);
  return new RefusedError(`${formatSetIs(typed)} not in maintenance (hypervisors in maintenance: ${open})`);
}
