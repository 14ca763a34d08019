/** A job's own text to the owners of some servers: who gets a mail, what it says, and how the run reports that. */
import { formatCount, formatList } from '../../../common/format.ts';
import { byName, plainName } from '../../../common/names.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import {
  type ReportSection,
  type StructuredReport,
  withoutEmptySections,
} from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { REFUSED } from '../../../core/steps/refused.ts';
import type { ListedServer, Owner } from '../fleet/cloud.ts';
import { mailKey } from '../fleet/owners.ts';
import type { ListMailData } from './owner-list.ts';
import { type PlainMail, serviceNoticeOf } from './service-notice.ts';

const MAX_NAMES = 12;

const UNTOLD = {
  'no-owner': 'No owner is known.',
  undeliverable: 'Mail to the owner has lately come back as undeliverable.',
  'not-armed': 'The job is not armed for this project or aggregate.',
  deleted: 'Deleted since the start of the run.',
} as const;

const OBSTACLES = {
  'no-relay':
    'no mail relay is configured. Set `mail.smtp`, or set `mail.folder` if you pass the mails on yourself',
  nobody: 'none of the servers has an owner to whom this job can write',
} as const;

/** A target of the run. Its name is unique there, and `server` is absent if it no longer exists. */
export interface MailedTarget {
  readonly name: string;
  readonly server: ListedServer | undefined;
}

export interface MailingFacts {
  /** By server id. */
  readonly owners: Readonly<Record<string, Owner>>;
  /** By `mailKey`. */
  readonly unreachable: ReadonlyMap<string, string>;
  readonly isArmed: (server: ListedServer) => boolean;
}

/** Servers are given by their names as targets. */
export type Mailing = {
  readonly recipients: readonly { readonly to: string; readonly servers: readonly string[] }[];
  readonly untold: readonly { readonly server: string; readonly code: keyof typeof UNTOLD }[];
  /** Why no mail can be sent. */
  readonly obstacle?: keyof typeof OBSTACLES | undefined;
  /** In a dry run: the mail to the first recipient. */
  readonly sample?: { readonly subject: string; readonly text: string };
};

export function planMailing(
  targets: readonly MailedTarget[],
  { owners, unreachable, isArmed }: MailingFacts,
  lacksMail: boolean,
): Mailing {
  const byOwner = new Map<string, { to: string; servers: string[] }>();
  const untold: Mailing['untold'][number][] = [];
  for (const { name, server } of targets) {
    const email = server && owners[server.id]?.email;
    if (server === undefined) untold.push({ server: name, code: 'deleted' });
    else if (!isArmed(server)) untold.push({ server: name, code: 'not-armed' });
    else if (email === undefined) untold.push({ server: name, code: 'no-owner' });
    else if (unreachable.has(mailKey(email))) untold.push({ server: name, code: 'undeliverable' });
    else {
      const recipient = byOwner.get(mailKey(email)) ?? { to: email, servers: [] };
      recipient.servers.push(name);
      byOwner.set(mailKey(email), recipient);
    }
  }
  const recipients = [...byOwner.values()].toSorted((a, b) => byName(a.to, b.to));
  if (lacksMail) return { recipients, untold, obstacle: 'no-relay' };
  const reachesNobody = recipients.length === 0 && untold.some(({ code }) => code !== 'deleted');
  return { recipients, untold, ...(reachesNobody && { obstacle: 'nobody' }) };
}

export function describeObstacle(obstacle: keyof typeof OBSTACLES): string {
  return OBSTACLES[obstacle];
}

/** The data for the template `server-list`: the job's text, and then the servers of one owner. */
export function toOwnerMail(mail: PlainMail, servers: readonly ListedServer[]): ListMailData {
  const listed = servers.map(({ id, name, projectId, projectName = projectId }) => ({
    id,
    name: plainName(name),
    details: `ID ${id}, project ${plainName(projectName)}`,
    text: '',
    commands: [],
  }));
  const heading = `This concerns ${servers.length === 1 ? 'your server' : `${servers.length} of your servers`}:`;
  return {
    ...serviceNoticeOf(mail),
    sections: [{ kind: 'message', heading, servers: listed, text: '' }],
    effects: '',
    withLink: '',
    withoutLink: { text: '', commands: [] },
    closing: [],
  };
}

/** It says only that mails were queued. `why owner` tells what has become of each. */
export function describeMailing(mailing: Mailing, acting: boolean): StructuredReport {
  const { recipients, untold, obstacle, sample } = mailing;
  const rows = recipients.map(({ to, servers }) => [to, formatList(servers, MAX_NAMES)]);
  const first = recipients[0]?.to;
  const sections: ReportSection[] = [
    { key: 'owners', title: 'Recipients', sheet: createSheet({ owner: 'owner', servers: 'servers' }, rows) },
    {
      key: 'untold',
      title: 'Servers whose owners get no mail',
      items: [...Map.groupBy(untold, ({ code }) => code)].map(([code, alike]) => {
        const servers = alike.map(({ server }) => server);
        return { subject: formatList(servers, servers.length), code, facts: { servers }, text: UNTOLD[code] };
      }),
    },
    {
      key: 'sample-mail',
      title: `The mail to ${first}`,
      quote: sample && `Subject: ${sample.subject}\n\n${sample.text.trimEnd()}`,
    },
    {
      key: 'delivery',
      text: acting && first ? 'To see whether a mail was delivered, run: nightshift why owner ADDRESS' : '',
    },
  ];
  return {
    headline: writeHeadline(mailing, acting),
    sections: withoutEmptySections(sections),
    ...(obstacle && { code: REFUSED }),
  };
}

function writeHeadline({ recipients, untold, obstacle }: Mailing, acting: boolean): string {
  if (obstacle !== undefined) return asSentence(`A real run would fail, because ${OBSTACLES[obstacle]}`);
  const owners = formatCount(recipients.length, 'owner');
  const servers = formatCount(recipients.flatMap((recipient) => recipient.servers).length, 'server');
  const told = acting
    ? `A mail was queued for ${recipients.length === 1 ? '' : 'each of '}${owners}, about ${servers}.`
    : `${owners} would get a mail, about ${servers}.`;
  const others = `Nobody ${acting ? 'is' : 'would be'} told about ${formatCount(untold.length, 'server')}.`;
  return [...(recipients.length > 0 ? [told] : []), ...(untold.length > 0 ? [others] : [])].join(' ');
}
