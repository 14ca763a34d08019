/** Counts what test runs passed and failed, and describes the failures. Pure. */

/**
 * @typedef {{ readonly name: string, readonly error: string }} Failure
 * @typedef {{ readonly passed: number, readonly failed: number, readonly skipped: number, readonly failures?: readonly Failure[] }} Tally
 * @typedef {{ readonly status: string, readonly fullName: string, readonly tags?: readonly string[], readonly failureMessages?: readonly string[] }} TestResult
 * @typedef {{ readonly name?: string, readonly status?: string, readonly message?: string, readonly assertionResults?: readonly TestResult[] }} FileResult
 * @typedef {{ readonly testResults?: readonly FileResult[] }} Report
 */

/** CI shows only about 45 lines, of which the durations and the count need 10. */
const MAX_LINES = 30;
const MAX_LINES_PER_ERROR = 6;
const MAX_LINE_LENGTH = 400;

/**
 * Counts a vitest run by its exit code and JSON report (undefined: it wrote none). A file that failed
 * without a failed test, say because it does not load, counts as one failed; so does a run of which
 * nothing else says why it failed.
 *
 * @param {number} exit
 * @param {Report | undefined} report
 * @returns {Tally & { readonly skippedNames: readonly string[] }}
 */
export function tally(exit, report) {
  const tests = (report?.testResults ?? []).flatMap((file) => file.assertionResults ?? []);
  const passed = tests.filter(({ status }) => status === 'passed').length;
  const failures = (report?.testResults ?? []).flatMap(listFailures);
  const skippedNames = tests
    .filter(({ status }) => status !== 'passed' && status !== 'failed')
    .map(({ fullName }) => fullName);
  if (failures.length === 0 && (exit !== 0 || report === undefined)) {
    const cause = report === undefined ? 'wrote no report' : 'reported an error outside the tests';
    failures.push({ name: 'vitest', error: `It ${cause}, and ended with exit code ${exit}.` });
  }
  return { passed, failed: failures.length, skipped: skippedNames.length, skippedNames, failures };
}

/**
 * @param {FileResult} file
 * @returns {Failure[]}
 */
function listFailures({ name = '', status, message = '', assertionResults = [] }) {
  const failed = assertionResults.filter((test) => test.status === 'failed');
  if (failed.length === 0 && status === 'failed') return [{ name, error: message }];
  return failed.map(({ fullName, failureMessages = [] }) => ({
    name: `${name} > ${fullName}`,
    error: failureMessages[0] ?? '',
  }));
}

/**
 * Counts a program that is not vitest as one test.
 *
 * @param {string} name
 * @param {{ readonly exit: number, readonly errors: string }} end `errors` is the end of its standard error
 * @returns {Tally}
 */
export function tallyProgram(name, { exit, errors }) {
  if (exit === 0) return { passed: 1, failed: 0, skipped: 0 };
  const lines = errors.split('\n').filter((line) => line.trim() !== '');
  const thrown = lines.findLastIndex((line) => /^\w*Error\b/.test(line));
  const cause = lines.slice(thrown === -1 ? 1 - MAX_LINES_PER_ERROR : thrown);
  return oneFailure(name, [`It ended with exit code ${exit}.`, ...cause].join('\n'));
}

/**
 * @param {string} name
 * @param {string} error
 * @returns {Tally}
 */
export function oneFailure(name, error) {
  return { passed: 0, failed: 1, skipped: 0, failures: [{ name, error }] };
}

/**
 * Names each failure, with the beginning of its error. The more failures there are, the fewer lines each one gets.
 *
 * @param {Tally} tally
 */
export function describeFailures({ failures = [] }) {
  const shown = failures.slice(0, MAX_LINES);
  const linesPerError = Math.min(MAX_LINES_PER_ERROR, Math.floor(MAX_LINES / shown.length) - 1);
  const lines = shown.flatMap(({ name, error }) => [
    `Failed: ${name}`,
    ...shortenError(error, linesPerError).map((line) => `  ${line}`),
  ]);
  if (failures.length > shown.length) lines.push(`${failures.length - shown.length} more failed.`);
  return lines;
}

/**
 * Keeps the beginning of the message, and the first place in our own code, which tells the assertions of a test apart.
 *
 * @param {string} error
 * @param {number} maxLines
 */
function shortenError(error, maxLines) {
  const lines = error.split('\n').filter((line) => line.trim() !== '');
  const frames = lines.filter((line) => /^\s+at /.test(line));
  const message = lines.filter((line) => !frames.includes(line));
  const place = frames.find((frame) => /:\d+/.test(frame) && !/node_modules|node:/.test(frame));
  const kept =
    place === undefined || maxLines < 2
      ? message.slice(0, maxLines)
      : [...message.slice(0, maxLines - 1), place];
  return kept.map((line) => line.trim().slice(0, MAX_LINE_LENGTH));
}

/**
 * @param {readonly Tally[]} tallies
 * @returns {Tally}
 */
export function addUp(tallies) {
  return tallies.reduce(
    (sum, each) => ({
      passed: sum.passed + each.passed,
      failed: sum.failed + each.failed,
      skipped: sum.skipped + each.skipped,
      failures: [...(sum.failures ?? []), ...(each.failures ?? [])],
    }),
    { passed: 0, failed: 0, skipped: 0 },
  );
}

/**
 * `12 passed, 0 failed`, and `, 1 skipped` where there is one.
 *
 * @param {Tally} tally
 */
export function sentence({ passed, failed, skipped }) {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}
