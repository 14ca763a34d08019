/** The stored record of a mail to an owner: its text for operators and for its verification page, and the question that it asks. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { MailLinks } from '../../../core/mail/owner-mail.ts';

/** Makes a new id for a mail, and its signed links. */
export type IssueLinks = (expires: Date) => Promise<MailLinks & { readonly id: string }>;

export type AskedServer = {
  readonly id: string;
  readonly name: string;
  readonly deadline: string;
  /** For patches: ids of the findings that the mail was about. */
  readonly findings?: readonly string[];
  /** For reboots: the run that waits for the answer. */
  readonly run?: string;
  /** For a restart that needs no answer: its time. The owner can choose a later one, up to `deadline`. */
  readonly restartAt?: string;
};

/**
 * The words in which a mail has described its findings, of which only ids are stored otherwise. A group refers to its
 * texts by their positions.
 */
export type ProblemList = {
  readonly texts: readonly string[];
  /** For each text, the findings that it is about. */
  readonly findings: readonly (readonly string[])[];
  readonly groups: readonly {
    /** The ids of its servers. */
    readonly ids: readonly string[];
    readonly texts: readonly number[];
  }[];
};

export type MailQuestion = {
  readonly topic: 'patch' | 'reboot';
  readonly servers: readonly AskedServer[];
  /** For patches: the complete list, which the mail may have shortened. */
  readonly problems?: ProblemList;
  /** For patches: the link shows all servers of its reader. Otherwise it shows only those of the mail. */
  readonly showsAllServers?: boolean;
  /** For reboots: its reader is a project's contact, whose link shows only the servers with these ids. */
  readonly onlyServers?: readonly string[] | undefined;
  /** The link also shows what has happened to the servers, and names those that need a patch. */
  readonly showsEvents?: true;
  /** For announced restarts: the job whose operators decide on exceptions. */
  readonly job?: string;
  /** Not stored: the ids of the servers whose project the reader has left. Her link neither shows them nor decides on them. */
  readonly withdrawn?: readonly string[];
};

/** Times are ISO 8601 in UTC. */
export type LinkedMail = {
  readonly to: string;
  readonly subject: string;
  readonly at: string;
  /** Absent if it is unknown. The delivery of the mail is then unknown too. */
  readonly messageId?: string;
  /** The text without its links, so that an altered copy can be recognized. */
  readonly text?: string;
  /** The wordings that were sent instead if the mail was delayed, also without links. */
  readonly revisions?: readonly {
    readonly ifSentFrom: string;
    readonly subject: string;
    readonly text: string;
  }[];
  /** If the text is unknown: the commands that it asks its reader to run. */
  readonly commands?: readonly string[];
  readonly question?: MailQuestion;
};

/** Question to the owner of a server: may it be stopped for a reboot and started again? */
export type ConsentRequest = {
  readonly run: string;
  readonly hypervisor: string;
  /** The name of the server. */
  readonly name: string;
  /** Why the hypervisor needs a reboot. */
  readonly need: string;
  /** Why the server cannot be moved. */
  readonly why: string;
  /** The code of that cause, or `unknown`. */
  readonly cause: string;
  /** The state of the server when the question was created. Consent covers only that state, or, if it is unknown, a server that runs and is not locked. */
  readonly askedIn?: { readonly status: string; readonly locked: boolean };
  /** What the owner can do to avoid the restart, if anything. */
  readonly instead?: { readonly text: string; readonly command: string };
  /** Expected lifetime of such servers; null if unknown. */
  readonly outlook: string | null;
  /** When the question was created; the mail may be sent later. */
  readonly at: EpochMs;
  /** Answers are awaited until then. */
  readonly deadline: EpochMs;
  /** When to send a reminder if there is no answer; null: never. */
  readonly remindAt: EpochMs | null;
  readonly noticeHours: number;
};
