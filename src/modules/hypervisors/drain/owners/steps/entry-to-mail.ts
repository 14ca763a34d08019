/** The news about one server that its owner is to get, and the mail that holds all news for one owner. */
import { plainName } from '../../../../../common/names.ts';
import { shortHash } from '../../../../../common/text/short-hash.ts';
import { type EpochMs, formatInstants, toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { MailLinks } from '../../../../../core/mail/owner-mail.ts';
import { type TriedStep, tryStep } from '../../../../../core/steps/try-step.ts';
import type { Owner, Server } from '../../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import type { AskedServer } from '../../../../openstack/owners/linked-mail.ts';
import { withLinks } from '../../../../openstack/owners/steps/owner-mail.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import {
  ENTRY_INSTANTS,
  isPlannedEntry,
  type ListEntry,
  type ListedServer,
} from '../../../names/list-entry.ts';
import { restartTermsOf } from '../../../state/restart-time.ts';
import { readConfiguredSite } from '../../../state/site.ts';
import {
  type NewsTopic,
  NOTICE_RECEIPTS,
  newsKey,
  OWNER_MAILS,
  OWNER_NEWS,
  OWNER_NOTICES,
  type RevisedDate,
  type ServerNotice,
} from '../../../tables/owner-notices.ts';
import { nextMailAt } from '../../owner-notices.ts';
import { sortList } from '../describe-list.ts';
import type { AnnouncedWork } from '../judge-outcome.ts';
import { type RoundNews, toListMail, toServiceNotice } from '../list-mail.ts';
import { listRevisedDates, reviseEntry } from '../revised-dates.ts';
import { type SiteTemplate, siteTemplateOf, toMaintenanceData, toRestartData } from '../site-templates.ts';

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
}

/** All that one reader is to hear now. */
export interface OwnerMail {
  readonly to: string;
  readonly news: readonly EntryToMail[];
  readonly round?: RoundNews;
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
  return ['stop', 'cold-move', 'live-move', 'question', 'request'].includes(kind);
}
