/**
 * A hypervisor can wait for days until its servers that cannot be migrated have ended or may be restarted. This is the
 * operators' mail when that wait is given up.
 */

import { shortName } from '../../../../common/names.ts';
import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import { withQuery } from '../../../../core/console/parts/links.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../../core/reports/report.ts';
import { reportText, toSentences } from '../../../../core/reports/text.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { Verdict } from '../../names/verdict.ts';
import type { RebootOutcome } from '../../reboot/reboot-outcome.ts';
import { campaignSection, outcomeItem } from './report-sections.ts';

/** A server whose owner was asked to agree to a restart. */
export type AskedServer = {
  readonly id: string;
  readonly name: string;
  readonly hypervisor: string;
  readonly isOff: boolean;
  /** The address that has been told how the wait has ended. */
  readonly told?: string | undefined;
};

interface EndedWaitForServers {
  readonly outcome: RebootOutcome;
  readonly since: EpochMs;
  /** If the servers could not be checked, no owner has been told. */
  readonly servers: readonly AskedServer[] | { readonly error: string };
  /** The option `owners.ask`. */
  readonly asksOwners: boolean;
}

export function describeEndOfWait(
  wait: EndedWaitForServers,
): StructuredReport & { readonly subject: string } {
  const { outcome, since, servers } = wait;
  const [subject, result] = summariseOutcome(outcome);
  const name = shortName(outcome.name);
  const waited = reportText`It had been waiting for its servers since ${{ at: toIso(since) }}.`;
  const items =
    'error' in servers
      ? [{ text: toSentences('The servers could not be checked, and no owner was told', servers.error) }]
      : servers.map((server) => serverItem(server, outcome));
  return {
    subject: `${name} ${subject}`,
    headline: `${name} ${result}.`,
    sections: [
      { key: 'wait', text: waited },
      hypervisorSection(outcome),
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
function summariseOutcome({ verdict, code }: RebootOutcome): readonly [subject: string, headline: string] {
  // It may still lack an update, as after the rejection of its new kernel.
  if (verdict === Verdict.notNeeded)
    return ['is no longer waiting for a reboot', 'is no longer waiting, because a reboot would not help now'];
  if (isStillBlocked({ code }))
    return ['is still blocked after its wait', 'is still blocked, and needs your decision'];
  return ['was not rebooted after its wait', 'was not rebooted, and is no longer waiting'];
}

function isStillBlocked({ code }: { readonly code?: RebootOutcome['code'] | undefined }): boolean {
  return code === 'waited-in-vain';
}

function hypervisorSection(outcome: RebootOutcome): ReportSection {
  const otherSection = outcome.verdict === Verdict.returnedToService ? 'returned' : 'postponed';
  return campaignSection(outcome.verdict === Verdict.notNeeded ? 'upToDate' : otherSection, [
    outcomeItem(outcome),
  ]);
}

function serverItem({ id, name, isOff, told }: AskedServer, outcome: RebootOutcome): ReportItem {
  const state = isOff ? 'Somebody else has shut it down.' : 'It was not shut down.';
  const command = `openstack server set --property nightshift:drain=stop ${id}`;
  const allow = { label: 'If you can decide for its owner, allow a restart', command };
  return {
    subject: name,
    path: `/servers/${encodeURIComponent(id)}`,
    code: isOff ? 'off' : 'untouched',
    text: told === undefined ? state : `${state} Nightshift wrote to ${told}.`,
    actions: !isOff && isStillBlocked(outcome) ? [allow] : [],
  };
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
