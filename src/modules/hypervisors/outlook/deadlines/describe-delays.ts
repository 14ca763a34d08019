/** Says what holds up the machines that are due, and which command ends that. */

import { formatList } from '../../../../common/format.ts';
import { quoteReason, withoutNoReason } from '../../../../common/text/no-reason.ts';
import { asSentence, endSentence } from '../../../../common/text/sentence.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { pathTo, withQuery } from '../../../../core/console/parts/links.ts';
import type { ReportAction, ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { showAction } from '../../../../core/reports/run-actions.ts';
import { joinSentences, type ReportText, reportText, toSentences } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeOutageAhead } from '../../obstacles/describe-room.ts';
import type { DueMachine } from './deadline-outlook.ts';
import type { PatchDelay } from './patch-delay.ts';

export interface DelayedMachines {
  readonly delay: PatchDelay;
  readonly names: readonly string[];
  /** The earliest of their due dates. */
  readonly dueAt: EpochMs;
}

/** The most urgent group comes first. */
export function groupByDelay(machines: readonly DueMachine[]): DelayedMachines[] {
  const delayed = machines.filter(({ delay }) => delay !== undefined).toSorted((a, b) => a.dueAt - b.dueAt);
  // One freeze holds up all jobs, and one claim both its hypervisor and those that need its room.
  const groups = Map.groupBy(delayed, ({ delay }) =>
    delay?.kind === 'freeze' ? delay.kind : JSON.stringify({ ...delay, hasRoom: undefined }),
  );
  return Array.from(groups.values(), (group) => ({
    delay: (group.find(({ delay }) => 'hasRoom' in delay!) ?? group[0]!).delay!,
    names: [...new Set(group.map(({ name }) => name))],
    dueAt: group[0]!.dueAt,
  }));
}

export function delaySection(machines: readonly DueMachine[], now: EpochMs): ReportSection {
  return {
    key: 'held-up',
    state: NEEDS_ATTENTION,
    title: 'What is in the way',
    items: groupByDelay(machines).map((group) => delayItem(group, now)),
  };
}

export function delayItem(group: DelayedMachines, now: EpochMs): ReportItem {
  const { delay, names } = group;
  return {
    code: delay.kind,
    facts: { machines: names },
    text: joinSentences([describePatchDelay(delay), describeEndangeredMachines(group, now)]),
    actions: listActions(delay),
  };
}

export function describeEndangeredMachines({ names, dueAt }: DelayedMachines, now: EpochMs): ReportText {
  const [list, day] = [formatList(names, 3), { day: toIso(dueAt) }];
  if (dueAt < now) return reportText`This keeps ${list} unpatched, and the deadline of ${day} has passed.`;
  return reportText`This keeps ${list} from being patched in time. The first deadline is ${day}.`;
}

export function describePatchDelay(delay: PatchDelay): ReportText {
  const { job } = delay;
  switch (delay.kind) {
    case 'freeze':
      return reportText`Nightshift has been frozen since ${{ day: delay.since }} by ${endSentence(withoutNoReason(delay.why))}`;
    case 'pause': {
      const end = delay.until === undefined ? '' : reportText` until ${{ at: delay.until }}`;
      return reportText`The schedule of ${job} is paused${end}. ${quoteReason(`${delay.by} paused it`, delay.why)}.`;
    }
    case 'question':
      return reportText`A run of ${job} has been waiting for an operator since ${{ at: delay.since }}.`;
    case 'failures':
      return toSentences(`The latest runs of ${job} have failed without rebooting anything`, delay.error);
    case 'claim':
      return reportText`${delay.by} has claimed ${delay.key} until ${{ at: delay.until }}${delay.hasRoom ? ', and the servers of other hypervisors need its room' : ''}.`;
    case 'maintenance':
      return reportText`${delay.hypervisor} is in maintenance until ${{ at: delay.until }}.`;
    case 'outage':
      return reportText`${asSentence(describeOutageAhead(delay))} The outage ends on ${{ at: delay.until }}.`;
    case 'no-run':
      return delay.next === undefined
        ? `No scheduled run of ${job} falls into its maintenance window.`
        : reportText`The schedule and the maintenance window allow no run of ${job} before ${{ at: delay.next }}.`;
  }
}

function listActions(delay: PatchDelay): ReportAction[] {
  const { job } = delay;
  const runNow = (label: string) => ({
    label,
    command: `nightshift run ${job} --go`,
    path: pathTo('jobs', job),
  });
  switch (delay.kind) {
    case 'freeze':
      return [{ label: 'End the freeze', command: 'nightshift thaw', path: '/do/thaw' }];
    case 'pause':
      return [
        { label: 'Unpause the schedule', command: `nightshift unpause ${job}`, path: pathTo('jobs', job) },
      ];
    case 'question':
      return [showAction(delay.run, 'See what it is waiting for')];
    case 'failures':
      return [showAction(delay.run, 'Find and remove the cause')];
    case 'claim':
      return [{ label: 'End the claim', command: `nightshift unclaim ${delay.key}` }];
    case 'maintenance': {
      const { hypervisor } = delay;
      const path = withQuery('/do/undrain', { hypervisor });
      return [{ label: 'End the maintenance', command: `nightshift undrain ${hypervisor}`, path }];
    }
    case 'outage':
      return [
        {
          label: 'Free room on other hypervisors, or change the outage. To see it',
          command: 'nightshift drains',
        },
      ];
    case 'no-run':
      return [runNow('Change the schedule or the window, or start a run while the window is open')];
  }
}
