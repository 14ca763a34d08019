/** What the daemon sees when it repeats the checks of a failed hypervisor. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Json } from '../../../core/engine/job.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { Verdict } from '../names/verdict.ts';
import type { CheckFindings, RebootRecord } from './reboots.ts';

/** By hypervisor. It is apart from the record of the reboot, which only runs write. */
export const REPAIR_CHECKS = defineTable<RepairCheck>('repair-checks');

export type RepairFinding =
  /** `away`: it cannot be reached over SSH. */
  | { readonly kind: 'away' | 'broken'; readonly why: string; readonly findings?: CheckFindings | undefined }
  /** It passes its checks, but has not booted the intended kernel. */
  | { readonly kind: 'fell-back'; readonly kernel: string }
  /** It passes the checks that it had failed. */
  | { readonly kind: 'healed' }
  /** It answers and fails no check, but that does not show that the cause of its failure has gone. */
  | { readonly kind: 'answers' };

export type RepairCheck = RepairFinding & {
  /** The time of the failure that the row belongs to. */
  readonly failedAt: EpochMs;
  readonly isEnabled: boolean;
  /** When `kind` or `isEnabled` last changed. */
  readonly since: EpochMs;
  /** The site has had an outage during the second look that followed this check. */
  readonly wasSiteAway?: true | undefined;
  /** What the host is compared with. It is kept here, because a failure may outlast the journal of its run. */
  readonly work?: Json | undefined;
};

/** Undefined unless the check is about the present failure of the hypervisor. */
export function currentRepairCheck(
  record: RebootRecord | undefined,
  check: RepairCheck | undefined,
): RepairCheck | undefined {
  return record?.verdict === Verdict.failed && check?.failedAt === record.at ? check : undefined;
}

/** What the latest checks have found, unless the host has passed them or has not answered since. */
export function presentFindings(
  record: RebootRecord,
  check: RepairCheck | undefined,
): CheckFindings | undefined {
  if (check === undefined || check.kind === 'answers') return record.findings;
  return check.kind === 'broken' ? check.findings : undefined;
}

export function isUnrepaired(check: RepairCheck | undefined): boolean {
  return check?.kind === 'away' || check?.kind === 'broken';
}

/** Only its own run can repeat what has failed after the checks, such as a test server. */
export function isSoundInService(check: RepairCheck | undefined): boolean {
  const { hasPassedChecks } = (check?.work ?? {}) as { readonly hasPassedChecks?: boolean };
  return check?.isEnabled === true && !isUnrepaired(check) && !hasPassedChecks;
}

/** The failed hypervisors that must get no server. Disabled ones are among them, because anybody may enable them at any time. */
export function listUnrepaired(
  records: ReadonlyMap<string, RebootRecord>,
  checks: ReadonlyMap<string, RepairCheck>,
): string[] {
  return [...records].flatMap(([name, record]) =>
    record.verdict === Verdict.failed && !isSoundInService(currentRepairCheck(record, checks.get(name)))
      ? name
      : [],
  );
}
