/** Remembers the outcome of each seed for the present source, so that an interrupted search can be continued. */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, sourceFingerprint } from '../../support/source-fingerprint.js';
import type { Outcome } from './play.ts';

export function openResults() {
  const folder = join(ROOT, 'var', 'test', 'promises');
  const file = join(folder, `${sourceFingerprint(['src', 'jobs', 'config', 'test/suites/promises'])}.jsonl`);
  mkdirSync(folder, { recursive: true });
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  const known = new Map(lines.map((line) => JSON.parse(line) as [number, Outcome]));
  return {
    get: (seed: number): Outcome | undefined => known.get(seed),
    add: (seed: number, outcome: Outcome): void =>
      appendFileSync(file, `${JSON.stringify([seed, outcome])}\n`),
  };
}
