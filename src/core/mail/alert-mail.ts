/** Mails that alert operators to job failures, recoveries, missed schedules and long waits. */

import { formatCount, formatDay, formatDuration, formatList } from '../../common/format.ts';
import { byName } from '../../common/names.ts';
import { pathTo, withQuery } from '../console/parts/links.ts';
import type {
  Alert,
  FailureAlert,
  Missed,
  Recovered,
  Retired,
  SkippedAlert,
  Succeeded,
  Undecided,
  Unscheduled,
  WaitingAlert,
} from '../engine/alerts.ts';
import type { Mail } from '../engine/job.ts';
import { AFTER_FAILED_START } from '../engine/runs/failed-start.ts';
import { orphanSections, summarizeOrphans } from '../orphans/describe-orphans.ts';
import { type MailSite, operatorMail } from '../reports/operator-mail.ts';
import { optionsLine } from '../reports/options-line.ts';
import { type FailedCommand, outputSections } from '../reports/output-sections.ts';
import type { ReportAction, ReportItem, ReportSection } from '../reports/report.ts';
import { cancelAction, nameOfRun, resumeAction } from '../reports/run-actions.ts';
import { reportText, toSentences } from '../reports/text.ts';

/** Undefined if no operators are configured. */
export function alertMail(alert: Alert, site: MailSite): Mail | undefined {
  if (site.operators.length === 0) return undefined;
  const { subject, shortSubject = subject, sections } = describeAlert(alert, site.zone ?? 'UTC');
  const runId = 'run' in alert ? alert.run : undefined;
  return operatorMail({ ...site, runId }, [subject, shortSubject], { headline: `${subject}.`, sections });
}

interface AlertReport {
  /** It is also the headline. */
  readonly subject: string;
  /** Takes its place if it is too long for a subject. */
  readonly shortSubject?: string | undefined;
  readonly sections: readonly ReportSection[];
}

function describeAlert(alert: Alert, zone: string): AlertReport {
  switch (alert.kind) {
    case 'failing':
    case 'reminder':
      return describeFailure(alert, zone);
    case 'recovered':
      return describeRecovery(alert);
    case 'succeeded':
      return describeSuccess(alert);
    case 'missed':
      return describeMissed(alert);
    case 'skipped':
      return describeSkipped(alert);
    case 'unscheduled':
      return describeUnscheduled(alert);
    case 'waiting':
      return describeWait(alert);
    case 'undecided':
      return describeUndecided(alert);
    case 'retired':
      return describeRetired(alert);
    case 'orphans':
      return {
        subject: summarizeOrphans(alert.orphans),
        shortSubject: `${formatCount(alert.orphans.length, 'orphan needs', 'orphans need')} attention`,
        sections: orphanSections(alert.orphans),
      };
  }
  throw new Error(
    `this version cannot format alerts of kind "${(alert as Alert).kind}", which a newer version created`,
  );
}

function describeFailure(alert: FailureAlert, zone: string): AlertReport {
  const { kind, job, run, state, since, failures, failedStep, why = 'no reason was given' } = alert;
  const isFirst = kind === 'failing';
  const outcome = state === 'quarantined' ? 'was quarantined after repeated crashes' : 'failed';
  // The step at which the run stopped may belong to a failure that is no news.
  const step = failedStep === undefined || alert.news !== undefined ? '' : ` in the step "${failedStep}"`;
  const options = optionsLine(alert.ownOptions);
  const which = isFirst ? 'The run' : `${formatCount(failures, 'run has', 'runs have')} failed. The latest`;
  return {
    subject: isFirst
      ? `${nameOfRun(run)} ${formatNews(alert)}`
      : `${job} has been failing since ${formatDay(new Date(since), zone)}`,
    shortSubject: `${nameOfRun(run)} ${isFirst ? formatNews(alert, 'counted') : 'is still failing'}`,
    sections: [
      { key: 'summary', text: reportText`${which} ${outcome}${step} on ${instant(alert.at)}.` },
      ...(options === undefined ? [] : [{ key: 'options', text: options }]),
      alert.isFailedStart
        ? { key: 'outage', text: toSentences(why, AFTER_FAILED_START) }
        : attention({
            text: toSentences(why),
            actions: [nextAction(alert), readAction(alert)],
          }),
      ...outputSections(commandsToQuote(alert)),
      {
        key: 'reminders',
        text: 'You will get a mail when a further host fails, and when the job recovers. While it keeps failing, reminders follow after 1, 3 and 7 days and then weekly.',
      },
    ],
  };
}

/** The page of a run opens with the output of its failed step. */
function readAction(alert: FailureAlert): ReportAction {
  const [command, page] = [`nightshift log ${alert.run}`, pathTo('runs', alert.run)];
  const printed = commandsToQuote(alert).find(({ output }) => output.stdout + output.stderr !== '');
  if (printed === undefined) return { label: 'Read the log', command, path: `${page}#log` };
  return {
    label: 'Read the output',
    command: `${command} --output`,
    path: `${withQuery(page, { host: printed.host })}#output`,
  };
}

/** If some hosts are news, operators have already seen the output of the others. */
function commandsToQuote(alert: FailureAlert): readonly FailedCommand[] {
  const { commands = [] } = alert;
  const names = newlyFailedHosts(alert);
  return names.length === 0
    ? commands
    : commands.filter(({ host }) => host === undefined || names.includes(host));
}

function newlyFailedHosts({ news = [] }: FailureAlert): string[] {
  return news.flatMap((subject) => subject.split(' ').slice(1)).toSorted(byName);
}

function formatNews(alert: FailureAlert, style?: 'counted'): string {
  const names = newlyFailedHosts(alert);
  if (names.length === 0) return 'has failed';
  return `has a new failure on ${style ? formatCount(names.length, 'host') : formatList(names, 5)}`;
}

/** Like `status`, it prefers a retry of the failed hosts. Only a run that stopped at a failed step can be resumed. */
function nextAction({ job, run, state, failedStep, hasTargets }: FailureAlert): ReportAction {
  if (hasTargets)
    return {
      label: 'Retry the failed hosts',
      command: `nightshift job retry ${run} --go`,
      path: withQuery('/do/retry', { run }),
    };
  const canResume = failedStep !== undefined || state === 'quarantined';
  return canResume ? resumeAction(run, 'Resume it after the fix') : startAction(job);
}

function describeRecovery({ job, at, since, failures, isUnproven }: Recovered): AlertReport {
  const failed = formatCount(failures, 'run');
  if (isUnproven) {
    const text = reportText`${failed} had failed since ${instant(since)}. No successful run has repeated the work that failed. A failure also ends when it is dismissed, when its run is deleted, or when the job no longer selects its host.`;
    return { subject: `${job} no longer counts as failing`, sections: [{ key: 'summary', text }] };
  }
  const text = reportText`A run succeeded on ${instant(at)}. Before that, ${failed} had failed since ${instant(since)}.`;
  return {
    subject: `${job} has recovered after ${formatDuration(at - since)}`,
    sections: [{ key: 'summary', text }],
  };
}

function describeSuccess({ job, at, headline }: Succeeded): AlertReport {
  const ended = reportText`The run ended on ${instant(at)}.`;
  return {
    subject: `${job} succeeded`,
    sections: [{ key: 'summary', text: headline ? reportText`${headline} ${ended}` : ended }],
  };
}

function describeMissed({ job, first, last, missed, late }: Missed): AlertReport {
  const isOne = missed === 1;
  const due = isOne
    ? reportText`on ${instant(first)}`
    : reportText`${missed} times from ${instant(first)} to ${instant(last)}`;
  const caughtUp = `${isOne ? 'The run is' : 'Only the most recent of these runs is'} being started late.`;
  const lost = {
    text: `${isOne ? 'This run' : 'These runs'} will not be started later.`,
    actions: [startAction(job)],
  };
  const schedules = { label: 'See the schedules', command: 'nightshift schedule', path: '/jobs' };
  return {
    subject: `${job} missed ${formatCount(missed, 'scheduled run')}`,
    sections: [
      { key: 'summary', text: reportText`The job was due ${due}, but no daemon was able to start it.` },
      late ? { key: 'late', text: caughtUp } : attention(lost),
      { key: 'schedules', items: [{ text: '', actions: [schedules] }] },
    ],
  };
}

function describeSkipped({ job, run, skipped, why, needsPerson }: SkippedAlert): AlertReport {
  const earlier = `The earlier run is ${why === undefined ? 'still in progress' : `waiting for ${why}`}`;
  const count = formatCount(skipped, 'scheduled run has', 'scheduled runs have');
  return {
    subject: `${job} is skipping scheduled runs`,
    sections: [
      { key: 'summary', text: `${count} been skipped, because an earlier run has not ended.` },
      needsPerson
        ? attention({ text: toSentences(earlier), actions: [cancelAction(run)] })
        : {
            key: 'earlier',
            text: toSentences(earlier, 'The schedule continues by itself when that run has ended'),
          },
      { key: 'reminders', text: 'Until that run ends, further runs will be skipped without another mail.' },
    ],
  };
}

function describeUnscheduled({ job, why }: Unscheduled): AlertReport {
  const fix = `Correct jobs.${job}.schedule in the configuration, and reload the daemon.`;
  return {
    subject: `${job} has an invalid schedule and will not start`,
    shortSubject: `${job} has an invalid schedule`,
    sections: [
      { key: 'summary', text: 'Other jobs are not affected.' },
      attention({ text: toSentences(why, fix), actions: [startAction(job)] }),
    ],
  };
}

function describeWait({ run, state, why, since, promised, at }: WaitingAlert): AlertReport {
  const expected =
    promised === undefined ? '' : reportText`, and was expected to end by ${instant(promised)}`;
  const what = state === 'waiting' ? 'has been waiting' : 'has needed your decision';
  return {
    subject: `${nameOfRun(run)} ${what} for ${formatDuration(at - since)}`,
    shortSubject: `${nameOfRun(run)} ${state === 'waiting' ? 'is still waiting' : 'still needs your decision'}`,
    sections: [
      { key: 'summary', text: reportText`The wait began on ${instant(since)}${expected}.` },
      stoppedRun(run, why, state === 'waiting' ? [] : [resumeAction(run)]),
      { key: 'reminders', text: 'You will not get another mail about this wait.' },
    ],
  };
}

function describeRetired({ run, isOpen }: Retired): AlertReport {
  const leftovers =
    'Either way, you must undo its temporary changes yourself. To see them, run: nightshift orphan list';
  const text = toSentences(
    'The release that began this run is too old, so the run cannot continue',
    'Check what it has done before you start it again, because a new run begins with the first step',
    ...(isOpen ? ['Work that waits for this run goes on once you have decided', leftovers] : []),
  );
  const actions = [resumeAction(run, 'Start it again'), ...(isOpen ? [cancelAction(run)] : [])];
  return { subject: `${nameOfRun(run)} was retired by an upgrade`, sections: [attention({ text, actions })] };
}

function describeUndecided({ run, why }: Undecided): AlertReport {
  return {
    subject: `${nameOfRun(run)} has stopped and needs attention`,
    shortSubject: `${nameOfRun(run)} needs attention`,
    sections: [stoppedRun(run, why, [resumeAction(run)])],
  };
}

function stoppedRun(run: string, waitsFor: string, actions: readonly ReportAction[]): ReportSection {
  return attention({
    text: toSentences(
      `The run is waiting for ${waitsFor}`,
      'If you cancel the run, it cleans up before it stops',
    ),
    actions: [...actions, cancelAction(run)],
  });
}

function attention(item: ReportItem): ReportSection {
  return { key: 'attention', state: 'needs you', items: [item] };
}

/** The command has no `--go`, so it shows the plan and says how to act on it. */
function startAction(job: string): ReportAction {
  return { label: 'Prepare a new run', command: `nightshift run ${job}`, path: pathTo('jobs', job) };
}

function instant(ms: number): { at: string } {
  return { at: new Date(ms).toISOString() };
}
