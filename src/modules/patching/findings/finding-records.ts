/** What is stored for lists and reports: details of servers, and findings that were closed. */
import type { Server } from '../../openstack/fleet/cloud.ts';
import { type Exposure, formatExposure } from '../policy/exposure.ts';
import type { FindingKind } from '../policy/policy.ts';
import type {
  FindingOutcome,
  OverdueTime,
  ServerHistory,
  TrackedFinding,
  UnnotifiedTime,
} from './finding-history.ts';
import { overdueBefore, overdueTimesOf, type StoredFindings } from './overdue-times.ts';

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
  /** When it was overdue. Absent if that is simply from `due` on. */
  readonly overdue?: readonly OverdueTime[];
  readonly unnotified?: UnnotifiedTime;
  readonly closedAt?: string;
  readonly outcome?: FindingOutcome | 'deleted';
  /** It was closed after its last due date, but no scan from after that date had shown it. */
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

export function openSpansOf(stored: StoredFindings): FindingSpan[] {
  return stored.history.cases.filter(isOpen).map((known) => spanOf(known, stored));
}

function isOpen({ resolvedAt }: TrackedFinding): boolean {
  return resolvedAt === undefined;
}

function spanOf(known: TrackedFinding, stored: StoredFindings): FindingSpan {
  const { id, kind, since, reopenedAt, unnotified } = known;
  const { due, overdue } = overdueTimesOf(known, stored);
  const isSimple = overdue.length === 1 && overdue[0]!.from === due && overdue[0]!.until === undefined;
  return { id, kind, since: reopenedAt ?? since, due, overdue: isSimple ? undefined : overdue, unnotified };
}

/** When the finding was overdue while it was open. The last time has no end if it is still open. */
export function overdueTimesIn(span: FindingSpan): readonly OverdueTime[] {
  const { due, since, closedAt, mayBeInTime, overdue = [{ due, from: due > since ? due : since }] } = span;
  if (closedAt === undefined) return overdue;
  return overdueBefore(overdue, closedAt).filter(({ until }) => !mayBeInTime || until < closedAt);
}

interface RowChange {
  readonly after: ServerHistory | null;
  readonly isDeleted: boolean;
  readonly at: string;
  /** See `Poll`. */
  readonly leavesWhenPatched?: boolean;
}

/**
 * The findings that a change of a server's row closes. A finding counts as
 * closed from the first poll without it, so that the wait for confirmation is not held against its owner.
 */
export function closedBy(
  before: StoredFindings,
  { after, isDeleted, at, leavesWhenPatched }: RowChange,
): FindingSpan[] {
  const open = before.history.cases.filter(isOpen);
  // A server that had stopped reporting may have been deleted from the feed instead.
  const doesAbsenceProveFix = leavesWhenPatched && !open.some(({ kind }) => kind === 'silence');
  return open.flatMap((earlier): FindingSpan[] => {
    const current = after?.cases.find(({ id }) => id === earlier.id);
    const isRenewed = current?.renewedAt !== undefined && current.since !== earlier.since;
    if (current !== undefined && isOpen(current) && !isRenewed) return [];
    const span = spanOf(earlier, before);
    if (isDeleted) return [{ ...span, closedAt: at, outcome: 'deleted' }];
    const [missed] = Object.values(earlier.missed ?? {});
    const closedAt = missed?.since ?? missed?.at ?? at;
    const outcome = isRenewed ? 'fixed' : (current?.outcome ?? 'unlisted');
    const last = overdueTimesIn({ ...span, closedAt }).at(-1);
    // `missedDue` is set once a scan from after the due date has shown the finding.
    const mayBeInTime = last?.until === closedAt && (earlier.missedDue ?? '') < last.due;
    return [
      {
        ...span,
        closedAt,
        outcome: outcome === 'unlisted' && doesAbsenceProveFix ? 'fixed' : outcome,
        mayBeInTime: mayBeInTime ? true : undefined,
      },
    ];
  });
}
