/** Tells each owner in one mail what a plan means for her servers, and what she has to do for it. */
import { formatCount } from '../../../../common/format.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { responsibleOwners } from '../../../openstack/owners/steps/responsible-owners.ts';
import { type DrainPolicy, decideDrain } from '../../drain/drain-policy.ts';
import { describeLateMail, describeMail, unexpiredNotice } from '../../drain/owner-notices.ts';
import type { AnnouncedWork } from '../../drain/owners/judge-outcome.ts';
import type { RoundNews } from '../../drain/owners/list-mail.ts';
import { type EntryToMail, listServer } from '../../drain/owners/steps/entry-to-mail.ts';
import {
  tryMailingOwners,
  type WrittenEntry,
  writeToOwners,
} from '../../drain/owners/steps/write-to-owners.ts';
import { readUnusedNotices } from '../../drain/steps/read-notices.ts';
import { findQuestionsToSend } from '../../drain/steps/request-consent.ts';
import type { OwnerSettings } from '../../options/owner-options.ts';
import { policyOfPlan, type RebootPlan, serversToNotify } from '../plan/reboot-plan.ts';
import { findRequests, forgetMetRequests, listRemovableObstacles } from './find-requests.ts';

type Ctx = Context<OwnerSettings & Omit<DrainPolicy, 'owners'>>;

/** The steps in which earlier releases wrote a separate mail for each subject. */
export const SEPARATE_MAIL_STEPS = [
  'tell the owners',
  'ask the owners about their resizes',
  'announce the moves',
  'announce restarts',
];

/** Opens a round of reboots, unless one is open. For use inside a step. */
export type OpenRound = (
  scope: StepScope,
) => Promise<{ readonly from: EpochMs; readonly news: readonly RoundNews[] }>;

interface PlanMailOccasion {
  readonly work: AnnouncedWork['kind'];
  /** Further entries for the same mails. */
  readonly findExtraEntries?: (scope: StepScope) => Promise<readonly EntryToMail[]>;
  /** Set if the site announces rounds to its customers. */
  readonly openRound?: OpenRound;
  /** The mails name dates, so a frozen or cancelled run must not send them. */
  readonly hasDates?: boolean;
}

/** Returns what was written. A failure is noted and stops nothing, because nothing is done to a server without notice. */
export async function notifyOfPlan(
  ctx: Ctx,
  plan: RebootPlan,
  occasion: PlanMailOccasion,
): Promise<readonly WrittenEntry[]> {
  const { owners } = ctx.options;
  if (owners === undefined && listRemovableObstacles(plan).length === 0) return [];

  const isStoppedByFreeze = occasion.hasDates || occasion.openRound !== undefined;
  const written = await notify(ctx, { disruptive: isStoppedByFreeze }, async (scope) => {
    // The round comes first, because nothing is planned for a night before it begins.
    const round = await occasion.openRound?.(scope);
    const isBeforeRound = round !== undefined && scope.now().getTime() < round.from;
    await forgetMetRequests(scope, plan);
    const entries = [
      ...((await occasion.findExtraEntries?.(scope)) ?? []),
      ...(await findPlannedInterruptions(ctx, scope, plan, occasion.work)),
      ...(await findRequests(ctx, scope, plan)),
      ...(isBeforeRound ? [] : await findPlannedMoves(ctx, scope, plan)),
    ];
    const questions = await findQuestionsToSend(ctx, scope, entries);
    return writeToOwners(ctx, scope, [...entries, ...questions], round?.news);
  });
  if (announcesMoves(ctx, plan)) noteMoves(ctx, written);
  return written;
}

function findPlannedInterruptions(
  ctx: Ctx,
  scope: StepScope,
  plan: RebootPlan,
  work: AnnouncedWork['kind'],
): Promise<EntryToMail[]> {
  const ids = plan.held.flatMap((held) => serversToNotify(held) ?? []);
  return findInterruptions(ctx, scope, { ids, policy: policyOfPlan(ctx.options, plan), work });
}

function announcesMoves({ options }: Ctx, { order }: RebootPlan): boolean {
  return options.owners?.announceMoves === true && order.length > 0;
}

async function findPlannedMoves(ctx: Ctx, scope: StepScope, plan: RebootPlan): Promise<EntryToMail[]> {
  if (!announcesMoves(ctx, plan)) return [];
  const policy = policyOfPlan(ctx.options, plan);
  const drained = new Set(plan.order.map(({ name }) => name));
  const makingRoom = new Set(plan.order.flatMap(({ makesRoom = [] }) => makesRoom.map(({ id }) => id)));
  const willMove = (server: Server): boolean =>
    makingRoom.has(server.id) ||
    (drained.has(server.hypervisor) && decideDrain(server, policy).does === 'live');
  return findMoves(ctx, scope, willMove);
}

/** Starts the notice period of the servers that a single reboot has to stop or migrate cold. */
export async function notifyOfShutdowns(ctx: Ctx, ids: readonly string[]): Promise<void> {
  if (ctx.options.owners === undefined || ids.length === 0) return;
  await notify(ctx, {}, async (scope) =>
    writeToOwners(
      ctx,
      scope,
      await findInterruptions(ctx, scope, { ids, policy: ctx.options, work: 'reboot' }),
    ),
  );
}

/** Tells the contact of each project whose servers are live-migrated, if the site announces that. */
export async function announceMoves(ctx: Ctx, willMove: (server: Server) => boolean): Promise<void> {
  if (!ctx.options.owners?.announceMoves) return;
  const write = async (scope: StepScope) => writeToOwners(ctx, scope, await findMoves(ctx, scope, willMove));
  noteMoves(ctx, await notify(ctx, {}, write));
}

async function notify(
  ctx: Ctx,
  { disruptive }: { readonly disruptive?: boolean },
  write: (scope: StepScope) => Promise<WrittenEntry[]>,
): Promise<readonly WrittenEntry[]> {
  if (!ctx.acting) return [];
  const options = {
    effect: 'idempotent',
    added: true,
    disruptive,
    label: 'Notify the owners of the servers',
  } as const;
  const written = await tryMailingOwners(ctx, () => ctx.step('write to the owners', options, write));
  if (!written.ok) {
    ctx.note({ subject: 'owners', verdict: 'not told', why: written.error.message });
    return [];
  }
  noteNotices(ctx, written.value);
  return written.value;
}

export function noteNotices(ctx: Context<unknown>, written: readonly WrittenEntry[]): void {
  for (const { name, kind, email, from, notBefore } of written) {
    if (kind !== 'restart' && kind !== 'stop' && kind !== 'cold-move') continue;
    const note =
      notBefore === undefined
        ? { ...describeMail(email), until: from }
        : describeLateMail(email ?? '', notBefore);
    ctx.note({ subject: `server ${name}`, ...note });
  }
}

function noteMoves(ctx: Ctx, written: readonly WrittenEntry[]): void {
  const moves = written.filter(({ kind }) => kind === 'live-move');
  const addresses = new Set(
    moves.flatMap(({ email, notBefore }) => (email === null || notBefore ? [] : [mailKey(email)])),
  );
  const withoutContact = moves.filter(({ email }) => email === null).length;
  ctx.note({
    subject: 'announcement of live moves',
    verdict: 'done',
    why: `${formatCount(addresses.size, 'mail')} for ${formatCount(moves.length, 'server')}; ${formatCount(withoutContact, 'server')} in projects without a contact`,
  });
}

/** Those of the servers `ids` that their drain policy interrupts, and that have no notice or one that did not arrive. */
async function findInterruptions(
  ctx: Ctx,
  scope: StepScope,
  {
    ids,
    policy,
    work,
  }: { readonly ids: readonly string[]; readonly policy: DrainPolicy; readonly work: AnnouncedWork['kind'] },
): Promise<EntryToMail[]> {
  const now = scope.now().getTime();
  const notices = await readUnusedNotices(scope, ids);
  const needsNotice = (id: string): boolean => {
    const notice = unexpiredNotice(notices, id, { now });
    return notice === undefined || notice.delivery.kind === 'undelivered';
  };
  const unnotified = new Set(ids.filter(needsNotice));
  if (unnotified.size === 0) return [];
  const servers = (await ctx.cloud.trackedFleet()).servers.filter(({ id }) => unnotified.has(id));
  const owners = await responsibleOwners(ctx, scope, servers);
  const from = now + (ctx.options.owners?.noticeHours ?? 0) * HOUR_MS;
  return servers.flatMap((server): EntryToMail[] => {
    const { does } = decideDrain(server, policy);
    if (does !== 'stop' && does !== 'cold') return [];
    const entry = { kind: does === 'stop' ? 'stop' : 'cold-move', server: listServer(server), from } as const;
    return [{ entry, owner: owners[server.id], work: { kind: work, hypervisor: server.hypervisor } }];
  });
}

async function findMoves(
  ctx: Ctx,
  scope: StepScope,
  willMove: (server: Server) => boolean,
): Promise<EntryToMail[]> {
  const { servers } = await ctx.cloud.trackedFleet();
  const moving = servers.filter(
    (server) => willMove(server) && decideDrain(server, ctx.options).does === 'live',
  );
  const contacts = await ctx.cloud.projectContacts([...new Set(moving.map(({ projectId }) => projectId))]);
  return moving.map((server) => ({
    entry: { kind: 'live-move', server: listServer(server), from: scope.now().getTime() },
    owner: contacts[server.projectId],
    work: { kind: 'reboot', hypervisor: server.hypervisor },
  }));
}
