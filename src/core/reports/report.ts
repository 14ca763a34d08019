/**
 * A report as data: a headline, and sections of items. Jobs say what there is to report, and one renderer each decides
 * how the terminal, the console, a mail and a chat message show it.
 */
import { z } from 'zod';
import { type RecordOf, Strings, Timestamp } from '../../common/record-type.ts';
import { SheetSchema } from './sheet.ts';
import { type ReportText, ReportTextSchema } from './text.ts';
import { type VerdictCode, verdictTitle } from './verdicts.ts';

/** The compiler accepts only declared verdicts, but a stored report is never refused because of an unknown one. */
const State = z.string() as z.ZodType<VerdictCode>;
const Path = z.string().describe('The path of a page of the web console');

export const ActionSchema = z
  .object({
    label: z.string(),
    command: z.string().optional().describe('A command that can be pasted into a shell'),
    path: Path.optional(),
  })
  .meta({ id: 'ReportAction', description: 'A next step for the reader: a command, a page, or both' });
export type ReportAction = RecordOf<typeof ActionSchema>;

const Scalar = z.union([z.string(), z.number(), z.boolean()]);
const Flat = z.record(z.string(), z.union([Scalar, z.array(Scalar).readonly()]).optional());
const Fact = z.union([
  Scalar,
  z.array(z.union([Scalar, z.record(z.string(), z.union([Scalar, Flat]).optional())])).readonly(),
  z.object({ at: Timestamp }),
]);

export const ItemSchema = z
  .object({
    subject: z.string().optional().describe('The name of what the item is about, such as a hypervisor'),
    path: Path.optional(),
    state: State.optional().describe('The state of the subject, if it differs from that of the section'),
    code: z.string().optional().describe('A machine-readable code for the reason'),
    facts: z.record(z.string(), Fact).optional().describe('The names, numbers and times of that reason'),
    text: ReportTextSchema,
    actions: z.array(ActionSchema).optional(),
  })
  .meta({ id: 'ReportItem' });
export type ReportItem = RecordOf<typeof ItemSchema>;

export const SectionSchema = z
  .object({
    key: z.string().describe('A machine-readable name for the section'),
    title: z.string().optional().describe('Default: the name of the state, if the section has one'),
    state: State.optional().describe('The state that the items of the section share'),
    text: ReportTextSchema.optional(),
    sheet: SheetSchema.optional(),
    items: z.array(ItemSchema).optional(),
    summary: z
      .array(ItemSchema)
      .optional()
      .describe('What people read in place of many items: one entry for each cause'),
    quote: z
      .string()
      .optional()
      .describe('The words of somebody else, which are shown with their line breaks'),
  })
  .meta({ id: 'ReportSection' });
/** Shown in this order: title, text, sheet, items, quote. A section with nothing but a title is left out. */
export type ReportSection = RecordOf<typeof SectionSchema>;

export const ReportSchema = z
  .object({
    headline: z.string(),
    code: z
      .string()
      .optional()
      .describe(
        'A machine-readable code for the result of the run. Scripts should use this code, because the wording of reports may change',
      ),
    sheet: SheetSchema.optional(),
    sections: z.array(SectionSchema).optional().describe('The details of the report, below the table'),
    lines: Strings.optional().describe(
      'The details as plain text. They repeat the sections, if there are any',
    ),
  })
  .meta({ id: 'Report' });
/** The result of a run. A job gives either `sections` or `lines`; the engine writes the lines for the sections. */
export type Report = RecordOf<typeof ReportSchema>;

/** A report whose details are data. */
export type StructuredReport = Omit<Report, 'lines'> & { readonly sections: readonly ReportSection[] };

export function withoutEmptySections(sections: readonly ReportSection[]): ReportSection[] {
  return sections.filter(
    ({ text = '', sheet, items = [], quote = '' }) =>
      text.length + (sheet?.rows.length ?? 0) + items.length + quote.length > 0,
  );
}

/** Items without a subject. */
export function textItems(texts: readonly ReportText[]): ReportItem[] {
  return texts.map((text) => ({ text }));
}

export function addSections(
  report: StructuredReport,
  ...sections: readonly ReportSection[]
): StructuredReport {
  return { ...report, sections: [...report.sections, ...sections] };
}

export function sectionTitle({ title, state }: ReportSection): string | undefined {
  return title ?? (state && verdictTitle(state));
}
