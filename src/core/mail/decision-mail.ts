/** Mails that ask operators for a decision: whether a step took effect, or whether a run may continue. */

import { formatDuration } from '../../common/format.ts';
import { shellQuote } from '../../common/text/shell-quote.ts';
import { describeValueWithDefault } from '../../common/value-spec.ts';
import type { Mail, Question } from '../engine/job.ts';

export interface UnknownStep {
  readonly operators: readonly string[];
  readonly run: string;
  readonly step: string;
  readonly evidence: string;
}

/** Undefined if no operators are configured. */
export function decisionMail({ operators, run, step, evidence }: UnknownStep): Mail | undefined {
  if (operators.length === 0) return undefined;
  const decide = `nightshift decide ${run} --step ${shellQuote(step)}`;
  return {
    to: operators,
    subject: `[nightshift] ${run} needs attention: did "${step}" happen?`,
    text: [
      `Nightshift started the step "${step}" but does not know whether it completed. The step will not be retried automatically.`,
      '',
      `What is known: ${evidence}.`,
      '',
      'Please check what happened, then run one of these commands:',
      '',
      `  it completed         ${decide} --happened yes --reason '…'`,
      `  it did not, retry    ${decide} --happened no --reason '…'`,
      `  it did not, skip it  ${decide} --happened failed --reason '…'`,
      `  cancel the run       nightshift cancel ${run} --reason '…'`,
      '',
      `Details: nightshift show ${run}`,
      '',
    ].join('\n'),
  };
}

export interface OperatorQuestion extends Question {
  readonly operators: readonly string[];
  readonly run: string;
  readonly key: string;
}

/** Undefined if no operators are configured. */
export function questionMail({
  operators,
  run,
  key,
  question,
  withinMs,
  otherwise,
  about = [],
  value,
  secondPerson,
}: OperatorQuestion): Mail | undefined {
  if (operators.length === 0) return undefined;
  const approve = `nightshift approve ${run} ${shellQuote(key)} --answer`;
  return {
    to: operators,
    // The subject has only the question, without the explanation after it.
    subject: `[nightshift] ${run} asks: ${question.replace(/(?<=\?)\s.*/s, '')}`,
    text: [
      question,
      '',
      ...(about.length === 0 ? [] : ['This affects:', ...about.map((line) => `  ${line}`), '']),
      ...(value === undefined
        ? []
        : [`If you answer yes, also give a value: ${describeValueWithDefault(value)}.`]),
      ...(secondPerson ? ['The user who started the run cannot approve it.'] : []),
      `The run is waiting for an answer. If nobody answers within ${formatDuration(withinMs)}, the answer is ${otherwise}.`,
      '',
      `  yes  ${approve} yes${value === undefined ? '' : " --value '…'"} --reason '…'`,
      `  no   ${approve} no --reason '…'`,
      '',
      `Details: nightshift show ${run}`,
      '',
    ].join('\n'),
  };
}
