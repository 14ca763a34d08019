/** The evidence of a long period, which the daemon has to make without blocking and without holding it in memory. */
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { toIso } from '../../../../../src/common/time/instant.ts';
import type { RecordSource } from '../../../../../src/modules/hypervisors/outlook/standing-rule/read-records.ts';
import {
  RuleEvidenceSchema,
  readRuleEvidence,
} from '../../../../../src/modules/hypervisors/outlook/standing-rule/rule-evidence.ts';
import { ruleEvidenceFile } from '../../../../../src/modules/hypervisors/pages/deadlines/rule-evidence-file.ts';
import { FIX_EVIDENCE } from '../../../../../src/modules/hypervisors/tables/fix-evidence.ts';
import {
  endedRecordsTable,
  recordEnd,
  recordKey,
  recordStart,
  type UpdateRecord,
} from '../../../../../src/modules/hypervisors/tables/security-updates.ts';
import { readWholeEvidence } from '../../../../support/whole-evidence.ts';

const now = Date.parse('2027-03-20T12:00:00Z');
const VIEW = { now, zone: 'UTC', rule: undefined };
const MACHINES = Array.from({ length: 2000 }, (_, i) => `hv${i}`);
const daysAgo = (days: number): number => now - days * DAY_MS;
const UPDATE = { package: 'kernel', version: '6.1', firstSeen: daysAgo(9), due: now, runningSince: now };
const MANY = MACHINES.toReversed().map((machine) => ({ ...UPDATE, machine }));

/** `read` gets the names of the tables that are read. */
function sourceOf(records: readonly UpdateRecord[], read: (string | undefined)[] = []): RecordSource {
  const tables = Map.groupBy(records, (record) =>
    recordEnd(record) === Infinity ? FIX_EVIDENCE.name : endedRecordsTable(recordEnd(record)).name,
  );
  const recordsIn = ({ name }: { name: string }) => {
    read.push(name);
    return tables.get(name) ?? [];
  };
  return {
    rows: async (table: { name: string }) =>
      table === FIX_EVIDENCE
        ? new Map(
            [...Map.groupBy(recordsIn(table), (one) => one.machine)].map(([name, own]) => [
              name,
              { records: own },
            ]),
          )
        : new Map(recordsIn(table).map((record) => [recordKey(record), record])),
    async *scanRows(table: { name: string }) {
      // Redis may return a row twice during a scan.
      const rows = recordsIn(table);
      yield* [rows, rows.slice(0, 1)];
    },
  } as unknown as RecordSource;
}

const csvOf = async (...args: Parameters<typeof readRuleEvidence>) =>
  ruleEvidenceFile(await readRuleEvidence(...args), 'csv').content;

it('lets the daemon do other work while many records are judged and written as CSV', async () => {
  let turns = 0;
  let next = setImmediate(function count() {
    turns += 1;
    next = setImmediate(count);
  });
  await text(await csvOf(sourceOf(MANY), VIEW, {}));
  clearImmediate(next);

  expect(turns).toBeGreaterThanOrEqual(8);
});

it('writes one heading and then every record, in order', async () => {
  const content = Buffer.from((await (await csvOf(sourceOf(MANY), VIEW, {})).toArray()).join('')).toString();

  const starts = content.split('\n').map((line) => line.split(',', 2).join());
  expect(starts).toEqual(['\uFEFFmachine,state', ...MACHINES.map((name) => `${name},on-time`), '']);
});

it('reads no earlier month before the reader wants it, and none after the reader has gone', async () => {
  const read: (string | undefined)[] = [];
  const content = await csvOf(sourceOf(MANY, read), VIEW, { from: '2025-03-01' });

  const closed = once(content, 'close');
  content.on('data', (lines: string) => lines.startsWith('hv') && content.destroy());
  await closed;

  expect(read.filter((name) => name?.startsWith('applied-updates'))).toEqual([endedRecordsTable(now).name]);
});

it('names the time zone of the days of a past period, and says that only machines with an update are listed', async () => {
  const args = [
    sourceOf([{ ...UPDATE, machine: 'hv1' }]),
    { ...VIEW, zone: 'America/Denver' },
    { from: '2027-03-15', to: '2027-03-15' },
  ] as const;

  expect(RuleEvidenceSchema.parse(await readWholeEvidence(...args))).toMatchObject({
    periodTimeZone: 'America/Denver',
    covers: 'machines-with-open-updates',
    updates: [{ machine: 'hv1', firstSeen: '2027-03-11T12:00:00.000Z' }],
  });
  expect((await text(await csvOf(...args))).split('\n')).toEqual([
    expect.stringMatching(/,fix,periodTimeZone,covers$/),
    expect.stringMatching(/,America\/Denver,machines-with-open-updates$/),
    '',
  ]);
});

it('gives valid JSON for a period that has not begun', async () => {
  const evidence = await readWholeEvidence(sourceOf(MANY), VIEW, { from: '2028-01-01', to: '2028-01-02' });

  expect(evidence).toMatchObject({ updates: [], fixes: [] });
});

const anyRecord = fc
  .record({
    machine: fc.constantFrom('hv1', 'hv2'),
    version: fc.constantFrom('6.1', '6.2', undefined),
    seen: fc.integer({ min: 0, max: 12 }),
    begins: fc.integer({ min: 0, max: 6 }),
    lasts: fc.integer({ min: 0, max: 4 }),
    end: fc.constantFrom('running', 'running', 'withdrawn', 'open'),
  })
  .map(({ machine, version, seen, begins, lasts, end }): UpdateRecord => {
    const at = (steps: number) => daysAgo(20 * (22 - seen - steps));
    const record = { machine, package: 'kernel', version, firstSeen: at(0), since: at(begins), due: now };
    if (end === 'open') return record;
    const ended = at(begins + lasts);
    return end === 'running'
      ? { ...record, runningSince: ended }
      : { ...record, endedAt: ended, endReason: end };
  });

it('lists each record once, with the newest update first, and finds a rollback in whichever month it is stored', async () => {
  const isUndone = (met: UpdateRecord, later: UpdateRecord) =>
    later !== met &&
    later.machine === met.machine &&
    later.endReason === undefined &&
    recordStart(later) >= recordEnd(met) &&
    (later.version === undefined ? later.firstSeen <= met.firstSeen : later.version === met.version);

  await fc.assert(
    fc.asyncProperty(fc.uniqueArray(anyRecord, { selector: recordKey }), async (records) => {
      const { updates } = await readWholeEvidence(sourceOf(records), VIEW, { from: '2025-12-01' });

      const expected = records.map((one) => {
        const met = records.some((later) => isUndone(one, later)) ? 'rolled-back' : 'on-time';
        const unmet = one.endedAt === undefined ? 'due' : 'ended';
        return `${one.machine} ${one.version} ${toIso(recordStart(one))} ${one.runningSince ? met : unmet}`;
      });
      const rows = updates.map(
        ({ machine, version, since, state }) => `${machine} ${version} ${since} ${state}`,
      );
      expect(rows.toSorted()).toEqual(expected.toSorted());
      const seen = updates.map(({ firstSeen = '' }) => firstSeen);
      expect(seen).toEqual(seen.toSorted().toReversed());
    }),
  );
});
