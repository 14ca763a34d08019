/** Records what an owner was told about a server. Notice periods, reminders and outcomes follow from these rows. */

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
import { canWait, type EntryToMail, type OwnerMail } from './entry-to-mail.ts';

const TOPICS: Partial<Record<ListEntry['kind'], NewsTopic>> = { harmed: 'harm', request: 'request' };

export async function recordEntry(
  { runId }: Context<unknown>,
  { table, now }: StepScope,
  news: EntryToMail,
  receipt?: string,
): Promise<void> {
  const { entry, owner, work, run = runId, follows } = news;
  // A live migration has no notice period, and its owner expects no outcome.
  if (entry.kind === 'live-move') return;
  const { id } = entry.server;
  const posted = { email: owner?.email ?? null, at: now().getTime(), receipt };
  if (!isPlannedEntry(entry)) {
    const row = {
      ...posted,
      entry,
      hypervisor: work.hypervisor,
      noticeAt: follows?.at,
      isUnsent: news.isUnsent || undefined,
    };
    return table(OWNER_NEWS).set(newsKey(TOPICS[entry.kind] ?? 'outcome', id), row);
  }
  const notices = table(OWNER_NOTICES);
  const isReminder = follows !== undefined;
  if (isReminder) return notices.set(id, { ...(await notices.get(id))!, remindedAt: posted.at });
  const hadAgreed = (work.kind === 'wait' && entry.kind === 'stop') || undefined;
  notices.set(id, {
    ...posted,
    by: owner?.by ?? null,
    run,
    entry,
    work,
    restart: toRestart(news, receipt),
    hadAgreed,
  });
}

function toRestart(
  { entry, work: { hypervisor }, revisedDates }: EntryToMail,
  receipt = '',
): ServerNotice['restart'] {
  if (entry.kind !== 'restart') return undefined;
  const { from, until, isLate } = entry;
  return { hypervisor, from, until, isLate, receipt, revisedDates };
}
