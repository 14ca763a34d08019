/** Remembers the outcome of each seed for the present source, so that an interrupted search can be continued. */
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, sourceFingerprint } from '../../support/source-fingerprint.js';
import type { Outcome } from './play.ts';

const FOLDER = join(ROOT, 'var', 'test', 'promises');

/** The file with everything that happened when this story was last played. */
export function traceFile(name: string | number): string {
  mkdirSync(FOLDER, { recursive: true });
  return join(FOLDER, `${name}.log`);
}

export function openResults() {
  const file = join(FOLDER, `${sourceFingerprint()}.jsonl`);
  mkdirSync(FOLDER, { recursive: true });
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  const known = new Map(lines.map((line) => JSON.parse(line) as [number, Outcome]));
  return {
    get: (seed: number): Outcome | undefined => known.get(seed),
    add: (seed: number, outcome: Outcome): void =>
      appendFileSync(file, `${JSON.stringify([seed, outcome])}\n`),
  };
}
