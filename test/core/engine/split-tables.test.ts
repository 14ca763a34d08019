/** Rows that are stored in parts, and what happens when many runs update one row. */
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { z } from 'zod';
import type { Job } from '../../../src/core/engine/job.ts';
import { changeFields, isVisible, joinRows } from '../../../src/core/engine/split-tables.ts';
import { defineSplitTable, forSubject } from '../../../src/core/engine/table-name.ts';
import { type TableWrite, tableIn } from '../../../src/core/engine/tables.ts';
import { openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, KIM } from './support/jobs.ts';

type Rack = { done: number; told: string[]; servers: Record<string, { host: string; isOff?: boolean }> };
const RACKS = defineSplitTable<Rack>('racks', { servers: (_id, { host }) => host }, ['told']);
const HASH = '{nightshift}:table:racks';

const rackOf = (hosts: readonly string[]): Rack => ({
  done: 0,
  told: [...hosts],
  servers: Object.fromEntries(hosts.map((host, i) => [`vm${i}`, { host }])),
});

function stopOn(name: string, { done, told, servers }: Rack): Rack {
  const stopped = Object.entries(servers).map(([id, one]) => [
    id,
    one.host === name ? { ...one, isOff: true } : one,
  ]);
  return { done: done + 1, told, servers: Object.fromEntries(stopped) };
}

let bed: TestBed;
beforeEach(async () => void (bed = await openTestBed()));
afterEach(() => bed.close());

it('gives the same row in the same order, whether a change sees all subjects or one', async () => {
  const host = fc.constantFrom('hv1', 'hv10', 'hv2');
  await fc.assert(
    fc.property(fc.array(host), fc.array(fc.tuple(host, fc.boolean())), (hosts, changes) => {
      let expected = rackOf(hosts);
      let fields = new Map([['a', JSON.stringify(expected)]]);
      for (const [name, seesAll] of changes) {
        const { splitting } = seesAll ? RACKS : forSubject(RACKS, name);
        const seen = new Map(fields.entries().filter(([field]) => isVisible(splitting, field)));
        fields = new Map([
          ...fields,
          ...changeFields(splitting, 'a', seen, (row) => stopOn(name, row as Rack)),
        ]);
        expected = stopOn(name, expected);
      }
      expect(JSON.stringify(joinRows(RACKS.splitting, fields).get('a'))).toBe(JSON.stringify(expected));
    }),
  );
});

it('reads and writes only the part of its subject, and refuses to change another', async () => {
  const redis = bed.redis.connect();
  await redis.hset(
    HASH,
    new Map(changeFields(RACKS.splitting, 'a', new Map(), () => rackOf(['hv1', 'hv10']))),
  );
  const writes: TableWrite[] = [];
  const table = tableIn(redis, '{nightshift}', forSubject(RACKS, 'hv1'), writes);

  await table.update('a', (row) => ({ ...stopOn('hv1', row!), done: 0 }));

  expect(writes.filter(({ isCheck }) => !isCheck).map(({ key }) => key)).toEqual(['a\thv1']);
  expect(await table.get('a')).toEqual({ done: 0, told: [], servers: { vm0: { host: 'hv1', isOff: true } } });
  await expect(table.update('a', () => rackOf(['hv10']))).rejects.toThrow('cannot change other parts');
  await expect(table.update('a', () => undefined)).rejects.toThrow('cannot change other parts');
  redis.disconnect();
});

it.each([
  { daemons: 1, mostDerivations: 2 },
  { daemons: 2, mostDerivations: Infinity },
])(
  'loses no update of 20 runs that end at once on $daemons daemons',
  async ({ daemons, mostDerivations }) => {
    const hosts = Array.from({ length: 20 }, (_, i) => `hv${i}`);
    const derivations = new Map<string, number>();
    const allHaveRead = Promise.withResolvers<void>();
    const stop: Job = {
      summary: 'Stops the servers of a host',
      options: z.object({ host: z.string() }),
      run: (ctx) =>
        ctx.step('stop', { effect: 'idempotent' }, async ({ table }) => {
          const { host } = ctx.options as { host: string };
          await table(forSubject(RACKS, host)).update('a', (row) => {
            derivations.set(host, (derivations.get(host) ?? 0) + 1);
            return stopOn(host, row!);
          });
          if (derivations.size === hosts.length) allHaveRead.resolve();
          await allHaveRead.promise;
        }),
    };
    const remove: Job = {
      summary: 'Deletes the row',
      options: z.object({}),
      run: (ctx) =>
        ctx.step('delete', { effect: 'idempotent' }, ({ table }) =>
          table(RACKS).update('a', () => undefined),
        ),
    };
    const jobs = { ...Object.fromEntries(hosts.map((host) => [host, stop])), remove };
    const engines = await Array.fromAsync({ length: daemons }, async () => (await bed.engine(jobs)).engine);
    const { control } = engines[0]!;
    await control.setRow({ table: RACKS, key: 'a', value: rackOf(hosts) }, KIM);
    const play = async (job: string, options: Record<string, string>, i = 0) => {
      const engine = engines[i % daemons]!;
      await engine.work(await engine.create({ ...CLI, job, options }));
    };

    await Promise.all(hosts.map((host, i) => play(host, { host }, i)));

    expect(await control.row(RACKS, 'a')).toEqual(
      hosts.reduce((rack, host) => stopOn(host, rack), rackOf(hosts)),
    );
    expect(Math.max(...derivations.values())).toBeLessThanOrEqual(mostDerivations);
    await play('remove', {});
    expect(await control.tableNames()).toEqual([]);
  },
);
