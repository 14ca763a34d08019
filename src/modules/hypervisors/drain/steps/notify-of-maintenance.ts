/** Notifies owners by mail of maintenance on their servers: one mail per owner, and never two within a day. */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { type Note } from '../../../../core/engine/job.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { Owner } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { withLinks } from '../../../openstack/owners/steps/owner-mail.ts';
import { readReplies, responsibleOwners } from '../../../openstack/owners/steps/read-replies.ts';
import type { OwnerSettings } from '../../options/owner-options.ts';
import {
  type MaintenanceNotice,
  OWNER_MAILS,
  OWNER_NOTICES,
  OWNER_REFUSALS,
} from '../../tables/owner-notices.ts';
import { SERVER_MOVES } from '../../tables/servers.ts';
import type { AffectedServer, MaintenanceMailData } from '../mail-templates.ts';
import {
  earliestAfter,
  formatNotice,
  type MaintenanceNotices,
  nextMailAt,
  type Refusals,
  standingNotice,
} from '../owner-notices.ts';

export interface NoticeRequest {
  readonly noticeHours: number;
  /** Read within the step: the servers whose owners should be notified. */
  readonly servers: () => Promise<readonly ToTell[]>;
}

export type ToTell = AffectedServer & {
  readonly userId: string;
  readonly metadata: Readonly<Record<string, string>>;
};

/** A server whose owner was notified, or will be later because of a recent mail. */
type NotifiedServer = { readonly name: string } & (
  | { readonly notice: MaintenanceNotice }
  | { readonly email: string; readonly notBefore: string }
);

/**
 * Owners are notified once per server. Owners who had a mail within a day are notified later: call this again with
 * another key. Does nothing in a dry run. A failure is noted and stops nothing, because nothing is done to a server
 * without notice.
 */
export async function notifyOfMaintenance(
  ctx: Context<unknown>,
  key: string,
  request: NoticeRequest,
): Promise<void> {
  if (!ctx.acting) return;
  const label = 'Notify the owners of the servers';
  const notified = await tryMailingOwners(ctx, () =>
    ctx.step<readonly NotifiedServer[]>(key, { effect: 'idempotent', label }, (scope) =>
      notifyOwners(ctx, scope, request),
    ),
  );
  if (!notified.ok) {
    ctx.note({ subject: 'owners', verdict: 'not told', why: notified.error.message });
    return;
  }
  for (const server of notified.value)
    ctx.note({
      subject: `server ${server.name}`,
      ...('notice' in server
        ? describeOwnerNotice(server.notice)
        : formatLater(server.email, Date.parse(server.notBefore))),
    });
}

/** Tries a step that mails owners. Without the lease, two runs could each send an owner the first mail of the day. */
export async function tryMailingOwners<Result>(ctx: Context<unknown>, step: () => Promise<Result>) {
  await ctx.lease('owner mails', 'notifies owners');
  const result = await tryStep(step);
  await ctx.release('owner mails');
  return result;
}

/** Returns the notices and refusals so far, or undefined if the site does not notify owners. */
export async function noticesOf(
  { owners }: OwnerSettings,
  { table }: Pick<StepScope, 'table'>,
): Promise<{ noticeHours: number; notices: MaintenanceNotices; refusals: Refusals } | undefined> {
  if (owners === undefined) return undefined;
  const notices = await readUnusedNotices({ table });
  const refusals =
    owners.ask && owners.otherwise !== 'wait' ? Object.fromEntries(await table(OWNER_REFUSALS).all()) : {};
  return { noticeHours: owners.noticeHours, notices, refusals };
}

/** One notice allows one interruption, so it is used up once the server has been stopped or migrated cold. */
export async function readUnusedNotice(
  { table }: Pick<StepScope, 'table'>,
  id: string,
): Promise<MaintenanceNotice | undefined> {
  const notice = await table(OWNER_NOTICES).get(id);
  if (notice === undefined) return undefined;
  const moves = (await table(SERVER_MOVES).get(id)) ?? [];
  const isUsed = moves.some(({ how, endedAt }) => (how === 'stop' || how === 'cold') && endedAt > notice.at);
  return isUsed ? undefined : notice;
}

/** Leaves out the notices of the last resort, which `restartStatus` judges by its own rules. */
async function readUnusedNotices(scope: Pick<StepScope, 'table'>): Promise<MaintenanceNotices> {
  const ordinary = [...(await scope.table(OWNER_NOTICES).all())].filter(
    ([, { restart }]) => restart === undefined,
  );
  const unused = await Promise.all(ordinary.map(([id]) => readUnusedNotice(scope, id)));
  return Object.fromEntries(ordinary.filter((_, index) => unused[index] !== undefined));
}

export function describeOwnerNotice(notice: MaintenanceNotice): Omit<Note, 'subject'> {
  const { email, at: since } = notice;
  return email === null
    ? { verdict: 'needs you', why: formatNotice(notice), since }
    : { verdict: 'told', why: `Nightshift wrote to ${email}`, since };
}

export function formatLater(email: string, notBefore: EpochMs): Omit<Note, 'subject'> {
  return {
    verdict: 'told later',
    why: `${email} already received a mail in the last 24 hours`,
    until: toIso(notBefore),
  };
}

async function notifyOwners(
  ctx: Context<unknown>,
  scope: StepScope,
  request: NoticeRequest,
): Promise<readonly NotifiedServer[]> {
  const now = scope.now();
  const notices = await readUnusedNotices(scope);
  const mails = Object.fromEntries(await scope.table(OWNER_MAILS).all());
  const unnotified = (await request.servers()).filter(
    ({ id }) => standingNotice(notices, id, { now: now.getTime() }) === undefined,
  );
  if (unnotified.length === 0) return [];
  const owners = await responsibleOwners(ctx, unnotified, await readReplies(scope));
  const notified: NotifiedServer[] = [];
  for (const [address, servers] of Map.groupBy(unnotified, ({ id }) => toAddressKey(owners[id]))) {
    const owner = owners[servers[0]!.id];
    if (owner !== undefined) {
      const next = nextMailAt(mails[address], now.getTime());
      if (next !== undefined) {
        notified.push(...servers.map(({ name }) => ({ name, email: owner.email, notBefore: toIso(next) })));
        continue;
      }
      const mail = await withLinks(ctx, scope, { to: owner.email }, (links) =>
        ctx.letter('reboot-notice', toMailData(request, { owner, servers, now }), links),
      );
      scope.mail(`reboot-notice to ${address}`, { to: [owner.email], ...mail });
      scope.table(OWNER_MAILS).set(address, { at: now.toISOString(), run: ctx.runId });
    }
    const notice: MaintenanceNotice = {
      email: owner?.email ?? null,
      by: owner?.by ?? null,
      at: now.toISOString(),
      run: ctx.runId,
    };
    for (const { id, name } of servers) {
      scope.table(OWNER_NOTICES).set(id, notice);
      notified.push({ name, notice });
    }
  }
  return notified;
}

/** Empty if the owner is unknown. */
function toAddressKey(owner: Owner | undefined): string {
  return owner === undefined ? '' : mailKey(owner.email);
}

function toMailData(
  { noticeHours }: NoticeRequest,
  { owner, servers, now }: { owner: Owner; servers: readonly ToTell[]; now: Date },
): MaintenanceMailData {
  const earliest = toIso(earliestAfter({ at: now.toISOString() }, noticeHours));
  return {
    owner: { name: owner.name ?? null, by: owner.by },
    hypervisor: '',
    why: '',
    servers,
    hypervisors: [],
    reminder: false,
    earliest,
    deadline: earliest,
  };
}
