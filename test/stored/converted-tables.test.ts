/** Rules see the times of a row as numbers, but Redis must keep the text that every release has stored. */

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { BREAKERS } from '../../src/core/breakers/breakers.ts';
import type { Json } from '../../src/core/engine/job.ts';
import type { ConvertedTable } from '../../src/core/engine/table-name.ts';
import { CLAIMS } from '../../src/modules/hypervisors/tables/claims.ts';
import { FIX_EVIDENCE } from '../../src/modules/hypervisors/tables/fix-evidence.ts';
import { LAST_SEEN } from '../../src/modules/hypervisors/tables/last-seen.ts';
import { nightTable } from '../../src/modules/hypervisors/tables/nights.ts';
import {
  DELIVERY_PROBLEMS,
  NOTICE_RECEIPTS,
  OWNER_MAILS,
  OWNER_NOTICES,
} from '../../src/modules/hypervisors/tables/owner-notices.ts';
import { OBSTACLE_AGES } from '../../src/modules/hypervisors/tables/plan-obstacles.ts';
import { REBOOTS } from '../../src/modules/hypervisors/tables/reboots.ts';
import { RESERVATIONS } from '../../src/modules/hypervisors/tables/reservations.ts';
import { RECENT_UPDATES } from '../../src/modules/hypervisors/tables/security-updates.ts';
import { HYPERVISOR_LOADS, SERVER_MOVES } from '../../src/modules/hypervisors/tables/servers.ts';
import { WAITING_HYPERVISORS } from '../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { WATCHED_SERVERS } from '../../src/modules/hypervisors/tables/watched-servers.ts';
import { OWNER_QUESTIONS } from '../../src/modules/openstack/owners/tables.ts';
import { readLines } from './sample.ts';

const KEYS = globSync(join(import.meta.dirname, '*/*/redis.jsonl')).flatMap((file) =>
  readLines<{ key: string; value: Record<string, string> }>(readFileSync(file, 'utf8')),
);

const TABLES = [
  BREAKERS,
  DELIVERY_PROBLEMS,
  NOTICE_RECEIPTS,
  nightTable('2026-11-23'),
  OBSTACLE_AGES,
  OWNER_QUESTIONS,
  RESERVATIONS,
  WAITING_HYPERVISORS,
  CLAIMS,
  FIX_EVIDENCE,
  LAST_SEEN,
  HYPERVISOR_LOADS,
  OWNER_MAILS,
  OWNER_NOTICES,
  REBOOTS,
  RECENT_UPDATES,
  SERVER_MOVES,
  WATCHED_SERVERS,
];

it.for(TABLES as unknown as ConvertedTable<Json>[])(
  'parses the times in the recorded rows of $name, and stores them as they were',
  ({ name, fromStored, toStored }) => {
    const stored = KEYS.filter(({ key }) => key.endsWith(`:table:${name}`)).flatMap(({ value }) =>
      Object.values(value),
    );

    const rows = stored.map((text) => fromStored(JSON.parse(text) as Json));

    expect(stored).not.toEqual([]);
    expect(rows.filter((row, i) => JSON.stringify(row) === stored[i])).toEqual([]);
    expect(rows.map((row) => JSON.stringify(toStored(row)))).toEqual(stored);
  },
);

it('reads a field under its name in the code, and stores it under its released name', () => {
  const drain = { at: '2027-01-11T22:30:00.000Z', why: 'no room', bootId: 'a' };
  const stored = { verdict: 'given back', givenBack: drain };

  const row = REBOOTS.fromStored(stored);

  expect(row).toEqual({ verdict: 'given back', failedDrain: { ...drain, at: Date.parse(drain.at) } });
  expect(REBOOTS.toStored(row)).toEqual(stored);
});

it('converts the times under every key of a record', () => {
  const [since, from] = ['2027-01-11T22:30:00.000Z', '2027-01-13T22:30:00.000Z'];
  const stored = { run: 'r', since, agreed: { a: { from }, b: {} } };

  const row = WAITING_HYPERVISORS.fromStored(stored);

  expect(row.agreed).toEqual({ a: { from: Date.parse(from) }, b: {} });
  expect(WAITING_HYPERVISORS.toStored(row)).toEqual(stored);
});
