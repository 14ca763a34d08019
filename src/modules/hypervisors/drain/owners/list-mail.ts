/** The data of the template `server-list`, with which every mail about an owner's list is written. */
import { z } from 'zod';
import type { RecordOf } from '../../../../common/record-type.ts';
import { ListSectionSchema } from '../../../openstack/owners/owner-list.ts';
import type { PlainMail } from '../../../openstack/owners/service-notice.ts';
import { isPlan, type ListEntry } from '../../names/list-entry.ts';
import { describeList, describeRestartEffects, describeSubject } from './describe-list.ts';

export const ListMailSchema = z.strictObject({
  subject: z.string(),
  introduction: z.string(),
  sections: z.array(ListSectionSchema),
  /** What a restart means; empty if none is announced. */
  effects: z.string(),
  /** Introduces the reply link. */
  withLink: z.string(),
  /** Takes its place at a site without links; may be empty. */
  withoutLink: z.strictObject({ text: z.string(), commands: z.array(z.string()) }),
});
export type ListMailData = RecordOf<typeof ListMailSchema>;

/** `entries` must not be empty. */
export function toListMail(entries: readonly ListEntry[], zone: string): ListMailData {
  const isAboutFuture = entries.some(
    (entry) => isPlan(entry) || entry.kind === 'request' || entry.kind === 'live-move',
  );
  const yours =
    entries.length === 1 ? 'the machine that runs your server' : 'the machines that run your servers';
  return {
    subject: describeSubject(entries, zone),
    introduction: isAboutFuture
      ? `We have to do maintenance on ${yours}.`
      : `We have news about our maintenance of ${yours}.`,
    sections: describeList(entries, zone),
    effects: describeRestartEffects(entries),
    ...describeChoices(entries),
  };
}

function describeChoices(entries: readonly ListEntry[]): Pick<ListMailData, 'withLink' | 'withoutLink'> {
  const questions = entries.filter(({ kind }) => kind === 'question');
  if (questions.length > 0)
    return {
      withLink: 'Agree, choose a time, or ask us to wait. No login is needed:',
      withoutLink: {
        text: 'To agree, contact us. Or run this with the OpenStack client, which also allows future restarts:',
        commands: questions.map(
          ({ server }) => `openstack server set --property nightshift:drain=stop ${server.id}`,
        ),
      },
    };
  if (entries.some(({ kind }) => kind === 'restart' || kind === 'delayed'))
    return {
      withLink: 'We will go ahead unless we hear from you. Choose a later night, or see all that is planned:',
      withoutLink: {
        text: 'We will go ahead unless we hear from you. To choose a later night, please contact us.',
        commands: [],
      },
    };
  return { withLink: 'See all that is planned for your servers:', withoutLink: { text: '', commands: [] } };
}

/** For a site with its own template `service-notice`. */
export function toPlainMail({ subject, introduction, sections, effects }: ListMailData): PlainMail {
  const paragraphs = sections.flatMap(({ heading, servers, text }) => [
    [
      heading,
      ...servers.flatMap((one) => [`${one.name} (${one.details}) ${one.text}`, ...one.commands]),
    ].join('\n'),
    text,
  ]);
  return { subject, text: [introduction, ...paragraphs, effects].filter(Boolean).join('\n\n') };
}
