/** The sections that the plan of a campaign and its morning report have in common. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { ReportItem, ReportSection } from '../../../../core/reports/report.ts';
import { reportText, toSentences } from '../../../../core/reports/text.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { SERVERS_DOWN } from '../../names/reason.ts';
import { REPAIR_SERVERS } from '../../obstacles/describe-outcome.ts';
import type { PlannedReboot } from '../../planner/reboot-plan.ts';
import { adviseAfterFailure } from '../../reboot/outcome-report.ts';
import type { RebootOutcome } from '../../reboot/reboot-outcome.ts';
import { enableCommand } from '../../tables/disable-reason.ts';
import { returnCommand } from '../../tables/hand-back.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import type { UpdateStatus } from '../../tables/updates.ts';
import { describeUpdates } from '../../updates/patched/describe-updates.ts';
import type { TakenByOthers } from '../campaign-result.ts';

/** Maximum number of names shown in a list. */
export const SHOWN = 12;

/** The keys are part of the JSON, so never rename them. */
const SECTIONS = {
  attention: { state: NEEDS_ATTENTION },
  rebooted: { state: 'rebooted' },
  room: { title: 'Making room' },
  returned: { state: 'given back', title: 'Returned to service without a reboot' },
  upToDate: { state: 'up to date', title: 'No reboot needed at present' },
  needsUpdate: { state: 'needs update', title: 'Pending updates without a planned reboot' },
  waits: { state: 'waits', title: 'Waiting for servers' },
  toDo: { state: 'under way', title: 'In progress or still to do' },
  postponed: { state: 'not tonight' },
} as const satisfies Record<string, Omit<ReportSection, 'key'>>;

export function campaignSection(key: keyof typeof SECTIONS, items: readonly ReportItem[]): ReportSection {
  return { key, ...SECTIONS[key], items };
}

/** What has happened to a hypervisor tonight. */
export function outcomeItem({ name, why, code }: Pick<RebootOutcome, 'name' | 'why' | 'code'>): ReportItem {
  return {
    subject: name,
    path: `/hypervisors/${encodeURIComponent(name)}`,
    code,
    text: toSentences(why),
  };
}

/** Returns one item that lists the hypervisors, or no item if there are none. */
export function otherRunItems(byOthers: TakenByOthers, state: keyof TakenByOthers): ReportItem[] {
  const hypervisors = byOthers[state];
  if (hypervisors.length === 0) return [];
  const phrases =
    hypervisors.length === 1
      ? { rebooted: 'Another run has rebooted', inProgress: 'Another run is working on' }
      : { rebooted: 'Other runs have rebooted', inProgress: 'Other runs are working on' };
  const text = `${phrases[state]} ${formatList(hypervisors, SHOWN)}.`;
  return [{ code: 'other-run', facts: { hypervisors }, text }];
}

/** The hypervisors that were disabled to wait for their servers, and those for which that was planned in vain. */
export function waitingItems(
  started: readonly string[],
  unstarted: readonly { readonly name: string; readonly why: string }[],
): ReportItem[] {
  const are = started.length === 1 ? 'is' : 'are';
  const text = `${formatList(started, SHOWN)} ${are} now disabled in Nova, so that no new servers arrive during the wait.`;
  return [
    ...(started.length === 0 ? [] : [{ code: 'wait-started', facts: { hypervisors: started }, text }]),
    ...unstarted.map(({ name, why }) => ({
      code: 'wait-not-started',
      facts: { hypervisors: [name] },
      text: toSentences(`The wait for the servers of ${name} was not started`, why),
    })),
  ];
}

export function failureItem(failure: RebootOutcome): ReportItem {
  const { name, run, cancelled } = failure;
  const item = outcomeItem(failure);
  const id = encodeURIComponent(run);
  const show = { label: 'See what happened', command: `nightshift show ${name}`, path: `/runs/${id}` };
  if (cancelled)
    return {
      ...item,
      text: reportText`${item.text} It is still disabled. Its run was cancelled and cannot be resumed.`,
      actions: [
        show,
        { label: 'After fixing it, run', command: (failure.isErased ? returnCommand : enableCommand)(name) },
        { label: 'Then try again', command: `nightshift run ${CAMPAIGN_JOB} --hosts ${name} --go` },
      ],
    };
  if (failure.reason?.code === SERVERS_DOWN)
    return { ...item, text: reportText`${item.text} ${REPAIR_SERVERS}`, actions: [show] };
  if (failure.failedAgainAfter !== undefined)
    return { ...item, actions: [show, ...(adviseAfterFailure(failure).actions ?? [])] };
  if (failure.awaitsSecondLook)
    return {
      ...item,
      text: reportText`${item.text} It is still disabled. Nightshift checks it again once everything answers, and writes to you then. If it stays away, look at its console.`,
      actions: [show, { label: 'If you have had to repair it, see', command: `nightshift why ${name}` }],
    };
  return {
    ...item,
    text: reportText`${item.text} It is still disabled.`,
    actions: [
      show,
      { label: 'After fixing it, run', command: `nightshift resume ${name}` },
      { label: 'Resume the run', path: `/do/resume?run=${id}` },
      ...(failure.isErased ? [] : [{ label: 'Or enable it yourself', command: enableCommand(name) }]),
    ],
  };
}

/** How the hypervisors whose servers fit nowhere yet get their room. */
export function plannedRoomItems(order: readonly PlannedReboot[], acting: boolean): ReportItem[] {
  const moves = order.flatMap(({ name, makesRoom }): ReportItem[] => {
    if (makesRoom === undefined) return [];
    const list = makesRoom.map((move) => `${move.name} from ${move.from} to ${move.to}`);
    const text = `Before its drain, Nightshift ${acting ? 'will' : 'would'} live-migrate ${formatList(list, SHOWN)}.`;
    return [{ subject: name, code: 'makes-room', facts: { moves: makesRoom }, text }];
  });
  const hypervisors = order
    .filter(({ after: getsRoomFrom }) => getsRoomFrom !== undefined)
    .map(({ name }) => name);
  if (hypervisors.length === 0) return moves;
  const text = `The servers of ${formatList(hypervisors, SHOWN)} fit elsewhere only after earlier reboots of this run.`;
  return [...moves, { code: 'room-later', facts: { hypervisors }, text }];
}

export function madeRoomItems(outcomes: readonly RebootOutcome[]): ReportItem[] {
  return outcomes.flatMap(({ name, movedForRoom: servers }) => {
    if (servers === undefined) return [];
    const text = `To make room for its servers, Nightshift live-migrated ${formatList(servers, SHOWN)} between other hypervisors.`;
    return [{ subject: name, code: 'made-room', facts: { servers }, text }];
  });
}

export function overLimitItems(hypervisors: readonly string[], limit: number): ReportItem[] {
  return postponedItems(
    hypervisors,
    'over-limit',
    `the limit is ${formatCount(limit, 'hypervisor')} per run`,
  );
}

/** Returns one item that lists the hypervisors, or no item if there are none. */
export function postponedItems(hypervisors: readonly string[], code: string, why: string): ReportItem[] {
  if (hypervisors.length === 0) return [];
  const have = hypervisors.length === 1 ? 'has' : 'have';
  const text = toSentences(`${formatList(hypervisors, SHOWN)} ${have} to wait for a later run`, why);
  return [{ code, facts: { hypervisors, why }, text }];
}

/** The hypervisors that need no reboot and have no obstacle, but have pending updates or could not list them. */
export function pendingUpdateItems(
  needs: Readonly<Record<string, RebootNeed>>,
  obstructed: readonly string[],
): ReportItem[] {
  const pending = Object.entries(needs).flatMap(([name, need]) =>
    need.need === 'no' && need.updates && isWorthListing(need.updates) && !obstructed.includes(name)
      ? [{ name, code: `updates-${need.updates.kind}`, text: asSentence(describeUpdates(need.updates)) }]
      : [],
  );
  return [...Map.groupBy(pending, ({ text }) => text)].map(([text, alike]) => {
    const hypervisors = alike.map(({ name }) => name).toSorted(byName);
    return { subject: formatList(hypervisors, 3), code: alike[0]?.code ?? '', facts: { hypervisors }, text };
  });
}

/** If the package manager has listed no update, only the standing rule has doubts, and its own report explains them. */
function isWorthListing(updates: UpdateStatus): boolean {
  return updates.kind === 'pending' || (updates.kind === 'unknown' && !updates.isListed);
}
