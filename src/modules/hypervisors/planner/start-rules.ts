/** Decides which hypervisors may start tonight: asks each rule in turn and keeps the reason for every refusal. */
import type { FindingCode } from '../names/reason.ts';

/** One rule for which hypervisors may start. It is notified of every candidate that all rules allow. */
export interface StartRule<Candidate> {
  /** The kind of reason that it gives. */
  readonly code: FindingCode;
  /** Why this candidate must not start tonight; undefined if it may. */
  whyNot(candidate: Candidate): string | undefined;
  /** Records that this candidate starts tonight. */
  take(candidate: Candidate): void;
}

interface Refusal {
  readonly name: string;
  readonly code: FindingCode;
  readonly why: string;
}

export interface StartDecisions<Candidate> {
  readonly order: readonly Candidate[];
  readonly held: readonly Refusal[];
  /** Allowed by the rules, but beyond the limit. */
  readonly later: readonly Candidate[];
}

/** Asks the rules about each candidate, in order. The first rule that objects gives the reason. */
export function applyStartRules<Candidate extends { readonly name: string }>(
  queue: readonly Candidate[],
  rules: readonly StartRule<NoInfer<Candidate>>[],
  limit: number,
): StartDecisions<Candidate> {
  const order: Candidate[] = [];
  const later: Candidate[] = [];
  const held: Refusal[] = [];
  for (const candidate of queue) {
    const [refusal] = rules.values().flatMap((rule) => {
      const why = rule.whyNot(candidate);
      return why === undefined ? [] : [{ name: candidate.name, code: rule.code, why }];
    });
    if (refusal !== undefined) held.push(refusal);
    else if (order.length >= limit) later.push(candidate);
    else {
      order.push(candidate);
      for (const rule of rules) rule.take(candidate);
    }
  }
  return { order, held, later };
}
