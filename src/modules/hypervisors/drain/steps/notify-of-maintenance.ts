/** Notifies owners by mail of maintenance on their servers: one mail per owner, and never two within a day. */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { type Note } from '../../../../core/engine/job.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { Owner } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { withLinks } from '../../../openstack/owners/steps/owner-mail.ts';
import { readReplies, responsibleOwners } from '../../../openstack/owners/steps/read-replies.ts';
import { describeDelivery } from '../../state/notice-delivery.ts';
import { type MaintenanceNotice, OWNER_MAILS, OWNER_NOTICES } from '../../tables/owner-notices.ts';
import type { AffectedServer, MaintenanceMailData } from '../mail-templates.ts';
import { nextMailAt, standingNotice } from '../owner-notices.ts';
import { postNotice } from './post-notice.ts';
import { readUnusedNotices } from './read-notices.ts';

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

export function describeOwnerNotice({ email, at: since }: MaintenanceNotice): Omit<Note, 'subject'> {
  return email === null
    ? { verdict: 'needs you', why: describeDelivery({ email, delivery: { kind: 'no-owner' } }), since }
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
    ({ id }) =>
      (standingNotice(notices, id, { now: now.getTime() })?.delivery.kind ?? 'undelivered') === 'undelivered',
  );
  if (unnotified.length === 0) return [];
  const owners = await responsibleOwners(ctx, unnotified, await readReplies(scope));
  const notified: NotifiedServer[] = [];
  for (const [address, servers] of Map.groupBy(unnotified, ({ id }) => toAddressKey(owners[id]))) {
    const owner = owners[servers[0]!.id];
    let receipt: string | undefined;
    if (owner !== undefined) {
      const next = nextMailAt(mails[address], now.getTime());
      if (next !== undefined) {
        notified.push(...servers.map(({ name }) => ({ name, email: owner.email, notBefore: toIso(next) })));
        continue;
      }
      const mail = await withLinks(ctx, scope, { to: owner.email }, (links) =>
        ctx.letter('reboot-notice', toMailData(request, { owner, servers, now }), links),
      );
      receipt = postNotice(scope, servers[0]!.id, { to: [owner.email], ...mail });
      scope.table(OWNER_MAILS).set(address, { at: now.toISOString(), run: ctx.runId });
    }
    const notice: MaintenanceNotice = {
      email: owner?.email ?? null,
      by: owner?.by ?? null,
      at: now.toISOString(),
      run: ctx.runId,
      receipt,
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
  const earliest = toIso(now.getTime() + noticeHours * HOUR_MS);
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
