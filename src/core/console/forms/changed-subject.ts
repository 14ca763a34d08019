/**
 * Finds what people have changed about the subject of a form since it was opened. No form declares anything for this: its
 * subject is whatever its address or its text fields name, and the audit trail has each change with the key of its row.
 * Runs are left out, because the engine refuses what no longer fits the state of a run.
 */

import { quoteReason } from '../../../common/text/no-reason.ts';
import { describeEntries } from '../../actions/activity.ts';
import type { FormField } from '../parts/fields.ts';
import type { FormValues } from '../parts/form-values.ts';
import { when } from '../parts/times.ts';
import type { Visit } from '../visit.ts';

const CHANGES_SHOWN = 10;
const PROSE_FIELDS = new Set(['why', 'reason', 'comment']);

/** One sentence for each change, oldest first. A button that acts at once has shown nothing, and so has no `opened`. */
export async function describeChangesSinceOpened(
  visit: Visit,
  fields: readonly FormField[],
  values: FormValues,
): Promise<string[]> {
  const { opened = '' } = values;
  const subjects = listSubjects(visit.query, fields, values);
  if (!/^\d{1,15}-\d{1,9}$/.test(opened) || subjects.length === 0) return [];
  const { entries } = await visit.engine.audit.page({
    all: false,
    after: opened,
    limit: CHANGES_SHOWN,
    matches: ({ act }) => changesRowOf(act, subjects),
  });
  return (await describeEntries(entries.toReversed(), visit.zone)).map(
    ({ at, by, what, why }) => `${quoteReason(`${by} ${what} (${when(at, visit)})`, why)}.`,
  );
}

function listSubjects(query: FormValues, fields: readonly FormField[], values: FormValues): string[] {
  const named = Object.entries(query).flatMap(([name, value = '']) => (name === 'back' ? [] : value));
  const typed = fields
    .filter(({ name, select, radios }) => !PROSE_FIELDS.has(name) && !select && !radios)
    .flatMap(({ name }) => values[name]?.split(/[\s,]+/) ?? []);
  return [...named, ...typed].filter((subject) => subject !== '');
}

/** Such an act is `set TABLE KEY` or `delete TABLE KEY`. The subject may be one word of a key, as in `kernel 6.1.0-28`. */
function changesRowOf(act: string, subjects: readonly string[]): boolean {
  const [, key] = /^(?:set|delete) \S+( .+)$/s.exec(act) ?? [];
  return key !== undefined && subjects.some((subject) => `${key} `.includes(` ${subject} `));
}
