/** What a run needs from a person now, with the command for each of their choices. */

import { formatList } from '../../common/format.ts';
import { asSentence } from '../../common/text/sentence.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { describeValueWithDefault } from '../../common/value-spec.ts';
import type { Engine } from '../engine/engine.ts';
import type { RunQuestion } from '../engine/runs/records.ts';
import { whyRetriesForbidResume } from '../engine/runs/retries.ts';
import { isOver, type RunDetails, type RunRecord, type StepView } from '../engine/runs/runs.ts';
import type { ReportAction, ReportItem } from '../reports/report.ts';
import {
  targetsLeft,
  targetsOfRun,
  targetsToRetry,
  undoneTargets,
  unreachedTargets,
} from '../yaml-jobs/targets/target-results.ts';
import { formatCommands, howToStop, ownCommands } from './running-commands.ts';
import { type StartSettings, whyNoChanges } from './start-verdict.ts';
import type { LabelOf } from './step-labels.ts';

const MAX_HOSTS = 12;

export function pendingActions(run: RunRecord, labelOf: LabelOf): ReportItem[] {
  const [decisions, leftovers] = [decisionsOf(run, labelOf), isOver(run.state) ? leftoversOf(run) : []];
  // The safe remedy comes first.
  return undoneTargets(run).length > 0 ? [...leftovers, ...decisions] : [...decisions, ...leftovers];
}

/** Only the job's author knows what a cleanup step undoes, so this is a warning and no refusal. */
export function warnOfUndoneSteps(run: Pick<RunRecord, 'notes' | 'retriedHosts'>): string | undefined {
  const hosts = undoneTargets(run);
  if (hosts.length === 0) return undefined;
  return `The cleanup on ${formatList(hosts, MAX_HOSTS)} may have undone the steps before the failure. A retry repeats those steps, but a resume does not.`;
}

export function answerActions(
  id: string,
  { key, value }: Pick<RunQuestion, 'key' | 'value'>,
): ReportAction[] {
  const approve = `nightshift approve ${id} ${asTyped([key])} --answer`;
  return [
    { label: 'To agree', command: `${approve} yes${value === undefined ? '' : " --value '…'"}` },
    { label: 'To refuse', command: `${approve} no` },
  ];
}

export function retryAction(id: string, { held = false } = {}): ReportAction {
  if (held) return { label: 'To run the job there', command: `nightshift job retry ${id} --held --go` };
  return { label: 'To retry', command: `nightshift job retry ${id} --go` };
}

/** Runs the job again on only some of the hosts that the run has not finished. */
export function partialRetryCommand(id: string, hosts: readonly string[]): string {
  return `nightshift job retry ${id} --held --hosts ${asTyped([hosts.join(',')])} --go`;
}

/** What a run that has ended has left unfinished on its hosts. */
function leftoversOf(run: RunRecord): ReportItem[] {
  const [commands, hosts] = [ownCommands(run), targetsToRetry(run)];
  const outcome = targetsLeft(run, 'failed').length === 0 ? 'was interrupted' : 'did not succeed';
  const stop = {
    text: `${formatCommands(commands)} may still be running.`,
    actions: [{ label: 'To stop', command: howToStop(run.id, commands) }],
  };
  const retry = {
    text: `The run ${outcome} on ${formatList(hosts, MAX_HOSTS)}.`,
    actions: [retryAction(run.id)],
  };
  const unreached = unreachedTargets(run);
  const catchUp = {
    text: `The run has skipped ${formatList(unreached, MAX_HOSTS)}.`,
    actions: [retryAction(run.id, { held: true })],
  };
  const mayRetry = run.acting && run.parent === undefined;
  return [
    ...(commands.length > 0 ? [stop] : []),
    ...(mayRetry && hosts.length > 0 ? [retry] : []),
    ...(mayRetry && hosts.length === 0 && unreached.length > 0 ? [catchUp] : []),
  ];
}

function decisionsOf(run: RunRecord, labelOf: LabelOf): ReportItem[] {
  const { id, acting, state, steps, waiting, questions, failedStep, outdated } = run;
  const action = (label: string, verb: string) => ({ label, command: `nightshift ${verb} ${id}` });
  if (outdated && state === 'needs-decision') {
    const actions = [action('To end it', 'cancel'), action('To start again', 'resume')];
    return [{ text: `The run is waiting for ${waiting?.for ?? 'an operator'}.`, actions }];
  }
  if (questions !== undefined) return questions.flatMap((question) => questionItems(id, question));
  const unknown = steps.filter((step) => step.state === 'unknown');
  if (state === 'needs-decision' && unknown.length > 0)
    return unknown.map((step) => decisionOn(id, step, labelOf));
  if (state === 'needs-decision') {
    const text = asSentence(`The run is waiting for ${waiting?.for ?? 'an operator to check it'}`);
    return [{ text, actions: [action('To continue', 'resume'), action('To stop', 'kill')] }];
  }
  // A failed dry run can simply be started again.
  const canContinue = (state === 'failed' && failedStep !== undefined && acting) || state === 'quarantined';
  if (!canContinue || whyRetriesForbidResume(run) !== undefined) return [];
  const warning = warnOfUndoneSteps(run);
  if (warning !== undefined) return [{ text: warning, actions: [action('To resume anyway', 'resume')] }];
  return [{ text: '', actions: [action('After fixing the cause, run', 'resume')] }];
}

function questionItems(id: string, question: RunQuestion): ReportItem[] {
  const { headline = question.question, details = [], about, value, notBy } = question;
  const lines = [
    ...about,
    ...(value === undefined ? [] : [`Value: ${describeValueWithDefault(value)}`]),
    ...(notBy === undefined ? [] : [`Someone other than ${notBy} must approve.`]),
  ];
  return [
    { text: headline },
    ...details,
    ...lines.map((text) => ({ text })),
    { text: '', actions: answerActions(id, question) },
  ];
}

function decisionOn(id: string, { key, why }: StepView, labelOf: LabelOf): ReportItem {
  const decide = (label: string, happened: string) => ({
    label,
    command: `nightshift decide ${id} --step ${asTyped([key])} --happened ${happened}`,
  });
  return {
    text: `Did the step "${labelOf(key)}" take effect? ${asSentence(why ?? 'Its outcome is unknown')}`,
    actions: [decide('It did', 'yes'), decide('Run it again', 'no'), decide('Let it fail', 'failed')],
  };
}

/** Why the run cannot be retried, whichever targets are wanted; undefined if it can. */
export function whyNoRetry({
  id,
  state,
  parent,
}: Pick<RunRecord, 'id' | 'state' | 'parent'>): string | undefined {
  // A child run has the arming and the secrets of its parent, which a run of its own would lack.
  if (parent !== undefined) return `${id} was started by ${parent}; retry that run instead`;
  return isOver(state) || state === 'needs-decision' ? undefined : `${id} has not ended yet`;
}

/** A killed run has released its hosts, so nothing else would keep its commands from running twice at once. */
export function whyCommandsRemain(run: RunDetails): string | undefined {
  const commands = ownCommands(run);
  if (!isOver(run.state) || commands.length === 0 || targetsOfRun(run, 'interrupted').length === 0)
    return undefined;
  return `${formatCommands(commands)} may still be running. Run \`${howToStop(run.id, commands)}\` first`;
}

/** Why a retry that makes changes would be refused now; undefined if it may be offered. */
export function whyNoRealRetry(
  { engine, config }: { readonly engine: Pick<Engine, 'jobs'>; readonly config: StartSettings },
  run: RunDetails,
): string | undefined {
  if (!engine.jobs.has(run.job)) return `there is no longer a job named ${run.job}`;
  return whyNoRetry(run) ?? whyNoChanges(config, run.job) ?? whyCommandsRemain(run);
}
