/** The evidence of a long period, which the daemon has to make without blocking. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import type { FactSource } from '../../../../../src/modules/hypervisors/outlook/fleet/stored-facts.ts';
import {
  readPeriod,
  readRuleEvidence,
  ruleEvidenceFile,
} from '../../../../../src/modules/hypervisors/outlook/standing-rule/rule-evidence.ts';
import { endedRecordsTable } from '../../../../../src/modules/hypervisors/tables/security-updates.ts';

const now = Date.parse('2027-03-20T12:00:00Z');
const VIEW = { now, zone: 'UTC', rule: undefined };
const MACHINES = Array.from({ length: 2000 }, (_, i) => `hv${i}`);
const UPDATE = {
  package: 'kernel',
  version: '6.1',
  firstSeen: now - 9 * DAY_MS,
  due: now,
  runningSince: now,
};
const RECORDS = new Map(MACHINES.toReversed().map((machine) => [machine, { ...UPDATE, machine }]));
const SOURCE = {
  rows: async (table: { name?: string }) =>
    table.name === endedRecordsTable(now).name ? RECORDS : new Map(),
} as Pick<FactSource, 'rows'>;

async function countTurns(work: () => Promise<unknown>): Promise<number> {
  let turns = 0;
  let next = setImmediate(function count() {
    turns += 1;
    next = setImmediate(count);
  });
  await work();
  clearImmediate(next);
  return turns;
}

it('lets the daemon do other work while many records are judged and written as CSV', async () => {
  const evidence = await readRuleEvidence(SOURCE, VIEW, {});

  expect(await countTurns(() => readPeriod(SOURCE, VIEW, {}))).toBeGreaterThanOrEqual(8);
  expect(await countTurns(() => ruleEvidenceFile(evidence, 'csv'))).toBeGreaterThanOrEqual(4);
});

it('writes one heading and then every record, in order', async () => {
  const { content } = await ruleEvidenceFile(await readRuleEvidence(SOURCE, VIEW, {}), 'csv');

  const starts = content.split('\n').map((line) => line.split(',', 2).join());
  expect(starts).toEqual(['\uFEFFmachine,state', ...MACHINES.map((name) => `${name},on-time`), '']);
});
