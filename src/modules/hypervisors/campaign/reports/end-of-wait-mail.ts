/**
 * A hypervisor can wait for days until its servers that cannot be migrated have ended or may be restarted. This is the
 * operators' mail when that wait is over.
 */

import { formatCount } from '../../../../common/format.ts';
import { shortName } from '../../../../common/names.ts';
import { withQuery } from '../../../../core/console/parts/links.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { reportText, toSentences } from '../../../../core/reports/text.ts';
import { incidentSection } from '../../harm/incidents/describe-incident.ts';
import type { Incident } from '../../harm/incidents/incidents.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { Verdict } from '../../names/verdict.ts';
import type { RebootOutcome } from '../../reboot/reboot-outcome.ts';
import { campaignSection, failureItem, outcomeItem } from './report-sections.ts';
import { type ServerOutcome, serverOutcomeItem } from './server-outcome.ts';

interface EndedWaitForServers {
  readonly outcome: RebootOutcome;
  /** When the wait began. Undefined if the run ended before it had to wait. */
  readonly since: string | undefined;
  /** If the servers could not be checked, no owner has been told. */
  readonly servers: readonly ServerOutcome[] | { readonly error: string };
  /** What has gone wrong on the hypervisor, if it has failed. */
  readonly incidents?: readonly Incident[];
  /** The option `owners.ask`. */
  readonly asksOwners: boolean;
}

export function describeEndOfWait(
  wait: EndedWaitForServers,
): StructuredReport & { readonly subject: string } {
  const { outcome, since, servers } = wait;
  const [subject, result] = summariseOutcome(outcome);
  const name = shortName(outcome.name);
  const waited =
    since === undefined ? '' : reportText`It had been waiting for its servers since ${{ at: since }}.`;
  const items =
    'error' in servers
      ? [{ text: toSentences('The servers could not be checked, and no owner was told', servers.error) }]
      : servers.map((server) => serverOutcomeItem(server, outcome));
  const downCount = 'error' in servers ? 0 : servers.filter(({ fate }) => fate === 'still-down').length;
  const warning = downCount === 0 ? '' : `, and ${formatCount(downCount, 'server is', 'servers are')} down`;
  return {
    subject: `${name} ${subject}${warning}`,
    headline: `${name} ${result}${warning}.`,
    sections: [
      { key: 'wait', text: waited },
      hypervisorSection(wait),
      {
        key: 'choices',
        title: 'What you can do',
        state: isStillBlocked(outcome) ? NEEDS_ATTENTION : undefined,
        items: listChoices(wait),
      },
      { key: 'servers', title: 'Servers', items },
    ],
  };
}

/** Returns the words that follow the name of the hypervisor in the subject and in the headline. */
function summariseOutcome({
  verdict,
  code,
  cancelled,
}: RebootOutcome): readonly [subject: string, headline: string] {
  if (verdict === Verdict.rebooted)
    return ['was rebooted after its wait', 'was rebooted and is back in service'];
  // It may still lack an update, as after the rejection of its new kernel.
  if (verdict === Verdict.notNeeded)
    return ['is no longer waiting for a reboot', 'is no longer waiting, because a reboot would not help now'];
  if (verdict === Verdict.failed)
    return ['needs attention after its wait', 'needs attention and is still disabled'];
  if (cancelled)
    return ['was not rebooted: its run was cancelled', 'was not rebooted, because its run was cancelled'];
  if (isStillBlocked({ code }))
    return ['is still blocked after its wait', 'is still blocked, and needs your decision'];
  return ['was not rebooted after its wait', 'was not rebooted, and is no longer waiting'];
}

function isStillBlocked({ code }: { readonly code?: RebootOutcome['code'] | undefined }): boolean {
  return code === 'waited-in-vain' || code === 'drain-keeps-failing';
}

function hypervisorSection({ outcome, incidents = [] }: EndedWaitForServers): ReportSection {
  // The incident would advise the resume that has just been refused.
  if (incidents.length > 0 && outcome.failedAgainAfter !== 'resume') return incidentSection(incidents);
  if (outcome.verdict === Verdict.failed) return campaignSection('attention', [failureItem(outcome)]);
  const sectionByVerdict = {
    [Verdict.rebooted]: 'rebooted',
    [Verdict.notNeeded]: 'upToDate',
    [Verdict.notStarted]: 'postponed',
    [Verdict.returnedToService]: 'returned',
  } as const;
  return campaignSection(sectionByVerdict[outcome.verdict], [outcomeItem(outcome)]);
}

function listChoices({ outcome, asksOwners }: EndedWaitForServers): ReportItem[] {
  const isPostponed = outcome.verdict === Verdict.notStarted || outcome.verdict === Verdict.returnedToService;
  if (!isPostponed) return [];
  const claim = `nightshift claim ${outcome.name} --until 30d --reason '…'`;
  const byDefault = {
    text: 'If you do nothing, a later campaign tries again.',
    actions: [
      {
        label: 'Make campaigns skip the hypervisor',
        command: claim,
        path: withQuery('/do/claim', { hypervisor: outcome.name }),
      },
    ],
  };
  if (!isStillBlocked(outcome)) return [byDefault];
  const ask =
    'Let Nightshift ask the owners to agree to a restart (option owners: { ask: true }), or let it wait longer (option waitDays).';
  return [
    {
      text: 'Shut the servers down or migrate them yourself. The next campaign then reboots the hypervisor.',
    },
    ...(asksOwners ? [] : [{ text: ask }]),
    byDefault,
  ];
}
