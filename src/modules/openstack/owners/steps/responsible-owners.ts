/** Reads who is responsible for servers, by the same rule as patch notices. For use inside a step. */
import { z } from 'zod';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { REFUSALS } from '../../../../core/mail/refusals.ts';
import { classifyStatus } from '../../../../core/mail/smtp-status.ts';
import type { Owner, OwnershipKeys } from '../../fleet/cloud.ts';
import { mailKey } from '../../fleet/owners.ts';
import { ADDRESSES } from '../delivery-problems.ts';
import { recipientFor, ServicesSchema } from '../recipient.ts';
import { readReplies } from './read-replies.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

/** A site names its services once, in the policy of its patch notices. */
const PatchOptionsSchema = z.object({ policy: z.object({ services: ServicesSchema }).prefault({}) });
/** Only the jobs for patch notices and bounces take refusals out of their table, and a site may run neither. */
const REFUSAL_COUNTS_MS = 30 * DAY_MS;

/** By server id. Servers for which nobody is responsible are left out. */
export async function responsibleOwners(
  { cloud, optionsOf }: Context<unknown>,
  scope: Scope,
  servers: readonly OwnershipKeys[],
): Promise<Readonly<Record<string, Owner>>> {
  if (servers.length === 0) return {};
  const { services } = PatchOptionsSchema.parse(optionsOf?.('patch-compliance') ?? {}).policy;
  const known = {
    owners: await cloud.owners(servers),
    unreachable: await readUnreachable(scope),
    repliesOf: await readReplies(scope),
  };
  // Keystone is asked for the contacts only of the projects in which one may have to take over.
  const mayNeedContact = servers.filter((server) => {
    const found = recipientFor(server, { ...known, contacts: {} }, services);
    return (
      server.id in known.owners && ('nobody' in found || known.unreachable.has(mailKey(found.owner.email)))
    );
  });
  const projectIds = [...new Set(mayNeedContact.map(({ projectId }) => projectId))];
  const contacts = projectIds.length === 0 ? {} : await cloud.projectContacts(projectIds);
  return Object.fromEntries(
    servers.flatMap((server) => {
      const found = recipientFor(server, { ...known, contacts }, services);
      return 'owner' in found ? [[server.id, found.owner]] : [];
    }),
  );
}

async function readUnreachable({ table, now }: Scope): Promise<Map<string, string>> {
  const marks = await table(ADDRESSES).all();
  const unreachable = new Map<string, string>();
  for (const { address, reply, at } of (await table(REFUSALS).all()).values()) {
    const isRecent = now().getTime() - Date.parse(at) < REFUSAL_COUNTS_MS;
    const isOutdated = (marks.get(mailKey(address))?.since ?? '') >= at;
    if (isRecent && !isOutdated && classifyStatus(reply) === 'bounced')
      unreachable.set(mailKey(address), reply);
  }
  for (const [address, { state, why }] of marks) if (state === 'bounced') unreachable.set(address, why);
  return unreachable;
}
