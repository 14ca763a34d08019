/** The form that starts a job for real. It needs a recent preview, repeats it, and starts nothing if the result differs. */

import { setTimeout as sleep } from 'node:timers/promises';
import { formatArmed, mayAct } from '../../../common/dry-run.ts';
import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { startRun } from '../../actions/start-run.ts';
import type { Json, Sheet } from '../../engine/job.ts';
import type { IdempotentRequest } from '../../engine/runs/idempotency-key.ts';
import { isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { findRunDetails } from '../../http/find-run.ts';
import { assertMayStart } from '../../http/option-permissions.ts';
import { Problem } from '../../http/problem.ts';
import { readColumn } from '../../reports/sheet.ts';
import { WHY_FIELD } from '../parts/fields.ts';
import type { FormOutcome } from '../parts/frame.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { changesBetween, PREVIEW_VALID_MS } from '../preview.ts';
import type { Visit } from '../visit.ts';
import { type ConsoleForm, nothingChanged, subjectOf } from './form.ts';

/** A repetition that outlasted its request counts for this long after its end; otherwise a slow job could never start. */
const RECHECK_VALID_MS = 60_000;

type Options = Readonly<Record<string, Json>>;

export const START_FORM: ConsoleForm = {
  scope: 'job',
  async open(visit) {
    const job = subjectOf(visit, 'job');
    const preview = await findPreview(visit, job, subjectOf(visit, 'preview'));
    // `startRun` would refuse too, but only after the form has been filled in.
    await assertMayStart(visit, visit.visitor, job, preview.options as Options);
    const started = await startedFrom(visit, preview);
    if (started !== undefined)
      return { ...nothingChanged('This preview has already been started.'), next: pathTo('runs', started) };
    const obstacle = whyNotStartable(visit, preview);
    if (obstacle !== undefined) return nothingChanged(obstacle);
    const armed = visit.config.jobs[job]?.armed;
    const overrides = overriddenSafeguards(visit, preview);
    return {
      title: `Start "${jobTitle(visit.engine, job)}"?`,
      facts: [
        `Preview: ${preview.report?.headline ?? 'the dry run reported nothing.'}`,
        ...namesIn(preview.report?.sheet),
        `This run will make changes${typeof armed === 'object' ? `, but only in ${formatArmed(armed)}` : ''}.`,
        ...overrides,
        ...(visit.overview.mode.mode === ''
          ? []
          : ['Jobs are frozen, so the run will wait before its first disruptive step.']),
      ],
      details:
        'Nightshift repeats the dry run first. If the result differs from the preview, the job is not started.',
      fields: [WHY_FIELD],
      typeToConfirm: overrides.length > 0 ? job : undefined,
      button: jobTitle(visit.engine, job),
      submit: ({ why = '' }) => recheckAndStart(visit, preview, why.slice(0, 1000)),
    };
  },
};

export async function findPreview(visit: Visit, job: string, id: string): Promise<RunDetails> {
  const run = await findRunDetails(visit, id);
  if (run.job !== job || run.acting) throw new Problem('not-found', `${id} is not a dry run of ${job}`);
  return run;
}

/** The run that anybody has started from this preview. */
export function startedFrom({ engine }: Visit, { id }: RunDetails): Promise<string | undefined> {
  return engine.runOf(startRequest(id));
}

export function whyNotStartable(
  { config, now }: Visit,
  { job, state, endedAt = '' }: RunDetails,
): string | undefined {
  const allowed = mayAct({ job, dryRun: config.dryRun, armed: config.jobs[job]?.armed ?? false, go: true });
  if (!allowed.acting)
    return joinClauses(
      'This job cannot make changes',
      allowed.why,
      `To allow them, set dryRun: false and jobs.${job}.armed in the configuration.`,
    );
  if (state !== 'succeeded') return 'A job can be started here only after a successful dry run.';
  return now.getTime() - Date.parse(endedAt) > PREVIEW_VALID_MS
    ? 'This preview is more than 15 minutes old. Preview the job again.'
    : undefined;
}

/** Starts a dry run and waits for its end, but no longer than `waitMs`. */
export async function startDryRun(
  visit: Visit,
  wanted: { readonly job: string; readonly options: Options; readonly why?: string },
  waitMs: number,
): Promise<RunDetails> {
  const { engine, ask, by, limits, closing } = visit;
  const { id } = await ask(() =>
    startRun(visit, { ...wanted, go: false, via: 'console', trigger: { kind: 'http', by } }),
  );
  const deadline = performance.now() + waitMs;
  while (performance.now() < deadline && !closing.aborted) {
    await sleep(limits.pollMs);
    if (isOver((await ask(() => engine.runs.state(id))) ?? 'failed')) break;
  }
  return findRunDetails(visit, id);
}

async function recheckAndStart(visit: Visit, preview: RunDetails, why: string): Promise<FormOutcome> {
  const { job } = preview;
  const options = preview.options as Options;
  if (!(await isFreshRecheck(visit, preview))) {
    const recheck = await startDryRun(
      visit,
      { job, options, why: 'to check the preview before the start' },
      visit.limits.recheckMs,
    );
    const next = withQuery(pathTo('jobs', job), { preview: recheck.id, before: preview.id });
    if (!isOver(recheck.state))
      return {
        tone: 'waits',
        next,
        text: 'Nothing has started yet, because the dry run is still being repeated. Press Start within a minute after it ends.',
      };
    if (recheck.state !== 'succeeded')
      return {
        tone: 'failed',
        next,
        text: 'Nothing was started, because the repeated dry run did not succeed.',
      };
    if (changesBetween(preview, recheck))
      return {
        tone: 'needs',
        next,
        text: 'Nothing was started, because the plan has changed since the preview. Please review the new preview.',
      };
  }
  const trigger = { kind: 'http', by: visit.by } as const;
  const request = startRequest(preview.id);
  const { id } = await visit.ask(() =>
    startRun(visit, { job, options, why, trigger, request, go: true, via: 'console' }),
  );
  return { text: 'The run has started.', next: pathTo('runs', id) };
}

async function isFreshRecheck(visit: Visit, preview: RunDetails): Promise<boolean> {
  const { before } = visit.query;
  const ended = Date.parse(preview.endedAt ?? '');
  const wasSlow = ended - Date.parse(preview.createdAt) >= visit.limits.recheckMs;
  if (
    before === undefined ||
    before === preview.id ||
    !wasSlow ||
    visit.now.getTime() - ended > RECHECK_VALID_MS
  )
    return false;
  return changesBetween(await findPreview(visit, preview.job, before), preview) === undefined;
}

/** The hypervisors, servers or targets that a plan lists. */
function namesIn(sheet: Sheet | undefined): string[] {
  return ['hypervisor', 'server', 'target'].flatMap((noun) => {
    const cells = sheet === undefined ? [] : readColumn(sheet, noun);
    const names = [...new Set(cells.filter((cell) => typeof cell === 'string'))];
    return names.length === 0 ? [] : [`The preview lists these ${noun}s: ${formatList(names, 12)}.`];
  });
}

function startRequest(preview: string): IdempotentRequest {
  return { by: 'the console', key: `start ${preview}`, asks: {} };
}

function overriddenSafeguards({ engine, config }: Visit, { job, options }: RunDetails): string[] {
  const { limit, outsideWindow, ...others } = options as Options;
  const usual = engine.jobs.get(job)?.job.options.safeParse({ ...others, ...config.jobs[job]?.options })
    .data as Options | undefined;
  const isAbove = typeof limit === 'number' && typeof usual?.limit === 'number' && limit > usual.limit;
  return [
    ...(outsideWindow === true ? ['The run will ignore the maintenance window.'] : []),
    ...(isAbove ? [`The limit of ${limit} is above the configured limit of ${Number(usual.limit)}.`] : []),
  ];
}
