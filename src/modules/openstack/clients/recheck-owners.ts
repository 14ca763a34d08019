/** Asks Keystone about the creators of servers before a reply is saved or accepted, because the last run may be a week old. */

import type { Clients, StepScope } from '../../../core/context.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { Json } from '../../../core/engine/job.ts';
import type { DeclaredTable } from '../../../core/engine/table-name.ts';
import { within } from '../../../core/engine/within.ts';
import type { Cloud, OwnershipKeys } from '../fleet/cloud.ts';
import { responsibleOwners } from '../owners/steps/responsible-owners.ts';

/** Somebody is waiting for the page. */
const LONGEST_WAIT_MS = 5000;
const MOST_SINGLE_SERVERS = 8;
const ACTOR = { by: 'nightshift', why: 'Keystone was asked before a reply' };

/** Records departures as a run does. If the cloud gives no answer in time, the last one stands. */
export async function recheckOwners(
  engine: Engine,
  servers: readonly { readonly id: string }[],
): Promise<void> {
  const { control } = engine;
  const writes: Promise<unknown>[] = [];
  const write = <Row extends Json>(table: DeclaredTable<Row>, key: string, value?: Row): void => {
    writes.push(Promise.allSettled([control.setRow({ table, key, value }, ACTOR)]));
  };
  const table = <Row extends Json>(name: DeclaredTable<Row>) => ({
    get: (key: string) => control.row(name, key),
    all: () => control.rows(name),
    set: (key: string, row: Row) => write(name, key, row),
    delete: (key: string) => write(name, key),
  });
  const scope = { table: table as StepScope['table'], now: () => engine.clock.now() };

  async function lookUp(): Promise<void> {
    const clients = (await engine.readingClients('patch-compliance')) as Clients;
    await responsibleOwners(clients, scope, await readServers(clients.cloud, servers));
  }

  await within(LONGEST_WAIT_MS, Promise.allSettled([lookUp()]));
  await Promise.all(writes);
}

async function readServers(
  cloud: Cloud,
  servers: readonly { readonly id: string }[],
): Promise<OwnershipKeys[]> {
  const ids = new Set(servers.map(({ id }) => id));
  if (ids.size > MOST_SINGLE_SERVERS) return (await cloud.trackedServers()).filter(({ id }) => ids.has(id));
  return (await Promise.all(Array.from(ids, (id) => cloud.server(id)))).flatMap((server) => server ?? []);
}
