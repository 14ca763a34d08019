/** Text of the mail that notifies people before an update starts. */
import { formatDay, formatDuration, formatInstant, formatList } from '../../../common/format.ts';
import { needsWindow, type UpdateNotice, type UpdateSteps } from './update-steps.ts';
import { longestMs, type StartTimes } from './update-times.ts';

interface NoticeData {
  readonly course: UpdateSteps;
  readonly beginnings: StartTimes;
  readonly zone: string;
}

/** Plain text for readers who may not know Nightshift or the product. */
export function updateNoticeText(
  notice: UpdateNotice,
  { course, beginnings, zone }: NoticeData,
): { readonly subject: string; readonly text: string } {
  const told = notice.parts.flatMap(({ component, why }) => {
    const part = course.parts.find((one) => one.component === component);
    const begin = beginnings.get(component);
    return part === undefined || begin === undefined ? [] : [{ part, why, begin }];
  });
  const names = formatList(told.map(({ part }) => part.name));
  const [first] = told;
  const day = first === undefined ? '' : ` on or after ${formatDay(first.begin, zone)}`;
  return {
    subject: `Maintenance of ${names}${day}`,
    text: [
      `We are going to update ${names}.`,
      ...told.flatMap(({ part, why, begin }) => {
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
      'You do not need to do anything. We will not send a reminder.',
      '',
    ].join('\n'),
  };
}
