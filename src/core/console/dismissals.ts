/** Operators can dismiss some of the things that need attention. Such a need returns when it has a new case. */
import { defineTable } from '../engine/table-name.ts';
import type { FormLink } from './parts/form-values.ts';

export interface Dismissal {
  readonly key: string;
  readonly cases: readonly string[];
}

/** By the key of a need: the cases that it had when an operator dismissed it. */
export const DISMISSED_NEEDS = defineTable<readonly string[]>('dismissed-needs');

/** Adds the button that dismisses the need. `cases` tell a later need with the same key from this one. */
export function dismissible<const Need extends object>(
  need: Need,
  key: string,
  cases: readonly string[],
): Need & { readonly dismissal: Dismissal; readonly forms: readonly FormLink[] } {
  return {
    ...need,
    dismissal: { key, cases },
    forms: [{ form: 'dismiss-need', label: 'Dismiss', subject: { key } }],
  };
}

/** `dismissed` has the rows of `DISMISSED_NEEDS`. */
export function withoutDismissed<Need extends { readonly dismissal?: Dismissal }>(
  needs: readonly Need[],
  dismissed: ReadonlyMap<string, readonly string[]>,
): Need[] {
  return needs.filter(
    ({ dismissal }) =>
      dismissal === undefined || !new Set(dismissal.cases).isSubsetOf(new Set(dismissed.get(dismissal.key))),
  );
}
