/** The form that starts a job for real. It needs a recent preview, repeats it, and starts nothing if the result differs. */

import { setTimeout as sleep } from 'node:timers/promises';
import { formatArmed } from '../../../common/dry-run.ts';
import { formatList } from '../../../common/format.ts';
import { findJob } from '../../actions/find-job.ts';
import { findOwnOptions } from '../../actions/own-options.ts';
import { startRun } from '../../actions/start-run.ts';
import { judgeStart, type StartVerdict, type WantedStart } from '../../actions/start-verdict.ts';
import type { Json, Sheet } from '../../engine/job.ts';
import type { IdempotentRequest } from '../../engine/runs/idempotency-key.ts';
import { describeRetriedHosts, type SeenFamily, seeFamily } from '../../engine/runs/retries.ts';
import { isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { findRunDetails } from '../../http/find-run.ts';
import { assertMayStart } from '../../http/option-permissions.ts';
import { Problem } from '../../http/problem.ts';
import { optionsLine } from '../../reports/options-line.ts';
import { readColumn } from '../../reports/sheet.ts';
import { ONLY_HOSTS } from '../../yaml-jobs/options.ts';
import { WHY_FIELD } from '../parts/fields.ts';
import type { FormOutcome } from '../parts/frame.ts';
import { pathTo, withQuery } from '../parts/links.ts';
import { jobTitle } from '../parts/run-labels.ts';
import { changesBetween, PREVIEW_VALID_MS } from '../preview.ts';
import type { Visit } from '../visit.ts';
import { type ConsoleForm, nothingChanged, subjectOf } from './form.ts';

/** A repetition that outlasted its request counts for this long after its end; otherwise a slow job could never start. */
const RECHECK_VALID_MS = 60_000;
/** Most dry runs end within this time, so that the next page shows the result even without JavaScript. */
const PREVIEW_WAIT_MS = 3000;
/** A confirmation shows much more of each option than a list does. */
export const CONFIRMED_WIDTH = 1000;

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
    const verdict = judgePreview(visit, preview);
    if (verdict.kind === 'refused' || (verdict.kind === 'closed-window' && verdict.isInVain))
      return nothingChanged(verdict.why);
    const seen =
      preview.retryOf === undefined ? undefined : seeFamily(await visit.engine.runs.family(preview.retryOf));
    const retried = await describeRetriedSince(visit, preview);
    if (retried.length > 0)
      return nothingChanged(`This preview is out of date, because ${formatList(retried)}.`);
    const armed = visit.config.jobs[job]?.armed;
    const overrides = overriddenSafeguards(visit, preview);
    return {
      title: `Start "${jobTitle(visit.engine, job)}"?`,
      facts: [
        `Preview: ${preview.report?.headline ?? 'the dry run reported nothing.'}`,
        ...(await optionFacts(visit, job, preview.options as Options)),
        ...namesIn(preview.report?.sheet),
        ...(verdict.kind === 'closed-window' ? [verdict.why] : []),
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
      submit: ({ why = '' }) => recheckAndStart(visit, preview, { why: why.slice(0, 1000), seen }),
    };
  },
};

/** For the preview of a retry: what other retries have done on its hosts. */
async function describeRetriedSince({ engine }: Visit, { retryOf, options }: RunDetails): Promise<string[]> {
  if (retryOf === undefined) return [];
  const hosts = (options as Options)[ONLY_HOSTS] as readonly string[];
  const run = await engine.runs.getWithoutChildren(retryOf);
  return describeRetriedHosts(run?.retriedHosts?.filter(({ name }) => hosts.includes(name)));
}

export async function findPreview(visit: Visit, job: string, id: string): Promise<RunDetails> {
  const run = await findRunDetails(visit, id);
  if (run.job !== job || run.acting) throw new Problem('not-found', `${id} is not a dry run of ${job}`);
  return run;
}

/** The run that anybody has started from this preview. */
export function startedFrom({ engine }: Visit, { id }: RunDetails): Promise<string | undefined> {
  return engine.runOf(startRequest(id));
}

export function judgePreview(visit: Visit, preview: RunDetails): StartVerdict {
  const verdict = judgeStartNow(visit, { ...preview, preview });
  const isStale = visit.now.getTime() - Date.parse(preview.endedAt ?? '') > PREVIEW_VALID_MS;
  return verdict.kind !== 'refused' && isStale
    ? { kind: 'refused', why: 'This preview is more than 15 minutes old. Preview the job again.' }
    : verdict;
}

export function judgeStartNow(
  { engine, config, overview }: Visit,
  { job: name, options, preview }: Pick<RunDetails, 'job' | 'options'> & Pick<WantedStart, 'preview'>,
): StartVerdict {
  return judgeStart(config, {
    name,
    job: findJob(engine.jobs, name).job,
    options: options as Options,
    now: engine.clock.now(),
    ...(preview && { preview }),
    openRuns: [...overview.open.values()],
  });
}

/** For a confirmation: the line with the options that set the new run apart, if there are any. */
export async function optionFacts(visit: Visit, job: string, options: Options): Promise<string[]> {
  const schema = findJob(visit.engine.jobs, job).job.options;
  const configured = visit.config.jobs[job]?.options;
  const own = await findOwnOptions({ job, schema, configured, options }, visit.maskScripts);
  const line = optionsLine(own, CONFIRMED_WIDTH);
  return line === undefined ? [] : [line];
}

/** Starts a dry run and waits for its end, but no longer than `waitMs`. */
export async function startDryRun(
  visit: Visit,
  {
    retryOf,
    ...wanted
  }: Pick<RunDetails, 'job' | 'retryOf'> & { readonly options: Options; readonly why?: string },
  waitMs = PREVIEW_WAIT_MS,
): Promise<RunDetails> {
  const { engine, ask, by, limits, closing } = visit;
  const retry = retryOf === undefined ? undefined : { of: retryOf };
  const { id } = await ask(() =>
    startRun(visit, { ...wanted, retry, go: false, via: 'console', trigger: { kind: 'http', by } }),
  );
  const deadline = performance.now() + waitMs;
  while (performance.now() < deadline && !closing.aborted) {
    await sleep(limits.pollMs);
    if (isOver((await ask(() => engine.runs.state(id))) ?? 'failed')) break;
  }
  return findRunDetails(visit, id);
}

async function recheckAndStart(
  visit: Visit,
  preview: RunDetails,
  { why, seen }: { readonly why: string; readonly seen: SeenFamily | undefined },
): Promise<FormOutcome> {
  const { job, retryOf } = preview;
  const options = preview.options as Options;
  if (!(await isFreshRecheck(visit, preview))) {
    const recheck = await startDryRun(
      visit,
      { job, options, retryOf, why: 'to check the preview before the start' },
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
    if (recheck.outcome !== preview.outcome || changesBetween(preview, recheck))
      return {
        tone: 'needs',
        next,
        text: 'Nothing was started, because the plan has changed since the preview. Please review the new preview.',
      };
  }
  const trigger = { kind: 'http', by: visit.by } as const;
  const request = startRequest(preview.id);
  const retry = retryOf === undefined ? undefined : { of: retryOf, seen };
  const { id } = await visit.ask(() =>
    startRun(visit, { job, options, why, trigger, request, retry, go: true, via: 'console' }),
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
    return names.length === 0 ? [] : [`The preview lists these ${noun}s: ${formatList(names)}.`];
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
