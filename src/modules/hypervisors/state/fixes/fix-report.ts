/** The report on a required fix, and its table of evidence. `why`, `status`, the console and the mails all show these. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { asSentence, capitalised } from '../../../../common/text/sentence.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { type VerdictCode, verdictTitle } from '../../../../core/reports/verdicts.ts';
import { FIX_STATES, type FixState, isProtected } from '../../tables/fix-verdict.ts';
import { describeFinding, describeNextStep } from './describe-finding.ts';
import { type FixStatus, type HostFix, isMet } from './fix-evidence.ts';

export const FIX_VERDICTS: Readonly<Record<FixState, VerdictCode>> = {
  'not-available': 'fix not available',
  unknown: 'unknown',
  'needs-update': 'needs update',
  'needs-reboot': 'needs reboot',
  mitigated: 'mitigated',
  fixed: 'fixed',
  'not-affected': 'not affected',
};

export const FIXES_PATH = '/compliance/fixes';
const NAMED = 4;

interface LocalNow {
  readonly now: Date;
  readonly zone: string;
}

export function fixPath(id: string): string {
  return `${FIXES_PATH}/${encodeURIComponent(id)}`;
}

/** `143 of 180 hypervisors are protected`, or `all 180 hypervisors are protected`. */
export function countProtected({ hosts }: FixStatus): string {
  const count = hosts.filter(({ state }) => isProtected(state)).length;
  const all = formatCount(hosts.length, 'hypervisor');
  if (count === hosts.length && count > 1) return `all ${all} are protected`;
  return `${count} of ${all} ${count === 1 || hosts.length === 1 ? 'is' : 'are'} protected`;
}

export function describeDeadline(fix: FixStatus, { now, zone }: LocalNow): string {
  const deadline = new Date(fix.deadline);
  if (deadline >= now) return `The deadline is ${formatDay(deadline, zone, now)}.`;
  return `The deadline ${isMet(fix) ? 'was' : 'passed on'} ${formatDay(deadline, zone, now)}.`;
}

/** For a place that already names the fix. */
export function summarizeFix(fix: FixStatus, view: LocalNow): string {
  return [asSentence(countProtected(fix)), ...describeSpared(fix), describeDeadline(fix, view)].join(' ');
}

/** The unprotected hypervisors that do not keep the fix open. */
function describeSpared(fix: FixStatus): string[] {
  const { length } = fix.hosts.filter(({ state, isOutOfService }) => isOutOfService && !isProtected(state));
  const spared = `${formatCount(length, 'other is', 'others are')} disabled and empty`;
  return length === 0 ? [] : [isMet(fix) ? `${spared}, so the fix is met.` : `${spared}.`];
}

/** The hypervisors that no campaign will protect. */
export function needingAction({ open }: FixStatus): HostFix[] {
  return open.filter(({ remedy }) => remedy === undefined);
}

export function describeFix(fix: FixStatus, view: LocalNow): StructuredReport {
  const stuck = needingAction(fix).map(({ name }) => name);
  const headline = [
    `${capitalised(countProtected(fix))} against ${fix.id}.`,
    ...describeSpared(fix),
    describeDeadline(fix, view),
    stuck.length > 0 && `Campaigns cannot protect ${formatList(stuck, NAMED)} until an operator acts.`,
  ];
  const byState = Map.groupBy(fix.hosts, ({ state }) => state);
  return {
    headline: headline.filter((sentence) => sentence !== false).join(' '),
    code: isMet(fix) ? 'met' : 'open',
    sections: FIX_STATES.flatMap((state) => stateSection(state, byState.get(state) ?? [])),
  };
}

/** For the plan of a campaign: the count, and the hypervisors that it will not protect. */
export function fixSection(fix: FixStatus, view: LocalNow): ReportSection {
  return {
    key: `fix-${fix.id}`,
    title: fix.id,
    text: summarizeFix(fix, view),
    items: hostItems(needingAction(fix)),
  };
}

function stateSection(state: FixState, hosts: readonly HostFix[]): ReportSection[] {
  if (hosts.length === 0) return [];
  const verdict = FIX_VERDICTS[state];
  return [
    {
      key: state,
      state: verdict,
      title: `${verdictTitle(verdict)}: ${hosts.length}`,
      items: hostItems(hosts),
    },
  ];
}

function hostItems(hosts: readonly HostFix[]): ReportItem[] {
  return groupAlike(hosts).map(({ names, evidence, next, first }) => ({
    subject: formatList(names, NAMED),
    ...(names.length === 1 && { path: `/hypervisors/${encodeURIComponent(first.name)}` }),
    code: first.findings[0].kind,
    facts: { hypervisors: names },
    text: next === undefined ? evidence : `${evidence} ${next}`,
    ...(first.hasFailed &&
      !isProtected(first.state) && {
        actions: [{ label: 'To see what to do', command: `nightshift why ${first.name}` }],
      }),
  }));
}

/** Hypervisors with the same state, evidence and next step share a line. */
export function groupAlike(hosts: readonly HostFix[]) {
  const rows = hosts.map((host) => ({
    first: host,
    evidence: describeEvidence(host),
    next: nextStepFor(host),
  }));
  return [
    ...Map.groupBy(rows, ({ first, evidence, next }) => `${first.state} ${evidence} ${next}`).values(),
  ].map((alike) => ({ ...alike[0]!, names: alike.map(({ first }) => first.name) }));
}

function nextStepFor({
  state,
  findings,
  remedy,
  obstacle,
  isOutOfService,
  isWithheld,
  hasFailed,
}: HostFix): string | undefined {
  if (hasFailed && !isProtected(state))
    return 'Its reboot failed, so the host stays disabled until you have repaired it.';
  if (isOutOfService && !isProtected(state))
    return 'The host is disabled and empty. Once it is enabled, it keeps the fix open until it is protected.';
  if (isWithheld && remedy !== undefined)
    return 'Campaigns leave the host alone while it is disabled, and the last survey found servers on it. Enable it, or move its stopped servers away too and do a dry run.';
  if (remedy !== undefined && obstacle !== undefined)
    return `The latest campaign had to leave the host out. ${asSentence(obstacle)}`;
  return describeNextStep(findings[0], remedy);
}

export function describeEvidence({ state, findings }: Pick<HostFix, 'state' | 'findings'>): string {
  const mitigation = state === 'mitigated' ? ['The check for the mitigation passes.'] : [];
  return [...mitigation, ...findings.map(describeFinding)].join(' ');
}
