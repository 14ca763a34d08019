/** The checks before a hypervisor, in their order. Batches, parallel drains, second tries and waits all use this list. */

import type { Campaign } from '../../../options/campaign-options.ts';
import { nextRunKey } from '../../campaign-progress.ts';
import type { CampaignStop } from '../../night-tally.ts';
import type { CampaignNight } from '../campaign-night.ts';
import { approvalCheck } from './approval.ts';
import { healthCheck } from './health.ts';
import type { CheckResult, StartCandidate, StartCheck, StartRefusal } from './start-check.ts';
import { stopRequestCheck } from './stop-request.ts';
import { windowCheck } from './window.ts';

/** A new check is one file and one line here. A waiting run that is already past its place skips it. */
const START_CHECKS: readonly StartCheck[] = [stopRequestCheck, windowCheck, approvalCheck, healthCheck];

/**
 * All checks are made once. If one of them has waited, those whose results expire are then repeated. `keySuffix` gives
 * the step of a repeated check its own key.
 */
const SEQUENCE = [
  ...START_CHECKS.map((check) => ({ check, isRepeat: false, keySuffix: '' })),
  ...START_CHECKS.filter((check) => check.repeatAfterWait).map((check) => ({
    check,
    isRepeat: true,
    keySuffix: ', after its gate',
  })),
];

export interface StartCheckResult {
  /** The names of the candidates that may start. Empty if there is a refusal. */
  readonly passed: readonly string[];
  readonly refusal?: StartRefusal;
}

/**
 * Checks hypervisors that are to start together. Each check is made for all of them before the next check begins.
 * `onHeld` is called at once for a hypervisor that is left out.
 */
export async function checkBeforeStart(
  ctx: Campaign,
  night: CampaignNight,
  candidates: readonly StartCandidate[],
  onHeld: (name: string, why: string) => unknown,
): Promise<StartCheckResult> {
  const remaining = new Set(candidates);
  let hasWaited = false;
  for (const [position, { isRepeat }] of SEQUENCE.entries()) {
    if (isRepeat && !hasWaited) break;
    for (const candidate of remaining) {
      const result = await runCheck(ctx, night, candidate, position);
      if (result.kind === 'stopped' || result.kind === 'late') return { passed: [], refusal: result };
      hasWaited ||= result.waited === true;
      if (result.kind === 'passed') continue;
      remaining.delete(candidate);
      await onHeld(candidate.name, result.why);
    }
  }
  return { passed: Array.from(remaining, ({ name }) => name) };
}

/** Ends the campaign for this refusal. */
export function toCampaignStop(refusal: StartRefusal): CampaignStop {
  return { stopped: refusal.why, isUnhealthy: refusal.kind === 'stopped' ? refusal.isUnhealthy : undefined };
}

async function runCheck(
  ctx: Campaign,
  night: CampaignNight,
  candidate: StartCandidate,
  position: number,
): Promise<CheckResult> {
  const { name, label = name } = candidate;
  const [current, ...later] = SEQUENCE.slice(position).map(({ check, keySuffix }) => ({
    check,
    key: check.key(label + keySuffix, candidate),
    applies: check.applies?.(ctx, { candidate, night }) ?? true,
  }));
  if (!current?.applies) return { kind: 'passed' };
  // A run that an earlier release began may lack this check in its journal. If it has a later step instead, the check
  // is skipped, so that the replay takes the same path.
  const laterKeys = [
    ...later.filter(({ applies }) => applies).map(({ key }) => key),
    `start ${nextRunKey(night, name)}`,
  ];
  if (laterKeys.some((next) => ctx.predates(current.key, next))) return { kind: 'passed' };
  return current.check.run(ctx, { candidate, night, key: current.key });
}
