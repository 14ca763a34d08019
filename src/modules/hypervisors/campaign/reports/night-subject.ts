/** The verdict on a night, as the subject and the first line of its mail give it: one message, and whether to act. */

import { formatCount } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { WORDS } from '../../names/work.ts';
import { areAllUnpatched, daysUnpatched, namesIn } from '../../outlook/fleet/obstructed.ts';
import type { CampaignResult } from '../campaign-result.ts';
import { listTroubled } from './incident-news.ts';
import type { MorningFacts } from './morning-facts.ts';
import { nameTrouble, sayOf, type Wordings } from './night-attention.ts';
import { hasNews, listShortfall } from './night-news.ts';
import type { SortedDeadlines, SortedObstacles } from './night-obstacles.ts';
import { listRebooted } from './night-tally.ts';

/** With its prefix, a subject then has at most 78 characters. */
const MAX_LENGTH = 78 - '[nightshift] '.length;

interface NightVerdict {
  readonly subject: string;
  readonly firstLine: string;
  readonly mustAct: boolean;
}

interface Findings {
  readonly obstacles: SortedObstacles;
  readonly deadlines: SortedDeadlines;
  /** Earlier mails have named all hypervisors that have obstacles. */
  readonly isReminder: boolean;
  /** The mail has advice that can wait. */
  readonly hasAdvice: boolean;
}

export function judgeNight(night: CampaignResult, facts: MorningFacts, findings: Findings): NightVerdict {
  const { obstacles, deadlines, isReminder, hasAdvice } = findings;
  const act = (subject: string, what: string): NightVerdict => ({
    subject,
    firstLine: `Action needed: ${what}.`,
    mustAct: true,
  });
  const trouble = nameTrouble(night, facts);
  if (trouble !== undefined)
    return act(
      withNight(
        trouble.map((words) => `Action needed: ${words}`),
        facts,
      ),
      trouble[0],
    );
  // A stop is what endangers the deadline, and what operators can end.
  const stop = facts.incidents?.stop;
  if (deadlines.warning !== undefined && stop !== undefined)
    return {
      subject: withNight([stop, ...(nameOpenMatter(facts, obstacles) ?? [])], facts),
      firstLine: `Action needed. ${asSentence(stop)}`,
      mustAct: true,
    };
  if (deadlines.warning !== undefined && deadlines.mustAct)
    return {
      subject: deadlines.warning,
      firstLine: `Action needed. ${deadlines.danger || asSentence(deadlines.warning)}`,
      mustAct: true,
    };
  const open = nameOpenMatter(facts, obstacles);
  if (deadlines.warning !== undefined) {
    const opening = open === undefined ? 'There is nothing to do yet' : open[0];
    const firstLine = `${opening}. ${deadlines.danger || asSentence(deadlines.warning)}`;
    return { subject: deadlines.warning, firstLine, mustAct: open !== undefined };
  }
  if (open !== undefined) {
    const subject = isReminder && !hasNews(night) ? remind(obstacles, night) : withNight(open, facts);
    return { subject, firstLine: `${open[0]}.`, mustAct: true };
  }
  const verdict = hasAdvice ? 'nothing urgent' : 'nothing to do';
  const calm = `${deadlines.success ?? summarizeWork(night, facts, obstacles)}, ${verdict}`;
  const fittingSuccess = deadlines.success && (calm.length <= MAX_LENGTH ? calm : deadlines.success);
  return {
    subject: fittingSuccess ?? withNight([calm], facts),
    firstLine: `There is ${verdict}.`,
    mustAct: false,
  };
}

/** What needs operators although nothing has gone wrong in this night. */
function nameOpenMatter(
  { incidents, fleet }: MorningFacts,
  { urgent, known }: SortedObstacles,
): Wordings | undefined {
  const names = [...new Set([...listTroubled(incidents), ...namesIn(urgent), ...known])];
  if (names.length > 0) return sayOf(names, ['needs attention', 'need attention']);
  if (incidents?.items.length) return ['Action needed: a stop is in force'];
  const off = fleet?.leftOff?.length ?? 0;
  return off > 0 ? [`Action needed: ${formatCount(off, 'server is', 'servers are')} still off`] : undefined;
}

function summarizeWork(night: CampaignResult, facts: MorningFacts, { waiting }: SortedObstacles): string {
  const gains = listRebooted(night).map((name) => facts.fleet?.gains[name]);
  const count = formatCount(gains.length, 'hypervisor');
  const postponed = listShortfall(night, facts).length;
  const notices = night.announcedServers?.length ?? 0;
  if (night.cancelled) return `Cancelled after ${formatCount(gains.length, 'reboot')}`;
  if (gains.length > 0 && gains.every((gain) => gain?.isReturn)) return `${count} rolled back`;
  const reinstalled = gains.filter((gain) => gain?.system !== undefined).length;
  const others = gains.filter((gain) => gain?.system === undefined);
  const work = others.every((gain) => gain?.isPatched) ? 'patched' : WORDS.reboot.done;
  const { done } = WORDS.reinstallation;
  if (reinstalled > 0)
    return others.length === 0 ? `${count} ${done}` : `${others.length} ${work}, ${reinstalled} ${done}`;
  if (gains.length > 0) return `${count} ${work}`;
  if (postponed > 0) return `${formatCount(postponed, 'reboot')} postponed`;
  if (notices > 0) return `${formatCount(notices, 'restart')} announced`;
  if (waiting.length > 0) return `${formatCount(namesIn(waiting).length, 'hypervisor')} waiting`;
  return 'No hypervisor rebooted';
}

function remind({ stuck }: SortedObstacles, { at }: CampaignResult): string {
  const days = Math.max(0, ...stuck.map((group) => daysUnpatched(group, at)));
  const { length } = namesIn(stuck);
  if (!areAllUnpatched(stuck) || days === 0)
    return `Reminder: ${formatCount(length, 'hypervisor still needs', 'hypervisors still need')} somebody to act`;
  const [count, age] = [formatCount(length, 'hypervisor is', 'hypervisors are'), formatCount(days, 'day')];
  return length === 1
    ? `Reminder: ${count} still not patched after ${age}`
    : `Reminder: ${count} not patched after up to ${age}`;
}

/** Adds the night to the first wording that leaves room for it. The month is abbreviated before a name is given up. */
function withNight(wordings: readonly string[], { date, isByDay }: MorningFacts): string {
  const day = (month: 'long' | 'short'): string =>
    `${Number(date.slice(-2))} ${new Date(date).toLocaleDateString('en-US', { month, timeZone: 'UTC' })}`;
  const nights = isByDay ? ['by day'] : [`night of ${day('long')}`, `night of ${day('short')}`];
  const subjects = wordings.flatMap((words) => nights.map((night) => `${words} (${night})`));
  return subjects.find(({ length }) => length <= MAX_LENGTH) ?? wordings.at(-1)!;
}
