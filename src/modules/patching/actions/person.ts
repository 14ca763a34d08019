/** Exports and erases what is stored about a person, by mail address. */

import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { formatCount } from '../../../common/format.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { isPlainAddress } from '../../../common/text/mail-address.ts';
import { UserError } from '../../../common/user-error.ts';
import { defineAction, Why } from '../../../core/actions/action.ts';
import { AnyJson, type Json } from '../../../core/engine/runs/records.ts';
import type { Actor, RunControl } from '../../../core/engine/runs/run-control.ts';
import { contributions } from '../../../core/module-api/contributions.ts';
import { addressKey } from '../../openstack/owners/undeliverable-addresses.ts';
import { containsAddress, rowsAbout, withoutAddress, withoutOtherPeople } from '../reports/person-rows.ts';
import { EXEMPTIONS } from '../tables.ts';

const PersonSchema = z
  .object({
    address: z.string(),
    tables: z
      .record(z.string(), z.record(z.string(), AnyJson))
      .describe('The stored records that contain the mail address, by table name and key'),
  })
  .meta({ id: 'Person', description: 'Every stored record that contains a mail address' });
type Person = RecordOf<typeof PersonSchema>;

const params = z.object({ address: z.string().min(3).max(260) });

export const EXPORT_PERSON = defineAction({
  id: 'exportPerson',
  route: ['GET', '/people/:address', 'Export the stored data about a person, by their mail address'],
  params,
  result: PersonSchema,
  run: ({ address }, { control }) => exportPerson(control, address),
  description:
    "Shows every stored record that contains the address, including owned servers, notices, delivery problems and exemptions. Of a record that several people share, it shows only this person's part. Add --json to print the records in their stored form.",
  print(person) {
    const rows = listRows(person);
    if (rows.length === 0) return [`No data is stored about ${person.address}.`];
    return [{ columns: ['table', 'row', 'content'], rows }];
  },
});

export const ERASE_PERSON = defineAction({
  id: 'erasePerson',
  history: 'It concerns a person, and no host.',
  route: [
    'POST',
    '/people/:address/erase',
    'Erase the stored data about a person, and return what was deleted',
  ],
  params,
  body: z.strictObject({
    why: Why.describe('The reason for erasing the data. It is recorded in the audit log'),
  }),
  result: PersonSchema,
  run: ({ address, why }, { control, by }) => erasePerson(control, address, { by, why }),
  description:
    'Deletes all records about a mail address, and removes the address from other records. Runs, logs, audit entries and mails that contain it are deleted when their retention period ends. If the person still owns servers in the cloud, new records will be created.',
  print(person) {
    const count = listRows(person).length;
    return [
      count === 0
        ? `No data was stored about ${person.address}; nothing was changed.`
        : `${person.address} was erased from ${formatCount(count, 'record')}. Runs, logs and mails that contain it are deleted when their retention ends.`,
    ];
  },
});

/** It may be handed to the person, so it must not list other owners and their servers. */
async function exportPerson(control: RunControl, typed: string): Promise<Person> {
  return toExport(await findRows(control, typed));
}

async function toExport({ address, tables }: Person): Promise<Person> {
  const personal = await listPersonalTables();
  const partOf = (table: string, [key, row]: [string, Json]) =>
    [
      key,
      personal.includes(table) || containsAddress(key, address) ? row : withoutOtherPeople(row, address),
    ] as const;
  const parts = Object.entries(tables).map(
    ([table, rows]) =>
      [table, Object.fromEntries(Object.entries(rows).map((row) => partOf(table, row)))] as const,
  );
  return { address, tables: Object.fromEntries(parts) };
}

async function listPersonalTables(): Promise<string[]> {
  return (await contributions('personalTables')).flat();
}

/** All table rows that contain an address. Runs, logs and mails may contain it, too, until they expire. */
async function findRows(control: RunControl, typed: string): Promise<Person> {
  const address = parseAddress(typed);
  const tables: Record<string, Person['tables'][string]> = {};
  for (const table of (await control.tableNames()).toSorted()) {
    const rows = rowsAbout(await control.rows(table), address);
    if (rows.size > 0) tables[table] = Object.fromEntries(rows);
  }
  return { address, tables };
}

/**
 * Erases an address from every table, with an audit entry per row, and returns her part of the old rows. The next run of
 * `patch-compliance` stores owners of servers with findings again.
 */
export async function erasePerson(control: RunControl, typed: string, eraser: Actor): Promise<Person> {
  const person = await findRows(control, typed);
  const actor = { ...eraser, did: `erased ${person.address} from a record` };
  const personal = await listPersonalTables();
  for (const [table, rows] of Object.entries(person.tables))
    for (const [key, row] of Object.entries(rows)) {
      const isAboutPerson = personal.includes(table) || containsAddress(key, person.address);
      // An exemption is evidence, also if its project is named after her.
      if (isAboutPerson && table === EXEMPTIONS) {
        const erased = withoutAddress({ key: `${key} ${randomUUID()}`, value: row }, person.address);
        await control.setRow({ table, ...erased }, actor);
      }
      if (isAboutPerson) await control.setRow({ table, key }, actor);
      else await control.setRow({ table, key, value: withoutAddress(row, person.address) }, actor);
    }
  return toExport(person);
}

function parseAddress(typed: string): string {
  if (!isPlainAddress(typed.trim()))
    throw new UserError(`${JSON.stringify(typed)} is not a valid mail address`);
  return addressKey(typed);
}

function listRows({ tables }: Person): string[][] {
  return Object.entries(tables).flatMap(([table, rows]) =>
    Object.entries(rows).map(([key, row]) => [table, key, JSON.stringify(row)]),
  );
}
