/** The evidence that `patchWithin` and the required fixes were met in a period, from the stored records. */

import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../../common/record-type.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { formatInstants, type Present } from '../../../../common/time/instant.ts';
import { endOfDay, instantOf, localDay } from '../../../../common/time/local-time.ts';
import { withIsoDate } from '../../../../common/time/spellings.ts';
import { sliceInTurns } from '../../../../core/actions/listing.ts';
import { describeReconstruction, RECONSTRUCTED } from '../../../../core/installation/reconstructed.ts';
import {
  END_REASONS,
  RECORD_INSTANTS,
  recordStart,
  type UpdateRecord,
} from '../../tables/security-updates.ts';
import { CLOSED_STATES, isOpenRecord, type JudgedRecord, type Period } from './judge-records.ts';
import { type RecordSource, readRecords } from './read-records.ts';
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
    periodTimeZone: z.string().describe('The time zone of the days `from` and `to`. All times are in UTC'),
    covers: z
      .enum(['all-machines', 'machines-with-open-updates'])
      .describe(
        'Machines without an open update have a row only under patchWithin, and if the period includes the present',
      ),
    scope: z.string().describe('What the rule covers, and what it cannot prove'),
    note: z.string().optional().describe('Says so if the period includes records that were reconstructed'),
    updates: z.array(RowSchema).describe('The updates that were open at any time in the period'),
    fixes: z.array(RowSchema).describe('The required fixes that a machine lacked at any time in the period'),
  })
  .meta({ id: 'PatchEvidence' });
export type RuleEvidence = RecordOf<typeof RuleEvidenceSchema>;

export const EVIDENCE_COLUMNS = Object.keys(RowSchema.shape);
export type EvidenceRow = RuleEvidence['updates'][number];

interface EvidenceBatch {
  readonly list: 'updates' | 'fixes';
  readonly rows: readonly EvidenceRow[];
}

/** The rows are read only as they are asked for. Each list has at least one batch, and the updates come first. */
export interface EvidenceReading {
  readonly about: Omit<RuleEvidence, 'updates' | 'fixes'>;
  readonly batches: AsyncIterable<EvidenceBatch>;
}

type Days = z.output<typeof PeriodSchema>;

export async function readRuleEvidence(
  source: RecordSource,
  view: Present & { readonly rule: RuleStatus | undefined },
  days: Days,
): Promise<EvidenceReading> {
  const { now, zone } = view;
  const { from, to, start, end } = resolvePeriod(view, days);
  // The present rule and the present state of a machine say nothing about a period that has ended.
  const rule = start <= now && now < end ? view.rule : undefined;
  return {
    about: {
      from,
      to,
      periodTimeZone: zone,
      covers: rule === undefined ? 'machines-with-open-updates' : 'all-machines',
      scope: rule === undefined ? `${SCOPE_OF_RECORDS} ${LIMIT_OF_PROOF}` : describeScope(rule, view),
      note: describeReconstruction((await source.rows(RECONSTRUCTED)).get('updates'), start, zone),
    },
    batches: toBatches(readRecords(source, { start, end }, now), rule?.machines ?? []),
  };
}

export function resolvePeriod({ now, zone }: Present, days: Days): Period & Required<Days> {
  const to = days.to ?? localDay(now, zone);
  const from = days.from ?? localDay(Date.parse(to) - DEFAULT_DAYS * DAY_MS, 'UTC');
  return { from, to, start: instantOf(Date.parse(from), zone), end: endOfDay(to, zone) };
}

async function* toBatches(
  judged: AsyncIterable<readonly JudgedRecord[]>,
  machines: readonly MachineUnderRule[],
): AsyncGenerator<EvidenceBatch> {
  const byName = new Map(machines.map((machine) => [machine.name, machine]));
  const toRow = (one: JudgedRecord): EvidenceRow => {
    const { isOutOfService: _, ...record } = one;
    const dates = isOpenRecord(record) && datesOfLists(byName.get(record.machine));
    return formatInstants({ ...record, since: recordStart(record), ...dates }, RECORD_INSTANTS);
  };
  const hasOpenUpdate = new Map<string, boolean>();
  const allFixes: JudgedRecord[] = [];
  for await (const records of judged) {
    const { updates = [], fixes = [] } = Object.groupBy(records, ({ fix }) => (fix ? 'fixes' : 'updates'));
    for (const one of updates)
      hasOpenUpdate.set(one.machine, hasOpenUpdate.get(one.machine) || isOpenRecord(one));
    allFixes.push(...fixes);
    yield { list: 'updates', rows: updates.map(toRow) };
  }
  yield { list: 'updates', rows: formatInstants(listMachineRows(machines, hasOpenUpdate), RECORD_INSTANTS) };
  for await (const fixes of sliceInTurns(allFixes)) yield { list: 'fixes', rows: fixes.map(toRow) };
}

/** Rows for the machines whose present state no record shows. `hasOpenUpdate` has the machines that have a record. */
function listMachineRows(machines: readonly MachineUnderRule[], hasOpenUpdate: ReadonlyMap<string, boolean>) {
  const isShown = ({ name, state }: MachineUnderRule): boolean =>
    state === 'up-to-date'
      ? hasOpenUpdate.has(name)
      : state !== 'unknown' && hasOpenUpdate.get(name) === true;
  return machines
    .filter((machine) => !isShown(machine))
    .map((machine) => ({ machine: machine.name, state: machine.state, ...datesOfLists(machine) }));
}

function datesOfLists(machine: MachineUnderRule | undefined): Pick<UpdateRecord, 'listsAt' | 'contentAt'> {
  const { listsAt, contentAt } = machine?.evidence.answer?.updates ?? {};
  return { listsAt, contentAt };
}
