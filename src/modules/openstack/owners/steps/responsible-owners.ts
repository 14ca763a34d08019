/** Reads who is responsible for servers, by the same rule as patch notices. For use inside a step. */
import { z } from 'zod';
import type { Clients, StepScope } from '../../../../core/context.ts';
import { REFUSALS } from '../../../../core/mail/refusals.ts';
import type { Owner, OwnershipKeys } from '../../fleet/cloud.ts';
import { mailKey } from '../../fleet/owners.ts';
import { ADDRESSES } from '../delivery-problems.ts';
import { recipientFor, ServicesSchema } from '../recipient.ts';
import { unreachableAddresses } from '../undeliverable-addresses.ts';
import { findDepartures } from './departures.ts';
import { readReplies } from './read-replies.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

/** A site names its services once, in the policy of its patch notices. */
const PatchOptionsSchema = z.object({ policy: z.object({ services: ServicesSchema }).prefault({}) });

/** By server id. Servers for which nobody is responsible are left out. */
export async function responsibleOwners(
  { cloud, optionsOf }: Clients,
  scope: Scope,
  servers: readonly OwnershipKeys[],
): Promise<Readonly<Record<string, Owner>>> {
  if (servers.length === 0) return {};
  const { services } = PatchOptionsSchema.parse(optionsOf?.('patch-compliance') ?? {}).policy;
  const owners = await cloud.owners(servers);
  const departures = await findDepartures(cloud, scope, { servers, owners });
  const known = {
    owners,
    departed: departures.departed,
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
  await departures.record(contacts);
  return Object.fromEntries(
    servers.flatMap((server) => {
      const found = recipientFor(server, { ...known, contacts }, services);
      return 'owner' in found ? [[server.id, found.owner]] : [];
    }),
  );
}

/** Why mail to an address does not arrive, by `mailKey`. */
export async function readUnreachable({ table, now }: Scope): Promise<ReadonlyMap<string, string>> {
  return unreachableAddresses(
    { marks: await table(ADDRESSES).all(), refusals: await table(REFUSALS).all() },
    now(),
  );
}
