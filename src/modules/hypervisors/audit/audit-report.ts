/** Formats an audit for people and for programs. */

import { formatCount, formatList } from '../../../common/format.ts';
import { capitalised } from '../../../common/text/sentence.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import { joinSentences, type ReportText, reportText, toSentences } from '../../../core/reports/text.ts';
import { verdictName } from '../../../core/reports/verdicts.ts';
import { countStates } from '../campaign/reports/report-parts.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';
import { mismatchSection } from '../options/rule-references.ts';
import { areAllUnpatched, namesIn, obstructedSections } from '../outlook/fleet/obstructed.ts';
import { AUDIT_KINDS, type AuditKind, KINDS_WORST_FIRST } from './audit-finding.ts';
import { type Audit, type DatedFinding, parseAuditTimes } from './compare-audits.ts';

/** A finding takes a few hundred bytes, and a run may return 64 KiB. */
const MAX_FINDINGS_IN_RESULT = 60;

/** Lists at most `maxShown` findings per kind. */
export function describeAudit(audit: Audit, maxShown: number): StructuredReport {
  const { unpatched = [], at } = parseAuditTimes(audit);
  const state = areAllUnpatched(unpatched) ? 'Not patched' : 'Waiting for somebody';
  const sections = [
    ...obstructedSections(unpatched, at).map((section) => ({
      ...section,
      title: `${state}: ${verdictName(section.state ?? '')}`,
    })),
    ...KINDS_WORST_FIRST.map((kind) => describeKind(audit, kind, maxShown)),
    describeResolved(audit, maxShown),
    describeUnchecked(audit),
    mismatchSection(audit.mismatches),
  ];
  const headline = [
    ...describeUnpatchedCount(audit),
    describeProblemCount(audit),
    ...describeChanges(audit),
  ].join(' ');
  return { headline, sheet: tabulateCounts(audit), sections };
}

/** Returns undefined if there is nothing to count. */
function tabulateCounts(audit: Audit): StructuredReport['sheet'] {
  const { unasked: whyUnchecked } = audit;
  const rows = KINDS_WORST_FIRST.filter((kind) => whyUnchecked[kind] === undefined)
    .map((kind) => countFindings(audit, kind))
    .filter(({ found, resolved }) => found + resolved > 0)
    .map(({ kind, found, newlyFound, resolved }) => [nameKind(kind, found), found, newlyFound, resolved]);
  if (rows.length === 0) return undefined;
  return createSheet({ finding: 'finding', found: 'found', new: 'new', resolved: 'resolved' }, rows);
}

export function auditSubject({ findings, gone: resolved }: Audit): string {
  const newCount = findings.filter(({ isNew }) => isNew).length;
  if (newCount === 0)
    return `The audit found that ${formatCount(resolved.length, 'problem is', 'problems are')} resolved`;
  const found = `The audit found ${formatCount(newCount, 'new problem')}`;
  return resolved.length === 0
    ? found
    : `${found}, and ${formatCount(resolved.length, 'is', 'are')} resolved`;
}

function describeUnpatchedCount({ unpatched = [] }: Audit): string[] {
  const count = namesIn(unpatched).length;
  if (count === 0) return [];
  if (!areAllUnpatched(unpatched))
    return [`${formatCount(count, 'hypervisor needs', 'hypervisors need')} somebody to act.`];
  return [`${formatCount(count, 'hypervisor stays', 'hypervisors stay')} unpatched until somebody acts.`];
}

function describeProblemCount({ findings, hypervisors, servers, unpatched = [] }: Audit): string {
  const scope =
    hypervisors === 0
      ? ''
      : ` on ${formatCount(hypervisors, 'hypervisor')} with ${formatCount(servers, 'server')}`;
  if (findings.length === 0)
    return `No ${namesIn(unpatched).length === 0 ? '' : 'other '}problems were found${scope}.`;
  const noun = findings.every(({ isNew }) => isNew) ? 'new problem' : 'problem';
  return `${formatCount(findings.length, `${noun} was`, `${noun}s were`)} found${scope}.`;
}

function describeChanges({ findings, gone: resolved }: Audit): string[] {
  const areAllNew = findings.every(({ isNew }) => isNew);
  // If all problems are new, their count has said so.
  const newToMention = areAllNew ? 0 : findings.filter(({ isNew }) => isNew).length;
  if (newToMention + resolved.length === 0)
    return areAllNew ? [] : ['Nothing has changed since the last audit.'];
  const changes = countStates([
    [newToMention, 'is new', 'are new'],
    [resolved.length, 'earlier problem is resolved', 'earlier problems are resolved'],
  ]);
  return [`${changes}.`];
}

function countFindings({ findings, gone: resolved }: Audit, kind: AuditKind) {
  const current = findings.filter((finding) => finding.kind === kind);
  return {
    kind,
    found: current.length,
    newlyFound: current.filter(({ isNew }) => isNew).length,
    resolved: resolved.filter((row) => row.kind === kind).length,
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

function describeAge({ since, firstSeen: isStartUnknown, isNew }: DatedFinding): ReportText {
  if (!isStartUnknown) return reportText`This began on ${{ at: since }}.`;
  return isNew
    ? 'No earlier audit has reported this.'
    : reportText`An audit first saw this on ${{ day: since }}.`;
}

function describeResolved({ gone: resolved }: Audit, maxShown: number): ReportSection {
  const items = resolved
    .slice(0, maxShown)
    .map(({ kind, subject }) => ({ subject, code: kind, text: capitalised(nameKind(kind, 1)) }));
  return { key: 'resolved', title: 'Resolved since the last audit', items };
}

function describeUnchecked({ unasked: whyUnchecked }: Audit): ReportSection {
  const skipped = KINDS_WORST_FIRST.filter((kind) => whyUnchecked[kind] !== undefined);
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
  const [singular, plural] = AUDIT_KINDS[kind];
  return count === 1 ? singular : plural;
}

/** The JSON result of the run. Long lists are truncated to the allowed size; `left` counts the omitted entries. */
export function auditResult({ findings, gone: resolved, unpatched = [], ...audit }: Audit) {
  const kept = findings.slice(0, MAX_FINDINGS_IN_RESULT);
  const resolvedKept = resolved.slice(0, MAX_FINDINGS_IN_RESULT);
  return {
    ...audit,
    unpatched: namesIn(unpatched).length,
    findings: kept,
    gone: resolvedKept,
    left: findings.length - kept.length + (resolved.length - resolvedKept.length),
  };
}
