/** Whether a run that makes changes could do its work if it were started now. The command line and the console ask here. */

import { mayAct } from '../../common/dry-run.ts';
import { formatInstant } from '../../common/format.ts';
import { layerOptions } from '../../common/option-layers.ts';
import { asSentence, joinClauses } from '../../common/text/sentence.ts';
import { type SiteWindow, whyNotNow, windowAt } from '../../common/time/window.ts';
import type { Config } from '../config/read-config.ts';
import type { Job } from '../engine/job.ts';
import type { RunBrief } from '../engine/runs/runs.ts';
import { NOTHING_TO_DO, REFUSED, REFUSED_BY_WINDOW } from '../steps/refused.ts';

type Options = Readonly<Record<string, unknown>>;

export interface StartSettings extends Pick<Config, 'dryRun' | 'windows' | 'timezone'> {
  readonly jobs: Readonly<
    Record<string, Partial<Pick<Config['jobs'][string], 'armed' | 'window' | 'options'>>>
  >;
}

export interface WantedStart {
  readonly name: string;
  readonly job: Pick<Job, 'options' | 'overlap' | 'windowFrom' | 'windowNeededMs' | 'needsNoWindow'>;
  /** Override those of the configuration. */
  readonly options: Options;
  readonly now: Date;
  /** The dry run with these options, if there is one. */
  readonly preview?: Pick<RunBrief, 'state' | 'outcome'>;
  readonly openRuns?: readonly Pick<RunBrief, 'job' | 'acting'>[];
}

export type StartVerdict =
  | { readonly kind: 'possible' }
  | { readonly kind: 'refused'; readonly why: string }
  | {
      readonly kind: 'closed-window';
      readonly why: string;
      /** The run would not wait for the window, but end without its work. */
      readonly isInVain: boolean;
    };

export function judgeStart(config: StartSettings, wanted: WantedStart): StartVerdict {
  const why = whyNoChanges(config, wanted.name) ?? whyPreviewRefuses(wanted) ?? whyBusy(wanted);
  if (why !== undefined) return { kind: 'refused', why };
  const verdict = judgeWindow(config, wanted);
  return verdict.kind === 'possible' && wanted.preview?.outcome === REFUSED_BY_WINDOW
    ? { kind: 'refused', why: 'The maintenance window has opened since this preview. Preview the job again.' }
    : verdict;
}

/** Undefined if the configuration allows the job to make changes. */
export function whyNoChanges({ dryRun, jobs }: StartSettings, job: string): string | undefined {
  const allowed = mayAct({ job, dryRun, armed: jobs[job]?.armed ?? false, go: true });
  if (allowed.acting) return undefined;
  const missing = [dryRun && 'dryRun: false', !jobs[job]?.armed && `jobs.${job}.armed`].filter(Boolean);
  return joinClauses(
    'This job cannot make changes',
    allowed.why,
    `To allow them, set ${missing.join(' and ')} in the configuration.`,
  );
}

/** The maintenance window that applies to the runs of a job. */
export function windowOfJob(
  { jobs, windows, timezone }: StartSettings,
  { name: job, job: { windowFrom = job } }: Pick<WantedStart, 'name' | 'job'>,
): SiteWindow | undefined {
  const name = jobs[job]?.window ?? jobs[windowFrom]?.window;
  const times = name === undefined ? undefined : windows[name];
  return name === undefined || times === undefined ? undefined : { name, times, zone: timezone };
}

function whyPreviewRefuses({ preview }: WantedStart): string | undefined {
  if (preview === undefined) return undefined;
  if (preview.state !== 'succeeded') return 'A job can be started here only after a successful dry run.';
  if (preview.outcome === REFUSED) return 'The job cannot be started, for the reason that the preview gives.';
  return preview.outcome === NOTHING_TO_DO ? 'There is nothing to start.' : undefined;
}

function whyBusy({ name, job, openRuns = [] }: WantedStart): string | undefined {
  return job.overlap === 'refuse' && openRuns.some((run) => run.job === name && run.acting)
    ? 'This job allows one run at a time, and an earlier run has not ended.'
    : undefined;
}

function judgeWindow(config: StartSettings, wanted: WantedStart): StartVerdict {
  const { name, job, now } = wanted;
  const window = windowOfJob(config, wanted);
  const options = layerOptions(job.options, config.jobs[name]?.options, wanted.options);
  if (window === undefined || options['outsideWindow'] === true) return { kind: 'possible' };
  const { success, data } = job.options.safeParse(options);
  if (success && job.needsNoWindow?.(data)) return { kind: 'possible' };
  const neededMs = success ? job.windowNeededMs?.(data) : undefined;
  const obstacle = whyNotNow(window, now, neededMs ?? 0);
  if (obstacle === undefined) return { kind: 'possible' };
  const { mayStart, next } = windowAt(window.times, window.zone, now);
  const until = next === undefined ? '' : ` until ${formatInstant(next.opensAt, window.zone)}`;
  const why = mayStart
    ? asSentence(`The work cannot begin now, because ${obstacle}`)
    : `The maintenance window "${window.name}" is closed${until}, so this run starts no work that needs the window.`;
  return { kind: 'closed-window', why, isInVain: neededMs !== undefined };
}
