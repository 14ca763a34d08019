/** `nightshift status` as report data: the verdict, an overview, and the unfinished runs. */
import { formatCount, formatList } from '../../common/format.ts';
import { shortRunName } from '../../common/run-names.ts';
import { endSentence } from '../../common/text/sentence.ts';
import { DAY_MS } from '../../common/time/duration.ts';
import type { OperatorNeed } from '../console/needs.ts';
import { ACCEPT_REDIS } from '../health/describe-trouble.ts';
import type { Fault } from '../health/trouble.ts';
import type { ReportItem, ReportSection } from '../reports/report.ts';
import { joinSentences, type ReportText, reportText, toSentences } from '../reports/text.ts';
import type { Status } from './status-schema.ts';

/**
 * The key of the section to which modules add their lines of the overview, each with its label as the subject. Its
 * `summary` has the lines that people read, and its `items` also have those that only say what is normal.
 */
export const OVERVIEW = 'overview';

const MAX_RUNS = 5;
const MAX_NEEDS = 10;
const MAX_LINES = 3;
const LONG_WEEKEND_MS = 4 * DAY_MS;

type Facts = Omit<Status, 'sections' | 'facts'>;

/** An unfinished run that may no longer make changes. One that `isHeld` waits until it may, and the others end. */
export interface DisarmedRun {
  readonly job: string;
  readonly why: string;
  readonly isHeld: boolean;
}

export function statusSections(
  status: Facts,
  {
    needs,
    ofModules,
    faults,
    now,
    isWaitingForPeople,
    disarmed = [],
  }: {
    needs: ReportItem[];
    faults: readonly Fault[];
    ofModules: readonly ReportSection[];
    now: Date;
    isWaitingForPeople?: boolean;
    disarmed?: readonly DisarmedRun[];
  },
): ReportSection[] {
  const { dryRun, window, queued, waiting } = status;
  const running = status.running.filter(({ run }) => !queued.some((other) => other.run === run));
  const daemons = { subject: 'Daemons', text: describeDaemons(status, faults) };
  const lacksDaemon = status.daemons === 0 && faults.length === 0 && !mustAcceptRedis(status);
  const changes = [
    ...(dryRun
      ? [{ subject: 'Changes', text: 'Disabled, because the configuration says dryRun: true.' }]
      : []),
    ...describeDisarmed(disarmed),
  ];
  const opening = window ? [{ subject: 'Window', text: describeWindow(window, now) }] : [];
  const overview = {
    key: OVERVIEW,
    items: [
      daemons,
      ...changes,
      ...opening,
      ...overviewItems(ofModules),
      ...(running.length === 0 ? [{ subject: 'Running', text: 'Nothing.' }] : []),
    ],
    summary: [
      ...(faults.length > 0 || mustAcceptRedis(status) ? [daemons] : []),
      ...changes,
      ...(window && holdsUpWork(window, now) ? opening : []),
      ...ofModules.flatMap(({ key, items = [], summary = items }) => (key === OVERVIEW ? summary : [])),
    ],
  };
  const items = [...needs, ...ofModules.flatMap((section) => section.items ?? [])];
  const subjects = new Set(items.flatMap(({ subject }) => subject?.split(/,? /) ?? []));
  // A waiting child run, such as that for hv07, is not listed again if another section has an item about hv07.
  // A top-level run is always listed, because an item about its job may concern a different run.
  const hasOwnItem = (name: string, job: string) => name !== job && subjects.has(name);
  return [
    ...verdictSections(needs, { lacksDaemon, isWaitingForPeople }),
    overview,
    runsSection('running', lacksDaemon ? 'Unfinished runs' : 'Running', running),
    runsSection('queued', 'Queued', queued),
    ...ofModules.filter(({ key }) => key !== OVERVIEW),
    runsSection(
      'waiting',
      'Waiting runs',
      waiting.filter(({ run, job }) => !hasOwnItem(shortRunName(run), job)),
    ),
  ];
}

/** One line for the held runs and one for the others, however many there are. */
function describeDisarmed(runs: readonly DisarmedRun[]): ReportItem[] {
  return [...Map.groupBy(runs, ({ isHeld }) => isHeld)].map(([isHeld, alike]) => {
    const jobs = [...new Set(alike.map(({ job }) => job))];
    const reasons = [...new Set(alike.map(({ why }) => why))];
    const why = reasons.length === 1 ? reasons[0] : 'their jobs are not armed';
    const [names, isOne] = [formatList(jobs, 3), jobs.length === 1];
    return isHeld
      ? {
          subject: 'Held',
          text: `${names} ${isOne ? 'is' : 'are'} held, because ${why}. ${isOne ? 'It' : 'Each'} continues once it may make changes again.`,
        }
      : {
          subject: 'Stopping',
          text: `${names} will clean up and end before ${isOne ? 'its' : 'their'} next change, because ${why}.`,
        };
  });
}

/** Whether the status says that nothing needs attention. */
export function isAllClear(sections: readonly ReportSection[]): boolean {
  return sections.some(
    ({ key, text, items }) => key === 'needs' && text !== undefined && items === undefined,
  );
}

export function overviewItems(sections: readonly ReportSection[]): ReportItem[] {
  return sections.flatMap(({ key, items = [] }) => (key === OVERVIEW ? items : []));
}

/** If the list is too long to be shown whole, the needs that lift a stop come first. */
export function withoutRepetitions<Need extends Pick<OperatorNeed, 'item' | 'remedy'>>(
  needs: readonly Need[],
): Need[] {
  const offered = needs.flatMap(({ item }) => item?.actions ?? []).map(({ command }) => command);
  const distinct = needs.filter(({ remedy }) => remedy === undefined || !offered.includes(remedy));
  const remedies = new Set(needs.flatMap(({ remedy }) => remedy ?? []));
  // Deleting makes only the first need with each remedy count.
  const stops = distinct.filter(({ remedy, item }) =>
    [remedy, ...(item?.actions ?? []).map(({ command }) => command)].some((command) =>
      remedies.delete(command ?? ''),
    ),
  );
  return distinct.length <= MAX_NEEDS ? distinct : [...new Set([...stops, ...distinct])];
}

/** `command`: the next step. */
export function needItem(
  { item, headline, lines, dismissal }: Pick<OperatorNeed, 'item' | 'headline' | 'lines' | 'dismissal'>,
  command: string | undefined,
): ReportItem {
  return (
    item ?? {
      text: joinSentences([
        endSentence(headline),
        ...lines.slice(0, MAX_LINES).map((line) => toSentences(line)),
        dismissal === undefined ? '' : 'You can dismiss it in the web console.',
      ]),
      actions: command === undefined ? [] : [{ label: 'Next step', command }],
    }
  );
}

const NO_DAEMON = 'No daemon is running, so nothing runs by itself. To start one, run: nightshift daemon';

function mustAcceptRedis({ needs }: Facts): boolean {
  return needs.some(({ command }) => command === ACCEPT_REDIS);
}

function describeDaemons(status: Facts, faults: readonly Fault[]): string {
  const { daemons } = status;
  if (mustAcceptRedis(status))
    return `${daemons === 0 ? 'None' : daemons} running on this machine. No work starts until you run: ${ACCEPT_REDIS}`;
  if (daemons === 0)
    return faults.some(({ kind }) => kind === 'redis-unreliable')
      ? 'Unknown until Redis is repaired.'
      : NO_DAEMON;
  return `${daemons} running${faults.length === 0 ? '' : ', with the trouble described below'}.`;
}

/** A window that stays closed over a weekend is normal. */
function holdsUpWork({ isOpen, opensAt }: NonNullable<Status['window']>, now: Date): boolean {
  return !isOpen && Date.parse(opensAt) - now.getTime() > LONG_WEEKEND_MS;
}

function describeWindow(window: NonNullable<Status['window']>, now: Date): ReportText {
  if (!window.isOpen) return reportText`Closed. It opens on ${{ at: window.opensAt }}.`;
  return now < new Date(window.startBy)
    ? reportText`Open. New work may start until ${{ at: window.startBy }}.`
    : reportText`Closing. No new work starts, and work in progress must finish by ${{ at: window.backBy }}.`;
}

/** The first lines say whether the reader has to act. */
function verdictSections(
  needs: readonly ReportItem[],
  { lacksDaemon, isWaitingForPeople }: { lacksDaemon: boolean; isWaitingForPeople: boolean | undefined },
): ReportSection[] {
  const first = lacksDaemon ? [{ key: 'verdict', text: NO_DAEMON }] : [];
  if (needs.length > 0) return [...first, needsSection(needs)];
  if (!isWaitingForPeople)
    return [...first, { key: 'needs', text: `Nothing ${lacksDaemon ? 'else ' : ''}needs attention.` }];
  const waiting = {
    key: 'verdict',
    text: 'There is nothing to do yet, but some work is waiting for others.',
  };
  return [first[0] ?? waiting, { key: 'needs' }];
}

function needsSection(needs: readonly ReportItem[]): ReportSection {
  const hidden = needs.length - MAX_NEEDS;
  const more = { text: `To see ${formatCount(hidden, 'more item')}, use the web console or --json.` };
  return {
    key: 'needs',
    state: 'needs you',
    items: [...needs.slice(0, MAX_NEEDS), ...(hidden > 0 ? [more] : [])],
  };
}

function runsSection(key: string, title: string, runs: Status['running']): ReportSection {
  const items = runs.slice(0, MAX_RUNS).map(({ run, job, acting, text }) => ({
    subject: titleRun(job, run),
    text: `${acting ? '' : 'Dry run. '}${endSentence(text)}`,
  }));
  const hidden = runs.length - MAX_RUNS;
  const more = { text: `To see ${formatCount(hidden, 'more run')}, use: nightshift runs` };
  return { key, title, items: [...items, ...(hidden > 0 ? [more] : [])] };
}

/** Returns the job, followed by the key of a child run unless that only repeats the end of the job's name. */
export function titleRun(job: string, run: string): string {
  const name = shortRunName(run);
  return job === name || job.endsWith(`-${name}`) ? job : `${job} ${name}`;
}
