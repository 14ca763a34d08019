/** Mails that ask operators for a decision: whether a step took effect, or whether a run may continue. */

import { formatDuration } from '../../common/format.ts';
import { shellQuote } from '../../common/text/shell-quote.ts';
import { describeValueWithDefault } from '../../common/value-spec.ts';
import { withQuery } from '../console/parts/links.ts';
import type { Mail, Question } from '../engine/job.ts';
import { type MailSite, operatorMail } from '../reports/operator-mail.ts';
import type { ReportItem, ReportSection } from '../reports/report.ts';
import { cancelAction, nameOfRun } from '../reports/run-actions.ts';
import { toSentences } from '../reports/text.ts';

interface UnknownStep extends MailSite {
  readonly run: string;
  readonly step: string;
  readonly evidence: string;
}

/** Undefined if no operators are configured. */
export function decisionMail({ run, step, evidence, ...site }: UnknownStep): Mail | undefined {
  if (site.operators.length === 0) return undefined;
  const decide = `nightshift decide ${run} --step ${shellQuote(step)}`;
  const form = (happened: string): string => withQuery('/do/decide', { run, happened });
  const actions = [
    { label: 'It happened', command: `${decide} --happened yes`, path: form('yes') },
    { label: 'Run it again', command: `${decide} --happened no`, path: form('no') },
    { label: 'Count it as failed', command: `${decide} --happened failed`, path: form('failed') },
    cancelAction(run),
  ];
  const name = nameOfRun(run);
  const subject = [`${name} needs attention: did "${step}" happen?`, `${name} needs your decision`] as const;
  return operatorMail({ ...site, runId: run }, subject, {
    headline: `Did the step "${step}" of ${name} happen?`,
    sections: [
      {
        key: 'summary',
        text: 'Nightshift started the step but does not know whether it completed. It will not retry the step while that is unknown.',
      },
      decideSection({ text: toSentences(evidence), actions }),
    ],
  });
}

interface OperatorQuestion extends Question, MailSite {
  readonly run: string;
  readonly key: string;
}

/** Undefined if no operators are configured. */
export function questionMail(asked: OperatorQuestion): Mail | undefined {
  const {
    operators,
    run,
    key,
    question,
    withinMs,
    otherwise,
    details = [],
    about = [],
    value,
    secondPerson,
  } = asked;
  if (operators.length === 0) return undefined;
  const approve = `nightshift approve ${run} ${shellQuote(key)} --answer`;
  const form = (answer: string): string => withQuery('/do/answer', { run, key, answer });
  const terms = [
    `${nameOfRun(run)} is waiting for your answer. If nobody answers within ${formatDuration(withinMs)}, the answer is ${otherwise}.`,
    value && `If you answer yes, also give a value: ${describeValueWithDefault(value)}.`,
    secondPerson && 'The user who started the run cannot approve it.',
  ];
  const actions = [
    {
      label: 'Answer yes',
      command: `${approve} yes${value === undefined ? '' : " --value '…'"}`,
      path: form('yes'),
    },
    { label: 'Answer no', command: `${approve} no`, path: form('no') },
  ];
  // The jobs of a site may write an explanation behind their question, which is too long for a subject.
  const headline = question.replace(/(?<=\?)\s.*/s, '');
  const name = nameOfRun(run);
  const subject = [`${name} asks: ${headline}`, headline, `${name} needs your answer`] as const;
  return operatorMail({ ...asked, runId: run }, subject, {
    headline,
    sections: [
      { key: 'summary', text: question.slice(headline.length).trim() },
      { key: 'details', title: 'Before you answer', state: 'needs you', items: details },
      decideSection({ text: terms.filter(Boolean).join(' '), actions }),
      { key: 'about', title: 'This affects', items: about.map((text) => ({ text })) },
    ],
  });
}

function decideSection(item: ReportItem): ReportSection {
  return { key: 'decide', title: 'Decide', state: 'needs you', items: [item] };
}
