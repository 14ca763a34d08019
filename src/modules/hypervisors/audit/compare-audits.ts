/** Compares an audit with the previous one: how old each finding is, and which findings are new or resolved. */

import { byName } from '../../../common/names.ts';
import { parseInstants } from '../../../common/time/instant.ts';
import { OBSTRUCTED_INSTANTS, type StoredObstructed } from '../outlook/fleet/obstructed.ts';
import {
  type AuditFinding,
  type AuditKind,
  compareAuditKinds,
  type UncheckedKinds,
} from './audit-finding.ts';

/** A finding as stored between audits, keyed by `findingKey`. */
export type KnownFinding = { readonly kind: AuditKind; readonly subject: string; readonly since: string };

export type DatedFinding = AuditFinding & {
  readonly since: string;
  /** `since` is when an audit first saw the finding, because the cloud does not report its age. */
  readonly firstSeen?: true;
  readonly isNew?: true;
};

/** This is the JSON result of the job, so the field names must not change. */
export type Audit = {
  readonly at: string;
  /** Number of hypervisors and servers checked. */
  readonly hypervisors: number;
  readonly servers: number;
  readonly findings: readonly DatedFinding[];
  /** The resolved findings: the last audit had them, and this one does not. */
  readonly gone: readonly (KnownFinding & { readonly key: string })[];
  /** The kinds of problems that the audit could not check, with the reason. */
  readonly unasked: UncheckedKinds;
  /** The hypervisors that stay unpatched until somebody acts. */
  readonly unpatched?: readonly StoredObstructed[];
  /** A sentence for each name in the site's rules that the cloud does not have. */
  readonly mismatches?: readonly string[];
};

export function parseAuditTimes(audit: Audit) {
  return parseInstants(audit, { at: true, unpatched: OBSTRUCTED_INSTANTS });
}

export function findingKey({ kind, id }: Pick<AuditFinding, 'kind' | 'id'>): string {
  return `${kind} ${id}`;
}

/** Compares findings with those of earlier audits. Kinds that were not checked are neither new nor resolved. */
export function dateFindings(
  findings: readonly AuditFinding[],
  known: ReadonlyMap<string, KnownFinding>,
  { at, unasked: whyUnchecked }: Pick<Audit, 'at' | 'unasked'>,
): Pick<Audit, 'findings' | 'gone'> {
  const found = new Set(findings.map(findingKey));
  return {
    findings: findings.map((finding) => {
      const earlier = known.get(findingKey(finding));
      const since = finding.since ?? earlier?.since ?? at;
      return {
        ...finding,
        since,
        firstSeen: finding.since === undefined ? true : undefined,
        isNew: earlier === undefined ? true : undefined,
      };
    }),
    gone: [...known]
      .filter(([key, { kind }]) => !found.has(key) && whyUnchecked[kind] === undefined)
      .map(([key, row]) => ({ key, ...row }))
      .toSorted((a, b) => compareAuditKinds(a.kind, b.kind) || byName(a.subject, b.subject)),
  };
}

export function hasChanged({ findings, gone: resolved }: Audit): boolean {
  return resolved.length > 0 || findings.some(({ isNew }) => isNew);
}
