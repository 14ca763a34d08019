/**
 * Asks owners to confirm or revert the resizes that block the hypervisor which their server has left. That needs no
 * restart and no wait, so the hypervisor stays in service meanwhile.
 */

import { plainName } from '../../../../common/names.ts';
import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import type { PlainMail } from '../../../openstack/owners/service-notice.ts';
import { sendServiceNotice } from '../../../openstack/owners/steps/owner-mail.ts';
import { readReplies, responsibleOwners } from '../../../openstack/owners/steps/read-replies.ts';
import { nextMailAt } from '../../drain/owner-notices.ts';
import { tryMailingOwners } from '../../drain/steps/notify-of-maintenance.ts';
import { confirmResizeCommand } from '../../state/server-obstacles.ts';
import { OWNER_MAILS, RESIZE_REQUESTS } from '../../tables/owner-notices.ts';
import type { RebootPlan } from '../plan/reboot-plan.ts';

/** A week, less the hours by which the starts of two campaigns may differ. */
const REMIND_AFTER_MS = 7 * DAY_MS - 6 * HOUR_MS;

/** A failure is noted and stops nothing. The next campaign asks again. */
export async function askAboutResizes(ctx: Context<unknown>, { held, waits }: RebootPlan): Promise<void> {
  const blocking = held
    .flatMap(({ reasons = [] }) => reasons)
    .flatMap((reason) => (reason.code === 'resized-away' ? reason.facts.servers : []))
    // The wait of the server's present hypervisor puts the same request to its owner.
    .filter(({ isOwnerAsked, to }) => isOwnerAsked && waits.every(({ name }) => name !== to));
  if (blocking.length === 0) return;
  const ids = blocking.map(({ id }) => id);
  const label = 'Ask owners to confirm or revert their resizes';
  const asked = await tryMailingOwners(ctx, () =>
    ctx.step('ask the owners about their resizes', { effect: 'idempotent', label }, async (scope) =>
      ask(ctx, scope, await findServersToAskAbout(ctx, scope, ids)),
    ),
  );
  if (!asked.ok) ctx.note({ subject: 'owners', verdict: 'not told', why: asked.error.message });
}

/** The servers whose owners have not been asked within a week. Also deletes the requests that are older. */
async function findServersToAskAbout(
  { cloud }: Context<unknown>,
  { table, now }: StepScope,
  ids: readonly string[],
) {
  const requests = await table(RESIZE_REQUESTS).all();
  const recent = new Set<string>();
  for (const [id, { email, at }] of requests) {
    if (now().getTime() - Date.parse(at) >= REMIND_AFTER_MS) table(RESIZE_REQUESTS).delete(id);
    else if (email !== null) recent.add(id);
  }
  const due: Server[] = [];
  for (const id of new Set(ids).difference(recent)) {
    const server = await cloud.server(id);
    if (server?.status === 'VERIFY_RESIZE') due.push(server);
  }
  return due;
}

/** An owner who has had a mail within a day is asked by a later campaign. */
async function ask(ctx: Context<unknown>, scope: StepScope, servers: readonly Server[]): Promise<void> {
  if (servers.length === 0) return scope.skipped('no request is due');
  const { table, now } = scope;
  const at = now().toISOString();
  const owners = await responsibleOwners(ctx, servers, await readReplies(scope));
  for (const [address, ownedServers] of Map.groupBy(servers, ({ id }) => mailKey(owners[id]?.email ?? ''))) {
    const email = owners[ownedServers[0]!.id]?.email ?? null;
    if (email !== null) {
      if (nextMailAt(await table(OWNER_MAILS).get(address), now().getTime()) !== undefined) continue;
      await sendServiceNotice(ctx, scope, `resizes to ${address}`, {
        to: [email],
        ...resizeRequest(ownedServers),
      });
      table(OWNER_MAILS).set(address, { at, run: ctx.runId });
    }
    for (const { id } of ownedServers) table(RESIZE_REQUESTS).set(id, { email, at });
  }
}

function resizeRequest(servers: readonly Server[]): PlainMail {
  const names = servers.map(({ name }) => plainName(name));
  const which = servers.length === 1 ? `your server ${names[0]}` : `${servers.length} of your servers`;
  const choices = servers.map(({ id }, i) =>
    [
      `${names[i]} (ID ${id})`,
      'To keep the server as it is now, run:',
      `    ${confirmResizeCommand(id)}`,
      'To undo the resize, which restarts the server, run:',
      `    openstack server resize revert ${id}`,
    ].join('\n'),
  );
  const text = [
    `A resize or migration of ${which} is waiting for your confirmation. Until you confirm or revert it, we cannot install updates on the physical machine that the server has left.`,
    ...choices,
    'Confirming does not interrupt the server, and cannot be undone.',
  ].join('\n\n');
  return { subject: `Please confirm or revert the resize of ${which}`, text };
}
