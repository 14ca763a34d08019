/** Results of tests and drills in words, and as a JUnit report. */
import { XMLBuilder } from 'fast-xml-parser';
import { formatCount } from '../../common/format.ts';
import { toSingleLine } from '../../common/text/strip-control-chars.ts';
import { SEVERITY } from './compare-runs.ts';
import type { DrillFinding, DrillResult } from './drill.ts';
import { unmetExpectations } from './expectations.ts';
import type { SimulatedRun } from './sandbox.ts';
import type { JobTest } from './test-file.ts';

export interface TestVerdict {
  /** What was exercised. */
  readonly summary: string;
  /** Empty if it passed. */
  readonly failures: readonly string[];
  readonly notes: readonly string[];
  /** For `--json`. */
  readonly details?: object;
}

export interface NamedVerdict extends TestVerdict {
  readonly job: string;
  readonly test: string;
  readonly seconds: number;
}

export function verdictOfTest({ expect }: JobTest, outcome: SimulatedRun, verbose: boolean): TestVerdict {
  const effects = outcome.effects.map(({ text }) => text);
  const mails = outcome.mails.map(({ to, subject, text }) => ({ to, subject, text }));
  const all = [
    ...effects.map((text) => `effect: ${shorten(text)}`),
    ...mails.map(({ to, subject }) => `mail to ${to.join(', ')}: ${subject}`),
  ];
  return {
    summary: formatCounts({ steps: outcome.steps.length, effects: effects.length, mails: mails.length }),
    failures: [
      ...unmetExpectations(expect, outcome),
      ...outcome.unsimulated.map(
        (call) => `cannot be simulated, so add a stub under \`commands\`: ${shorten(call)}`,
      ),
    ],
    notes: [
      ...(verbose ? all : []),
      ...assumptions(outcome.assumed, verbose),
      ...outcome.unused.map((what) => `never used: ${what}`),
    ],
    details: {
      state: outcome.run.state,
      headline: outcome.run.report?.headline,
      effects,
      mails,
      assumed: outcome.assumed,
    },
  };
}

export function verdictOfDrill(
  result: DrillResult,
  { strict, verbose }: { readonly strict: boolean; readonly verbose: boolean },
): TestVerdict {
  const { unmet, findings, killed, boundaries, runs, effects, mails } = result;
  const assumed = assumptions(result.assumed, verbose);
  if (unmet.length > 0)
    return {
      summary: 'the drill was skipped, because the job fails even without a kill',
      failures: unmet,
      notes: assumed,
      details: result,
    };
  const isFault = ({ kind }: DrillFinding): boolean =>
    SEVERITY[kind] === 'fault' || (strict && SEVERITY[kind] === 'warning');
  const missed = `${formatCount(boundaries - killed, 'kill point')} did not occur when the run was repeated. Does the job use the real time or random values?`;
  return {
    summary: `${formatCounts(result)}; killed at ${killed} of ${boundaries} boundaries in ${formatCount(runs, 'run')}`,
    failures: [...findings.filter(isFault).map(formatFinding), ...(killed < boundaries ? [missed] : [])],
    notes: [
      ...findings.filter((finding) => !isFault(finding)).map(formatFinding),
      ...(effects + mails === 0
        ? ['this run changes nothing, so only its state and result were compared']
        : []),
      ...assumed,
    ],
    details: result,
  };
}

function formatCounts({ steps, effects, mails }: Pick<DrillResult, 'steps' | 'effects' | 'mails'>): string {
  return `${formatCount(steps, 'step')}, ${formatCount(effects, 'effect')}, ${formatCount(mails, 'mail')}`;
}

function formatFinding({ kind, step, what, killedAt }: DrillFinding): string {
  const finding = `${kind}: ${step === undefined ? '' : `step "${step}": `}${kind.startsWith('different') ? what : shorten(what)}`;
  const [kill, ...others] = killedAt;
  if (kill === undefined || SEVERITY[kind] === 'note') return finding;
  if (others.length > 0)
    return `${finding} (after ${killedAt.length} kills; use --thorough to find out which kill caused it)`;
  const elsewhere = kill.step === undefined || kill.step === step ? '' : `in "${kill.step}", `;
  return `${finding} (killed ${elsewhere}${kill.moment === `after ${what}` ? 'right after it' : shorten(kill.moment)})`;
}

function assumptions(calls: readonly string[], verbose: boolean): string[] {
  if (verbose || calls.length <= 1) return calls.map((call) => `assumed to succeed: ${shorten(call)}`);
  return [`${calls.length} calls have no stub and were assumed to succeed; --verbose lists them`];
}

/** Commands may contain whole scripts, which their arguments follow. */
function shorten(text: string): string {
  return text.length > 160 ? `${text.slice(0, 60)} … ${text.slice(-95)}` : text;
}

/** One suite per job. */
export function junitReport(name: string, verdicts: readonly NamedVerdict[]): string {
  const totals = (some: readonly NamedVerdict[]): object => ({
    '@_tests': some.length,
    '@_failures': some.filter(({ failures }) => failures.length > 0).length,
    '@_errors': 0,
    '@_time': some.reduce((sum, { seconds }) => sum + seconds, 0).toFixed(3),
  });
  // XML cannot hold control characters, not even escaped.
  const textOf = (lines: readonly string[]): string => lines.map(toSingleLine).join('\n');
  const testsuite = [...Map.groupBy(verdicts, ({ job }) => job)].map(([job, some]) => ({
    '@_name': job,
    ...totals(some),
    testcase: some.map(({ test, seconds, summary, failures, notes }) => ({
      '@_classname': job,
      '@_name': textOf([test]),
      '@_time': seconds.toFixed(3),
      ...(failures.length > 0 && {
        failure: { '@_message': textOf(failures.slice(0, 1)), '#text': textOf(failures) },
      }),
      'system-out': textOf([summary, ...notes]),
    })),
  }));
  const builder = new XMLBuilder({ ignoreAttributes: false, format: true, suppressBooleanAttributes: false });
  return `<?xml version="1.0" encoding="UTF-8"?>\n${builder.build({ testsuites: { '@_name': name, ...totals(verdicts), testsuite } })}`;
}
