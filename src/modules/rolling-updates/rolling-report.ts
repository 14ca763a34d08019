/** The reports of a rolling update: its plan, and what it has done. */

import { formatCount, formatList } from '../../common/format.ts';
import { asSentence } from '../../common/text/sentence.ts';
import {
  type ReportItem,
  type ReportSection,
  type StructuredReport,
  textItems,
} from '../../core/reports/report.ts';
import { createSheet } from '../../core/reports/sheet.ts';
import {
  actionName,
  type Follower,
  type MachineAction,
  type RollingPlan,
  type SkippedMachine,
} from './rolling.ts';
import type { HeldMachine } from './rolling-order.ts';

interface PlanOptions {
  /** All machines get new packages first. */
  readonly offersToAll?: boolean;
  readonly restartsOnly?: boolean;
}

export function describeRollingPlan(plan: RollingPlan, options: PlanOptions = {}): StructuredReport {
  const { order, leads } = plan;
  const headline = summarizeWork(plan) ?? explainEmptyPlan(plan, options);
  const rows = order.map(({ name, act, why }, n) => [
    n + 1,
    name,
    actionName(act),
    why,
    (leads[name] ?? []).join(', '),
  ]);
  const sheet = createSheet(
    { rank: '#', machine: 'machine', action: 'action', reason: 'reason', leaderOf: 'leader of' },
    rows,
  );
  return { headline, sheet: rows.length > 0 ? sheet : undefined, sections: obstacleSections(plan) };
}

function summarizeWork({ order, waits, followers = [], held }: RollingPlan): string | undefined {
  const total = new Set([...order, ...waits, ...followers, ...held].map(({ name }) => name)).size;
  if (total === 0) return undefined;
  const counts = Object.entries({ ready: order, waiting: [...waits, ...followers], skipped: held })
    .filter(([, machines]) => machines.length > 0)
    .map(([state, machines]) => `${formatCount(machines.length, 'is', 'are')} ${state}`);
  return `${formatCount(total, 'machine needs', 'machines need')} an update: ${formatList(counts)}.`;
}

function explainEmptyPlan({ sick }: RollingPlan, { offersToAll, restartsOnly }: PlanOptions): string {
  if (sick.length > 0)
    return `No machine needs an update, but ${formatCount(sick.length, 'cluster member is', 'cluster members are')} unhealthy.`;
  if (offersToAll)
    return 'New packages will first be made available to all machines. Which machines need a restart or a reboot is only known after that.';
  if (restartsOnly)
    return 'No service needs a restart. The kernels were not checked, because restartsOnly is set.';
  return 'No machine needs an update, a restart or a reboot.';
}

interface RollingResult {
  readonly done: readonly Pick<MachineAction, 'name' | 'act'>[];
  /** What was still to do at the end. */
  readonly plan: RollingPlan;
  /** The machines that lack their packages or the requested snapshot. */
  readonly lacking: readonly string[];
  /** Why the rest of the plan was not started. */
  readonly stopped: string | undefined;
}

const DONE: Readonly<Record<MachineAction['act'], string>> = {
  offer: 'It has installed the new packages.',
  update: 'It was updated.',
  restart: 'Its services were restarted.',
  reboot: 'It was rebooted.',
};

export function describeRolled({ done, plan, lacking, stopped }: RollingResult): StructuredReport {
  const completed = done.filter(({ name, act }) => act !== 'offer' || !lacking.includes(name));
  const machines = [...new Set(completed.map(({ name }) => name))];
  const skipped = [...new Set(plan.held.map(({ name }) => name))].filter((name) => !lacking.includes(name));
  const followers = (plan.followers ?? []).map(({ name }) => name);
  const sentences = [
    lacking.length > 0 && `The new packages are not installed on ${formatList(lacking, 10)}.`,
    completed.length > 0 &&
      `${formatCount(completed.length, 'action was', 'actions were')} completed on ${formatList(machines, 5)}${machines.length > 1 ? ', one machine at a time' : ''}.`,
    followers.length > 0 && `${formatList(followers, 5)} will follow in a later window.`,
    ...Map.groupBy(skipped, (name) => describeSkippedWork(plan.held, [name]))
      .entries()
      .map(([work, names]) => `${formatList(names, 5)} could not be ${work}.`),
  ].filter((sentence) => sentence !== false);
  const postponed = `The update of ${formatCount(plan.order.length, 'machine')} was postponed.`;
  return {
    headline: sentences.join(' ') || 'Nothing was done.',
    sections: [
      { key: 'postponed', text: stopped === undefined ? '' : `${postponed} ${asSentence(stopped)}` },
      {
        key: 'done',
        state: 'done',
        items: completed.map(({ name, act }) => ({ subject: name, code: act, text: DONE[act] })),
      },
      ...obstacleSections(plan),
    ],
  };
}

/** Completes "they could not be …". A machine that lacks only its reboot may have been updated in the same run. */
export function describeSkippedWork(
  skipped: readonly SkippedMachine[],
  names: readonly string[],
): 'rebooted' | 'updated' {
  const lackOnlyReboots = skipped.every(({ name, act }) => !names.includes(name) || act === 'reboot');
  return lackOnlyReboots ? 'rebooted' : 'updated';
}

function withoutRepeatedReasons(machines: readonly HeldMachine[]): HeldMachine[] {
  return machines.map(({ name, why }) => {
    const first = machines.find((other) => other.why === why)!;
    return { name, why: first.name === name ? why : `it is skipped for the same reason as ${first.name}` };
  });
}

export function describeFollower({ trial }: Follower): string {
  return `it follows in a later window, because ${trial.on} is trying an update first`;
}

function obstacleSections({
  waits,
  followers = [],
  held,
  sick,
  snapshots = [],
}: RollingPlan): ReportSection[] {
  const following = followers.map((follower) => ({
    ...machineItem({ name: follower.name, why: describeFollower(follower) }),
    code: 'follows',
  }));
  return [
    { key: 'unhealthy', state: 'red', items: sick.map(machineItem) },
    { key: 'waiting', state: 'waits', items: [...waits.map(machineItem), ...following] },
    { key: 'skipped', state: 'held', items: withoutRepeatedReasons(held).map(machineItem) },
    { key: 'snapshots', title: 'Package snapshots', items: textItems(snapshots) },
  ];
}

function machineItem({ name, why }: HeldMachine): ReportItem {
  return { subject: name, text: asSentence(why) };
}
