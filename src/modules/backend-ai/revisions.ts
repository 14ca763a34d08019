/**
 * The graph of Alembic revisions of a Backend.AI release. Every graph comes from the files of a package, and a database
 * is asked only for its current revision. A line that is not understood is an error, because a revision that is
 * overlooked would be applied twice or never.
 */
import { PermanentError } from '../../common/errors.ts';
import { formatList } from '../../common/format.ts';

export interface Revision {
  readonly id: string;
  /** Parent revisions: several for a merge, none for the first revision. */
  readonly follows: readonly string[];
  /** Further revisions that Alembic applies before this one. */
  readonly dependsOn?: readonly string[];
  readonly title?: string;
}

/** Migration data in the package of a release. */
export interface ShippedMigrations {
  readonly revisions: readonly Revision[];
  /** Histories of older releases, by release: `apply-missing-revisions` uses them to find out what is missing. */
  readonly dumps: Readonly<Record<string, readonly string[]>>;
}

export interface ShippedPackage extends ShippedMigrations {
  /** The Python versions that it runs on. */
  readonly python: string | undefined;
}

/** `r1, r2 -> r3`, or with a dependency and a title, `r2 (r1) -> r3, copy the data`. */
const REVISION_LINE = /^(?:<base>|(\w+(?:, \w+)*))(?: \((\w+(?:, \w+)*)\))? -> (\w+)(?:, (.*))?$/;
/** `r3 (head) (mergepoint)` */
const CURRENT_LINE = /^(\w+)(?: \([a-z ]+\))*$/;
/** A site's alembic.ini may send the log to standard output. */
const LOG_LINE = /\b(?:DEBUG|INFO|WARN(?:I|ING)?)\b/;

/** Parses revisions, lines such as `dump 24.03.11 r1 r2`, and `Requires-Python: …`. */
export function parseShippedPackage(text: string): ShippedPackage {
  const revisions: Revision[] = [];
  const dumps: Record<string, readonly string[]> = {};
  let python: string | undefined;
  for (const line of linesOf(text)) {
    const [keyword, ...words] = line.split(' ');
    if (keyword === 'dump') dumps[words[0]!] = words.slice(1);
    else if (keyword === 'Requires-Python:') python = words.join(' ');
    else revisions.push(parseRevision(line));
  }
  const known = new Set(revisions.map(({ id }) => id));
  const absent = revisions.flatMap(predecessorsOf).find((id) => !known.has(id));
  if (absent !== undefined)
    throw new PermanentError(`its migrations refer to the revision ${absent}, which is not among them`);
  return { revisions, dumps, python };
}

function parseRevision(line: string): Revision {
  const [, follows, dependsOn, id, title] = REVISION_LINE.exec(line) ?? [];
  if (id === undefined) throw describeUnexpectedOutput(line);
  return {
    id,
    follows: follows?.split(', ') ?? [],
    ...(dependsOn && { dependsOn: dependsOn.split(', ') }),
    ...(title && { title }),
  };
}

/** Parses the output of `alembic current`. Permanent error unless the database is at exactly one revision. */
export function parseCurrentRevision(text: string): string {
  const ids = linesOf(text).flatMap((line) => {
    const id = CURRENT_LINE.exec(line)?.[1];
    if (id === undefined && !LOG_LINE.test(line)) throw describeUnexpectedOutput(line);
    return id ?? [];
  });
  if (ids.length === 1) return ids[0]!;
  throw new PermanentError(
    ids.length === 0
      ? 'the database has no Alembic revision'
      : `the database is at several Alembic revisions at once (${formatList(ids, 3)}), so an earlier migration was not completed`,
  );
}

function linesOf(text: string): readonly string[] {
  return text.split('\n').flatMap((line) => line.trim() || []);
}

function describeUnexpectedOutput(line: string): PermanentError {
  return new PermanentError(`Nightshift does not understand the line "${line.slice(0, 200)}"`);
}

/** The revisions that no other one follows. A release that Alembic can install has exactly one. */
export function headsOf(revisions: readonly Revision[]): readonly string[] {
  const followed = new Set(revisions.flatMap(({ follows }) => follows));
  return revisions.map(({ id }) => id).filter((id) => !followed.has(id));
}

/** What a database at the revision `current` has applied. Each revision is listed before those that it needs. */
export function historyAt(current: string, revisions: readonly Revision[]): readonly string[] {
  const predecessors = new Map(revisions.map((revision) => [revision.id, predecessorsOf(revision)]));
  const visited = new Set<string>();
  const oldestFirst: string[] = [];
  const visit = (id: string): void => {
    if (visited.has(id)) return;
    visited.add(id);
    for (const earlier of predecessors.get(id) ?? []) visit(earlier);
    oldestFirst.push(id);
  };
  visit(current);
  return oldestFirst.toReversed();
}

function predecessorsOf({ follows, dependsOn = [] }: Revision): readonly string[] {
  return [...follows, ...dependsOn];
}
