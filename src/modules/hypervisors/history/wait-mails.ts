/** The mails at the end of a wait: a report for the operators, and a notice for each owner concerned. */
import { formatCount, formatInstant } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import { withQuery } from '../../../core/console/parts/links.ts';
import type { ReportItem, ReportSection, StructuredReport } from '../../../core/reports/report.ts';
import { type ReportText, reportText, toSentences } from '../../../core/reports/text.ts';
import type { PlainMail } from '../../openstack/owners/service-notice.ts';
import { campaignSection, failureItem, outcomeItem } from '../campaign/report-sections.ts';
import { Verdict } from '../names/verdict.ts';
import type { RebootOutcome } from '../reboot/reboot-outcome.ts';
import { type ServerOutcome, toWaitEnd, type WaitEnd } from './wait-outcome.ts';

interface EndedWait {
  readonly outcome: RebootOutcome;
  /** Undefined if the run ended before it had to wait. */
  readonly since: string | undefined;
  /** If the servers could not be checked, no owner has been told. */
  readonly servers: readonly ServerOutcome[] | { readonly error: string };
  readonly asksOwners: boolean;
}

export function describeEndOfWait(wait: EndedWait): StructuredReport & { readonly subject: string } {
  const { outcome, since, servers } = wait;
  const [subject, result] = summarise(outcome);
  const name = shortName(outcome.name);
  const waited =
    since === undefined ? '' : reportText`It had been waiting for its servers since ${{ at: since }}.`;
  const items =
    'error' in servers
      ? [{ text: toSentences('The servers could not be checked, and no owner was told', servers.error) }]
      : servers.map((server) => serverItem(server, outcome));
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
        state: isStillBlocked(outcome) ? 'needs you' : undefined,
        items: listChoices(wait),
      },
      { key: 'servers', title: 'Servers', items },
    ],
  };
}

/** Returns the words that follow the name of the hypervisor in the subject and in the headline. */
function summarise({
  verdict,
  code,
  cancelled,
}: RebootOutcome): readonly [subject: string, headline: string] {
  if (verdict === Verdict.rebooted)
    return ['was rebooted after its wait', 'was rebooted and is back in service'];
  if (verdict === Verdict.notNeeded) return ['no longer needs a reboot', 'no longer needs a reboot'];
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

function hypervisorSection({ outcome }: EndedWait): ReportSection {
  if (outcome.verdict === Verdict.failed) return campaignSection('attention', [failureItem(outcome)]);
  const sectionByVerdict = {
    [Verdict.rebooted]: 'rebooted',
    [Verdict.notNeeded]: 'upToDate',
    [Verdict.notStarted]: 'postponed',
    [Verdict.returnedToService]: 'returned',
  } as const;
  return campaignSection(sectionByVerdict[outcome.verdict], [outcomeItem(outcome)]);
}

function listChoices({ outcome, asksOwners }: EndedWait): ReportItem[] {
  if (toWaitEnd(outcome) !== 'postponed') return [];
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

function serverItem(server: ServerOutcome, outcome: RebootOutcome): ReportItem {
  const { id, name, fate, told: notifiedAddress } = server;
  const text = reportText`${describeFate(server)}${notifiedAddress === undefined ? '' : ` ${notifiedAddress} has been told.`}`;
  const item = { subject: name, path: `/servers/${encodeURIComponent(id)}`, code: fate, text };
  if (fate === 'still-down') {
    const start = { label: 'After fixing the cause, start it', command: `openstack server start ${id}` };
    // Resuming the run starts the server.
    const canResume = outcome.verdict === Verdict.failed && !outcome.cancelled;
    return { ...item, state: 'needs you', actions: canResume ? [] : [start] };
  }
  if (fate !== 'untouched' || outcome.code !== 'waited-in-vain') return item;
  const command = `openstack server set --property nightshift:drain=stop ${id}`;
  return { ...item, actions: [{ label: 'If you can decide for its owner, allow a restart', command }] };
}

function describeFate({ fate, status, stoppedAt = '' }: ServerOutcome): ReportText {
  const stopped = reportText`It was shut down on ${{ at: stoppedAt }}`;
  switch (fate) {
    case 'restarted':
      return reportText`${stopped}, and is running again.`;
    case 'still-down':
      return reportText`${stopped}, and is not running again. Its status is ${status}.`;
    case 'left-down':
      return reportText`${stopped}. Somebody else has acted on it since, so Nightshift has left it alone. Its status is ${status}.`;
    case 'off':
      return 'Somebody else has shut it down.';
    case 'untouched':
      return 'It was not shut down.';
  }
}

const MAINTENANCE_RESULTS: Readonly<Record<WaitEnd, string>> = {
  rebooted: 'The maintenance is complete. Thank you for your help.',
  'not-needed': 'The maintenance is no longer needed.',
  postponed: 'The maintenance did not take place. It is still needed, so we may contact you again.',
  failed: 'The maintenance has run into a problem, and our team has to look into it.',
};

/** Writes the mail to one owner. `servers` must not be empty. */
export function ownerNotice(servers: readonly ServerOutcome[], end: WaitEnd, zone: string): PlainMail {
  const down = servers.filter(({ fate }) => fate === 'still-down' || fate === 'left-down');
  const restarted = servers.filter(({ fate }) => fate === 'restarted');
  const lines = servers.map(
    (server) => `${server.name} (ID ${server.id})\n${describeForOwner(server, end, zone)}`,
  );
  const yourServers = servers.length === 1 ? 'your server' : 'your servers';
  const text = [
    `We wrote to you about maintenance of the physical machine that hosts ${yourServers}. ${MAINTENANCE_RESULTS[end]}`,
    ...lines,
  ].join('\n\n');
  if (down.length > 0) return { subject: `${nameServers(down)} not running after our maintenance`, text };
  if (restarted.length > 0) return { subject: `${nameServers(restarted)} running again`, text };
  const names = servers.length === 1 ? servers[0]!.name : `${servers.length} of your servers`;
  const forHowLong = end === 'rebooted' || end === 'not-needed' ? 'any more' : 'for now';
  return { subject: `No restart of ${names} is needed ${forHowLong}`, text };
}

function nameServers(servers: readonly ServerOutcome[]): string {
  return servers.length === 1
    ? `Your server ${servers[0]!.name} is`
    : `${servers.length} of your servers are`;
}

function describeForOwner({ fate, stoppedAt }: ServerOutcome, end: WaitEnd, zone: string): string {
  if (stoppedAt === undefined) {
    if (fate !== 'off') return 'We did not restart it, and we no longer need an answer.';
    return end === 'failed'
      ? 'It is shut down. Please contact us before you start it.'
      : 'It is shut down. You can start it whenever you like.';
  }
  const stopped = `We shut it down on ${formatInstant(new Date(stoppedAt), zone)}`;
  if (fate === 'restarted')
    return `${stopped}, and it is running again. Please check that your programs have started.`;
  if (fate === 'left-down')
    return 'It is not running. We did not start it, because somebody else has acted on it during the maintenance.';
  return `${stopped}, and we have not been able to start it again. We are sorry. Please contact us if you need it urgently.`;
}
