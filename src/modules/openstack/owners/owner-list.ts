/** An owner's list in words, as her mails and the page behind their links show it. */
import { z } from 'zod';
import type { RecordOf } from '../../../common/record-type.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { StepScope } from '../../../core/context.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { AskedServer, LinkedMail, MailQuestion } from './linked-mail.ts';
import type { OwnerReply } from './replies.ts';

const ListSectionSchema = z.strictObject({
  /** Such as `restart`, `request` or `running-again`. */
  kind: z.string(),
  heading: z.string(),
  servers: z.array(
    z.strictObject({
      id: z.string(),
      name: z.string(),
      /** Its address and its project. */
      details: z.string(),
      /** Sentences about this server alone; may be empty. */
      text: z.string(),
      commands: z.array(z.string()),
    }),
  ),
  /** Sentences about all of them; may be empty. */
  text: z.string(),
});
export type ListSection = RecordOf<typeof ListSectionSchema>;

/** Each paragraph is a list of lines. */
const ParagraphsSchema = z.array(z.array(z.string()));

/** The data of the template `server-list`. An announcement to all customers is a list without sections. */
export const ListMailSchema = z.strictObject({
  subject: z.string(),
  paragraphs: ParagraphsSchema,
  sections: z.array(ListSectionSchema),
  /** What a restart means; empty if none is announced. */
  effects: z.string(),
  /** Introduces the reply link. */
  withLink: z.string(),
  /** Takes its place at a site without links; may be empty. */
  withoutLink: z.strictObject({ text: z.string(), commands: z.array(z.string()) }),
  /** The site's own last words. */
  closing: ParagraphsSchema,
});
export type ListMailData = RecordOf<typeof ListMailSchema>;

/** A section in the singular, for the card of each of its servers. */
export interface CardSection extends ListSection {
  /** What is wrong now, what she must do, what is planned, or what is over. */
  readonly part: 'now' | 'must' | 'planned' | 'earlier';
  /** Its deadline or its start. */
  readonly at?: EpochMs | undefined;
}

/** Servers that are in the same state, and have the same things to do. */
export interface FindingSection extends CardSection {
  readonly problems: readonly string[];
  /** What she has to do. `words` has no final punctuation, and `command` may be empty. */
  readonly steps: readonly { readonly words: string; readonly command: string }[];
}

/** The present state of an owner's findings. */
export interface FindingList {
  readonly sections: readonly FindingSection[];
  /** The ids of the mail's servers that are still hers, and still have a finding that it was about. */
  readonly stillAsked: ReadonlySet<string>;
  /** For those servers: until when all of these findings are exempt, or 0. */
  readonly exemptUntil: ReadonlyMap<string, EpochMs>;
}

/** A restart that its owner can still reply to. */
export interface OpenRestart {
  /** The starts of the nights that she can choose. The first is the earliest possible time, and may have passed. */
  readonly nights: readonly EpochMs[];
  /** The terms of the latest notice. Absent if the restart needs her consent. */
  readonly announced?: Required<Pick<AskedServer, 'restartAt' | 'deadline'>> | undefined;
}

export interface OwnerList {
  /** Sentences for the first line of her page. They also mention what the link may not show. */
  readonly summary: readonly string[];
  /** Only behind the link of a patch notice. */
  readonly findings?: FindingList | undefined;
  readonly sections: readonly CardSection[];
  /** What a restart or a shutdown means, if one is announced. */
  readonly effects?: string | undefined;
  /** What has happened to her servers, newest first. */
  readonly history?:
    | readonly Readonly<Record<'id' | 'server' | 'details' | 'when' | 'text', string>>[]
    | undefined;
  /** By server id. */
  readonly openRestarts: ReadonlyMap<string, OpenRestart>;
  /** By server id: when an outage begins, which no answer can put off. */
  readonly outages: ReadonlyMap<string, EpochMs>;
  /** Stores what these answers of hers mean for other owners. */
  readonly beforeAnswers?: (answers: readonly OwnerReply[]) => Promise<void>;
}

export interface ListRequest {
  readonly now: EpochMs;
  readonly zone: string;
  /** The site's validated configuration. */
  readonly config?: unknown;
  /** The mail whose link was opened. */
  readonly mail: Required<Pick<LinkedMail, 'at' | 'question'>>;
}

/** Returns the present state of what has been mailed to this address. */
type ReadOwnerList = (engine: Engine, address: string, request: ListRequest) => Promise<OwnerList>;

/** Returns whether the link of a mail may show a server for which its reader is responsible. */
export function serversBehindLink({
  topic,
  showsAllServers,
  servers,
  onlyServers,
  withdrawn,
}: MailQuestion): (id: string) => boolean {
  const named = new Set(onlyServers ?? servers.map(({ id }) => id));
  const showsAll = topic === 'reboot' ? onlyServers === undefined : showsAllServers === true;
  const hidden = new Set(withdrawn);
  return (id) => !hidden.has(id) && (showsAll || named.has(id));
}

/** A restart of a server that its owner has been told to expect. Without `until`, no last night was promised. */
export interface AnnouncedRestart {
  readonly from: EpochMs;
  readonly until?: EpochMs;
}

declare module '../../../core/module-api/define-module.ts' {
  interface Contributions {
    /** The work of a module on the servers of one owner. */
    readonly ownerList: ReadOwnerList;
    /** By server id, for other mails that must agree with the list. */
    readonly announcedRestarts: (scope: StepScope) => Promise<ReadonlyMap<string, AnnouncedRestart>>;
  }
}
