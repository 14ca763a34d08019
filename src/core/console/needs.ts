/** Everything that waits for a person: what it is, since when, what happens if nobody acts, and the ways to continue. */

import { formatCount, formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import { isInTree, shortRunName } from '../../common/run-names.ts';
import { compareText } from '../../common/text/compare-text.ts';
import { asSentence } from '../../common/text/sentence.ts';
import { shortHash } from '../../common/text/short-hash.ts';
import { toIso } from '../../common/time/instant.ts';
import { needsAttention } from '../actions/describe-runs.ts';
import {
  answerActions,
  partialRetryCommand,
  retryAction,
  whyNoRealRetry,
} from '../actions/pending-actions.ts';
import { BREAKERS, type Breaker, resetCommand } from '../breakers/breakers.ts';
import type { Config } from '../config/read-config.ts';
import type { Engine } from '../engine/engine.ts';
import type { JobFailures, OpenFailure } from '../engine/open-failures.ts';
import { AFTER_FAILED_START, isFailedStart } from '../engine/runs/failed-start.ts';
import { withoutOptionsOfTheStart } from '../engine/runs/host-rows.ts';
import { notedHosts } from '../engine/runs/retries.ts';
import { canResume, isOver, type RunBrief, type RunDetails } from '../engine/runs/runs.ts';
import type { InstallationHealth } from '../health/daemon-reports.ts';
import { ACCEPT_REDIS, describeTrouble } from '../health/describe-trouble.ts';
import type { Trouble } from '../health/trouble.ts';
import { readHostHolds } from '../hosts/host-holds.ts';
import { orphanItem } from '../orphans/describe-orphans.ts';
import { recordedOrphans } from '../orphans/find-orphans.ts';
import { optionsLine } from '../reports/options-line.ts';
import type { ReportAction, ReportItem } from '../reports/report.ts';
import { showAction } from '../reports/run-actions.ts';
import { type ReportText, toSentences } from '../reports/text.ts';
import {
  formatHostsToRetry,
  targetsLeft,
  targetsOfRun,
  targetsToRetry,
  unreachedTargets,
} from '../yaml-jobs/targets/target-results.ts';
import { DISMISSED_NEEDS, type Dismissal, dismissible, withoutDismissed } from './dismissals.ts';
import type { ManualPlace } from './manual/places.ts';
import type { FormLink } from './parts/form-values.ts';
import { pathTo } from './parts/links.ts';
import { describeOrigin, jobTitle, openQuestions, runTitle } from './parts/run-labels.ts';

interface Site {
  readonly engine: Engine;
  readonly config: Config;
}

export interface OperatorNeed {
  readonly tone: 'needs' | 'failed';
  readonly headline: string;
  readonly lines: readonly ReportText[];
  /** The options of its run. For a question, also who has started the run. */
  readonly origin?: string | undefined;
  /** The sentence after "If nobody acts:". */
  readonly otherwise: string;
  readonly since?: string | undefined;
  readonly until?: string | undefined;
  readonly forms: readonly FormLink[];
  /** The name and page of the subject, such as a run or a job. */
  readonly source?: readonly [name: string, href: string];
  readonly run?: string | undefined;
  /** The section of the manual that explains it. */
  readonly manual?: ManualPlace;
  /** The next step on the command line. Default: showing the run. */
  readonly command?: string;
  /** How `nightshift status` shows it. Default: the headline, the lines and the command. */
  readonly item?: ReportItem;
  /** The command that ends it. `status` leaves the need out if another item offers that command. */
  readonly remedy?: string;
  /** Needs with the same cause share a card. Default: the headline. */
  readonly cause?: string;
  /** Set if operators may dismiss it. See `dismissible`. */
  readonly dismissal?: Dismissal;
  /** The many needs that this one sums up for people. JSON lists those. */
  readonly standsFor?: readonly OperatorNeed[];
  /** The next steps, each with its condition. One with a form has a button. */
  readonly ways?: readonly (ReportAction & { readonly form?: FormLink | undefined })[];
  /** The failures of these runs, and these breakers, get no items of their own. */
  readonly explains?: { readonly runs: readonly string[]; readonly breakers: readonly string[] };
  /** A person is looking after it, so it is not listed. */
  readonly isInHand?: boolean;
}

/** Each need by itself, without those that sum others up. */
export function eachNeed<Need extends Pick<OperatorNeed, 'standsFor'>>(
  needs: readonly Need[],
): (Need | OperatorNeed)[] {
  return [...new Set(needs.flatMap((need): readonly (Need | OperatorNeed)[] => need.standsFor ?? [need]))];
}

/** Like `eachNeed`, but a need with ways on stays whole if it has only one subject. */
export function eachCard(needs: readonly OperatorNeed[]): OperatorNeed[] {
  const isWhole = ({ ways, standsFor = [] }: OperatorNeed): boolean =>
    ways !== undefined && new Set(standsFor.flatMap(({ source }) => source?.[0] ?? [])).size <= 1;
  return [...new Set(needs.flatMap((need) => (isWhole(need) ? need : eachNeed([need]))))];
}

/** What stops everything comes first, then what expires soonest. */
export async function readNeeds(
  site: Site,
  { faults, warnings }: InstallationHealth,
  openRuns: readonly RunBrief[],
  moduleNeeds: readonly OperatorNeed[],
): Promise<OperatorNeed[]> {
  const { engine } = site;
  return [
    ...faults.map((fault) => troubleNeed(fault, 'failed')),
    ...openRuns.flatMap((run) => runNeeds(engine, run, openRuns)).toSorted(byExpiry),
    ...openRuns.flatMap((run) => outageNeeds(engine, run)),
    ...withoutDismissed(
      warnings.map((warning) => troubleNeed(warning, 'needs')),
      await engine.control.rows(DISMISSED_NEEDS),
    ),
    ...moduleNeeds.filter(({ isInHand }) => !isInHand),
    ...(await orphanNeeds(engine)),
    ...(await breakerNeeds(engine, moduleNeeds)),
    ...(await jobNeeds(site, moduleNeeds)),
    ...scheduleNeeds(engine),
  ];
}

/** Only what concerns the runs and schedules of the engine's jobs, without the installation and the cloud. */
export async function readNeedsOfJobs(site: Site, openRuns: readonly RunBrief[]): Promise<OperatorNeed[]> {
  const { engine } = site;
  return [
    ...openRuns.flatMap((run) => runNeeds(engine, run, openRuns)).toSorted(byExpiry),
    ...openRuns.flatMap((run) => outageNeeds(engine, run)),
    ...(await jobNeeds(site, [])),
    ...scheduleNeeds(engine),
  ];
}

/** Times in ISO 8601 sort as texts. */
function byExpiry({ until: a = 'never' }: OperatorNeed, { until: b = 'never' }: OperatorNeed): number {
  return compareText(a, b);
}

function troubleNeed(trouble: Trouble, tone: OperatorNeed['tone']): OperatorNeed {
  const text = describeTrouble(trouble);
  if (trouble.kind === 'mails-dropped') {
    const cases = trouble.mails.map(({ at, subject }) => shortHash(`${at} ${subject}`));
    return dismissible({ ...text, tone }, 'dropped messages', cases);
  }
  const forms = text.command === ACCEPT_REDIS ? [{ form: 'accept-redis', label: 'Accept this Redis' }] : [];
  return { ...text, tone, forms, ...('since' in trouble && { since: toIso(trouble.since) }) };
}

function runNeeds(engine: Engine, run: RunBrief, openRuns: readonly RunBrief[]): OperatorNeed[] {
  const { id, state, waiting } = run;
  const questions = openQuestions(run);
  if (state !== 'needs-decision' && questions.length === 0) return [];
  const title = runTitle(engine, run);
  const subject = shortRunName(id);
  const shared = {
    tone: 'needs',
    run: id,
    since: waiting?.since,
    source: [title, pathTo('runs', id)],
  } as const;
  if (state === 'needs-decision') {
    const forms = [{ form: 'decide', label: 'Decide', subject: { run: id } }];
    const lines = [`It is waiting for ${waiting?.for ?? 'somebody to check it'}.`];
    return [
      {
        ...shared,
        headline: `${title} needs a decision`,
        lines,
        item: { subject, text: lines.join(' '), actions: [showAction(id, 'To see your choices')] },
        otherwise: 'The run will keep waiting, and nothing will be undone.',
        forms,
      },
    ];
  }
  const origin = describeOrigin(run, openRuns);
  return questions.map(
    ({ key, question, headline = question, details, about, until, otherwise, value, notBy }) => ({
      ...shared,
      headline,
      lines: notBy === undefined ? about : [...about, `Somebody other than ${notBy} has to answer yes.`],
      origin,
      cause: `${headline} ${origin}`,
      item: {
        subject,
        text: headline,
        // A list of what the answer affects is too long for the status, and nobody should agree without it.
        ...(key === undefined || details !== undefined || about.length > 1
          ? { actions: [showAction(id, 'To see the question')] }
          : {
              text: [question, ...about].join(' '),
              actions: answerActions(id, { key, ...(value && { value }) }),
            }),
      },
      until,
      otherwise:
        until === undefined
          ? 'The run will keep waiting.'
          : `The answer will be ${otherwise === undefined ? 'the default one' : `"${otherwise}"`}.`,
      forms: [
        { form: 'answer', label: 'Yes', subject: { run: id, key, answer: 'yes' }, notBy },
        { form: 'answer', label: 'No', subject: { run: id, key, answer: 'no' } },
      ],
    }),
  );
}

function outageNeeds(engine: Engine, run: RunBrief): OperatorNeed[] {
  const { id, waiting } = run;
  if (waiting?.code !== 'outage') return [];
  const title = runTitle(engine, run);
  const lines = [asSentence(`It is waiting for ${waiting.for}`)];
  const otherwise = 'The run will go on by itself once the service answers.';
  return [
    {
      tone: 'needs',
      headline: `${title} is interrupted by a fault`,
      lines,
      item: { subject: shortRunName(id), text: [...lines, otherwise].join(' ') },
      otherwise,
      run: id,
      source: [title, pathTo('runs', id)],
      forms: [],
    },
  ];
}

/**
 * An orphan is a change that a lost or killed run has left behind. This lists those that must be undone by hand. For
 * the others, the module that has the command to undo them adds the card.
 */
async function orphanNeeds(engine: Engine): Promise<OperatorNeed[]> {
  const manual = (await recordedOrphans(engine)).filter(({ command }) => command === undefined);
  return manual.map((orphan) => {
    const { text, actions = [] } = orphanItem(orphan);
    return {
      tone: 'failed',
      headline: `A lost or killed run has left a change behind: ${orphan.subject}`,
      lines: [text, ...actions.flatMap(({ command }) => command ?? [])],
      otherwise: 'The change will stay in place.',
      since: orphan.since,
      forms: [],
    };
  });
}

async function breakerNeeds(
  { control }: Engine,
  moduleNeeds: readonly OperatorNeed[],
): Promise<OperatorNeed[]> {
  const open = [...(await control.rows(BREAKERS))]
    .filter(([, { state, rejected }]) => state === 'open' && rejected === undefined)
    .toSorted(([a], [b]) => byName(a, b));
  const explained = new Set(moduleNeeds.flatMap(({ explains }) => explains?.breakers ?? []));
  return open.filter(([name]) => !explained.has(name)).map(([name, breaker]) => breakerNeed(name, breaker));
}

export function breakerNeed(name: string, { since, why, causes }: Breaker): OperatorNeed {
  return {
    tone: 'needs',
    headline: `"${name}" is stopped`,
    lines: [why],
    otherwise:
      causes === undefined ? 'It stays stopped.' : 'The stop ends by itself once its cause is put right.',
    command: 'nightshift breaker',
    remedy: resetCommand(name),
    since: toIso(since),
    forms: [
      { form: 'reset-breaker', label: causes === undefined ? 'Reset' : 'Reset anyway', subject: { name } },
    ],
  };
}

/** A run that already has a card from a module gets no second one. */
async function jobNeeds(site: Site, moduleNeeds: readonly OperatorNeed[]): Promise<OperatorNeed[]> {
  const { engine } = site;
  const explained = moduleNeeds.flatMap(({ run, explains }) => explains?.runs ?? run ?? []);
  const failures = await engine.failures();
  const needs = failures.flatMap((jobFailures) =>
    jobFailures.open.map(async (failure) => {
      if (explained.some((run) => isInTree(run, failure.run))) return [];
      const run = await engine.runs.getWithoutChildren(failure.run);
      if (run === undefined || !isOver(run.state) || (await wasRepairedInChildren(engine, run.id))) return [];
      const need = failureNeed(site, jobFailures, failure, run);
      return [isFailedStart(run, await engine.runs.journal(run.id)) ? withoutCommand(need, run) : need];
    }),
  );
  return (await Promise.all([...needs, ...failures.map((ofJob) => missedNeeds(site, ofJob))])).flat();
}

function withoutCommand(need: OperatorNeed, { id, job }: RunDetails): OperatorNeed {
  const text = toSentences(...need.lines, AFTER_FAILED_START);
  return { ...need, otherwise: AFTER_FAILED_START, item: { subject: job, text, actions: [showAction(id)] } };
}

/** No later run ends the failure of a job without a schedule, so its item would stay for good. */
const HOW_TO_DISMISS = 'If it needs no retry, dismiss it in the web console';

function failureNeed(
  site: Site,
  { job, health, open }: JobFailures,
  failure: OpenFailure,
  run: RunDetails,
): OperatorNeed {
  const { engine } = site;
  const { isOfRun, targets, unreached, streak, error } = failure;
  if (!isOfRun && targets.length === 0) return unreachedNeed(site, run, failure);
  const retries = retryLinks(site, run);
  const title = jobTitle(engine, job);
  const isScheduled = engine.cron.has(job);
  const hasFailed = needsAttention(run) || targetsOfRun(run, 'failed').some((name) => targets.includes(name));
  const where = targets.length === 0 ? '' : ` on ${formatList(targets, 3)}`;
  const outcome = `${hasFailed ? 'failed' : 'was interrupted'}${where}`;
  // The series of the job is that of this run only if no other work is failing.
  const ofJob = health.state === 'failing' && open.length === 1 ? health : undefined;
  const [since, failures] =
    streak && !isOfRun ? [toIso(streak.sinceMs), streak.runs] : [ofJob?.since, ofJob?.failures ?? 1];
  const count = failures > 1 ? `${failures} runs have failed so far` : '';
  const left = unreached.length === 0 ? '' : `It has skipped ${formatList(unreached, 3)}`;
  const lines = [error, left, ...describeDiverged(failure), count].filter((line) => line !== '');
  const { origin, cause } = tellApart(run, `${title} ${outcome}`);
  // A run that failed without a failed step has kept going after failures, and its error already names the targets.
  const mustNameTargets = targets.length > 0 && (run.state !== 'failed' || run.failedStep !== undefined);
  return {
    tone: hasFailed ? 'failed' : 'needs',
    headline: `${title} ${outcome}`,
    lines,
    origin,
    cause,
    item: {
      subject: job,
      text: [
        ...(mustNameTargets ? [`The run ${outcome}`] : []),
        ...lines,
        ...(origin === undefined ? [] : [origin]),
        ...(isScheduled ? [] : [HOW_TO_DISMISS]),
      ]
        .map((line) => asSentence(line))
        .join(' '),
      actions: nextSteps(run, targets.length === 0 && canResume(run) ? [] : retries),
    },
    otherwise: describeNextTry(run, isScheduled),
    since: since ?? run.endedAt,
    run: run.id,
    source: [title, pathTo('runs', run.id)],
    forms: [...retries, ...resumeLinks(run), { form: 'dismiss', label: 'Dismiss', subject: { run: run.id } }],
  };
}

/** Runs of a job with hosts get a card for each set of options. */
function tellApart(run: RunDetails, headline: string): Pick<OperatorNeed, 'origin' | 'cause'> {
  const origin =
    notedHosts(run).size === 0 ? undefined : optionsLine(withoutOptionsOfTheStart(run.ownOptions ?? {}));
  return origin === undefined ? {} : { origin, cause: `${headline} ${origin}` };
}

/** The failed hosts are repaired or dismissed, or belong to a later run by now. */
function unreachedNeed(site: Site, run: RunDetails, failure: OpenFailure): OperatorNeed {
  const cause =
    run.state === 'cancelled' ? `was ${run.killed ? 'killed' : 'cancelled'}` : 'stopped after a failure';
  const text = `The run ${cause}, so it has changed nothing on ${formatList(failure.unreached, 8)}.`;
  return skippedNeed(site, run, failure.unreached, {
    lines: [text, ...describeDiverged(failure)],
    diverged: failure.diverged,
  });
}

function describeDiverged({ diverged }: OpenFailure): string[] {
  if (diverged.length === 0) return [];
  return [
    `Its change is also missing on ${formatList(diverged, 8)}, where a later run has used other options.`,
  ];
}

/** While the claim or the outage lasts, its hosts need no attention. */
async function missedNeeds(site: Site, { open, missed }: JobFailures): Promise<OperatorNeed[]> {
  if (missed.length === 0) return [];
  const { engine, config } = site;
  const holdOn = await readHostHolds(
    { table: (table) => ({ all: () => engine.control.rows(table) }), now: () => engine.clock.now() },
    config.timezone,
  );
  // Dismissing or repairing the failures of a run comes first.
  const freed = missed.filter(
    ({ host, run }) => !holdOn(host) && !open.some((failure) => failure.run === run),
  );
  const needs = [...Map.groupBy(freed, ({ run }) => run)].map(async ([id, hosts]) => {
    const run = await engine.runs.getWithoutChildren(id);
    if (run === undefined || !isOver(run.state)) return [];
    const lines = [...Map.groupBy(hosts, ({ heldBy }) => heldBy)].map(([heldBy, some]) => {
      const names = formatList(some.map(({ host }) => host).toSorted(byName), 8);
      return `${names} missed ${run.job} during ${heldBy === 'claim' ? 'a claim' : 'an outage'} that has ended.`;
    });
    return [skippedNeed(site, run, hosts.map(({ host }) => host).toSorted(byName), { lines })];
  });
  return (await Promise.all(needs)).flat();
}

/** The remedy leaves out the `diverged` hosts, because it would be refused for overwriting a later run. */
function skippedNeed(
  site: Site,
  run: RunDetails,
  hosts: readonly string[],
  { lines, diverged = [] }: { readonly lines: readonly string[]; readonly diverged?: readonly string[] },
): OperatorNeed {
  const { id, job } = run;
  const title = jobTitle(site.engine, job);
  const headline = `${title} has skipped ${formatList(hosts, 3)}`;
  const { origin, cause } = tellApart(run, headline);
  const skipped = targetsLeft(run, 'held');
  const wanted = skipped.filter((name) => !diverged.includes(name));
  const count = wanted.length;
  const action =
    diverged.length === 0
      ? retryAction(id, { held: true })
      : { label: `To run the job on ${formatList(wanted, 3)}`, command: partialRetryCommand(id, wanted) };
  const mayRetry = count > 0 && whyNoRealRetry(site, run) === undefined;
  const retry = {
    form: 'retry',
    label: `Run on ${formatCount(count, 'skipped host')}`,
    subject: { run: id, only: 'skipped', ...(count < skipped.length && { except: diverged.join(',') }) },
  };
  return {
    tone: 'needs',
    headline,
    lines,
    origin,
    cause,
    item: {
      subject: job,
      text: [...lines, ...(origin === undefined ? [] : [asSentence(origin)])].join(' '),
      actions: [showAction(id), ...(mayRetry ? [action] : [])],
    },
    otherwise: describeNextTry(run, site.engine.cron.has(job)),
    since: run.endedAt,
    run: id,
    source: [title, pathTo('runs', id)],
    forms: [...(mayRetry ? [retry] : []), { form: 'dismiss', label: 'Dismiss', subject: { run: id } }],
  };
}

function describeNextTry({ retriedHosts = [] }: RunDetails, isScheduled: boolean): string {
  const names = retriedHosts.filter(({ state }) => state === 'in-progress').map(({ name }) => name);
  if (names.length > 0) return `A retry is working on ${formatList(names, 3)}.`;
  return isScheduled
    ? 'The job will not be tried again until its next scheduled run.'
    : 'The job will not be tried again.';
}

/**
 * Whether operators have resumed the failed child runs with success since this run ended. It then needs no attention.
 */
async function wasRepairedInChildren({ runs }: Engine, id: string): Promise<boolean> {
  const { children = [], endedAt = '' } = (await runs.get(id)) ?? {};
  const briefs = await runs.briefs(children.map((child) => child.id));
  if (briefs.some(({ state }) => state === 'failed')) return false;
  const succeededLater = briefs.filter(
    (child) => child.state === 'succeeded' && (child.endedAt ?? '') > endedAt,
  );
  const details = await Promise.all(succeededLater.map((child) => runs.getWithoutChildren(child.id)));
  return details.some((child) => (child?.resumes ?? 0) > 0);
}

function scheduleNeeds(engine: Engine): OperatorNeed[] {
  return engine.cron.faults(engine.clock.now()).map(({ job, why }) => ({
    tone: 'failed',
    headline: `The schedule of "${jobTitle(engine, job)}" is not working`,
    lines: [why],
    otherwise: 'The job will run only when somebody starts it.',
    command: 'nightshift schedule',
    source: [jobTitle(engine, job), pathTo('jobs', job)],
    forms: [],
  }));
}

function nextSteps(run: RunDetails, retries: readonly FormLink[]): ReportAction[] {
  const { id } = run;
  if (retries.length > 0)
    return [showAction(id), retryAction(id, { held: targetsToRetry(run).length === 0 })];
  const resume = { label: 'After fixing it, run', command: `nightshift resume ${id}` };
  return [showAction(id), ...(resumeLinks(run).length > 0 ? [resume] : [])];
}

function retryLinks(site: Site, run: RunDetails): FormLink[] {
  if (!run.acting || whyNoRealRetry(site, run) !== undefined) return [];
  const [failed, unreached] = [targetsToRetry(run), unreachedTargets(run)];
  const label =
    failed.length > 0
      ? `Retry ${formatHostsToRetry(run)}`
      : `Run on ${formatCount(unreached.length, 'skipped host')}`;
  return failed.length + unreached.length === 0 ? [] : [{ form: 'retry', label, subject: { run: run.id } }];
}

function resumeLinks(run: RunBrief | undefined): FormLink[] {
  return run !== undefined && canResume(run)
    ? [{ form: 'resume', label: 'Resume', subject: { run: run.id } }]
    : [];
}
