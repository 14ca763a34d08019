/** Which files are quick tests, system tests and crash tests. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './source-fingerprint.js';

export type TestKind = 'quick' | 'system' | 'crash';

/** Crash and soak tests: kills at every boundary of a journal or at random, long outages, random requests. */
export const CRASH = [
  'test/**/*crash.test.ts',
  'test/**/*-killed.test.ts',
  'test/core/engine/{soak,processes,quarantine,redis-away}.test.ts',
  'test/core/http/fuzz.test.ts',
];

export const ALL = ['test/**/*.test.ts'];
export const OF_THE_LAB = 'test/suites/lab/**';

export const SLOW = keepFilesWith('@module-tag slow', globSync(ALL, { cwd: ROOT }));

/** Tests that need other programs than Redis and OpenSSH, or that play whole nights and processes. */
export const SYSTEM = ['test/**/*.system.test.ts', ...SLOW];

export function keepFilesWith(text: string, files: readonly string[]): string[] {
  return files.filter((file) => readFileSync(join(ROOT, file), 'utf8').includes(text));
}

export function listTestKinds(): Map<string, TestKind> {
  const list = (patterns: readonly string[], kind: TestKind) =>
    globSync(patterns, { cwd: ROOT, exclude: [OF_THE_LAB] })
      .toSorted()
      .map((path) => [path, kind] as const);
  return new Map([...list(ALL, 'quick'), ...list(SYSTEM, 'system'), ...list(CRASH, 'crash')]);
}
