/** Runs suites one at a time, remembers their results, and describes them in one table. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { sentence } from './tally.js';

/**
 * @typedef {import('./tally.js').Tally} Tally
 * @typedef {{ readonly name: string, readonly needs?: string, readonly ownFiles?: RegExp, readonly chosen?: readonly string[], run(): Promise<Tally> }} Suite
 * @typedef {{ readonly fingerprints: Readonly<Record<string, string>>, readonly commit: string }} Source
 * @typedef {Tally & { readonly fingerprint?: string, readonly commit: string, readonly minutes: number }} Result
 * @typedef {Record<string, Result | undefined>} Results
 */

/**
 * Runs each suite that has not passed with its fingerprint. Returns the latest result of every suite that has ever run.
 *
 * @param {readonly Suite[]} suites
 * @param {{ file: string, source: Source, isInterrupted: () => boolean, log: (text: string) => void }} surroundings
 * @returns {Promise<Results>}
 */
export async function runRemaining(suites, { file, source, isInterrupted, log }) {
  /** @type {Results} */
  const results = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
  const remaining = suites.filter(({ name }) => !hasPassedOn(source.fingerprints[name], results[name]));
  mkdirSync(dirname(file), { recursive: true });
  for (const [index, suite] of remaining.entries()) {
    log(`\nSuite ${index + 1} of ${remaining.length}: ${suite.name}`);
    const began = performance.now();
    const result = await suite.run();
    if (isInterrupted()) break;
    const minutes = (performance.now() - began) / 60_000;
    results[suite.name] = {
      ...result,
      fingerprint: source.fingerprints[suite.name],
      commit: source.commit,
      minutes,
    };
    writeFileSync(file, JSON.stringify(results));
  }
  return results;
}

/**
 * A suite in which every test was skipped is tried again, because its programs may have been installed since.
 *
 * @param {string | undefined} fingerprint
 * @param {Result | undefined} result
 */
function hasPassedOn(fingerprint, result) {
  return (
    result !== undefined && result.fingerprint === fingerprint && result.failed === 0 && result.passed > 0
  );
}

/**
 * @param {readonly Suite[]} suites
 * @param {Results} results
 * @param {Source} source
 */
export function describeResults(suites, results, source) {
  const rows = suites.map((suite) => {
    const result = results[suite.name];
    if (result === undefined) return [suite.name, 'not run', '', ''];
    return [suite.name, sentence(result), result.minutes.toFixed(1), remarkOn(suite, result, source)];
  });
  const table = [['SUITE', 'RESULT', 'MINUTES', 'REMARK'], ...rows];
  const widths = [0, 1, 2].map((column) => Math.max(...table.map((row) => row[column]?.length ?? 0)));
  return table.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

/**
 * @param {Suite} suite
 * @param {Result} result
 * @param {Source} source
 */
function remarkOn({ name, needs }, { skipped, fingerprint, commit }, source) {
  return [
    fingerprint !== source.fingerprints[name] && `It ran on other source, at ${commit}.`,
    skipped > 0 && needs && `It needs ${needs}.`,
  ]
    .filter(Boolean)
    .join(' ');
}
