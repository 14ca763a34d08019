/** The report on a required fix, and its table of evidence. `why`, `status`, the console and the mails all show these. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import { asSentence, capitalised } from '../../../../common/text/sentence.ts';
import type { Present } from '../../../../common/time/instant.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { joinSentences, type ReportText } from '../../../../core/reports/text.ts';
import { type VerdictCode, verdictTitle } from '../../../../core/reports/verdicts.ts';
import { ROLL_SERVICES_JOB } from '../../names/jobs.ts';
import { FIX_STATES, type FixState, isProtected } from '../../tables/fix-verdict.ts';
import { describeEvidence, describeNextStep } from '../../updates/required-fixes/describe-finding.ts';
import { describePatchedCount } from '../deadlines/count-patched.ts';
import { describeDeadline } from '../deadlines/deadline-outlook.ts';
import { describeObstacles } from '../fleet/obstructed.ts';
import { type FixStatus, type HostFix, isMet, needsOperator } from './fix-evidence.ts';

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
const NAMES_SHOWN = 4;

export function fixPath(id: string): string {
  return `${FIXES_PATH}/${encodeURIComponent(id)}`;
}

/** `all 180 hypervisors are patched`, or `141 of 180 hypervisors are patched against it, and 2 are mitigated`. */
export function countPatched({ hosts }: FixStatus, against?: string): string {
  const mitigated = hosts.filter(({ state }) => state === 'mitigated').length;
  const count = hosts.filter(({ state }) => isProtected(state)).length - mitigated;
  const others = mitigated === 0 ? '' : `, and ${formatCount(mitigated, 'is', 'are')} mitigated`;
  return `${describePatchedCount(count, hosts)}${against === undefined ? '' : ` against ${against}`}${others}`;
}

/** The subject of a mail. It counts the mitigated machines in fewer words. */
export function fixSubject(fix: FixStatus): string {
  const { id, hosts } = fix;
  const mitigated = hosts.filter(({ state }) => state === 'mitigated').length;
  if (mitigated === 0) return `${id}: ${countPatched(fix)}`;
  const patched = hosts.filter(({ state }) => isProtected(state)).length - mitigated;
  return `${id}: ${patched} of ${hosts.length} patched, ${mitigated} mitigated`;
}

export function describeFixDeadline(fix: FixStatus, { now, zone }: Present): string {
  if (fix.dueMachines.length > 0) return describeDeadline(fix.dueMachines, { now, zone });
  const isOnlyInDoubt = fix.unpatched.length > 0 && fix.unpatched.every((host) => host.wasProtected);
  if (isOnlyInDoubt)
    return `${formatCount(fix.unpatched.length, 'other was', 'others were')} patched or mitigated at the last successful check.`;
  const { deadline } = fix;
  return `The deadline ${deadline >= now ? 'is' : 'was'} ${formatDay(deadline, zone, now)}.`;
}

/** Gives the count and the deadline, for a place that already names the fix. */
export function summarizeFix(fix: FixStatus, view: Present): string {
  return [
    asSentence(countPatched(fix, 'it')),
    ...describeOutOfService(fix),
    ...describeLoss(fix),
    describeFixDeadline(fix, view),
  ].join(' ');
}

/** Gives the count alone, for a warning that says the rest. */
export function summarizeProtection(fix: FixStatus): string {
  return [asSentence(countPatched(fix, 'it')), ...describeLoss(fix)].join(' ');
}

function describeLoss({ losing }: FixStatus): string[] {
  return Array.from(
    Map.groupBy(losing, ({ goesForward }) => goesForward),
    ([goesForward, hosts]) => {
      const names = formatList(
        hosts.map(({ name }) => name),
        NAMES_SHOWN,
      );
      return goesForward
        ? `The corrected kernel has yet to replace the rejected one on ${names}.`
        : `Going back from the rejected kernel will undo the fix on ${names}.`;
    },
  );
}

/** Mentions the unprotected hypervisors that do not keep the fix open. */
function describeOutOfService(fix: FixStatus): string[] {
  const { length } = fix.hosts.filter(({ state, isOutOfService }) => isOutOfService && !isProtected(state));
  const sentence = `${formatCount(length, 'other is', 'others are')} disabled and empty`;
  if (length === 0) return [];
  return [isMet(fix) ? `${sentence}, so the fix is met.` : `${sentence}.`];
}

/** The hypervisors that no campaign will protect. */
export function needingAction({ unpatched }: FixStatus): HostFix[] {
  return unpatched.filter((host) => needsOperator(host) && !host.wasProtected);
}

export function describeFix(fix: FixStatus, view: Present): StructuredReport {
  const needingOperator = needingAction(fix)
    .filter(({ findings }) => findings[0].kind !== 'bad-kernel')
    .map(({ name }) => name);
  const headline = [
    `${capitalised(countPatched(fix, fix.id))}.`,
    ...describeOutOfService(fix),
    ...describeLoss(fix),
    describeFixDeadline(fix, view),
    needingOperator.length > 0 &&
      `Campaigns cannot patch ${formatList(needingOperator, NAMES_SHOWN)} until an operator acts.`,
  ];
  const byState = Map.groupBy(fix.hosts, ({ state }) => state);
  return {
    headline: headline.filter((sentence) => sentence !== false).join(' '),
    code: isMet(fix) ? 'met' : 'open',
    sections: FIX_STATES.flatMap((state) => stateSection(state, byState.get(state) ?? [])),
  };
}

/** Builds the section of a campaign's plan with the count, and the hypervisors that the campaign will not protect. */
export function fixSection(fix: FixStatus, view: Present): ReportSection {
  return {
    key: `fix-${fix.id}`,
    title: fix.id,
    // Whether the deadline will be met is for the forecast to say, which is made after the plan.
    text: summarizeFix({ ...fix, dueMachines: [] }, view),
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
    subject: formatList(names, NAMES_SHOWN),
    path:
      names.length === 1 && !first.isController
        ? `/hypervisors/${encodeURIComponent(first.name)}`
        : undefined,
    code: first.findings[0].kind,
    facts: { [first.isController ? 'controllers' : 'hypervisors']: names },
    text: joinSentences([evidence, next]),
    actions: isProtected(first.state) ? [] : first.obstacles.flatMap(({ actions }) => actions).slice(0, 1),
  }));
}

interface HostGroup {
  readonly names: string[];
  readonly first: HostFix;
  readonly evidence: string;
  readonly next: ReportText;
}

/** Machines with the same state, evidence and next step share a line. */
export function groupAlike(hosts: readonly HostFix[]): HostGroup[] {
  const groups = new Map<string, HostGroup>();
  for (const host of hosts) {
    const evidence = describeEvidence(host);
    const next = chooseNextStep(host);
    const key = JSON.stringify([host.state, host.isController, evidence, next]);
    const group = groups.get(key) ?? { names: [], first: host, evidence, next };
    group.names.push(host.name);
    groups.set(key, group);
  }
  return [...groups.values()];
}

function chooseNextStep({
  state,
  findings,
  remedy,
  obstacles,
  isOutOfService,
  isController,
}: HostFix): ReportText {
  const [finding] = findings;
  const usualStep = describeNextStep(finding, remedy) ?? '';
  if (isProtected(state)) return usualStep;
  const obstacleText = obstacles.length > 0 ? joinSentences(describeObstacles(obstacles)) : undefined;
  if (isController && (finding.kind === 'installed' || finding.kind === 'pending'))
    return obstacleText ?? `The job ${ROLL_SERVICES_JOB} updates and reboots controllers.`;
  const hasFailed = obstacles.some(({ code }) => code === 'reboot-failed');
  if (hasFailed) return 'Its reboot failed, so the host stays disabled until you have repaired it.';
  if (isOutOfService)
    return 'The host is disabled and empty. Once it is enabled, it keeps the fix open until it is patched.';
  return remedy === undefined ? usualStep : (obstacleText ?? usualStep);
}
