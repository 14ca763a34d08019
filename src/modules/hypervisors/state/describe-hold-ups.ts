/** Says what holds up the machines that are due, and which command ends that. */

import { formatList } from '../../../common/format.ts';
import { quoteReason, withoutNoReason } from '../../../common/text/no-reason.ts';
import { endSentence } from '../../../common/text/sentence.ts';
import { type EpochMs, toIso } from '../../../common/time/instant.ts';
import { pathTo, withQuery } from '../../../core/console/parts/links.ts';
import type { ReportAction, ReportItem } from '../../../core/reports/report.ts';
import { showAction } from '../../../core/reports/run-actions.ts';
import { joinSentences, type ReportText, reportText, toSentences } from '../../../core/reports/text.ts';
import type { DueMachine } from './deadline-outlook.ts';
import type { HoldUp } from './hold-up.ts';

export interface HeldUpMachines {
  readonly holdUp: HoldUp;
  readonly names: readonly string[];
  /** The earliest of their due dates. */
  readonly due: EpochMs;
}

/** The most urgent group comes first. */
export function groupByHoldUp(machines: readonly DueMachine[]): HeldUpMachines[] {
  const heldUp = machines.filter(({ holdUp }) => holdUp !== undefined).toSorted((a, b) => a.due - b.due);
  // One freeze holds up all jobs.
  const groups = Map.groupBy(heldUp, ({ holdUp }) =>
    holdUp?.kind === 'freeze' ? holdUp.kind : JSON.stringify(holdUp),
  );
  return Array.from(groups.values(), (group) => ({
    holdUp: group[0]!.holdUp!,
    names: [...new Set(group.map(({ name }) => name))],
    due: group[0]!.due,
  }));
}

export function holdUpItem(group: HeldUpMachines, now: EpochMs): ReportItem {
  const { holdUp, names } = group;
  return {
    code: holdUp.kind,
    facts: { machines: names },
    text: joinSentences([describeHoldUp(holdUp), describeEndangeredMachines(group, now)]),
    actions: listCures(holdUp),
  };
}

export function describeEndangeredMachines({ names, due }: HeldUpMachines, now: EpochMs): ReportText {
  const [list, day] = [formatList(names, 3), { day: toIso(due) }];
  if (due < now) return reportText`This keeps ${list} unpatched, and the deadline of ${day} has passed.`;
  return reportText`This keeps ${list} from being patched in time. The first deadline is ${day}.`;
}

export function describeHoldUp(holdUp: HoldUp): ReportText {
  const { job } = holdUp;
  switch (holdUp.kind) {
    case 'freeze':
      return reportText`Nightshift has been frozen since ${{ day: holdUp.since }} by ${endSentence(withoutNoReason(holdUp.why))}`;
    case 'pause': {
      const end = holdUp.until === undefined ? '' : reportText` until ${{ at: holdUp.until }}`;
      return reportText`The schedule of ${job} is paused${end}. ${quoteReason(`${holdUp.by} paused it`, holdUp.why)}.`;
    }
    case 'question':
      return reportText`A run of ${job} has been waiting for an operator since ${{ at: holdUp.since }}.`;
    case 'failures':
      return toSentences(`The latest runs of ${job} have failed without rebooting anything`, holdUp.error);
    case 'claim':
      return reportText`${holdUp.by} has claimed ${holdUp.key} until ${{ at: holdUp.until }}.`;
    case 'maintenance':
      return reportText`${holdUp.hypervisor} is in maintenance until ${{ at: holdUp.until }}.`;
    case 'no-run':
      return holdUp.next === undefined
        ? `No scheduled run of ${job} falls into its maintenance window.`
        : reportText`The schedule and the maintenance window allow no run of ${job} before ${{ at: toIso(holdUp.next) }}.`;
  }
}

function listCures(holdUp: HoldUp): ReportAction[] {
  const { job } = holdUp;
  const runNow = (label: string) => ({
    label,
    command: `nightshift run ${job} --go`,
    path: pathTo('jobs', job),
  });
  switch (holdUp.kind) {
    case 'freeze':
      return [{ label: 'End the freeze', command: 'nightshift thaw', path: '/do/thaw' }];
    case 'pause':
      return [
        { label: 'Resume the schedule', command: `nightshift unpause ${job}`, path: pathTo('jobs', job) },
      ];
    case 'question':
      return [showAction(holdUp.run, 'See what it is waiting for')];
    case 'failures':
      return [showAction(holdUp.run, 'Find and remove the cause')];
    case 'claim':
      return [{ label: 'End the claim', command: `nightshift unclaim ${holdUp.key}` }];
    case 'maintenance': {
      const { hypervisor } = holdUp;
      const path = withQuery('/do/undrain', { hypervisor });
      return [{ label: 'End the maintenance', command: `nightshift undrain ${hypervisor}`, path }];
    }
    case 'no-run':
      return [runNow('Change the schedule or the window, or start a run while the window is open')];
  }
}
