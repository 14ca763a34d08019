/** The news about one server that its owner is to get, and the mail that holds all news for one owner. */
import { plainName } from '../../../../../common/names.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Owner, Server } from '../../../../openstack/fleet/cloud.ts';
import type { ListEntry, ListedServer } from '../../../names/list-entry.ts';
import type { FirstNotice, RevisedDate, ServerNotice } from '../../../tables/owner-notices.ts';
import type { AnnouncedWork } from '../../outcomes/judge-outcome.ts';
import type { RoundNews } from '../list-mail.ts';

/** An entry for an owner's list. */
export interface EntryToMail {
  readonly entry: ListEntry;
  /** Undefined if nobody is responsible. */
  readonly owner: Owner | undefined;
  readonly work: AnnouncedWork;
  /** The run that waits for the owner, if it is another one. */
  readonly run?: string;
  /** For an outcome or a reminder: the notice that it follows. */
  readonly follows?: ServerNotice;
  /** It is recorded, but no mail is sent. */
  readonly isUnsent?: boolean;
  /** For a restart. */
  readonly revisedDates?: readonly RevisedDate[];
  /** Set if the entry follows from the row of a maintenance. */
  readonly maintenance?: {
    readonly run: string;
    /** When the entry before this one was recorded. */
    readonly earlierAt?: EpochMs | undefined;
    /** Absent if no earlier notice counts. */
    readonly firstNotice?: FirstNotice | undefined;
  };
}

/** All that one reader is to hear now. */
export interface OwnerMail {
  readonly to: string;
  readonly news: readonly EntryToMail[];
  readonly round?: RoundNews;
}

/** The link in a mail to a project's contact shows less than that of an owner. */
export function toReader(email: string, isContact: boolean | undefined): Owner {
  return { email, by: isContact ? 'project' : 'user' };
}

export function listServer({
  id,
  name,
  projectId,
  addresses,
}: Pick<Server, 'id' | 'name' | 'projectId' | 'addresses'>): ListedServer {
  return { id, name: plainName(name), projectId, address: addresses?.[0] };
}

/** An owner gets at most one mail a day about such entries. Restarts with a date and outcomes cannot wait. */
export function canWait({ kind }: ListEntry): boolean {
  return ['stop', 'cold-move', 'network-gap', 'live-move', 'question', 'request'].includes(kind);
}
