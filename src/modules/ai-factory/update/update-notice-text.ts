/** Text of the mail that notifies people before an update starts. */

import { formatDay, formatDuration, formatInstant, formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { type MailSite, operatorMail } from '../../../core/reports/operator-mail.ts';
import type { ReportSection } from '../../../core/reports/report.ts';
import { cancelAction } from '../../../core/reports/run-actions.ts';
import { reportText } from '../../../core/reports/text.ts';
import { needsWindow, type UpdateNotice, type UpdateSteps } from './update-steps.ts';
import { longestMs, type StartTimes } from './update-times.ts';

interface NoticeData {
  readonly steps: UpdateSteps;
  readonly beginnings: StartTimes;
  readonly zone: string;
}

/** Writes the notice for readers who may not know Nightshift or the product. */
export function updateNoticeText(
  notice: UpdateNotice,
  data: NoticeData,
): { readonly subject: string; readonly text: string } {
  const { zone } = data;
  const { announced, names, subject } = collectContent(notice, data);
  return {
    subject,
    text: [
      `We are going to update ${names}.`,
      ...announced.flatMap(({ part, why, begin }) => {
        const longest = longestMs(part);
        return [
          '',
          part.name,
          `- When: not before ${formatInstant(begin, zone)}${needsWindow(part) ? ', in a maintenance window' : ''}`,
          ...(longest === 0 ? [] : [`- How long: up to ${formatDuration(longest)}`]),
          `- What happens: ${why}`,
          ...(part.affected.length === 0 ? [] : [`- Affected: ${formatList(part.affected)}`]),
          ...(part.unaffected.length === 0 ? [] : [`- Not affected: ${formatList(part.unaffected)}`]),
        ];
      }),
      '',
      'You do not need to do anything. We will write again when the work has ended.',
      '',
    ].join('\n'),
  };
}

/** Writes the notice for operators, who can follow the run and cancel it. */
export function updateNoticeToOperators(
  site: MailSite & { readonly runId: string },
  notice: UpdateNotice,
  data: NoticeData,
) {
  const { announced, names, subject, day } = collectContent(notice, data);
  const parts = announced.map(({ part, why, begin }): ReportSection => {
    const longest = longestMs(part);
    const when = needsWindow(part) ? ', in a maintenance window' : '';
    const length = longest === 0 ? '' : `, and takes up to ${formatDuration(longest)}`;
    const effects = [
      { subject: 'What happens', text: asSentence(why) },
      { subject: 'Affected', text: part.affected.join(', ') },
      { subject: 'Not affected', text: part.unaffected.join(', ') },
    ];
    return {
      key: part.component,
      title: part.name,
      text: reportText`The update starts on ${{ at: begin.toISOString() }} at the earliest${when}${length}.`,
      items: effects.filter(({ text }) => text !== ''),
    };
  });
  const choice = {
    text: 'You do not need to do anything, unless you want to stop the update.',
    actions: [cancelAction(site.runId, 'Cancel the update')],
  };
  return operatorMail({ ...site, operators: notice.to }, [subject, `AI Factory will be updated${day}`], {
    headline: `Nightshift is going to update ${names}.`,
    sections: [{ key: 'choice', items: [choice] }, ...parts],
  });
}

function collectContent(notice: UpdateNotice, { steps, beginnings: startTimes, zone }: NoticeData) {
  const announced = notice.parts.flatMap(({ component, why }) => {
    const part = steps.parts.find((step) => step.component === component);
    const begin = startTimes.get(component);
    return part === undefined || begin === undefined ? [] : [{ part, why, begin }];
  });
  const names = formatList(announced.map(({ part }) => part.name));
  const [first] = announced;
  const day = first === undefined ? '' : ` on or after ${formatDay(first.begin, zone)}`;
  return { announced, names, day, subject: `Maintenance of ${names}${day}` };
}
