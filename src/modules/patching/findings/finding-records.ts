/** What is stored for lists and reports: details of servers, and findings that were closed. */
import type { Server } from '../../openstack/fleet/cloud.ts';
import { type Exposure, formatExposure } from '../policy/exposure.ts';
import type { FindingKind } from '../policy/policy.ts';
import type { EvaluatedFinding, FindingOutcome, ServerHistory } from './finding-history.ts';

export type RecordedServer = {
  readonly name: string;
  readonly projectId: string;
  readonly projectName?: string;
  readonly image?: string;
  readonly addresses?: readonly string[];
  /** Absent if Neutron was not read. */
  readonly exposure?: Exposure['state'];
  /** Its open ports, or why its exposure is unknown. */
  readonly exposureDetail?: string;
};

/** A span of time during which a finding was open. One that comes back has several. Times are ISO 8601 in UTC. */
export type FindingSpan = {
  readonly id: string;
  readonly kind: FindingKind;
  readonly since: string;
  /** Includes the time that exemptions grant. */
  readonly due: string;
  readonly closedAt?: string;
  readonly outcome?: FindingOutcome | 'deleted';
  /** It was closed after its due date, but no scan from after that date had shown it. */
  readonly mayBeInTime?: true;
};

export type ServerSpans = Pick<RecordedServer, 'name' | 'projectId' | 'projectName'> & {
  readonly id: string;
  readonly findings: readonly FindingSpan[];
};

export function recordedServer(
  { name, projectId, image, addresses }: Server,
  projectName: string | undefined,
  exposure: Exposure | undefined,
): RecordedServer {
  const exposureDetail = exposure?.state === 'unknown' ? exposure.why : formatExposure(exposure);
  return { name, projectId, projectName, image, addresses, exposure: exposure?.state, exposureDetail };
}

export function spanOf({ id, kind, since, reopenedAt, due }: EvaluatedFinding): FindingSpan {
  return { id, kind, since: reopenedAt ?? since, due };
}

interface RowChange {
  readonly before: ServerHistory;
  readonly after: ServerHistory | null;
  readonly isDeleted: boolean;
  readonly at: string;
  /** See `Poll`. */
  readonly leavesWhenPatched?: boolean;
}

/**
 * The findings that a change of a server's row closes; `findings` are those of the row before. A finding counts as
 * closed from the first poll without it, so that the wait for confirmation is not held against its owner.
 */
export function closedBy(
  findings: readonly EvaluatedFinding[],
  { before, after, isDeleted, at, leavesWhenPatched }: RowChange,
): FindingSpan[] {
  // A server that had stopped reporting may have been deleted from the feed instead.
  const wasSilent = findings.some(({ kind, standing }) => kind === 'silence' && standing !== 'resolved');
  const doesAbsenceProveFix = leavesWhenPatched && !wasSilent;
  return findings.flatMap((finding): FindingSpan[] => {
    const [earlier, current] = [before, after].map((row) => row?.cases.find(({ id }) => id === finding.id));
    const isRenewed = current?.renewedAt !== undefined && current.since !== finding.since;
    const isStillOpen = current !== undefined && current.resolvedAt === undefined && !isRenewed;
    if (finding.standing === 'resolved' || isStillOpen) return [];
    if (isDeleted) return [{ ...spanOf(finding), closedAt: at, outcome: 'deleted' }];
    const [missed] = Object.values(earlier?.missed ?? {});
    const closedAt = missed?.since ?? missed?.at ?? at;
    const outcome = isRenewed ? 'fixed' : (current?.outcome ?? 'unlisted');
    // `missedDue` is set once a scan from after the due date has shown the finding.
    const mayBeInTime = closedAt > finding.due && (earlier?.missedDue ?? '') < finding.due;
    return [
      {
        ...spanOf(finding),
        closedAt,
        outcome: outcome === 'unlisted' && doesAbsenceProveFix ? 'fixed' : outcome,
        mayBeInTime: mayBeInTime ? true : undefined,
      },
    ];
  });
}
