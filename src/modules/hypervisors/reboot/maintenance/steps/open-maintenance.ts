/** Reads the request at the start of a run of `drain-hypervisor`. */

import { PermanentError } from '../../../../../common/errors.ts';
import { formatList } from '../../../../../common/format.ts';
import { plainName } from '../../../../../common/names.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { deadlineFrom } from '../../../../../common/time/parse-deadline.ts';
import type { Context } from '../../../../../core/context.ts';
import { findHypervisor } from '../../../names/find-hypervisor.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import { listWords } from '../../../names/maintenance-name.ts';
import { NEVER } from '../../../names/outage-plan.ts';
import type { MaintenanceContext, MaintenanceOrder } from '../../../options/maintenance-options.ts';
import { cloudForRules } from '../../../options/rule-references.ts';
import { configuredRules, parseStoredRules } from '../../../options/site-rules.ts';
import { isOwnReason, maintenanceReason } from '../../../tables/disable-reason.ts';
import { findReminderTime, type Maintenance } from '../../../tables/maintenances.ts';

type JobContext = Context<MaintenanceOrder>;
type Fault = { readonly fault: string };
type HostSet = { readonly hosts: readonly string[]; readonly aggregates: Record<string, string[]> };
type StoredRequest = HostSet & {
  readonly takenOver?: string;
  readonly from?: EpochMs;
  readonly until: EpochMs | null;
  readonly now: EpochMs;
  readonly rules: string;
};

/** Journals the hosts, the dates and the rules, so that a later change of the configuration cannot affect this run. */
export async function openMaintenance(
  jobCtx: JobContext,
): Promise<{ ctx: MaintenanceContext; row: Maintenance; from: EpochMs | undefined }> {
  const { options, runId: run, trigger } = jobCtx;
  const request = await jobCtx.step('read the request', { effect: 'read' }, ({ now }) =>
    readRequest(jobCtx, now()),
  );
  // This fails outside the step, because resuming the run could not help.
  if ('fault' in request) throw new PermanentError(request.fault);
  const { hosts, from, until, now } = request;
  const reason = plainName(options.reason, 1000);
  const remindMinutes = from === undefined ? options.remindMinutes : 0;
  const stage = from === undefined ? 'draining' : 'planned';
  const row: Maintenance = {
    run,
    name: from === undefined ? hosts[0]! : listWords(options.hypervisor).join(),
    aggregates: request.aggregates,
    by: trigger.by ?? trigger.kind,
    reason,
    isAwaited: (from === undefined && trigger.kind === 'run') || undefined,
    since: now,
    changedAt: now,
    until,
    remindMinutes,
    remindAt: findReminderTime(until, now, remindMinutes),
    hosts: Object.fromEntries(hosts.map((name) => [name, { stage }])),
    servers: {},
  };
  const ctx = withRules(jobCtx, request.rules);
  // The switch is the permission. An outage needs none, because its notice replaces consent.
  const stop = ctx.options.allow.stop || (from === undefined && options.stopServers);
  return {
    ctx: {
      ...ctx,
      options: { ...ctx.options, allow: { ...ctx.options.allow, stop } },
      takenOver: request.takenOver,
      disableReason: maintenanceReason(run, reason),
    },
    row,
    from,
  };
}

/** For a run that continues a stored maintenance. It follows the rules of today. */
export async function reopenMaintenance(jobCtx: JobContext): Promise<MaintenanceContext> {
  const rules = await jobCtx.step('read the rules', { effect: 'read' }, async () =>
    JSON.stringify(configuredRules(jobCtx)),
  );
  return withRules(jobCtx, rules);
}

function withRules(jobCtx: JobContext, rules: string): MaintenanceContext {
  const options = { ...parseStoredRules(rules), ...jobCtx.options, ownServer: jobCtx.ownServer };
  return {
    ...jobCtx,
    cloud: cloudForRules(jobCtx.cloud, options),
    window: jobCtx.window ?? jobCtx.scheduleOf?.(CAMPAIGN_JOB).window,
    zone: jobCtx.zone ?? 'UTC',
    options,
    takenOver: undefined,
    disableReason: maintenanceReason(jobCtx.runId, options.reason),
  };
}

async function readRequest(ctx: JobContext, now: Date): Promise<StoredRequest | Fault> {
  const { options, zone = 'UTC' } = ctx;
  const isFinal = options.by !== undefined;
  if (isFinal && ((options.from ?? options.until) !== undefined || options.commands.length > 0))
    return { fault: 'by: works only without `from`, `until` and `commands`' };
  if (options.until === undefined && options.from !== undefined)
    return { fault: 'until: is required together with `from`' };
  if (!isFinal && options.until === undefined && options.commands.length === 0)
    return {
      fault: 'Set `until`, `commands` or both. Otherwise the hypervisor would be enabled again immediately',
    };
  const times: Partial<Record<'by' | 'from' | 'until', EpochMs>> = {};
  for (const field of ['by', 'from', 'until'] as const) {
    const edge = field === 'by' ? 'from' : field;
    const text = options[field];
    const time = text === undefined ? undefined : deadlineFrom(text, { now, zone }, edge);
    if (time !== undefined && 'fault' in time) return { fault: `${field}: ${time.fault}` };
    times[field] = time?.getTime();
  }
  const { from = times.by, until = isFinal ? NEVER : null } = times;
  if (from !== undefined && until! <= from)
    return { fault: isFinal ? 'by: is too far ahead' : 'until: must be later than `from`' };
  if (options.from !== undefined && options.moveStopped)
    return { fault: 'moveStopped: works only without `from`' };
  if (options.erases !== undefined && !options.moveStopped)
    return { fault: 'erases: works only together with `moveStopped`' };
  if (from !== undefined && options.takeOver)
    return {
      fault:
        'takeOver: works only without `from` and `by`. An outage or a retirement includes a hypervisor that somebody else has disabled, and leaves it disabled',
    };
  const { hosts, aggregates } = await resolveHosts(ctx);
  if (from === undefined && hosts.length > 1)
    return {
      fault: `several hypervisors can be drained together only for an outage with a start time. To plan one, add --from TIME (option from), such as --from "Sat 05:00". To retire them, use --by DATE (option by). To begin now, drain one hypervisor at a time: ${formatList(hosts, 5)}`,
    };
  const disabled =
    options.takeOver && from === undefined ? (await ctx.cloud.service(hosts[0]!)).disabled : undefined;
  // What another run has disabled is never taken over.
  const takenOver = disabled !== undefined && !isOwnReason(disabled) ? disabled : undefined;
  const rules = JSON.stringify(configuredRules(ctx));
  return { hosts, aggregates, takenOver, from, until, now: now.getTime(), rules };
}

/** A word is the name of a hypervisor, or else of an aggregate. */
async function resolveHosts({ cloud, options }: JobContext): Promise<HostSet> {
  const names = await cloud.hypervisorNames();
  const hosts = new Set<string>();
  const typedAggregates: HostSet['aggregates'] = {};
  for (const word of listWords(options.hypervisor)) {
    const found = findHypervisor(word, names);
    const members =
      typeof found === 'string'
        ? [found]
        : (await cloud.hypervisors()).flatMap(({ name, aggregates }) =>
            aggregates.includes(word) ? name : [],
          );
    if (typeof found !== 'string' && members.length === 0) throw new PermanentError(found.fault);
    if (typeof found !== 'string') typedAggregates[word] = members;
    for (const name of members) hosts.add(name);
  }
  if (hosts.size === 0) throw new PermanentError('name at least one hypervisor or aggregate');
  return { hosts: [...hosts], aggregates: typedAggregates };
}
