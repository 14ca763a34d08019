/**
 * Decides whether a run may change anything. The configuration, the job and the person or schedule that
 * starts it must all allow it.
 */
import { joinClauses } from './text/sentence.ts';

/** Where a job may act: everywhere, nowhere, or within certain aggregates or projects. */
export type Armed =
  boolean | { readonly aggregates: readonly string[] } | { readonly projects: readonly string[] };

export type Acting =
  | { readonly acting: true }
  /** Completes the sentence "Dry run: nothing is changed (…)". */
  | { readonly acting: false; readonly why: string };

/** `go`: a cron trigger, or a person's explicit consent. Names everything that is missing at once. */
export function mayAct(request: { job: string; dryRun: boolean; armed: Armed; go: boolean }): Acting {
  const isAllowed = !request.dryRun && request.armed !== false;
  const toAct = isAllowed ? 'Add --go to make changes' : '--go was not given';
  const missing = [
    request.dryRun ? 'the configuration says dryRun: true' : '',
    request.armed === false ? `${request.job} is not armed` : '',
    request.go ? '' : toAct,
  ].filter((reason) => reason !== '');
  if (missing.length === 0) return { acting: true };
  const scope =
    typeof request.armed === 'boolean'
      ? []
      : [`${request.job} is armed for ${formatArmed(request.armed)} only`];
  return { acting: false, why: joinClauses(...missing, ...scope) };
}

/** `aggregate canary`, `projects alpha and beta`. */
export function formatArmed(armed: Exclude<Armed, boolean>): string {
  const [noun, names] = 'aggregates' in armed ? ['aggregate', armed.aggregates] : ['project', armed.projects];
  return `${noun}${names.length === 1 ? '' : 's'} ${names.join(', ')}`;
}

/** Why a hypervisor in these aggregates must not be changed; undefined if it may be. */
export function whyNotArmed(armed: Armed, aggregates: readonly string[]): string | undefined {
  if (armed === true) return undefined;
  if (armed === false) return 'not armed';
  const within = 'aggregates' in armed && armed.aggregates.some((name) => aggregates.includes(name));
  return within ? undefined : `not armed (outside ${formatArmed(armed)})`;
}
