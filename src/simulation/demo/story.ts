/** Tells the demo's night in one line for each event. Everything that it says comes from the records of that night. */

import { formatCount, formatList } from '../../common/format.ts';
import { compareText } from '../../common/text/compare-text.ts';
import { asSentence } from '../../common/text/sentence.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import { wallClockAt } from '../../common/time/local-time.ts';
import { isOver, type RunRecord } from '../../core/engine/runs/runs.ts';
import { wrap } from '../../core/reports/text-width.ts';
import { hasMoved } from '../../modules/hypervisors/drain/story-moves.ts';
import { isMet } from '../../modules/hypervisors/state/fixes/fix-evidence.ts';
import { isProtected } from '../../modules/hypervisors/tables/fix-verdict.ts';
import { formatReply, type OwnerReply } from '../../modules/openstack/owners/replies.ts';
import type { AskedOwner, NightFacts } from './night-facts.ts';
import { VULNERABILITY } from './scenario.ts';

export interface StoryEvent {
  /** An event is printed once for each key. */
  readonly key: string;
  readonly at: string;
  readonly text: string;
}

/** What the demo has arranged for the night. */
export interface Staging {
  readonly beganAt: string;
  /** The number of hypervisors that lacked the fix then. */
  readonly vulnerable: number;
  /** The hypervisors that are made to boot their old kernel. */
  readonly madeToFail: readonly string[];
  readonly zone: string;
}

/** The width of the time column. */
export const INDENT = ' '.repeat(7);

/** Oldest first. */
export function tellNight(facts: NightFacts, staging: Staging): StoryEvent[] {
  const advisory = {
    key: 'advisory',
    at: staging.beganAt,
    text: `The advisory ${VULNERABILITY} still needs a new kernel on ${formatCount(staging.vulnerable, 'hypervisor')}.`,
  };
  const events = [
    advisory,
    ...[...Map.groupBy(facts.asked, ({ hypervisor }) => hypervisor).values()].map(tellQuestions),
    ...facts.replies.map((reply) => tellReply(reply, staging.zone)),
    ...facts.reboots.map((reboot) => ({
      key: `${reboot.run} ${reboot.verdict}`,
      at: latest(Object.values(reboot.phases).flatMap(({ to }) => to ?? [])),
      text: describeReboot(reboot, facts, staging),
    })),
  ].toSorted((a, b) => compareText(a.at, b.at));
  return [
    ...tellMetFix(facts.earlierFix, staging.beganAt),
    ...events,
    ...tellMetFix(facts.fix, events.at(-1)!.at),
  ];
}

function tellMetFix(fix: NightFacts['fix'], at: string): StoryEvent[] {
  if (fix === undefined || !isMet(fix)) return [];
  const text = `${fix.id} is done: all ${fix.hosts.length} hypervisors have the fix, with evidence.`;
  return [{ key: `met ${fix.id}`, at, text }];
}

function tellQuestions(asked: readonly AskedOwner[]): StoryEvent {
  const { hypervisor } = asked[0]!;
  const names = asked.map(({ server }) => server);
  const owners = names.length === 1 ? 'Its owner gets' : 'Their owners get';
  return {
    key: `questions ${hypervisor}`,
    at: latest(asked.map(({ at }) => at)),
    text: `${formatList(names, 3)} cannot be moved off ${hypervisor}. ${owners} a mail.`,
  };
}

function tellReply(reply: OwnerReply, zone: string): StoryEvent {
  const { id, at, from, server, answer } = reply;
  const text =
    answer === 'may-stop'
      ? `${from} agrees on the reply page to a restart of ${server.name}.`
      : `${from} answers on the reply page about ${server.name}: "${formatReply(reply, zone)}".`;
  return { key: `reply ${id}`, at, text };
}

function describeReboot(
  { name, verdict, why, moves, failedChecks }: NightFacts['reboots'][number],
  { fix }: NightFacts,
  { madeToFail }: Staging,
): string {
  if (verdict === 'failed' && madeToFail.includes(name) && failedChecks.includes('kernel'))
    return `The demo made ${name} boot its old kernel, so Nightshift keeps it disabled.`;
  if (verdict !== 'done')
    return `${name} ${verdict === 'failed' ? 'has failed' : 'was not rebooted'}. ${asSentence(why)}`;
  if (!fix?.hosts.some((host) => host.name === name && isProtected(host.state)))
    return `${name} was rebooted, but is not known to be patched.`;
  const moved = moves.filter(([, , outcome]) => hasMoved(outcome)).length;
  const drain = moved === 0 ? '' : `${formatCount(moved, 'migration')}, `;
  return `${name} is patched after ${drain}an update and a reboot.`;
}

/** The result of a run that the visitor has started; nothing until it has ended. */
export function tellRun({
  id,
  job,
  acting,
  state,
  report,
  error,
  steps,
  createdAt,
}: RunRecord): StoryEvent[] {
  if (!isOver(state)) return [];
  const result = report?.headline ?? error ?? state;
  return [
    {
      key: `${id} ${state}`,
      at: latest([createdAt, ...steps.flatMap(({ endedAt }) => endedAt ?? [])]),
      text: `${acting ? job : `${job} (dry run)`}: ${result}`,
    },
  ];
}

function latest(times: readonly string[]): string {
  return times.toSorted().at(-1) ?? '';
}

/** Wraps the event to `width`, with its local time in the first column. */
export function formatEvent({ at, text }: StoryEvent, zone: string, width: number): string[] {
  const time = at && new Date(wallClockAt(Date.parse(at), zone)).toISOString().slice(11, 16);
  return wrap(toSingleLine(text), { width: width - INDENT.length, hang: 0 }).map(
    (row, i) => (i === 0 ? time.padEnd(INDENT.length) : INDENT) + row,
  );
}
