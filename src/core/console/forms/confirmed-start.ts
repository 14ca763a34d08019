/**
 * Carries out a start that a person has confirmed: repeats the dry run, and starts the job only if nothing has changed.
 * If the dry run outlasts the request, this process goes on waiting for it, and a page shows how that ends.
 */

import { HOUR_MS } from '../../../common/time/duration.ts';
import { describeOvertakings } from '../../actions/continue-hazards.ts';
import { startRun } from '../../actions/start-run.ts';
import type { StartVerdict } from '../../actions/start-verdict.ts';
import type { Json } from '../../engine/job.ts';
import { triggerOf } from '../../engine/runs/attended.ts';
import { isOver, type RunDetails } from '../../engine/runs/runs.ts';
import { toProblem } from '../../http/error-to-problem.ts';
import { ONLY_HOSTS } from '../../yaml-jobs/options.ts';
import { findAct } from '../acts.ts';
import { confirmButton } from '../parts/actions.ts';
import { buttons, heading, link, linkButton, notice } from '../parts/blocks.ts';
import type { FormOutcome } from '../parts/frame.ts';
import { changeQuery, localPath, pathTo } from '../parts/links.ts';
import { hereWith } from '../parts/lists.ts';
import { changesBetween } from '../preview.ts';
import type { ConsolePage, Visit } from '../visit.ts';
import { awaitDryRun, findPreview, judgeStartNow, startDryRun, startRequest } from './dry-runs.ts';

/** Nobody expects a start later than this after her confirmation. */
const MAX_WAIT_MS = HOUR_MS;

export interface ConfirmedStart {
  readonly preview: RunDetails;
  /** Whether the confirmation said that the window is closed. */
  readonly verdict: StartVerdict['kind'];
  readonly why: string;
  /** For a retry: the job's `retryCount`, and the hazards that were shown. */
  readonly seen: number | undefined;
  readonly hazards: readonly string[];
}

export async function recheckAndStart(visit: Visit, confirmed: ConfirmedStart): Promise<FormOutcome> {
  const { job, retryOf, options } = confirmed.preview;
  const wanted = { job, retryOf, options: options as Record<string, Json> };
  const why = 'to check the preview before the start';
  const recheck = await startDryRun(visit, { ...wanted, why }, visit.limits.recheckMs);
  if (isOver(recheck.state)) return startIfUnchanged(visit, confirmed, recheck);

  const { id } = recheck;
  const outcome = awaitDryRun(visit, id, MAX_WAIT_MS)
    .then((ended) => startIfUnchanged(visit, confirmed, ended))
    .catch((error: unknown): FormOutcome => {
      visit.log.warn(`The start of ${job} that ${visit.by} has confirmed has failed`, {
        error: String(error),
      });
      const { message } = toProblem(error, { id, readOnly: false, bodyBytes: 0 });
      return { tone: 'failed', text: message, next: pathOfRecheck(visit, confirmed.preview, id) };
    });
  visit.pendingStarts.set(id, outcome);
  setTimeout(() => visit.pendingStarts.delete(id), 2 * MAX_WAIT_MS).unref();
  return { text: '', next: hereWith(visit, { recheck: id }) };
}

async function startIfUnchanged(
  visit: Visit,
  confirmed: ConfirmedStart,
  recheck: RunDetails,
): Promise<FormOutcome> {
  const { preview, why, seen } = confirmed;
  const { job, retryOf } = preview;
  const refusal = await whyNotStarted(visit, confirmed, recheck);
  if (refusal !== undefined)
    return {
      tone: recheck.state === 'failed' ? 'failed' : 'needs',
      text: refusal,
      next: pathOfRecheck(visit, preview, recheck.id),
    };
  const { id } = await visit.ask(() =>
    startRun(visit, {
      job,
      options: preview.options as Record<string, Json>,
      why,
      trigger: triggerOf({ via: 'console', by: visit.by }),
      request: startRequest(preview.id),
      retry: retryOf === undefined ? undefined : { of: retryOf, seen },
      go: true,
      did: findAct(visit, preview)?.did,
      via: 'console',
    }),
  );
  return { text: 'The run has started.', next: pathTo('runs', id) };
}

/** Everything is asked again, because the dry run may have taken long. */
async function whyNotStarted(
  visit: Visit,
  { preview, verdict, hazards }: ConfirmedStart,
  recheck: RunDetails,
): Promise<string | undefined> {
  const { engine, visitor, ask } = visit;
  if (visit.closing.aborted) return 'Nothing was started, because the daemon was stopped or reloaded.';
  if (!isOver(recheck.state))
    return 'Nothing was started, because the repeated dry run has taken over an hour.';
  if (recheck.state !== 'succeeded')
    return 'Nothing was started, because the repeated dry run did not succeed.';
  if (recheck.outcome !== preview.outcome || changesBetween(preview, recheck))
    return 'Nothing was started, because the plan has changed since the preview. Please review the new preview.';
  const session = await ask(() => engine.sessions.use(visitor.session!.secret, new Date()));
  if (session === undefined) return `Nothing was started, because the session of ${visit.by} has ended.`;
  const news = (await ask(() => findRetryHazards(visit, preview))).filter((one) => !hazards.includes(one));
  if (news.length > 0) return `Nothing was started. ${news.join(' ')}`;
  const overview = await ask(visit.readOverview);
  const present = judgeStartNow({ ...visit, overview }, { ...recheck, preview: recheck });
  if (present.kind === verdict) return undefined;
  return `Nothing was started. ${present.kind === 'possible' ? 'The maintenance window has opened since you confirmed.' : present.why}`;
}

/** Empty unless it is the preview of a retry. */
export async function findRetryHazards(
  { engine }: Visit,
  { job, retryOf, options }: RunDetails,
): Promise<string[]> {
  if (retryOf === undefined) return [];
  const hosts = (options as Record<string, Json>)[ONLY_HOSTS] as readonly string[];
  return describeOvertakings(engine, { id: retryOf, job }, hosts);
}

/** The page from which the start was confirmed, with the repeated dry run as its preview. */
function pathOfRecheck({ query }: Visit, { id, job }: RunDetails, recheck: string): string {
  return changeQuery(localPath(query.back, pathTo('jobs', job)), { preview: recheck, before: id });
}

/** The page that is shown while the dry run `id` is repeating a preview, or else what has come of the start. */
export async function followStart(
  visit: Visit,
  preview: RunDetails,
  { id, title }: { readonly id: string; readonly title: string },
): Promise<ConsolePage | FormOutcome> {
  const { state, endedAt = '' } = await findPreview(visit, preview.job, id);
  const outcome = visit.pendingStarts.get(id);
  if (isOver(state) && outcome !== undefined) return outcome;
  // Another daemon may have taken the confirmation, and needs a moment to act on it.
  if (isOver(state) && visit.now.getTime() - Date.parse(endedAt) > visit.limits.answerMs)
    return {
      tone: 'needs',
      text: 'Nothing was started. Please review the new preview, and start it again.',
      next: pathOfRecheck(visit, preview, id),
    };
  const text =
    'Nightshift is repeating the dry run. If the result is the one that you have confirmed, the run starts by itself. You can leave this page, but do not sign out.';
  return {
    title,
    body: [
      heading(title),
      notice('waits', text),
      buttons(
        linkButton(hereWith(visit, {}), 'Refresh'),
        confirmButton(visit, { form: 'stop', label: 'Cancel', subject: { run: id } }),
        link(pathTo('runs', id), 'View the dry run'),
      ),
    ],
  };
}

declare module '../visit.ts' {
  interface ConsoleContext {
    /** What comes of the confirmed starts whose dry runs have outlasted their requests, by the id of the dry run. */
    readonly pendingStarts: Map<string, Promise<FormOutcome>>;
  }
}
