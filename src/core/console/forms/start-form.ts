/** The form that starts a job for real. It needs a recent preview, repeats it, and starts nothing if the result differs. */

import { formatArmed } from '../../../common/dry-run.ts';
import { formatList } from '../../../common/format.ts';
import { findJob } from '../../actions/find-job.ts';
import { findOwnOptions } from '../../actions/own-options.ts';
import type { Json, Sheet } from '../../engine/job.ts';
import { describeRetriedHosts } from '../../engine/runs/retries.ts';
import type { RunDetails } from '../../engine/runs/runs.ts';
import { assertMayStart } from '../../http/option-permissions.ts';
import { type OwnOptions, optionsLine } from '../../reports/options-line.ts';
import { readColumn } from '../../reports/sheet.ts';
import { ONLY_HOSTS } from '../../yaml-jobs/options.ts';
import { findAct, withFieldLabels } from '../acts.ts';
import { WHY_FIELD } from '../parts/fields.ts';
import { pathTo } from '../parts/links.ts';
import { jobTitle } from '../parts/run-labels.ts';
import type { Visit } from '../visit.ts';
import { findRetryHazards, followStart, recheckAndStart } from './confirmed-start.ts';
import { findPreview, judgePreview, startedFrom } from './dry-runs.ts';
import { type ConsoleForm, nothingChanged, subjectOf } from './form.ts';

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
    const { recheck } = visit.query;
    if (started !== undefined) {
      const outcome = recheck
        ? { text: 'The run has started.' }
        : nothingChanged('This preview has already been started.');
      return { ...outcome, next: pathTo('runs', started) };
    }
    const ownOptions = await readOwnOptions(visit, job, preview.options as Options);
    const shown = findAct(visit, { ...preview, ownOptions });
    const title = shown?.title ?? `Start "${jobTitle(visit.engine, job)}"`;
    if (recheck !== undefined) return followStart(visit, preview, { id: recheck, title });
    const verdict = judgePreview(visit, preview);
    if (verdict.kind === 'refused' || (verdict.kind === 'closed-window' && verdict.isInVain))
      return nothingChanged(verdict.why);
    const seen = preview.retryOf === undefined ? undefined : await visit.engine.runs.hosts.retryCount(job);
    const retried = await describeRetriedSince(visit, preview);
    if (retried.length > 0)
      return nothingChanged(`This preview is out of date, because ${formatList(retried)}.`);
    const armed = visit.config.jobs[job]?.armed;
    const hazards = await findRetryHazards(visit, preview);
    const overrides = [...overriddenSafeguards(visit, preview), ...hazards];
    const worded = withFieldLabels(preview, shown?.act.fields(visit) ?? []);
    const reason = shown?.values.reason;
    return {
      title: `${title}?`,
      facts: [
        `Preview: ${worded.report?.headline ?? 'the dry run reported nothing.'}`,
        ...(shown?.act.factsOf?.(worded, visit) ?? []),
        ...(shown?.entries ?? []),
        ...describeOptions(shown ? shown.otherOptions : ownOptions),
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
      fields: reason === undefined ? [WHY_FIELD] : [],
      typeToConfirm: overrides.length > 0 || shown?.isDestructive ? (shown?.subject ?? job) : undefined,
      button: shown?.button ?? jobTitle(visit.engine, job),
      submit: ({ why = reason ?? '' }) =>
        recheckAndStart(visit, { preview, verdict: verdict.kind, why: why.slice(0, 1000), seen, hazards }),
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

/** For a confirmation: the line with the options that set the new run apart, if there are any. */
export async function optionFacts(visit: Visit, job: string, options: Options): Promise<string[]> {
  return describeOptions(await readOwnOptions(visit, job, options));
}

function readOwnOptions(visit: Visit, job: string, options: Options): Promise<OwnOptions | undefined> {
  const schema = findJob(visit.engine.jobs, job).job.options;
  const configured = visit.config.jobs[job]?.options;
  return findOwnOptions({ job, schema, configured, options }, visit.maskScripts);
}

function describeOptions(options: OwnOptions | undefined): string[] {
  const line = optionsLine(options, CONFIRMED_WIDTH);
  return line === undefined ? [] : [line];
}

/** The hypervisors, servers or targets that a plan lists. */
function namesIn(sheet: Sheet | undefined): string[] {
  return ['hypervisor', 'server', 'target'].flatMap((noun) => {
    const cells = sheet === undefined ? [] : readColumn(sheet, noun);
    const names = [...new Set(cells.filter((cell) => typeof cell === 'string'))];
    return names.length === 0 ? [] : [`The preview lists these ${noun}s: ${formatList(names)}.`];
  });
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
