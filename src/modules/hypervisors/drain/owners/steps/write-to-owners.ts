/** The one writer of mails about maintenance to the owners of servers. It sends each owner one mail, and records it. */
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
import {
  type ReleasedTemplate,
  releasedTemplateOf,
  toMaintenanceData,
  toRestartData,
} from '../released-mails.ts';
import { listRevisedDates, reviseEntry } from '../revised-dates.ts';

type Ctx = Context<unknown>;
type Template = ReleasedTemplate | 'server-list';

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
  /** It is only recorded. */
  readonly isUnsent?: boolean;
  /** For a restart. */
  readonly revisedDates?: readonly RevisedDate[];
}

/** What has become of an entry. `notBefore`: its owner has had a mail within a day, so a later run has to try again. */
export type WrittenEntry = {
  readonly id: string;
  readonly name: string;
  readonly kind: ListEntry['kind'];
  readonly email: string | null;
  readonly from?: string;
  readonly notBefore?: string;
};

/** An owner gets one mail a day about these. Restarts with a date and outcomes cannot wait. */
const CAN_WAIT: ReadonlySet<ListEntry['kind']> = new Set([
  'stop',
  'cold-move',
  'live-move',
  'question',
  'request',
]);

/** Stands in for the address of entries that are only recorded. */
const NOT_MAILED = '';

const TOPICS: Partial<Record<ListEntry['kind'], NewsTopic>> = { harmed: 'harm', request: 'request' };

export function listServer({
  id,
  name,
  projectId,
  addresses,
}: Pick<Server, 'id' | 'name' | 'projectId' | 'addresses'>): ListedServer {
  return { id, name: plainName(name), projectId, address: addresses?.[0] };
}

/** Tries a step that mails owners. Without the lease, two runs could each send an owner the first mail of the day. */
export async function tryMailingOwners<Result>(
  ctx: Ctx,
  step: () => Promise<Result>,
): Promise<TriedStep<Result>> {
  await ctx.lease('owner mails', 'notifies owners');
  try {
    return await tryStep(step);
  } finally {
    await ctx.release('owner mails');
  }
}

/** For use inside a step. The readers of a round get their mail even if they have no other news. */
export async function writeToOwners(
  ctx: Ctx,
  scope: StepScope,
  news: readonly EntryToMail[],
  rounds: readonly RoundNews[] = [],
): Promise<WrittenEntry[]> {
  const written: WrittenEntry[] = [];
  const mails = new Map<string, OwnerMail>();
  for (const round of rounds)
    for (const to of round.addresses) mails.set(mailKey(to), { to, news: [], round });
  const completed = withRevisedDates(ctx, await withProjects(ctx, news), scope.now().getTime());
  const byAddress = Map.groupBy(completed, ({ owner, isUnsent }) =>
    owner && !isUnsent ? mailKey(owner.email) : NOT_MAILED,
  );
  for (const [address, ofOwner] of byAddress) {
    if (address !== NOT_MAILED) {
      mails.set(address, { ...mails.get(address), to: ofOwner[0]!.owner!.email, news: ofOwner });
      continue;
    }
    for (const one of ofOwner) await recordEntry(ctx, scope, one);
    written.push(...ofOwner.map((one) => ({ ...toWritten(one), email: null })));
  }
  for (const mail of mails.values()) written.push(...(await writeToOwner(ctx, scope, mail)));
  return written;
}

/** All that one reader is to hear now. */
interface OwnerMail {
  readonly to: string;
  readonly news: readonly EntryToMail[];
  readonly round?: RoundNews;
}

async function writeToOwner(ctx: Ctx, scope: StepScope, mail: OwnerMail): Promise<WrittenEntry[]> {
  const { to, news, round } = mail;
  const lastMails = scope.table(OWNER_MAILS);
  const canWait = news.map(({ entry }) => CAN_WAIT.has(entry.kind));
  const last = round !== undefined || canWait.includes(false) ? undefined : await lastMails.get(mailKey(to));
  const notBefore = last?.delaysOnlyQuestions ? undefined : nextMailAt(last, scope.now().getTime());
  if (notBefore !== undefined) return news.map((one) => ({ ...toWritten(one), notBefore: toIso(notBefore) }));

  for (const [template, part] of await splitByTemplate(ctx, mail)) {
    const receipt = await sendMail(ctx, scope, template, part);
    for (const one of part.news) await recordEntry(ctx, scope, one, receipt);
  }
  const sent = { at: scope.now().getTime(), run: ctx.runId };
  if (canWait.includes(true)) lastMails.set(mailKey(to), sent);
  else if (news.some(({ entry }) => isPlannedEntry(entry)))
    lastMails.set(mailKey(to), { ...sent, delaysOnlyQuestions: true });
  return news.map(toWritten);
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
async function withProjects({ cloud }: Ctx, news: readonly EntryToMail[]): Promise<readonly EntryToMail[]> {
  const ids = [
    ...new Set(news.flatMap(({ entry, isUnsent }) => (isUnsent ? [] : (entry.server.projectId ?? [])))),
  ];
  if (ids.length === 0) return news;
  const names: Readonly<Record<string, string>> = await cloud.projectNames(ids).catch(() => ({}));
  return news.map(({ entry, ...rest }) => {
    const project = names[entry.server.projectId ?? ''];
    return {
      ...rest,
      entry: { ...entry, server: { ...entry.server, project: project && plainName(project) } },
    };
  });
}

function withRevisedDates(ctx: Ctx, news: readonly EntryToMail[], now: EpochMs): readonly EntryToMail[] {
  const hasRestarts = news.some(({ entry }) => entry.kind === 'restart');
  const terms = hasRestarts ? restartTermsOf(readConfiguredSite(ctx), now) : undefined;
  if (terms === undefined) return news;
  const byPeriod = new Map<string, RevisedDate[]>();
  return news.map((one) => {
    if (one.entry.kind !== 'restart') return one;
    const { from, until } = one.entry;
    const revisedDates = byPeriod.get(`${from} ${until}`) ?? listRevisedDates({ from, until }, terms);
    byPeriod.set(`${from} ${until}`, revisedDates);
    return { ...one, revisedDates };
  });
}

/** Each of the site's own templates can show only its kinds of entries, so it gets a mail of its own. */
async function splitByTemplate(
  { hasOwnTemplate }: Ctx,
  { to, news, round }: OwnerMail,
): Promise<Map<Template, OwnerMail>> {
  const parts = new Map<Template, OwnerMail>();
  const choose = async (name: ReleasedTemplate) => ((await hasOwnTemplate?.(name)) ? name : 'server-list');
  if (round !== undefined) parts.set(await choose('service-notice'), { to, news: [], round });
  for (const [name, alike] of Map.groupBy(news, ({ entry }) => releasedTemplateOf(entry))) {
    const template = await choose(name);
    const part = parts.get(template);
    parts.set(template, { to, ...part, news: [...(part?.news ?? []), ...alike] });
  }
  return parts;
}

/** Returns the key of the receipt, if anything depends on the delivery of this mail. */
async function sendMail(
  ctx: Ctx,
  scope: StepScope,
  template: Template,
  { to, news, round }: OwnerMail,
): Promise<string | undefined> {
  const entries = sortList(news.map(({ entry }) => entry));
  const render = (links: MailLinks) => renderWithRevisions(ctx, template, { to, news, round }, links);
  const servers = news.flatMap((one) => toAskedServer(ctx, one));
  // A mail without servers may go to a mailing list, so it gets no link to anybody's list.
  const question = news.length === 0 ? undefined : ({ topic: 'reboot', servers, job: CAMPAIGN_JOB } as const);
  const mail = { to: [to], ...(await withLinks(ctx, scope, { to, question }, render)) };
  if (news.length === 0) {
    scope.mail(`round ${shortHash(mail.subject)} ${to}`, mail);
    return undefined;
  }

  const postedAt = scope.now().getTime();
  const key = `${toIso(postedAt)} ${entries[0]!.server.id} ${shortHash(`${template} ${mailKey(to)}`)}`;
  if (entries.some((entry) => isPlannedEntry(entry) || CAN_WAIT.has(entry.kind))) {
    scope.table(NOTICE_RECEIPTS).set(key, { state: 'waiting', postedAt, at: postedAt });
    scope.mail(`notice ${key}`, {
      ...mail,
      receipt: { table: NOTICE_RECEIPTS.name, key, postedAt: toIso(postedAt) },
    });
    return key;
  }
  // Runs that notice the same outcomes at the same moment send one mail.
  const content = shortHash(
    JSON.stringify([
      formatInstants(entries, ENTRY_INSTANTS),
      news.map(({ follows }) => toIso(follows?.at)),
      round?.subject,
    ]),
  );
  scope.mail(`outcome ${key}`, { ...mail, id: `outcome.${entries[0]!.server.id}.${content}` });
  return undefined;
}

async function renderWithRevisions(ctx: Ctx, template: Template, mail: OwnerMail, links: MailLinks) {
  const times = new Set(
    mail.news.flatMap(({ revisedDates = [] }) => revisedDates.map(({ ifSentFrom }) => ifSentFrom)),
  );
  const original = await renderMail(ctx, template, mail, links);
  if (times.size === 0) return original;
  const renderRevision = async (sentAt: EpochMs) => {
    const news = mail.news.map((one) => ({
      ...one,
      entry: reviseEntry(one.entry, one.revisedDates ?? [], sentAt),
    }));
    // A site's own template for restarts cannot say that one is postponed.
    const isPostponed = news.some(({ entry }) => entry.kind === 'postponed');
    const revision = await renderMail(ctx, isPostponed ? 'server-list' : template, { ...mail, news }, links);
    return { ...revision, ifSentFrom: toIso(sentAt) };
  };
  return {
    ...original,
    revisions: await Promise.all([...times].toSorted((a, b) => a - b).map(renderRevision)),
  };
}

function renderMail(ctx: Ctx, template: Template, { news, round }: OwnerMail, links: MailLinks) {
  const entries = sortList(news.map(({ entry }) => entry));
  if (template === 'restart-notice') return ctx.letter(template, toRestartData(entries), links);
  if (template === 'reboot-notice' || template === 'reboot-consent')
    return ctx.letter(template, toMaintenanceData(entries, news[0]!.owner!), links);
  const list = toListMail(entries, ctx.zone ?? 'UTC', round);
  if (template === 'server-list') return ctx.letter(template, list, links);
  return ctx.letter(template, toServiceNotice(list), links);
}

/** Returns the server if its owner can reply to this entry. */
function toAskedServer({ runId }: Ctx, { entry, follows, run = runId }: EntryToMail): AskedServer[] {
  const { id, name } = entry.server;
  if (entry.kind === 'question') return [{ id, name, deadline: toIso(entry.deadline), run }];
  const announced = entry.kind === 'delayed' ? follows?.entry : entry;
  if (announced?.kind !== 'restart') return [];
  return [
    { id, name, restartAt: toIso(announced.from), deadline: toIso(announced.lastChoice ?? announced.from) },
  ];
}

async function recordEntry(
  { runId }: Ctx,
  { table, now }: StepScope,
  news: EntryToMail,
  receipt?: string,
): Promise<void> {
  const { entry, owner, work, run = runId, follows } = news;
  if (entry.kind === 'live-move') return;
  const { id } = entry.server;
  const { hypervisor } = work;
  const posted = { email: owner?.email ?? null, at: now().getTime(), receipt };
  if (!isPlannedEntry(entry)) {
    const topic = TOPICS[entry.kind] ?? 'outcome';
    const isUnsent = news.isUnsent || undefined;
    table(OWNER_NEWS).set(newsKey(topic, id), {
      ...posted,
      entry,
      hypervisor,
      noticeAt: follows?.at,
      isUnsent,
    });
  } else if (follows !== undefined) {
    table(OWNER_NOTICES).set(id, { ...(await table(OWNER_NOTICES).get(id))!, remindedAt: posted.at });
  } else {
    const restart =
      entry.kind === 'restart'
        ? {
            hypervisor,
            from: entry.from,
            until: entry.until,
            isLate: entry.isLate,
            receipt: receipt ?? '',
            revisedDates: news.revisedDates,
          }
        : undefined;
    const hadAgreed = (work.kind === 'wait' && entry.kind === 'stop') || undefined;
    table(OWNER_NOTICES).set(id, { ...posted, by: owner?.by ?? null, run, entry, work, restart, hadAgreed });
  }
}
