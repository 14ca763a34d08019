/** The items under "Needs attention" for hypervisors that a maintenance or a lost run has left out of service. */

import { quoteReason } from '../../../../common/text/no-reason.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { type OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import { describeOrphanedChange } from '../../../../core/orphans/describe-orphans.ts';
import { DRAIN_JOB, RETURN_JOB } from '../../names/jobs.ts';
import type { listOrphanedChanges } from '../../tables/hand-back.ts';
import type { MaintenanceRecord } from '../../tables/maintenances.ts';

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
