/** Compares the row of a maintenance with what each owner was told. It works without Nova. For use inside a step. */

import { messageOf } from '../../../../../common/errors.ts';
import { plainName } from '../../../../../common/names.ts';
import { HOUR_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { mailKey } from '../../../../openstack/fleet/owners.ts';
import { responsibleOwners } from '../../../../openstack/owners/steps/responsible-owners.ts';
import type { ListEntry, ListedServer, OutageEntry } from '../../../names/list-entry.ts';
import { listMaintainedServers, type Maintenance } from '../../../tables/maintenances.ts';
import {
  type FirstNotice,
  maintenanceNewsKey,
  OWNER_NEWS,
  OWNER_NOTICES,
  type OwnerNews,
  type SentMail,
} from '../../../tables/owner-notices.ts';
import { type EntryToMail, listServer, toReader } from '../../mails/steps/entry-to-mail.ts';
import { trackNotice } from '../../steps/read-notices.ts';
import { findOutageEntry, isLastEntry, isNews, isPutOff, isStarting } from '../outage-entry.ts';

/** A notice that has not arrived is sent to the same address again no sooner than this. */
const RESEND_AFTER_MS = HOUR_MS;

/** `email` is null if nobody is responsible for the server. */
interface Reader {
  readonly email: string | null;
  readonly isContact?: boolean | undefined;
  readonly server: ListedServer;
}

/** By server id. Empty while the cloud does not answer. */
export async function lookUpReaders(
  ctx: Context<unknown>,
  scope: StepScope,
  row: Maintenance,
): Promise<Map<string, Reader>> {
  const isAhead = row.outage !== undefined && scope.now().getTime() < row.outage.from;
  const wanted = new Set(
    listMaintainedServers(row).flatMap(({ id, owner, end, off }) =>
      (isAhead && end === undefined) || (owner === undefined && off !== undefined) ? id : [],
    ),
  );
  if (wanted.size === 0) return new Map();
  try {
    const servers = (await ctx.cloud.trackedServers()).filter(({ id }) => wanted.has(id));
    const owners = await responsibleOwners(ctx, scope, servers);
    return new Map(
      servers.map((one) => [
        one.id,
        {
          email: owners[one.id]?.email ?? null,
          isContact: owners[one.id]?.by === 'project',
          server: listServer(one),
        },
      ]),
    );
  } catch (error) {
    scope.signal.throwIfAborted();
    scope.log.warn(
      `The owners could not be looked up, so their stored addresses are used: ${messageOf(error)}`,
    );
    return new Map();
  }
}

export async function findOutageNews(
  scope: StepScope,
  row: Maintenance,
  readers: ReadonlyMap<string, Reader>,
): Promise<EntryToMail[]> {
  const stored = new Map(
    [...(await scope.table(OWNER_NEWS).all()).values()].flatMap((one) =>
      one.maintenance === row.run ? [[one.entry.server.id, one]] : [],
    ),
  );
  const news: EntryToMail[] = [];
  for (const id of new Set([...Object.keys(row.servers), ...stored.keys()])) {
    if (row.servers[id]?.end?.kind === 'deleted')
      scope.table(OWNER_NEWS).delete(maintenanceNewsKey(row.run, id));
    else
      news.push(...(await findNewsOf(scope, row, id, { stored: stored.get(id), reader: readers.get(id) })));
  }
  // One mail tells an owner of all her servers that are started together.
  const awaited = new Set(
    listMaintainedServers(row).flatMap((one) =>
      isStarting(row, one, scope.now().getTime()) ? mailKey(one.owner ?? '') : [],
    ),
  );
  const heldBack = new Set(
    news.flatMap(({ entry, owner }) =>
      owner && isLastEntry(entry) && awaited.has(mailKey(owner.email)) ? entry.server.id : [],
    ),
  );
  return news.filter(({ entry }) => !heldBack.has(entry.server.id));
}

async function findNewsOf(
  scope: StepScope,
  row: Maintenance,
  id: string,
  known: { readonly stored: OwnerNews | undefined; readonly reader: Reader | undefined },
): Promise<EntryToMail[]> {
  const { stored } = known;
  const now = scope.now().getTime();
  const told = stored ?? (await readNoticeOfDrain(scope, row, id));
  const entry = findOutageEntry(row, id, told?.entry, now);
  const reader = known.reader ?? recallReader(row, id, told);
  // Without an answer from the cloud, "nobody is responsible" would be a guess that allows a stop.
  if (entry === undefined || reader === undefined) return [];

  const isUnheard = told !== undefined && entry.kind === 'outage' && (await hasMissed(scope, told, reader));
  const hasChanged = isNews(entry, told?.entry);
  if (stored !== undefined && !hasChanged && !isUnheard) return [];
  // A drain without a date and without a notice period announces nothing, so owners hear only of failures and their end.
  const expectsNews =
    row.outage !== undefined || (told !== undefined && (!told.isUnsent || told.firstNotice !== undefined));
  const isUnsent = !(hasChanged || isUnheard) || !(expectsNews || isBadNews(entry));
  const server = row.servers[id];
  const news: EntryToMail = {
    entry: { ...withAnnounced(entry, told?.entry), server: reader.server },
    owner: reader.email === null ? undefined : toReader(reader.email, reader.isContact),
    work: { kind: 'maintenance', hypervisor: server?.host ?? stored!.hypervisor },
    isUnsent,
    maintenance: {
      run: row.run,
      earlierAt: told?.at,
      firstNotice: await findValidNotice(scope, entry, told),
    },
  };
  if (server === undefined || !isPutOff(row, server) || !hasChanged) return [news];
  // The later entry is the one that stays on record.
  const restart = { kind: 'running-again', downFrom: server.off!.at, downUntil: server.end!.at } as const;
  return [{ ...news, entry: { ...restart, server: reader.server } }, news];
}

/** She may expect other work as well, so the mail says which maintenance is over. */
function withAnnounced(entry: OutageEntry, told: ListEntry | undefined): OutageEntry {
  if (entry.kind !== 'outage-over' || told?.kind !== 'outage') return entry;
  return { ...entry, announced: { from: told.from, reason: told.reason } };
}

type Told = SentMail & Pick<OwnerNews, 'entry' | 'isUnsent' | 'isContact' | 'firstNotice'>;

/** A drain without a date has sent its notice before it had a row. */
async function readNoticeOfDrain(
  { table }: StepScope,
  { outage }: Maintenance,
  id: string,
): Promise<Told | undefined> {
  const notice = outage === undefined ? await table(OWNER_NOTICES).get(id) : undefined;
  if (notice?.entry === undefined) return undefined;
  const { email, by, at, receipt, entry } = notice;
  return {
    email,
    isContact: by === 'project',
    at,
    entry,
    firstNotice: { email, at, receipt, from: 'from' in entry ? entry.from : at },
  };
}

function recallReader({ servers }: Maintenance, id: string, told: Told | undefined): Reader | undefined {
  const { owner, name = id } = servers[id] ?? {};
  // A reader of whom only the address is known gets the narrower link of a contact.
  const isContact = told === undefined || (owner ?? told.email) !== told.email || told.isContact;
  if (told !== undefined) return { email: owner ?? told.email, isContact, server: told.entry.server };
  return owner === undefined ? undefined : { email: owner, isContact, server: { id, name: plainName(name) } };
}

function isBadNews(entry: OutageEntry): boolean {
  return (
    entry.kind === 'still-down' ||
    entry.kind === 'left-down' ||
    ('wentOff' in entry && entry.wentOff !== undefined)
  );
}

/** Whether the last mail went to somebody else, or did not arrive. */
async function hasMissed(scope: StepScope, told: Told, { email }: Reader): Promise<boolean> {
  if (email === null) return false;
  if (mailKey(email) !== mailKey(told.email ?? '')) return true;
  const { delivery } = await trackNotice(scope, told);
  return delivery.kind === 'undelivered' && scope.now().getTime() - told.at >= RESEND_AFTER_MS;
}

/**
 * The earlier mail from which the notice period still counts after this entry. An earlier start needs a new period, and a
 * mail that is still in the outbox may never leave it.
 */
async function findValidNotice(
  scope: StepScope,
  entry: OutageEntry,
  told: Told | undefined,
): Promise<FirstNotice | undefined> {
  const first = told?.firstNotice;
  if (entry.kind === 'outage-over') return undefined;
  if (first === undefined || entry.kind !== 'outage') return first;
  const { delivery } = await trackNotice(scope, first);
  const counts = delivery.kind === 'delivered' || delivery.kind === 'no-owner';
  return counts && entry.from >= first.from ? first : undefined;
}
