/** The evidence that `patchWithin` and the required fixes were met in a period, from the stored records. */

import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../../common/record-type.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, formatInstants, type Present, toIso } from '../../../../common/time/instant.ts';
import { endOfDay, instantOf, localDay } from '../../../../common/time/local-time.ts';
import { withIsoDate } from '../../../../common/time/spellings.ts';
import { flatMapInBatches, mapBatches } from '../../../../core/actions/listing.ts';
import { describeReconstruction, RECONSTRUCTED } from '../../../../core/installation/reconstructed.ts';
import { FIX_EVIDENCE } from '../../tables/fix-evidence.ts';
import {
  END_REASONS,
  endedRecordsTable,
  RECORD_INSTANTS,
  recordKey,
  recordStart,
  type UpdateRecord,
} from '../../tables/security-updates.ts';
import type { FactSource } from '../fleet/stored-facts.ts';
import { csvFile, jsonFile, toCsvLines } from '../required-fixes/evidence-files.ts';
import {
  CLOSED_STATES,
  isOpenRecord,
  type JudgedRecord,
  judgeAmong,
  type Period,
  recordsOfPeriod,
} from './judge-records.ts';
import { describeScope, LIMIT_OF_PROOF } from './rule-report.ts';
import { type MachineUnderRule, RULE_STATES, type RuleStatus } from './rule-status.ts';

const DEFAULT_DAYS = 30;

const SCOPE_OF_RECORDS =
  'The rows cover updates of the kernel, its drivers, QEMU, libvirt and the microcode, each with the due date that was in force.';

const Day = z
  .string()
  .overwrite((day) => withIsoDate(day))
  .check(z.iso.date())
  .refine((day) => day >= '2020', { error: 'must not be before 2020' });

export const PeriodSchema = z
  .object({
    from: Day.optional().describe(
      `The first day, such as 2027-01-01. Default: ${DEFAULT_DAYS} days before the last`,
    ),
    to: Day.optional().describe('The last day. Default: today'),
  })
  .refine(({ from, to }) => from === undefined || to === undefined || from <= to, {
    path: ['from'],
    error: 'must not be after `to`',
  });

const RowSchema = z.object({
  machine: z.string(),
  state: z
    .enum([...RULE_STATES, ...CLOSED_STATES])
    .describe(
      'As of the end of the period. A row that has ended is late if it missed its due date in service. A machine has a row without a package if it is unknown, or had no update',
    ),
  package: z.string().optional(),
  version: z.string().optional(),
  firstSeen: Timestamp.optional(),
  due: Timestamp.optional(),
  runningSince: Timestamp.optional().describe('When this version or a later one was first seen running'),
  running: z.string().optional(),
  listsAt: Timestamp.optional().describe("When the machine's package lists had last been refreshed"),
  contentAt: Timestamp.optional().describe(
    "When the newest of the machine's repositories had been published",
  ),
  since: Timestamp.optional().describe(
    'When the row began. That is after firstSeen if it follows another row',
  ),
  endedAt: Timestamp.optional().describe(
    'When the row ended, if that was not because the update was running',
  ),
  endReason: z.enum(END_REASONS).optional(),
  fix: z.string().optional().describe('The name of a required fix'),
});

export const RuleEvidenceSchema = z
  .object({
    from: z.string(),
    to: z.string(),
    scope: z.string().describe('What the rule covers, and what it cannot prove'),
    note: z.string().optional().describe('Says so if the period includes records that were reconstructed'),
    updates: z.array(RowSchema).describe('The updates that were open at any time in the period'),
    fixes: z.array(RowSchema).describe('The required fixes that a machine lacked at any time in the period'),
  })
  .meta({ id: 'PatchEvidence' });
export type RuleEvidence = RecordOf<typeof RuleEvidenceSchema>;

type Source = Pick<FactSource, 'rows'>;
type Days = z.output<typeof PeriodSchema>;

export async function readRuleEvidence(
  source: Source,
  view: Present & { readonly rule: RuleStatus | undefined },
  days: Days,
): Promise<RuleEvidence> {
  const { from, to, start, end, records } = await readPeriod(source, view, days);
  // The present rule and the present state of a machine say nothing about a period that has ended.
  const rule = start <= view.now && view.now < end ? view.rule : undefined;
  const { updates = [], fixes = [] } = Object.groupBy(records, ({ fix }) => (fix ? 'fixes' : 'updates'));
  const machines = new Map(rule?.machines.map((machine) => [machine.name, machine]));
  const toRow = (judged: JudgedRecord) => {
    const { isOutOfService: _, ...record } = judged;
    return {
      ...record,
      since: recordStart(record),
      ...(isOpenRecord(record) && datesOfLists(machines.get(record.machine))),
    };
  };
  const rows = [
    ...(await flatMapInBatches(updates, (one) => [toRow(one)])),
    ...listMachineRows(rule?.machines ?? [], updates),
  ];
  return {
    from,
    to,
    scope: rule === undefined ? `${SCOPE_OF_RECORDS} ${LIMIT_OF_PROOF}` : describeScope(rule, view),
    note: describeReconstruction((await source.rows(RECONSTRUCTED)).get('updates'), start, view.zone),
    updates: await flatMapInBatches(rows, (row) => formatInstants([row], RECORD_INSTANTS)),
    fixes: formatInstants(fixes.map(toRow), RECORD_INSTANTS),
  };
}

export async function readPeriod(
  source: Source,
  { now, zone }: Present,
  days: Days,
): Promise<Period & Required<Days> & { readonly records: readonly JudgedRecord[] }> {
  const to = days.to ?? localDay(now, zone);
  const from = days.from ?? localDay(Date.parse(to) - DEFAULT_DAYS * DAY_MS, 'UTC');
  const period = { start: instantOf(Date.parse(from), zone), end: endOfDay(to, zone) };
  const known = recordsOfPeriod(await readRecords(source, period.start, now), period, now);
  const judge = judgeAmong(known, Math.min(period.end, now));
  return { ...period, from, to, records: await flatMapInBatches(known, (record) => [judge(record)]) };
}

/** Reads the open records, and those that have ended in the month of `start` or later. */
async function readRecords(source: Source, start: EpochMs, now: EpochMs): Promise<UpdateRecord[]> {
  // These come first, so that a record that ends meanwhile is read twice, and never missed.
  const open = [...(await source.rows(FIX_EVIDENCE))].flatMap(([machine, { records = [] }]) =>
    records.map((record) => ({ ...record, machine })),
  );
  const months: EpochMs[] = [];
  const month = new Date(toIso(start).slice(0, 7));
  while (month.getTime() <= now) {
    months.push(month.getTime());
    month.setUTCMonth(month.getUTCMonth() + 1);
  }
  const tables = await Promise.all(months.map((monthStart) => source.rows(endedRecordsTable(monthStart))));
  const records = [...open, ...tables.flatMap((rows) => [...rows.values()])];
  const keyed = await flatMapInBatches(records, (record) => [[recordKey(record), record] as const]);
  return [...new Map(keyed).values()];
}

/** Rows for the machines whose present state no record shows. */
function listMachineRows(machines: readonly MachineUnderRule[], records: readonly JudgedRecord[]) {
  const byMachine = Map.groupBy(records, ({ machine }) => machine);
  const isShown = ({ name, state }: MachineUnderRule): boolean =>
    state === 'up-to-date'
      ? byMachine.has(name)
      : state !== 'unknown' && Boolean(byMachine.get(name)?.some(isOpenRecord));
  return machines
    .filter((machine) => !isShown(machine))
    .map((machine) => ({ machine: machine.name, state: machine.state, ...datesOfLists(machine) }));
}

function datesOfLists(machine: MachineUnderRule | undefined): Pick<UpdateRecord, 'listsAt' | 'contentAt'> {
  const { listsAt, contentAt } = machine?.evidence.answer?.updates ?? {};
  return { listsAt, contentAt };
}

export async function ruleEvidenceFile(evidence: RuleEvidence, format: 'csv' | 'json') {
  const name = `security-updates-${evidence.from}-to-${evidence.to}`;
  if (format === 'json') return jsonFile(name, evidence);
  const columns = Object.keys(RowSchema.shape);
  const parts = await mapBatches([...evidence.updates, ...evidence.fixes], (rows) =>
    toCsvLines(rows, columns),
  );
  return csvFile(name, columns, parts.join(''));
}
