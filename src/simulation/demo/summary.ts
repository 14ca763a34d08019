/** Texts that the demo prints before and after the night. With its story, they fit a terminal of 80 by 24. */

import { formatCount, formatDay, formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import { lastPartOf } from '../../common/run-names.ts';
import { asSentence, capitalised } from '../../common/text/sentence.ts';
import { isOver, type RunRecord } from '../../core/engine/runs/runs.ts';
import { wrap } from '../../core/reports/text-width.ts';
import type { NightSummary } from '../../modules/hypervisors/history/night-summary.ts';
import type { FixStatus } from '../../modules/hypervisors/state/fixes/fix-evidence.ts';
import { countPatched } from '../../modules/hypervisors/state/fixes/fix-report.ts';
import type { NotRebooted } from '../../modules/hypervisors/tables/nights.ts';
import type { NightFacts } from './night-facts.ts';
import { PATCH_WITHIN_DAYS, VULNERABILITY } from './scenario.ts';

export interface Introduction {
  readonly version: string;
  readonly hypervisors: number;
  readonly consoleUrl: string;
  readonly token: string;
  readonly mailFolder: string;
  readonly pace: number;
  /** For a night that is being continued: the command that begins a new one. */
  readonly startOver: string | undefined;
}

export function formatIntroduction(introduction: Introduction): string[] {
  const { version, hypervisors, consoleUrl, token, mailFolder, pace, startOver } = introduction;
  return [
    `Nightshift ${version} manages ${hypervisors} simulated hypervisors at ${pace} times real speed.`,
    `  console  ${consoleUrl}/ (token: ${token})    mails  ${mailFolder}`,
    ...(startOver === undefined ? [] : [`The interrupted night continues. To start a new one: ${startOver}`]),
    `Its one rule: security updates must be running within ${PATCH_WITHIN_DAYS} days.`,
  ];
}

export interface DemoOutcome {
  readonly runs: readonly RunRecord[];
  readonly facts: NightFacts;
  /** Scheduled runs that were skipped, and why. */
  readonly leftOut: readonly string[];
  /** The hypervisors whose reboot was made to fail. */
  readonly madeToFail: readonly string[];
}

/** Runs that were skipped or did not succeed, apart from the staged failure and the campaign that reports it. */
export function unexpectedErrors({ runs, leftOut, madeToFail }: DemoOutcome): number {
  const isStaged = ({ id }: RunRecord) => madeToFail.includes(lastPartOf(id));
  const parents = runs.filter((run) => isStaged(run) && run.state === 'failed').map(({ parent }) => parent);
  const failed = runs.filter(({ state }) => isOver(state) && state !== 'succeeded');
  return leftOut.length + failed.filter((run) => !isStaged(run) && !parents.includes(run.id)).length;
}

export interface OutcomeView {
  readonly now: Date;
  readonly zone: string;
  readonly width: number;
  /** How a command for this demo begins, such as `npx nightshift -c var/demo/nightshift.yaml`. */
  readonly nightshift: string;
  /** The daemon and the cloud keep running, and the failed hypervisors have been repaired. */
  readonly staysOpen: boolean;
  /** The reply link of the first owner who has not answered. */
  readonly replyLink: string | undefined;
}

/** A sentence, and the command or link that it ends with. */
type Paragraph = readonly [text: string, target?: string];

/** The most urgent comes last, nearest to the prompt. Commands and links are never broken, because people copy them. */
export function formatOutcome(outcome: DemoOutcome, view: OutcomeView): string[] {
  const { runs, facts, leftOut } = outcome;
  const { width, nightshift, staysOpen } = view;
  const errors = unexpectedErrors(outcome);
  const lines = (indent: string, [text, target]: Paragraph) => [
    ...wrap(indent + text, { width, hang: indent.length + 2 }),
    ...(target === undefined ? [] : [`    ${target}`]),
  ];
  const sentences = (...texts: readonly (string | false | undefined)[]) =>
    texts.flatMap((text) => (text ? lines('', [text]) : []));
  return [
    ...sentences(describeWork(facts.summary), facts.fix && describeProtection(facts.fix, view)),
    ...facts.summary.notRebooted
      .toReversed()
      .flatMap((group) => lines('  ', describeNotRebooted(group, outcome, view))),
    ...sentences(
      ...leftOut,
      runs.some(({ state }) => state === 'needs-decision') && 'A run needs your decision.',
      errors > 0 && `${formatCount(errors, 'run')} failed unexpectedly.`,
    ),
    `What needs you:  ${nightshift} status`,
    `The evidence:    ${nightshift} why ${VULNERABILITY}`,
    ...sentences(
      staysOpen
        ? 'The demo keeps running so that you can look around. Ctrl-C stops it.'
        : 'The demo and its cloud have stopped. In a terminal, they keep running.',
    ),
  ];
}

function describeWork({ rebooted, moves }: NightSummary): string {
  const { migrated = 0, retried = 0, stopped = 0, cold = 0 } = moves;
  const hypervisors = capitalised(formatCount(rebooted.length, 'hypervisor was', 'hypervisors were'));
  return `${hypervisors} rebooted, with ${formatCount(migrated + retried, 'live migration')} and ${formatCount(stopped + cold, 'stopped server')}.`;
}

/** Names the advisory, because the standing rule has another deadline. */
function describeProtection(fix: FixStatus, { zone, now }: OutcomeView): string {
  const deadline = formatDay(new Date(fix.deadline), zone, now);
  return `${asSentence(countPatched(fix))} ${fix.id} must be fixed by ${deadline}.`;
}

function describeNotRebooted(
  { names, state, why }: NotRebooted,
  { facts, madeToFail }: DemoOutcome,
  { nightshift, staysOpen, replyLink }: OutcomeView,
): Paragraph {
  const [name = ''] = names;
  const subject = formatList(names.toSorted(byName), 3);
  const isOne = names.length === 1;
  if (state === 'postponed') return [`${subject} ${isOne ? 'is' : 'are'} left for the next nights.`];
  if (state === 'skipped') return [`${subject} ${isOne ? 'was' : 'were'} skipped. ${asSentence(why)}`];
  if (state === 'disabled')
    return [`${subject} ${isOne ? 'is' : 'are'} disabled in Nova, and therefore left alone.`];
  if (state === 'failed' && staysOpen && madeToFail.includes(name))
    return [
      `${name} failed, and the demo has since repaired it. To return it to service, run:`,
      `${nightshift} resume ${name}`,
    ];
  const unansweredOwner = facts.asked.find(({ hasReplied }) => !hasReplied);
  if (
    state === 'blocked' &&
    replyLink !== undefined &&
    unansweredOwner &&
    names.includes(unansweredOwner.hypervisor)
  )
    return [
      `${unansweredOwner.hypervisor} is waiting for the owner of ${unansweredOwner.server}. To answer as that owner, open:`,
      replyLink,
    ];
  const verb = state === 'failed' ? 'failed' : `${isOne ? 'was' : 'were'} not rebooted`;
  return [`${subject} ${verb}. To see why, run:`, `${nightshift} why ${name}`];
}
