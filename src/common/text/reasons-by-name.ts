/** Words the reasons of several hosts or servers, so that no reason ends up inside another sentence. */
import { formatList } from '../format.ts';
import { beginSentence, joinClauses } from './sentence.ts';

interface NamedReason {
  readonly name: string;
  readonly why: string;
}

const MAX_NAMES = 5;
const MAX_REASONS = 5;

/**
 * `lead` says in one clause what is true of all the names. Their reasons follow as sentences. If the reasons differ,
 * each is labelled with the names that share it.
 */
export function reasonsByName(lead: (names: string) => string, all: readonly NamedReason[]): string {
  const groups = [...Map.groupBy(all, ({ why }) => why)];
  const reasons = groups
    .slice(0, MAX_REASONS)
    .map(([why, alike]) => (groups.length === 1 ? why : `${listNames(alike)}: ${beginSentence(why)}`));
  const others = groups.slice(MAX_REASONS).flatMap(([, alike]) => alike);
  const rest = others.length === 0 ? undefined : `there are other reasons for ${listNames(others)}`;
  return joinClauses(lead(listNames(all)), ...reasons, rest);
}

function listNames(all: readonly NamedReason[]): string {
  return formatList([...new Set(all.map(({ name }) => name))], MAX_NAMES);
}
