/**
 * Hypervisors that could not be reached, so that it is unknown whether they need a reboot. They count neither as
 * needing one nor as not needing one. A cause that several share is shown once.
 */

import { formatCount, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';

export interface Unchecked {
  readonly name: string;
  readonly why: string;
  /** `why`, worded so that all hosts with the same fault can share it. */
  readonly cause: string;
}

const NAMES_SHOWN = 12;

/** A host that needs a reboot but is not ready for it has been checked, although its need is stored as unclear. */
export function isUnchecked(need: RebootNeed): need is Extract<RebootNeed, { need: 'unclear' }> {
  return need.need === 'unclear' && need.unfit !== true;
}

/** Returns the cause in words that do not name the hypervisor. */
export function causeOf({ why, cause }: { readonly why: string; readonly cause?: string }): string {
  return cause ?? why;
}

/** Returns all hypervisors if none of them could be checked, and otherwise undefined. */
export function noneChecked(needs: Readonly<Record<string, RebootNeed>>): readonly Unchecked[] | undefined {
  const answers = Object.entries(needs);
  const unchecked = answers.flatMap(([name, need]) =>
    isUnchecked(need) ? [{ name, why: need.why, cause: causeOf(need) }] : [],
  );
  return answers.length === 0 || unchecked.length < answers.length ? undefined : unchecked;
}

/** Describes the causes in one line, with the remedy where it is known. */
export function formatNoneChecked(unchecked: readonly Unchecked[]): string {
  const causes = groupByCause(unchecked);
  const [first] = causes;
  const clauses = causes.length === 1 && first !== undefined ? [formatCause(first)] : causes.map(formatGroup);
  return joinClauses(`${formatCount(unchecked.length, 'hypervisor')} could not be checked`, ...clauses);
}

/** A note for each hypervisor, with a shared cause worded the same in all of them. */
export function notesOnUnchecked(unchecked: readonly Unchecked[]) {
  return groupByCause(unchecked).flatMap((group) =>
    group.map(({ name, why }) => ({
      subject: `hypervisor ${name}`,
      verdict: 'not checked',
      why: formatCause(group),
      lines: why === formatCause(group) ? undefined : [why],
    })),
  );
}

function groupByCause(unchecked: readonly Unchecked[]): (readonly Unchecked[])[] {
  const sorted = unchecked.toSorted((a, b) => byName(a.name, b.name));
  return [...Map.groupBy(sorted, ({ cause }) => cause).values()].toSorted((a, b) => b.length - a.length);
}

function formatGroup(group: readonly Unchecked[]): string {
  const names = formatList(
    group.map(({ name }) => name),
    NAMES_SHOWN,
  );
  return `${names}: ${formatCause(group)}`;
}

function formatCause(group: readonly Unchecked[]): string {
  const [first, ...others] = group;
  return others.length === 0 ? (first?.why ?? '') : (first?.cause ?? '');
}
