/** Where the patching of owners' servers stands, for `status`, the console and the morning mail. */

import { formatCount, formatDay, formatList } from '../../../common/format.ts';
import { memoizeWeakly } from '../../../common/memoize.ts';
import { plainName } from '../../../common/names.ts';
import { capitalised } from '../../../common/text/sentence.ts';
import { localDay } from '../../../common/time/local-time.ts';
import { dismissible } from '../../../core/console/dismissals.ts';
import type { JobSummary, SummarySource } from '../../../core/console/job-summaries.ts';
import type { OperatorNeed } from '../../../core/console/needs.ts';
import { joinSentences } from '../../../core/reports/text.ts';
import { describeSources, SIGNS_OF_LIFE } from '../../../core/steps/signs-of-life.ts';
import type { ServerWithFindings } from '../actions/open-findings.ts';
import { type DatedFinding, dueInForce, findingStateAt } from '../findings/finding-dates.ts';
import { DEFAULT_OWNERS_PER_DAY } from '../notices/daily-limit.ts';
import { exemptionOf } from '../policy/exempting.ts';
import { watchedFeed } from '../polls/watched-feed.ts';
import { describeShortfall } from '../reports/describe-shortfall.ts';
import { countServers } from '../reports/finding-counts.ts';
import {
  type EscalatedServer,
  EXEMPTIONS,
  PATCH_DAILY_COUNTS,
  PATCH_ESCALATED,
  PATCH_TOTALS,
  TOTALS_ROW,
} from '../tables.ts';

const ABOUT = { job: 'patch-compliance', title: 'Servers', path: '/compliance' };

export async function summarizePatching(source: SummarySource): Promise<JobSummary> {
  const { rows, config, now } = source;
  const feeds = Object.keys(config.feeds);
  const present = (await hasNewExemptions(source)) ? await readPresent(source) : undefined;
  const { headline, ...counts } = await summarizeServers(source, present);
  const sources = describeSources(feeds.map(watchedFeed), await rows(SIGNS_OF_LIFE), now);
  const exempt = new Set(
    present
      ?.filter(({ findings }) => findings.every(({ standing }) => standing === 'exempt'))
      .map(({ id }) => id),
  );
  const escalated = ((await rows(PATCH_ESCALATED)).get(TOTALS_ROW) ?? []).filter(({ id }) => !exempt.has(id));
  return {
    ...ABOUT,
    ...counts,
    text: joinSentences([headline, counts.note]),
    signsOfLife: sources.sentences,
    needs: [
      ...(await shortfallNeeds(source)),
      ...(escalated.length === 0 ? [] : [escalatedNeed(escalated)]),
      ...sources.needs,
    ],
  };
}

/** Whether an exemption may have begun or ended since the latest check stored its counts. */
async function hasNewExemptions({ rows, config, now }: SummarySource): Promise<boolean> {
  const checkedOn = [...(await rows(PATCH_DAILY_COUNTS)).keys()].toSorted().at(-1);
  if (checkedOn === undefined) return false;
  return [...(await rows(EXEMPTIONS)).values()]
    .flatMap((row) => [Date.parse(row.at), Date.parse(exemptionOf(row).until)])
    .some((at) => at <= now && localDay(at, config.timezone) >= checkedOn);
}

async function readPresent({ rows, config, now }: SummarySource): Promise<readonly ServerWithFindings[]> {
  const { readOpenFindings } = await import('../actions/open-findings.ts');
  return (await readOpenFindings({ control: { rows }, config, now: new Date(now) })).servers;
}

/**
 * It counts the servers with findings, because a feed such as Pakiti never says that a server is patched. Without the
 * `present` findings, it uses the counts of the latest check, which are much cheaper to read.
 */
export async function summarizeServers(
  { rows, config: { timezone }, now }: SummarySource,
  present: readonly ServerWithFindings[] | undefined,
): Promise<Pick<JobSummary, 'figure' | 'isBehind' | 'isIdle'> & { headline: string; note: string }> {
  const totals = (await rows(PATCH_TOTALS)).get(TOTALS_ROW);
  if (totals === undefined)
    return {
      figure: ['Unknown', ''],
      headline: 'No server has been checked yet.',
      note: `To check them, run the job ${ABOUT.job}.`,
    };
  const days = await rows(PATCH_DAILY_COUNTS);
  const { compliant: _compliant, unknown: _unknown, ...withFindings } = totals.servers;
  // Without a count for the day, it is unknown how many of them are overdue.
  const { open, overdue } = (present && countServers(present, new Date(now))) ??
    days.get([...days.keys()].toSorted().at(-1) ?? '')?.servers ?? {
      open: Object.values(withFindings).reduce((sum, count) => sum + count, 0),
      overdue: 0,
    };
  const byState = Object.groupBy(present ? listDeadlines(present) : totals.groups, (group) =>
    findingStateAt(group, new Date(now)),
  );
  const [nextDue] = (byState.open ?? []).map(dueInForce).toSorted();
  const describeDeadlines = (): string => {
    if (overdue > 0) return `${formatCount(overdue, 'is', 'are')} overdue.`;
    if (byState.overdue !== undefined) return 'A deadline has passed since the latest check.';
    if (byState.unknown !== undefined)
      return 'Some may be patched already, but the latest list is not confirmed.';
    if (nextDue === undefined) return 'No deadline is open.';
    return `None is overdue, and the next is due on ${formatDay(new Date(nextDue), timezone, now)}.`;
  };
  return {
    figure: [open, open === 1 ? 'needs patching' : 'need patching'],
    headline:
      open === 0
        ? 'No server is known to need patching.'
        : `${capitalised(formatCount(open, 'server needs', 'servers need'))} patching.`,
    note: describeDeadlines(),
    isBehind: overdue > 0 || byState.overdue !== undefined,
    isIdle: open === 0 && byState.overdue === undefined,
  };
}

/** One finding for each combination of a due date, the end of an exemption, and whether its owner knows. */
const listDeadlines = memoizeWeakly((servers: readonly ServerWithFindings[]) => {
  const byDates = new Map<string, DatedFinding>();
  for (const { findings } of servers)
    for (const one of findings)
      byDates.set(
        `${dueInForce(one)} ${one.exemptUntil} ${one.notNotified === undefined} ${one.isUnknown}`,
        one,
      );
  return [...byDates.values()];
});

/** The need ends as soon as the configuration has a limit that will do. */
async function shortfallNeeds({ rows, config }: SummarySource): Promise<OperatorNeed[]> {
  const shortfall = (await rows(PATCH_TOTALS)).get(TOTALS_ROW)?.shortfall;
  const configured = Number(config.jobs[ABOUT.job]?.options.maxOwnersPerDay ?? DEFAULT_OWNERS_PER_DAY);
  if (shortfall === undefined || configured >= shortfall.needed) return [];
  const { clause, text } = describeShortfall(shortfall);
  const need = {
    tone: 'needs',
    headline: clause,
    lines: [text],
    otherwise: 'These owners get later deadlines, so their servers may stay unpatched past the due date.',
    command: 'nightshift owners',
    source: ['the owners', '/compliance/owners'],
  } as const;
  return [dismissible(need, 'daily limit', [`${shortfall.limit} ${shortfall.due}`])];
}

function escalatedNeed(servers: readonly EscalatedServer[]): OperatorNeed {
  const names = formatList(
    servers.map(({ name }) => plainName(name)),
    3,
  );
  const need = {
    tone: 'needs',
    headline: `${formatCount(servers.length, 'unpatched server was', 'unpatched servers were')} escalated to you`,
    lines: [`Notices have not helped for ${names}. Contact the owners, or grant more time.`],
    otherwise: 'Nightshift only goes on reminding the owners.',
    since: servers.map(({ since }) => since).toSorted()[0],
    command: 'nightshift findings --state overdue',
    source: ['the findings', '/compliance/findings?state=overdue'],
  } as const;
  return dismissible(
    need,
    'escalated servers',
    servers.map(({ id, since }) => `${id} ${since}`),
  );
}
