/** Notifies owners of a campaign: of stops and cold migrations in advance, of live migrations on the night itself. */

import { formatCount } from '../../../../common/format.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { Owner, Server } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { mailAcceptedExceptions } from '../../../openstack/owners/steps/mail-replies.ts';
import { withLinks } from '../../../openstack/owners/steps/owner-mail.ts';
import { type DrainPolicy, decideDrain } from '../../drain/drain-policy.ts';
import type { AffectedServer, MaintenanceMailData } from '../../drain/mail-templates.ts';
import { nextMailAt } from '../../drain/owner-notices.ts';
import {
  notifyOfMaintenance,
  type ToTell,
  tryMailingOwners,
} from '../../drain/steps/notify-of-maintenance.ts';
import type { OwnerSettings } from '../../options/owner-options.ts';
import { OWNER_MAILS } from '../../tables/owner-notices.ts';
import type { RebootPlan } from '../plan/reboot-plan.ts';
import { askAboutResizes } from './ask-about-resizes.ts';

type Ctx = Context<OwnerSettings & Omit<DrainPolicy, 'owners'>>;

/** One mail per owner. Owners who had one within a day are notified by the next campaign. Sent even if the run is frozen or cancelled. */
export async function notifyOfCampaign(ctx: Ctx, plan: RebootPlan): Promise<void> {
  const { held, order, stubborn } = plan;
  const { owners } = ctx.options;
  if (owners === undefined) return;
  const policy = { ...ctx.options, stubborn };
  await notifyOfShutdowns(
    ctx,
    held.flatMap(({ tell = [] }) => tell),
    policy,
  );
  const label = 'Confirm accepted exceptions';
  if (owners.otherwise === 'restart')
    await tryStep(() =>
      ctx.step('confirm accepted exceptions', { effect: 'idempotent', added: true, label }, (scope) =>
        mailAcceptedExceptions(ctx, scope),
      ),
    );
  await askAboutResizes(ctx, plan);
  const drained = new Set(order.map(({ name }) => name));
  const makingRoom = new Set(order.flatMap(({ makesRoom = [] }) => makesRoom.map(({ id }) => id)));
  if (drained.size > 0)
    await announceMoves(
      ctx,
      (server) =>
        makingRoom.has(server.id) ||
        (drained.has(server.hypervisor) && decideDrain(server, policy).does === 'live'),
    );
}

/** Starts the notice period of the servers that are to be stopped or migrated cold. */
export async function notifyOfShutdowns(
  ctx: Ctx,
  ids: readonly string[],
  policy: DrainPolicy = ctx.options,
): Promise<void> {
  const { owners } = ctx.options;
  if (owners === undefined || ids.length === 0) return;
  await notifyOfMaintenance(ctx, 'tell the owners', {
    noticeHours: owners.noticeHours,
    servers: async () => {
      const { servers } = await ctx.cloud.trackedFleet();
      return servers.filter(({ id }) => ids.includes(id)).flatMap((server) => toNotice(server, policy));
    },
  });
}

function toNotice(server: Server, policy: DrainPolicy): ToTell[] {
  const { does } = decideDrain(server, policy);
  if (does !== 'stop' && does !== 'cold') return [];
  const { userId, metadata } = server;
  return [{ ...toAffectedServer(server, does), userId, metadata }];
}

function toAffectedServer({ id, name, projectId }: Server, how: AffectedServer['how']): AffectedServer {
  return { id, name, projectId, how, why: '', outlook: null, status: 'ACTIVE', instead: null };
}

/**
 * One mail to the contact of each project whose servers are live-migrated, if the site announces that. It is a
 * courtesy: a failure is noted and stops nothing.
 */
export async function announceMoves(ctx: Ctx, willMove: (server: Server) => boolean): Promise<void> {
  if (!ctx.options.owners?.announceMoves) return;
  const options = { effect: 'idempotent', label: 'Notify the owners of the servers' } as const;
  const announced = await tryMailingOwners(ctx, () =>
    ctx.step('announce the moves', options, (scope) => announce(ctx, scope, willMove)),
  );
  ctx.note({
    subject: 'announcement of live moves',
    verdict: announced.ok ? 'done' : 'failed',
    why: announced.ok ? announced.value : announced.error.message,
  });
}

async function announce(ctx: Ctx, scope: StepScope, willMove: (server: Server) => boolean): Promise<string> {
  const now = scope.now();
  const { servers } = await ctx.cloud.trackedFleet();
  const moving = servers.filter(
    (server) => willMove(server) && decideDrain(server, ctx.options).does === 'live',
  );
  const projects = Map.groupBy(moving, ({ projectId }) => projectId);
  const contacts = await ctx.cloud.projectContacts([...projects.keys()]);
  const projectsWithContact = [...projects].flatMap(([id, affected]) => {
    const contact = contacts[id];
    return contact === undefined ? [] : [{ contact, affected }];
  });
  const mails = Object.fromEntries(await scope.table(OWNER_MAILS).all());
  let mailCount = 0;
  const projectsByAddress = Map.groupBy(projectsWithContact, ({ contact }) => mailKey(contact.email));
  for (const [address, contactProjects] of projectsByAddress) {
    if (nextMailAt(mails[address], now.getTime()) !== undefined) continue;
    const { contact } = contactProjects[0]!;
    const affected = contactProjects.flatMap((project) => project.affected);
    const mail = await withLinks(ctx, scope, { to: contact.email }, (links) =>
      ctx.letter('reboot-notice', toMailData(contact, affected, now), links),
    );
    scope.mail(`moves to ${address}`, { to: [contact.email], ...mail });
    scope.table(OWNER_MAILS).set(address, { at: now.toISOString(), run: ctx.runId });
    mailCount += 1;
  }
  return `${formatCount(mailCount, 'mail')} for ${formatCount(projects.size, 'project')}; ${formatCount(projects.size - projectsWithContact.length, 'project')} without a contact`;
}

function toMailData({ name, by }: Owner, affected: readonly Server[], now: Date): MaintenanceMailData {
  return {
    owner: { name: name ?? null, by },
    hypervisor: '',
    why: '',
    servers: affected.map((server) => toAffectedServer(server, 'live')),
    hypervisors: [],
    reminder: false,
    earliest: now.toISOString(),
    deadline: now.toISOString(),
  };
}
