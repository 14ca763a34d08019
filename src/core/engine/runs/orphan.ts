/** The record of an orphan: something that a run has changed and that no run is going to undo. */
import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { defineTable } from '../table-name.ts';

/** The table of orphans, by id. */
export const ORPHANS = defineTable<Orphan>('orphans');

export const OrphanSchema = z.object({
  id: z
    .string()
    .describe(
      'The name of the file with the instructions for undoing the change, without the extension .txt',
    ),
  subject: z.string(),
  run: z.string().describe('The run that made the change and left it behind. Empty if it is not known'),
  since: Timestamp,
  machine: z
    .string()
    .describe('The machine that stores the file with the instructions for undoing the change'),
  file: z.string(),
  lines: z.array(z.string()).describe('Shell commands that undo the change, with comments'),
  command: z.string().optional().describe('The Nightshift command that undoes the change, if there is one'),
  summary: z.string().optional().describe('What the run has changed, as a sentence'),
  caution: z
    .string()
    .optional()
    .describe('What to consider before running the command that undoes the change'),
});

export type Orphan = RecordOf<typeof OrphanSchema> & {
  /** What `command` needs to know, as JSON. Only the module that wrote it reads it. */
  readonly undo?: string;
  /** A run has undone it. The row stays until the machine that has the file has deleted it. */
  readonly undone?: true;
};
