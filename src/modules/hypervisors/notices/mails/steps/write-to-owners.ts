/** The one writer of mails about maintenance to the owners of servers. It sends each owner one mail, and records it. */

import { plainName } from '../../../../../common/names.ts';
import { type EpochMs, toIso } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { type TriedStep, tryStep } from '../../../../../core/steps/try-step.ts';
import type { Owner } from '../../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import { isAboutFuture, isPlannedEntry, type ListEntry } from '../../../names/list-entry.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { OWNER_MAILS, type RevisedDate } from '../../../tables/owner-notices.ts';
import { nextMailAt } from '../../owner-notices.ts';
import { restartTermsOf } from '../../restart-dates/restart-time.ts';
import { listRevisedDates } from '../../restart-dates/revised-dates.ts';
import type { RoundNews } from '../list-mail.ts';
import { canWait, type EntryToMail, type OwnerMail } from './entry-to-mail.ts';
import { postOwnerMail } from './post-owner-mail.ts';
import { recordEntry } from './record-entry.ts';
import { splitByTemplate } from './render-owner-mail.ts';

/** What has become of an entry. `notBefore`: its owner has had a mail within a day, so a later run has to try again. */
export type WrittenEntry = {
  readonly id: string;
  readonly name: string;
  readonly kind: ListEntry['kind'];
  readonly email: string | null;
  readonly from?: string;
  readonly notBefore?: string;
};

/** Tries a step that mails owners. Without the lease, two runs could each send an owner the first mail of the day. */
export async function tryMailingOwners<Result>(
  ctx: Context<unknown>,
  step: () => Promise<Result>,
): Promise<TriedStep<Result>> {
  await ctx.lease('owner mails', 'notifies owners');
  try {
    return await tryStep(step);
  } finally {
    await ctx.release('owner mails');
  }
}

/** For use inside a step. Those who are told of a round of reboots get their mail even if they have no other news. */
export async function writeToOwners(
  ctx: Context<unknown>,
  scope: StepScope,
  news: readonly EntryToMail[],
  rounds: readonly RoundNews[] = [],
): Promise<WrittenEntry[]> {
  // A disarmed run announces nothing, but owners still hear what has become of their servers.
  const allowed = scope.whyDisarmed === undefined ? news : news.filter(({ entry }) => !isAboutFuture(entry));
  const completed = withRevisedDates(
    ctx,
    await withProjects(ctx, withoutReplacedWithdrawals(allowed)),
    scope.now().getTime(),
  );
  const onlyRecorded = completed.filter((one) => !isMailed(one));
  for (const one of onlyRecorded) await recordEntry(ctx, scope, one);
  const written: WrittenEntry[] = onlyRecorded.map((one) => ({ ...toWritten(one), email: null }));
  for (const mail of groupByReader(completed.filter(isMailed), rounds))
    written.push(...(await writeToOwner(ctx, scope, mail)));
  return written;
}

/** A mail must not both announce the restart of a server and say that it is postponed. The new notice replaces the old one. */
function withoutReplacedWithdrawals(news: readonly EntryToMail[]): readonly EntryToMail[] {
  const announced = new Set(
    news.filter((one) => isMailed(one) && isPlannedEntry(one.entry)).map(({ entry }) => entry.server.id),
  );
  const isWithdrawal = ({ kind }: ListEntry): boolean =>
    ['postponed', 'called-off', 'unpause-over', 'network-gap-over'].includes(kind);
  return news.filter(({ entry }) => !(isWithdrawal(entry) && announced.has(entry.server.id)));
}

function isMailed(news: EntryToMail): news is EntryToMail & { readonly owner: Owner } {
  return news.owner !== undefined && !news.isUnsent;
}

function groupByReader(
  news: readonly (EntryToMail & { readonly owner: Owner })[],
  rounds: readonly RoundNews[],
): OwnerMail[] {
  const mails = new Map<string, OwnerMail>();
  for (const round of rounds)
    for (const to of round.addresses) mails.set(mailKey(to), { to, news: [], round });
  for (const [address, ofOwner] of Map.groupBy(news, ({ owner }) => mailKey(owner.email)))
    mails.set(address, { ...mails.get(address), to: ofOwner[0]!.owner.email, news: ofOwner });
  return [...mails.values()];
}

async function writeToOwner(
  ctx: Context<unknown>,
  scope: StepScope,
  mail: OwnerMail,
): Promise<WrittenEntry[]> {
  const { news } = mail;
  const notBefore = await readEarliestSendTime(scope, mail);
  if (notBefore !== undefined) return news.map((one) => ({ ...toWritten(one), notBefore: toIso(notBefore) }));

  for (const [template, part] of await splitByTemplate(ctx, mail)) {
    const receipt = await postOwnerMail(ctx, scope, template, part);
    for (const one of part.news) await recordEntry(ctx, scope, one, receipt);
  }
  recordLastMail(ctx, scope, mail);
  return news.map(toWritten);
}

/** Returns undefined if the mail may go now. */
async function readEarliestSendTime(
  { table, now }: StepScope,
  { to, news, round }: OwnerMail,
): Promise<EpochMs | undefined> {
  const isUrgent = round !== undefined || news.some(({ entry }) => !canWait(entry));
  if (isUrgent) return undefined;
  const last = await table(OWNER_MAILS).get(mailKey(to));
  return last?.delaysOnlyQuestions ? undefined : nextMailAt(last, now().getTime());
}

/** A mail with nothing but outcomes does not delay the next one. */
function recordLastMail(
  { runId: run }: Context<unknown>,
  { table, now }: StepScope,
  { to, news }: OwnerMail,
): void {
  const sent = { at: now().getTime(), run };
  if (news.some(({ entry }) => canWait(entry))) table(OWNER_MAILS).set(mailKey(to), sent);
  else if (news.some(({ entry }) => isPlannedEntry(entry)))
    table(OWNER_MAILS).set(mailKey(to), { ...sent, delaysOnlyQuestions: true });
}

function toWritten({ entry, owner }: EntryToMail): WrittenEntry {
  const { id, name } = entry.server;
  return {
    id,
    name,
    kind: entry.kind,
    email: owner?.email ?? null,
    from: 'from' in entry ? toIso(entry.from) : undefined,
  };
}

/** The names are a courtesy, so the mails go out even if Keystone does not answer. */
async function withProjects(
  { cloud }: Context<unknown>,
  news: readonly EntryToMail[],
): Promise<readonly EntryToMail[]> {
  const ids = [
    ...new Set(news.flatMap(({ entry, isUnsent }) => (isUnsent ? [] : (entry.server.projectId ?? [])))),
  ];
  if (ids.length === 0) return news;
  const names: Readonly<Record<string, string>> = await cloud.projectNames(ids).catch(() => ({}));
  return news.map(({ entry, ...rest }) => {
    const project = names[entry.server.projectId ?? ''] ?? entry.server.project;
    return {
      ...rest,
      entry: { ...entry, server: { ...entry.server, project: project && plainName(project) } },
    };
  });
}

function withRevisedDates(
  ctx: Context<unknown>,
  news: readonly EntryToMail[],
  now: EpochMs,
): readonly EntryToMail[] {
  const hasRestarts = news.some(({ entry }) => entry.kind === 'restart');
  const terms = hasRestarts ? restartTermsOf(readConfiguredSite(ctx), now) : undefined;
  if (terms === undefined) return news;
  const byPeriod = new Map<string, RevisedDate[]>();
  return news.map((one) => {
    if (one.entry.kind !== 'restart') return one;
    const { from, until } = one.entry;
    const revisedDates = byPeriod.getOrInsertComputed(`${from} ${until}`, () =>
      listRevisedDates({ from, until }, terms),
    );
    return { ...one, revisedDates };
  });
}
