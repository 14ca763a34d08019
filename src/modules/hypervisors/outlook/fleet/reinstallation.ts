/** How far the option `reinstall` has come, as `status`, the console and the morning mail say it. */

import { formatDay, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { describeSystem, judgeSystem } from '../../names/system.ts';
import type { FleetView } from './fleet-view.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import { needsSomebody } from './obstacles.ts';
import { findErasable, isReinstallationStopped } from './possible-erasures.ts';

const MAX_NAMED = 3;

type View = Pick<FleetView, 'site' | 'hypervisors' | 'observed' | 'now' | 'zone'>;

export interface ReinstallationProgress {
  /** Such as `rocky 10*`. */
  readonly to: string;
  readonly done: readonly string[];
  readonly text: string;
}

/** Undefined unless the site has the option, and a campaign has asked a hypervisor for its system. */
export function describeReinstallation(view: View): ReinstallationProgress | undefined {
  const { site, observed } = view;
  const { reinstall } = site.rules;
  if (reinstall === undefined) return undefined;
  const isErasable = findErasable(reinstall, observed);
  const hypervisors = view.hypervisors.filter(
    ({ name }) => isErasable(name) && !observed.get(name)?.maintenance?.isRetirement,
  );
  const systemOf = ({ name }: HypervisorStatus) => observed.get(name)?.seen.system;
  if (hypervisors.every((host) => systemOf(host) === undefined)) return undefined;
  const groups = Object.groupBy(hypervisors, (host) => {
    if (systemOf(host) === undefined) return 'unasked';
    const kind = judgeSystem(systemOf(host), reinstall);
    if (kind !== 'other' && host.state === 'failed') return 'failed';
    return kind === 'old' && needsSomebody(host) ? 'blocked' : kind;
  });
  const { new: done = [], old: waiting = [], blocked = [], failed = [], other = [], unasked = [] } = groups;
  const total = hypervisors.length - other.length;
  const [example] = other.flatMap((host) => systemOf(host) ?? []);
  const sentences = [
    total > 1 && done.length === total
      ? `All ${total} are reinstalled.`
      : `${done.length} of ${total} ${done.length === 1 ? 'is' : 'are'} reinstalled.`,
    ...(isReinstallationStopped(reinstall.to, observed) && done.length < total
      ? ['The reinstallation is stopped.']
      : [describeWaiting(waiting, view), sayOf(blocked, 'is blocked', 'are blocked')]),
    sayOf(failed, 'has failed', 'have failed'),
    sayOf(unasked, 'has not been asked for its system yet', 'have not been asked for their systems yet'),
    sayOf(
      other,
      `is left out, because it does not report ${reinstall.from}`,
      `are left out, because they do not report ${reinstall.from}`,
    ),
    example && asSentence(`On ${other.find(systemOf)!.name}, ${describeSystem(example)}`),
  ];
  return { to: reinstall.to, done: done.map(({ name }) => name), text: sentences.filter(Boolean).join(' ') };
}

/** The date of a hypervisor that has to be patched first is that of its patch. */
function describeWaiting(waiting: readonly HypervisorStatus[], { now, zone }: View): string {
  const dates = waiting.flatMap(({ newSystem, plannedFor }) => (newSystem && plannedFor) || []);
  if (dates.length === 0) return '';
  return `${dates.length} should be done by ${formatDay(Math.max(...dates), zone, now)}.`;
}

function sayOf(hosts: readonly HypervisorStatus[], one: string, many: string): string {
  const names = hosts.map(({ name }) => name);
  return names.length === 0 ? '' : `${formatList(names, MAX_NAMED)} ${names.length === 1 ? one : many}.`;
}
