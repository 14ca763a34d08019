/** Formats an audit for people and programs: each finding with its age, and which findings are new or resolved. */

import { formatCount, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { capitalised } from '../../../common/text/sentence.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { joinSentences, type ReportText, reportText, toSentences } from '../../../core/reports/text.ts';
import { verdictName } from '../../../core/reports/verdicts.ts';
import { countStates } from '../campaign/report-parts.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { mismatchSection } from '../options/rule-references.ts';
import { namesIn, type Obstructed, obstructedSections } from '../state/obstructed.ts';
import { AUDIT_KINDS, type AuditFinding, type AuditKind, type UncheckedKinds } from './audit.ts';

/** A finding as stored between audits, keyed by `findingKey`. */
export type KnownFinding = { readonly kind: AuditKind; readonly subject: string; readonly since: string };

type DatedFinding = AuditFinding & {
  readonly since: string;
  /** `since` is when an audit first saw the finding, because the cloud does not report its age. */
  readonly firstSeen?: true;
  readonly isNew?: true;
};

export type Audit = {
  readonly at: string;
  /** Number of hypervisors and servers checked. */
  readonly hypervisors: number;
  readonly servers: number;
  readonly findings: readonly DatedFinding[];
  /** Findings of the last audit that are no longer found. */
  readonly gone: readonly (KnownFinding & { readonly key: string })[];
  /** The kinds of problems that the audit could not check, with the reason. */
  readonly unasked: UncheckedKinds;
  /** The hypervisors that stay unpatched until somebody acts. */
  readonly unpatched?: readonly Obstructed[];
  readonly mismatches?: readonly string[];
};

/** A finding takes a few hundred bytes, and a run may return 64 KiB. */
const MAX_FINDINGS_IN_RESULT = 60;

const KINDS = Object.keys(AUDIT_KINDS) as AuditKind[];

export function findingKey({ kind, id }: Pick<AuditFinding, 'kind' | 'id'>): string {
  return `${kind} ${id}`;
}

/** Compares findings with those of earlier audits. Kinds that were not checked are neither new nor gone. */
export function dateFindings(
  findings: readonly AuditFinding[],
  known: ReadonlyMap<string, KnownFinding>,
  { at, unasked }: Pick<Audit, 'at' | 'unasked'>,
): Pick<Audit, 'findings' | 'gone'> {
  const found = new Set(findings.map(findingKey));
  return {
    findings: findings.map((finding) => {
      const before = known.get(findingKey(finding));
      const since = finding.since ?? before?.since ?? at;
      return {
        ...finding,
        since,
        firstSeen: finding.since === undefined ? true : undefined,
        isNew: before === undefined ? true : undefined,
      };
    }),
    gone: [...known]
      .filter(([key, { kind }]) => !found.has(key) && unasked[kind] === undefined)
      .map(([key, row]) => ({ key, ...row }))
      .toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) || byName(a.subject, b.subject)),
  };
}

export function hasChanged({ findings, gone }: Audit): boolean {
  return gone.length > 0 || findings.some(({ isNew }) => isNew);
}

/** Lists at most `maxShown` findings per kind. */
export function describeAudit(audit: Audit, maxShown: number): StructuredReport {
  const checkedKinds = KINDS.filter((kind) => audit.unasked[kind] === undefined);
  const counts = checkedKinds
    .map((kind) => countFindings(audit, kind))
    .filter(({ found, resolved }) => found + resolved > 0);
  const sheet = createSheet(
    { finding: 'finding', found: 'found', new: 'new', resolved: 'resolved' },
    counts.map(({ kind, found, newlyFound, resolved }) => [
      nameKind(kind, found),
      found,
      newlyFound,
      resolved,
    ]),
  );
  const unpatched = obstructedSections(audit.unpatched ?? [], Date.parse(audit.at));
  const sections = [
    ...unpatched.map((section) => ({
      ...section,
      title: `Not patched: ${verdictName(section.state ?? '')}`,
    })),
    ...KINDS.map((kind) => describeKind(audit, kind, maxShown)),
    describeResolved(audit, maxShown),
    describeUnchecked(audit),
    mismatchSection(audit.mismatches),
  ];
  return { headline: writeHeadline(audit), sheet: counts.length > 0 ? sheet : undefined, sections };
}

export function auditSubject({ findings, gone }: Audit): string {
  const newCount = findings.filter(({ isNew }) => isNew).length;
  if (newCount === 0)
    return `The audit found that ${formatCount(gone.length, 'problem is', 'problems are')} resolved`;
  const found = `The audit found ${formatCount(newCount, 'new problem')}`;
  return gone.length === 0 ? found : `${found}, and ${formatCount(gone.length, 'is', 'are')} resolved`;
}

function writeHeadline({ findings, gone, hypervisors, servers, unpatched = [] }: Audit): string {
  const newCount = findings.filter(({ isNew }) => isNew).length;
  const areAllNew = newCount === findings.length;
  const unpatchedCount = namesIn(unpatched).length;
  const sentences: string[] = [];
  if (unpatchedCount > 0)
    sentences.push(
      `${formatCount(unpatchedCount, 'hypervisor stays', 'hypervisors stay')} unpatched until somebody acts.`,
    );

  const noun = areAllNew ? 'new problem' : 'problem';
  const noProblems = unpatchedCount === 0 ? 'No problems were' : 'No other problems were';
  const problems =
    findings.length === 0 ? noProblems : formatCount(findings.length, `${noun} was`, `${noun}s were`);
  const scope = ` on ${formatCount(hypervisors, 'hypervisor')} with ${formatCount(servers, 'server')}`;
  sentences.push(`${problems} found${hypervisors === 0 ? '' : scope}.`);

  // If all problems are new, the previous sentence has said so.
  const newToMention = areAllNew ? 0 : newCount;
  const changes = countStates([
    [newToMention, 'is new', 'are new'],
    [gone.length, 'earlier problem is resolved', 'earlier problems are resolved'],
  ]);
  if (newToMention + gone.length > 0) sentences.push(`${changes}.`);
  else if (!areAllNew) sentences.push('Nothing has changed since the last audit.');
  return sentences.join(' ');
}

function countFindings({ findings, gone }: Audit, kind: AuditKind) {
  const current = findings.filter((finding) => finding.kind === kind);
  return {
    kind,
    found: current.length,
    newlyFound: current.filter(({ isNew }) => isNew).length,
    resolved: gone.filter((row) => row.kind === kind).length,
  };
}

function describeKind({ findings }: Audit, kind: AuditKind, maxShown: number): ReportSection {
  const found = findings.filter((finding) => finding.kind === kind);
  const hidden = found.length - maxShown;
  const hintItem = { text: `To list ${hidden} more, raise the option "shown".` };
  return {
    key: `found-${kind}`,
    title: capitalised(nameKind(kind, found.length)),
    state: found.some(({ isNew }) => isNew) ? NEEDS_ATTENTION : undefined,
    items: [...found.slice(0, maxShown).map(describeFinding), ...(hidden > 0 ? [hintItem] : [])],
  };
}

function describeFinding(finding: DatedFinding): ReportItem {
  const {
    kind,
    subject,
    why,
    since,
    isNew = false,
    first: firstStep,
    look: inspectCommand,
    repair: repairCommand,
  } = finding;
  const commands = Object.entries({ 'Inspect it': inspectCommand, 'Repair it': repairCommand });
  return {
    subject,
    code: kind,
    facts: { since: { at: since }, isNew },
    text: joinSentences([
      toSentences(why),
      describeAge(finding),
      firstStep === undefined ? '' : toSentences(firstStep),
    ]),
    actions: commands.flatMap(([label, command]) => (command === undefined ? [] : [{ label, command }])),
  };
}

function describeAge({ since, firstSeen, isNew }: DatedFinding): ReportText {
  if (firstSeen === undefined) return reportText`This began on ${{ at: since }}.`;
  return isNew
    ? 'No earlier audit has reported this.'
    : reportText`An audit first saw this on ${{ day: since }}.`;
}

function describeResolved({ gone }: Audit, maxShown: number): ReportSection {
  const items = gone
    .slice(0, maxShown)
    .map(({ kind, subject }) => ({ subject, code: kind, text: capitalised(nameKind(kind, 1)) }));
  return { key: 'resolved', title: 'Resolved since the last audit', items };
}

function describeUnchecked({ unasked: whyUnchecked }: Audit): ReportSection {
  const skipped = KINDS.filter((kind) => whyUnchecked[kind] !== undefined);
  const items = [...Map.groupBy(skipped, (kind) => whyUnchecked[kind] ?? '')].map(([why, kinds]) => ({
    facts: { kinds },
    text: toSentences(
      `The audit did not look for ${formatList(kinds.map((kind) => nameKind(kind, 2)))}`,
      why,
    ),
  }));
  return { key: 'not-checked', title: 'Not checked', items };
}

function nameKind(kind: AuditKind, count: number): string {
  return AUDIT_KINDS[kind][count === 1 ? 0 : 1];
}

/** The JSON result of the run. Long lists are truncated to the allowed size; `left` counts the omitted entries. */
export function auditResult({ findings, gone, unpatched = [], ...audit }: Audit) {
  const kept = findings.slice(0, MAX_FINDINGS_IN_RESULT);
  const goneKept = gone.slice(0, MAX_FINDINGS_IN_RESULT);
  return {
    ...audit,
    unpatched: namesIn(unpatched).length,
    findings: kept,
    gone: goneKept,
    left: findings.length - kept.length + (gone.length - goneKept.length),
  };
}
