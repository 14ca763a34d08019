/** The evidence that `patchWithin` was met in a period, with one row for each machine and update. */

import { z } from 'zod';
import { byName } from '../../../../common/names.ts';
import { type RecordOf, Timestamp } from '../../../../common/record-type.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, formatInstants, type Present, toIso } from '../../../../common/time/instant.ts';
import { endOfDay, instantOf, localDay } from '../../../../common/time/local-time.ts';
import { withIsoDate } from '../../../../common/time/spellings.ts';
import { APPLIED_INSTANTS, type AppliedUpdate, appliedUpdatesTable } from '../../tables/security-updates.ts';
import { dueDate } from '../../updates/clocks/update-clocks.ts';
import type { FactSource } from '../fleet/stored-facts.ts';
import { toFiles } from '../required-fixes/evidence-files.ts';
import { describeScope } from './rule-report.ts';
import { type MachineUnderRule, RULE_STATES, type RuleStatus } from './rule-status.ts';

const DEFAULT_DAYS = 30;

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
    .enum([...RULE_STATES, 'on-time', 'late'])
    .describe(
      'on-time and late are for updates that are running. A machine has a row without a package if it is unknown, or had no update',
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
});

type UpdateRow = Pick<
  AppliedUpdate,
  'machine' | 'package' | 'version' | 'firstSeen' | 'due' | 'listsAt' | 'contentAt'
> &
  Pick<RecordOf<typeof RowSchema>, 'state'>;

export const RuleEvidenceSchema = z
  .object({
    from: z.string(),
    to: z.string(),
    scope: z.string().describe('What the rule covers, and what it cannot prove'),
    updates: z
      .array(RowSchema)
      .describe('The updates that were open at any time in the period, each in its present state'),
  })
  .meta({ id: 'PatchEvidence' });
export type RuleEvidence = RecordOf<typeof RuleEvidenceSchema>;

export async function readRuleEvidence(
  source: Pick<FactSource, 'rows'>,
  view: Present & { readonly rule: RuleStatus },
  period: z.output<typeof PeriodSchema>,
): Promise<RuleEvidence> {
  const { rule, now, zone } = view;
  const to = period.to ?? localDay(now, zone);
  const from = period.from ?? localDay(Date.parse(to) - DEFAULT_DAYS * DAY_MS, 'UTC');
  const start = instantOf(Date.parse(from), zone);
  const end = endOfDay(to, zone);
  const applied = await readApplied(source, start, now);
  const updates = [...rule.machines.flatMap((machine) => openRows(machine, view)), ...applied.map(appliedRow)]
    .filter(({ firstSeen }) => firstSeen < end)
    .toSorted((a, b) => b.firstSeen - a.firstSeen || byName(a.machine, b.machine));

  // The present state of a machine says nothing about a period that has ended.
  const currentMachines = start <= now && now < end ? rule.machines : [];
  const listed = new Set(updates.map(({ machine }) => machine));
  const rowsWithoutUpdate = currentMachines
    .filter(({ name, state }) => state === 'unknown' || !listed.has(name))
    .map(({ name, state, evidence }) => ({
      machine: name,
      state,
      listsAt: evidence.answer?.updates?.listsAt,
      contentAt: evidence.answer?.updates?.contentAt,
    }));
  const rows = formatInstants([...updates, ...rowsWithoutUpdate], APPLIED_INSTANTS);
  return { from, to, scope: describeScope(rule, view), updates: rows };
}

/** Reads the updates that were first seen running from `start` on. There is one table for each month. */
async function readApplied(
  source: Pick<FactSource, 'rows'>,
  start: EpochMs,
  now: EpochMs,
): Promise<AppliedUpdate[]> {
  const months: EpochMs[] = [];
  const month = new Date(toIso(start).slice(0, 7));
  while (month.getTime() <= now) {
    months.push(month.getTime());
    month.setUTCMonth(month.getUTCMonth() + 1);
  }
  const tables = await Promise.all(months.map((monthStart) => source.rows(appliedUpdatesTable(monthStart))));
  return tables.flatMap((rows) => [...rows.values()]).filter(({ runningSince }) => runningSince >= start);
}

function appliedRow(update: AppliedUpdate): UpdateRow {
  return { ...update, state: update.runningSince <= update.due ? 'on-time' : 'late' };
}

function openRows(
  { name, openUpdates, isOutOfService, evidence }: MachineUnderRule,
  { rule, now }: { rule: RuleStatus; now: EpochMs },
): UpdateRow[] {
  return openUpdates.map((update) => {
    const due = dueDate(update, rule.periodMs);
    const state = due < now ? 'overdue' : 'due';
    return {
      machine: name,
      state: isOutOfService ? 'out-of-service' : state,
      package: update.package,
      version: update.version,
      firstSeen: update.firstSeen,
      due,
      listsAt: evidence.answer?.updates?.listsAt,
      contentAt: evidence.answer?.updates?.contentAt,
    };
  });
}

export function ruleEvidenceFiles(evidence: RuleEvidence) {
  const table = { rows: evidence.updates, columns: Object.keys(RowSchema.shape) };
  return toFiles(`security-updates-${evidence.from}-to-${evidence.to}`, evidence, table);
}
