/** The operator action `drain`, which starts the maintenance of a hypervisor or previews it. */

import { z } from 'zod';
import { byName, isSameHost } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { deadlineFrom, FROM_FORMATS } from '../../../common/time/parse-deadline.ts';
import {
  type ActionContext,
  Attended,
  defineAction,
  InvalidField,
  parseUntil,
  timeField,
  Why,
} from '../../../core/actions/action.ts';
import { startRun } from '../../../core/actions/start-run.ts';
import { triggerOf } from '../../../core/engine/runs/attended.ts';
import { DRAIN_JOB } from '../names/jobs.ts';
import { listWords } from '../names/maintenance-name.ts';
import { MaintenanceOptions } from '../options/maintenance-options.ts';
import type { HypervisorStatus } from '../outlook/fleet/hypervisor-status.ts';
import { readView } from './read-view.ts';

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
  from: timeField(
    'When the hypervisors must be ready to be switched off, if the drain is not to begin at once',
    FROM_FORMATS,
  ).optional(),
  until: timeField('When to enable the hypervisor again').optional(),
  by: timeField(
    'Retire the hypervisors, so that they are empty for good by this time',
    FROM_FORMATS,
  ).optional(),
  exec: z
    .array(z.string().min(1))
    .optional()
    .describe(
      'Shell commands to run on the hypervisor after the drain. If no end time is set, the hypervisor is enabled after the last command',
    ),
  stopServers: switchFor('stopServers'),
  moveStopped: switchFor('moveStopped'),
  takeOver: switchFor('takeOver'),
  ignoreLimits: switchFor('ignoreLimits'),
  outsideWindow: switchFor('outsideWindow'),
  attended: Attended,
  go: z
    .boolean()
    .optional()
    .describe('Drain the hypervisor for real. By default, the drain is only previewed'),
});

export type DrainRequest = z.output<typeof DrainBody>;

const StartedDrain = z.object({ run: z.string(), acting: z.boolean(), dryRunBecause: z.string().optional() });

export const DRAIN_HYPERVISOR = defineAction({
  id: 'drainHypervisor',
  history: 'Its run records the maintenance, unless it refuses it.',
  route: [
    'POST',
    '/drains/:hypervisor',
    'Drain a hypervisor for maintenance, or preview the drain unless `go` is true',
  ],
  params,
  body: DrainBody,
  result: StartedDrain,
  job: DRAIN_JOB,
  run: ({ hypervisor, ...request }, context) => startDrain(hypervisor, request, context),
  description: `Moves the servers off a hypervisor, using the settings of reboot-hypervisors, and keeps it disabled. Operators get a reminder before the maintenance ends. The hypervisor is then checked and enabled. With --from, it plans an outage of several hypervisors or aggregates, and with --by it retires them. Repeating the command changes the dates. This is only a preview unless dryRun is false, the job ${DRAIN_JOB} is armed, and you pass --go.`,
  epilog:
    'Examples:\n  nightshift drain hv07 --until "Thu 12:00" --reason "disk swap" --go\n  nightshift drain rack-a --from "Sat 05:00" --until "Sat 18:00" --reason "The power is cut" --stop-servers --go\n  nightshift drain gen2018 --by 2027-03-31 --reason "These machines are retired" --stop-servers --go',
  flags: { exec: { placeholder: 'command' }, attended: false },
  print: (started) => [formatStarted(started)],
});

export function formatStarted({ run, dryRunBecause }: z.output<typeof StartedDrain>): string {
  return dryRunBecause === undefined
    ? `Started the run ${run}.`
    : `This is a dry run, so nothing will be changed. ${asSentence(dryRunBecause)}`;
}

export async function startDrain(
  hypervisor: string,
  { from, until, by, exec = [], go = false, attended, reason, ...switches }: DrainRequest,
  context: ActionContext,
) {
  if (by !== undefined && ((from ?? until) !== undefined || exec.length > 0))
    throw new InvalidField('by', 'retires the hypervisors for good, so it takes no start, end or commands');
  if (until === undefined && from !== undefined)
    throw new InvalidField('until', 'is required with a start time');
  if ((until ?? by) === undefined && exec.length === 0)
    throw new InvalidField('until', 'is required unless there are commands to run');
  if (from !== undefined && parseUntil(until!, context) <= parseFrom(from, context))
    throw new InvalidField('until', 'must be later than the start. A duration counts from now');
  const options = {
    hypervisor,
    reason,
    // The end is passed as an exact time, so that a run that starts late does not take "Thu 12:00" for next week.
    ...(until !== undefined && { until: `${parseUntil(until, context).toISOString().slice(0, 16)}Z` }),
    ...(from !== undefined && { from: `${parseFrom(from, context).toISOString().slice(0, 16)}Z` }),
    ...(by !== undefined && { by: `${parseFrom(by, context, 'by').toISOString().slice(0, 16)}Z` }),
    ...(exec.length > 0 && { commands: exec.map((line) => ({ run: ['sh', '-c', line] })) }),
    ...withoutFalse(switches),
  };
  const trigger = triggerOf(context, attended);
  const { id, acting: permission } = await startRun(context, {
    job: DRAIN_JOB,
    options,
    go,
    trigger,
    via: context.via,
    hosts: await listHostsIfAggregates(hypervisor, context),
    why: reason,
  });
  return {
    run: id,
    acting: permission.acting,
    dryRunBecause: permission.acting ? undefined : permission.why,
  };
}

/** The hypervisors that these names stand for, as last seen. Empty unless one of the names is an aggregate. */
async function listHostsIfAggregates(typed: string, context: ActionContext): Promise<string[]> {
  const words = listWords(typed);
  const { hypervisors } = await readView(context.engine, context);
  const isMember = ({ aggregates }: HypervisorStatus): boolean =>
    aggregates.some((name) => words.includes(name));
  if (!hypervisors.some(isMember)) return [];
  const meant = hypervisors.filter(
    (host) => isMember(host) || words.some((word) => isSameHost(word, host.name)),
  );
  return meant.map(({ name }) => name).toSorted(byName);
}

function parseFrom(text: string, context: ActionContext, field = 'from'): Date {
  const from = deadlineFrom(text, context, 'from');
  if ('fault' in from) throw new InvalidField(field, from.fault);
  return from;
}

/** A switch that is off leaves the job's option as it is configured. */
function withoutFalse<Value>(fields: Readonly<Record<string, Value | undefined>>): Record<string, Value> {
  return Object.fromEntries(
    Object.entries(fields).filter(
      (field): field is [string, Value] => field[1] !== undefined && field[1] !== false,
    ),
  );
}
