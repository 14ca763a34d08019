/** The result of the check of a server after its migration, and the form in which journals store it. */

export type MoveFinding =
  | { readonly kind: 'no harm' }
  /** Its signs of life are missing. The breakers say whether other servers may still move. */
  | { readonly kind: 'suspected' }
  | { readonly kind: 'lost on source'; readonly symptom: string }
  | { readonly kind: 'lost on target'; readonly why: string };

export const NO_HARM: MoveFinding = { kind: 'no harm' };

type StoredFinding = null | string | { readonly halted: string } | { readonly kind: 'suspected' };

export function storeFinding(finding: MoveFinding): StoredFinding {
  if (finding.kind === 'no harm') return null;
  if (finding.kind === 'suspected') return finding;
  return finding.kind === 'lost on source' ? finding.symptom : { halted: finding.why };
}

export function loadFinding(stored: StoredFinding): MoveFinding {
  if (stored === null) return NO_HARM;
  if (typeof stored === 'string') return { kind: 'lost on source', symptom: stored };
  return 'kind' in stored ? stored : { kind: 'lost on target', why: stored.halted };
}
