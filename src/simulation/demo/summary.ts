/** Texts that the demo prints before and after its two days. With its story, they fit a terminal of 80 by 24. */

import { formatCount } from '../../common/format.ts';
import { isOver, type RunSummary } from '../../core/engine/runs/runs.ts';
import { wrap } from '../../core/reports/text-width.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import type { DemoFacts } from './facts.ts';
import type { OwnInput } from './folder.ts';
import { COMPLIANCE_JOB, DEFRAGMENT_JOB, TOKEN } from './site.ts';

export interface Introduction {
  readonly version: string;
  readonly hypervisors: number;
  /** For a demo that is being continued: the command that begins a new one. */
  readonly startOver: string | undefined;
}

export function formatIntroduction({ version, hypervisors, startOver }: Introduction): string[] {
  return [
    `Nightshift ${version} plays the last two days on ${hypervisors} simulated hypervisors.`,
    ...(startOver === undefined ? [] : [`The interrupted night continues. To start a new one: ${startOver}`]),
  ];
}

export interface DemoOutcome {
  readonly facts: Pick<DemoFacts, 'nights' | 'releases'>;
  /** What `nightshift status` says about the rule, and the headlines of what needs attention. */
  readonly rule: string;
  readonly needs: readonly string[];
  /** `nightshift status` lists no obstacle either, such as a wait for an owner. */
  readonly isAllClear: boolean;
  readonly runs: readonly Pick<RunSummary, 'state'>[];
  /** Scheduled runs that were skipped, and why. */
  readonly leftOut: readonly string[];
}

/** Runs that were skipped or did not succeed. */
export function unexpectedErrors({ runs, leftOut }: DemoOutcome): number {
  return leftOut.length + runs.filter(({ state }) => isOver(state) && state !== 'succeeded').length;
}

export interface OutcomeView {
  readonly width: number;
  /** How a command for this demo begins, such as `npx nightshift -c var/demo/nightshift.yaml`. */
  readonly nightshift: string;
  readonly mailFolder: string;
  readonly configFile: string;
  readonly input: OwnInput['kind'] | undefined;
  /** The names of the jobs in the folder of `--jobs`. */
  readonly ownJobs?: readonly string[] | undefined;
  readonly consoleUrl: string;
  /** The daemon and the cloud keep running. */
  readonly staysOpen: boolean;
  /** The reply page of an owner whose server cannot be migrated. */
  readonly reply: { readonly server: string; readonly path: string } | undefined;
}

type Row = readonly [label: string, target: string];
/** Where to see a result: in the console, or with a command that needs no daemon. */
type Result = readonly [label: string, page: string, command: string];

const LABEL_WIDTH = 15;
const JOBS_SHOWN = 3;

/** Commands and links are never broken, because people copy them. */
export function formatOutcome(outcome: DemoOutcome, view: OutcomeView): string[] {
  const { rule, leftOut } = outcome;
  const {
    width,
    nightshift,
    mailFolder,
    consoleUrl,
    staysOpen,
    reply,
    input,
    configFile,
    ownJobs = [],
  } = view;
  const [job = input === 'feed' ? COMPLIANCE_JOB : CAMPAIGN_JOB] = ownJobs;
  const errors = unexpectedErrors(outcome);
  const sentences = (...texts: readonly (string | false)[]): string[] =>
    texts.flatMap((text) => (text ? wrap(text, { width, hang: 0 }) : []));
  const attention = describeNeeds(outcome);
  const rows: Row[] = [
    ...listResults(outcome, view).map(
      ([label, page, command]): Row => [label, staysOpen ? consoleUrl + page : `${nightshift} ${command}`],
    ),
    ['The status', `${nightshift} status`],
    ...(staysOpen ? [['Your settings', `${configFile}; edit it, and run reload`] as const] : []),
  ];
  return [
    ...sentences(
      input === 'feed' || input === 'jobs' ? attention : `${rule} ${attention}`,
      ...leftOut,
      errors > 0 && `${formatCount(errors, 'run')} failed unexpectedly.`,
    ),
    ...rows.map(([label, target]) => `  ${label.padEnd(LABEL_WIDTH)}  ${target}`),
    `All mails are in ${mailFolder}.${reply ? ` To answer as the owner of ${reply.server}:` : ''}`,
    ...(reply ? [`  ${consoleUrl}${reply.path}`] : []),
    ...sentences(ownJobs.length > 0 && 'To run your job while the demo is open, type in a second terminal:'),
    ...ownJobs.slice(0, JOBS_SHOWN).map((name) => `  ${nightshift} run ${name} --go --follow`),
    ...sentences(
      staysOpen
        ? 'The daemon keeps running, and Ctrl-C stops it. To start a job over HTTP:'
        : 'The demo has stopped. In a terminal, it keeps serving its console, and you can start a job over HTTP:',
    ),
    `  curl -H 'Authorization: Bearer ${TOKEN}' -H 'Content-Type: application/json' \\`,
    `    -d '{}' ${consoleUrl}/api/v1/jobs/${job}/runs`,
  ];
}

function describeNeeds({ needs, isAllClear }: DemoOutcome): string {
  if (needs.length > 0) return `Needs attention: ${needs.join('; ')}.`;
  return isAllClear ? 'Nothing needs attention.' : 'The status shows what is still open.';
}

function listResults({ facts }: DemoOutcome, { input }: OutcomeView): Result[] {
  if (input === 'jobs') return [['Your jobs', '/jobs', 'jobs']];
  const owners: Result = ['Mailed owners', '/compliance/owners', 'findings'];
  if (input === 'feed') return [owners, ['The report', `/jobs/${COMPLIANCE_JOB}`, `show ${COMPLIANCE_JOB}`]];
  const night: Result[] = [
    ['Last night', `/nights/${facts.nights.at(-1)?.date}`, `show ${CAMPAIGN_JOB}`],
    ['Defragmentation', `/jobs/${DEFRAGMENT_JOB}`, `show ${DEFRAGMENT_JOB}`],
  ];
  if (input === 'fleet') return night;
  const bundles = facts.releases.map(
    ({ version }): Result => ['The bundle', '/releases', `why release ${version}`],
  );
  return [...night, owners, ...bundles];
}
