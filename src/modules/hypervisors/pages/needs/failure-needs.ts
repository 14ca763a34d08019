/** The items under "Needs attention" for hypervisors that a run has left out of service. */

import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { type OperatorNeed, resumeLinks } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import type { Engine } from '../../../../core/engine/engine.ts';
import type { RunBrief } from '../../../../core/engine/runs/runs.ts';
import { describeOrphanedChange } from '../../../../core/orphans/describe-orphans.ts';
import { joinSentences } from '../../../../core/reports/text.ts';
import { DRAIN_JOB, RETURN_JOB } from '../../names/jobs.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { obstructedItem } from '../../outlook/fleet/obstructed.ts';
import { failedChecks } from '../../reboot/reboot-story.ts';
import { CLAIMS, type Claim, currentClaim } from '../../tables/claims.ts';
import type { listOrphanedChanges } from '../../tables/hand-back.ts';
import type { MaintenanceRecord } from '../../tables/maintenances.ts';
import { REPAIR_CHECKS, type RepairCheck } from '../../tables/repair-checks.ts';

export async function failedRebootNeeds(
  { runs, control, clock }: Engine,
  failed: readonly HypervisorStatus[],
): Promise<OperatorNeed[]> {
  const now = clock.now().getTime();
  const briefs = await runs.briefs(failed.flatMap(({ run }) => run ?? []));
  const claims = Object.fromEntries(await control.rows(CLAIMS));
  const needs = failed.map(async (status) => {
    const run = briefs.find(({ id }) => id === status.run);
    const checks = run === undefined ? [] : failedChecks(await runs.journal(run.id));
    const repair = await control.row(REPAIR_CHECKS, status.name);
    return failedRebootNeed(status, {
      run,
      checks,
      repair,
      claim: currentClaim(claims, status.name, now),
      now,
    });
  });
  return Promise.all(needs);
}

interface FailedReboot {
  /** Undefined if the run has been deleted. */
  readonly run: RunBrief | undefined;
  readonly checks: ReturnType<typeof failedChecks>;
  readonly repair: RepairCheck | undefined;
  readonly claim: Claim | undefined;
  readonly now: EpochMs;
}

function failedRebootNeed(
  status: HypervisorStatus,
  { run, checks, repair, claim, now }: FailedReboot,
): OperatorNeed {
  const { name, why } = status;
  const item = obstructedItem({ ...status, names: [name] }, now);
  const claimSentence = claim ? `${quoteReason(`${claim.by} has claimed it`, claim.reason)}.` : '';
  const claimForm = { form: 'claim', label: 'Claim', subject: { hypervisor: name } };
  const [isEnabled, isHealed] = [repair?.isEnabled, repair?.kind === 'healed'];
  const place = isEnabled ? 'has been enabled' : 'is out of service';
  return {
    tone: 'failed',
    headline: `${name} failed and ${place}`,
    lines: claim ? [why, quoteReason(`Claimed by ${claim.by}`, claim.reason)] : [why],
    // The console merges the cards that have the same cause.
    cause: checks.length === 0 || isHealed ? why : JSON.stringify([claim?.by, checks, isEnabled]),
    otherwise: isEnabled
      ? `The breakers that ${name} has opened will stay open.`
      : `${name} will stay disabled, and no new servers will be placed on it.`,
    since: run?.endedAt,
    run: status.run ?? '',
    command: `nightshift why ${name}`,
    item: {
      ...item,
      text: joinSentences([item.text, claimSentence]),
      actions: item.actions?.slice(0, 1) ?? [],
    },
    source: [name, pathTo('hypervisors', name)],
    forms: claim ? resumeLinks(run) : [...resumeLinks(run), claimForm],
  };
}

export function maintenanceNeed({ hypervisor, run, by, reason, problem }: MaintenanceRecord): OperatorNeed {
  return {
    tone: 'needs',
    headline: `The maintenance of ${hypervisor} needs attention`,
    lines: [problem ?? '', quoteReason(`Drained by ${by}`, reason)],
    item: {
      subject: hypervisor,
      text: `${asSentence(problem ?? '')} ${by} drained it for "${reason}".`,
      actions: [{ label: 'To end the maintenance', command: `nightshift undrain ${hypervisor}` }],
    },
    otherwise: `${hypervisor} will stay disabled, and no new servers will be placed on it.`,
    run,
    source: [hypervisor, pathTo('hypervisors', hypervisor)],
    forms: [{ form: 'undrain', label: 'Undrain', subject: { hypervisor, job: DRAIN_JOB } }],
  };
}

/** An orphan is a change that a lost or killed run has left behind. */
export function orphanedHypervisorNeeds(changes: ReturnType<typeof listOrphanedChanges>): OperatorNeed[] {
  const byHypervisor = Map.groupBy(changes, ({ hypervisor }) => hypervisor);
  return [...byHypervisor].map(([hypervisor, orphans]) => ({
    tone: 'failed',
    headline: `${hypervisor} was left behind by a lost or killed run`,
    lines: orphans.map(describeOrphanedChange),
    otherwise: 'These changes will stay in place.',
    command: orphans[0]?.command,
    since: orphans[0]?.since,
    source: [hypervisor, pathTo('hypervisors', hypervisor)],
    forms: [{ form: 'return-orphan', label: 'Return to service', subject: { hypervisor, job: RETURN_JOB } }],
  }));
}
