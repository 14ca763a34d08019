/** Chooses the tests that a change reaches, and puts them into parts, of which the quickest come first. */
import { dirname, join } from 'node:path';
import { formatCount } from '../../../src/common/format.ts';
import type { Mutant } from '../../suites/mutations/mutant.ts';
import type { TestKind } from '../test-kinds.ts';
import { asSourcePath, FUZZ, type LongSuite, RULES } from './reached-by.ts';

export interface Project {
  /** The text of each file of code, by its path. */
  readonly texts: ReadonlyMap<string, string>;
  readonly kinds: ReadonlyMap<string, TestKind>;
  readonly mutants: readonly Mutant[];
}

export interface Part extends LongSuite {
  readonly name: string;
}

/** The mean wall time of a file or mutant on two idle cores. */
const SECONDS = { quick: 0.4, system: 22, crash: 90, mutant: 5 };
/** An interruption costs at most one part. */
const FILES_IN_A_PART = { quick: Infinity, system: 15, crash: 4 };

export function chooseTests(changed: readonly string[], { texts, kinds, mutants }: Project): Part[] {
  const importers = findImporters(changed, texts);
  const ownMutants = mutants.filter(({ file, tests }) =>
    [file, ...tests].some((path) => changed.includes(path)),
  );
  const rules = changed.map(asSourcePath).flatMap((path) =>
    RULES.flatMap(({ changed: pattern, tests = [], crashTests = [], suites = [] }) => {
      const match = pattern.exec(path);
      const fill = (start: string): string => start.replace('$1', match?.[1] ?? '');
      return match === null ? [] : { tests: tests.map(fill), crashTests: crashTests.map(fill), suites };
    }),
  );
  const starts = new Set([
    ...rules.flatMap(({ tests }) => tests),
    ...ownMutants.flatMap(({ tests }) => tests),
  ]);
  const crashStarts = new Set(rules.flatMap(({ crashTests }) => crashTests));
  const isChosen = (path: string, kind: TestKind): boolean =>
    importers.has(path) ||
    (kind === 'crash' ? crashStarts : starts).values().some((start) => path.startsWith(start));
  const partsOf = (kind: TestKind): Part[] =>
    toParts(
      kind,
      [...kinds].flatMap(([path, its]) => (its === kind && isChosen(path, kind) ? path : [])),
    );

  const suites = new Set([
    ...rules.flatMap((rule) => rule.suites),
    ...(importers.has(FUZZ.file) ? [FUZZ.suite] : []),
  ]);
  const mutated = [...new Set(ownMutants.map(({ file }) => file))];
  const ofMutants: Part = {
    name: `mutants: ${ownMutants.length}`,
    command: ['mutations', '--quick', ...mutated],
    minutes: (ownMutants.length * SECONDS.mutant) / 60,
  };
  return [
    ...partsOf('quick'),
    ...(mutated.length === 0 ? [] : [ofMutants]),
    ...partsOf('system'),
    ...partsOf('crash'),
    ...[...suites]
      .toSorted((a, b) => a.minutes - b.minutes)
      .map((suite) => ({ ...suite, name: suite.command.join(' ') })),
  ];
}

function toParts(kind: TestKind, files: readonly string[]): Part[] {
  const groups = [...Map.groupBy(files, (_, index) => Math.floor(index / FILES_IN_A_PART[kind])).values()];
  return groups.map((group, index) => ({
    name: `${kind}${groups.length > 1 ? ` ${index + 1}` : ''}: ${formatCount(group.length, 'file')}`,
    command: [kind === 'quick' ? 'test' : kind, ...group],
    minutes: (group.length * SECONDS[kind]) / 60,
  }));
}

/**
 * The changed files, and all that load one of them when they are loaded or name it as a file to read. Types do not count,
 * because the check covers them. Nor does `import()`, through which everything reaches everything.
 */
function findImporters(changed: readonly string[], texts: Project['texts']): Set<string> {
  const importersOf = new Map<string, string[]>();
  for (const [path, text] of texts) {
    const code = text.replaceAll(/^(?:import|export) type [^;]+;|\bimport\([^)]*\)/gm, '');
    for (const [, name = ''] of code.matchAll(/'([\w./-]+\.[a-z]+)'/g))
      importersOf.getOrInsert(join(dirname(path), name), []).push(path);
  }
  const reached = new Set(changed);
  for (const path of reached) for (const importer of importersOf.get(path) ?? []) reached.add(importer);
  return reached;
}
