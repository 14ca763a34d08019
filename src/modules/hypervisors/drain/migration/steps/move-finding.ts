/** The result of the check of a server after its migration, and the form in which journals store it. */

export type MoveFinding =
  | { readonly kind: 'no harm' }
  | { readonly kind: 'lost on source'; readonly symptom: string }
  | { readonly kind: 'lost on target'; readonly why: string };

export const NO_HARM: MoveFinding = { kind: 'no harm' };

type StoredFinding = null | string | { readonly halted: string };

export function storeFinding(finding: MoveFinding): StoredFinding {
  if (finding.kind === 'no harm') return null;
  return finding.kind === 'lost on source' ? finding.symptom : { halted: finding.why };
}

export function loadFinding(stored: StoredFinding): MoveFinding {
  if (stored === null) return NO_HARM;
  if (typeof stored === 'string') return { kind: 'lost on source', symptom: stored };
  return { kind: 'lost on target', why: stored.halted };
}
