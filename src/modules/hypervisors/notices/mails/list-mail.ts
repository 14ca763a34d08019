/** The data of the template `server-list`, with which every mail about an owner's list is written. */
import type { ListMailData } from '../../../openstack/owners/owner-list.ts';
import {
  type PlainMail,
  type ServiceNoticeData,
  toParagraphs,
} from '../../../openstack/owners/service-notice.ts';
import { isAboutFault, isAboutFuture, type ListEntry } from '../../names/list-entry.ts';
import { describeList, describeRestartEffects } from './describe-list.ts';
import { describeSubject } from './describe-subject.ts';

/** What customers are told about a whole round of reboots. It is the first paragraph of a mail about a list. */
export interface RoundNews extends PlainMail {
  readonly addresses: readonly string[];
  /** The site's last paragraph. */
  readonly message?: string;
}

/** There must be an entry or a round. */
export function toListMail(entries: readonly ListEntry[], zone: string, round?: RoundNews): ListMailData {
  return {
    subject: entries.length === 0 ? round!.subject : describeSubject(entries, zone),
    paragraphs: toParagraphs(round?.text ?? introduce(entries)),
    sections: describeList(entries, zone),
    effects: describeRestartEffects(entries),
    ...describeChoices(entries),
    closing: toParagraphs(round?.message ?? ''),
  };
}

function introduce(entries: readonly ListEntry[]): string {
  const servers = entries.length === 1 ? 'your server' : 'your servers';
  if (entries.every((entry) => entry.kind === 'running-again' && entry.outageReason !== undefined))
    return `The outage of ${servers} is over.`;
  if (entries.every((entry) => entry.kind === 'running-again' && entry.wentOff === undefined))
    return `We had to restart ${servers} for maintenance.`;
  if (entries.every((entry) => entry.kind === 'delayed' || (entry.kind === 'postponed' && !entry.missedDate)))
    return `We will not restart ${servers} on the announced date.`;
  const yours =
    entries.length === 1
      ? 'the physical machine that hosts your server'
      : 'the physical machines that host your servers';
  if (entries.every(isAboutFault)) return `We have news about ${yours}.`;
  return entries.some(isAboutFuture)
    ? `We have to do maintenance on ${yours}.`
    : `We have news about our maintenance of ${yours}.`;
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
export function toServiceNotice({
  subject,
  paragraphs,
  sections,
  effects,
  closing,
}: ListMailData): ServiceNoticeData {
  const listed = sections.flatMap(({ heading, servers, text }) => [
    [heading, ...servers.flatMap((one) => [`${one.name} (${one.details}) ${one.text}`, ...one.commands])],
    ...toParagraphs(text),
  ]);
  const all = [...paragraphs, ...listed, ...toParagraphs(effects), ...closing];
  return { subject, paragraphs: all.map((lines) => [...lines]) };
}
