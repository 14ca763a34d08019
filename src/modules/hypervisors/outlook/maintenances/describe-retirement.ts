/** The words for a retirement: how far it has come, and what is in its way. Previews, mails and views share them. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { asSentence, endSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { type DataFinding, describeData } from '../../names/data-finding.ts';
import { formatSet, formatSetIs } from '../../names/maintenance-name.ts';
import type { MoveBan } from '../../names/outage-plan.ts';
import {
  listHostsIn,
  listOpenHosts,
  type MaintainedServer,
  type Maintenance,
} from '../../tables/maintenances.ts';
import { BAN_STATES } from './left-to-you.ts';

const NAMED = 10;

/** Its date, and how many of its hypervisors are ready and of its servers have moved. */
export function describeRetirement(row: Maintenance, now: EpochMs): ReportText {
  const { name, outage } = row;
  const open = listOpenHosts(row);
  if (open.length === 0) return `The retirement of ${formatSet(name)} is ending.`;
  if (open.every((host) => row.hosts[host]!.askedBack))
    return `The retirement of ${formatSet(name)} is being called off.`;
  const ready = listHostsIn(row, 'ready');
  if (ready.length === open.length) return `${formatSetIs(name)} retired, and ready to be switched off.`;
  const servers = Object.values(row.servers).filter(({ end }) => end?.kind !== 'deleted');
  const moved = servers.filter(({ end }) => end !== undefined);
  const progress = [
    moved.length > 0 &&
      `${moved.length} of ${formatCount(servers.length, 'server')} ${moved.length === 1 ? 'has' : 'have'} moved`,
    ready.length > 0 &&
      `${ready.length} of ${open.length} hypervisors ${ready.length === 1 ? 'is' : 'are'} ready`,
  ].filter((part) => part !== false);
  const date = { at: outage!.from };
  return joinSentences([
    now < date.at
      ? reportText`${formatSetIs(name)} being retired by ${date}.`
      : reportText`The retirement of ${formatSet(name)} was due on ${date}.`,
    progress.length === 0 ? '' : `${progress.join(', and ')}.`,
  ]);
}

/** Each continues the name of one server, and the names of several. */
const STATES: Partial<Record<MoveBan, readonly [string, string]>> = {
  ...BAN_STATES,
  'not-active': ['is neither ACTIVE nor SHUTOFF', 'are neither ACTIVE nor SHUTOFF'],
  'no-target': ['fits on no other hypervisor', 'fit on no other hypervisor'],
  'cold-refused': [
    'has a device with which Nova migrates no server',
    'have devices with which Nova migrates no server',
  ],
  'cold-failed': ['has failed its cold migration twice', 'have failed their cold migrations twice'],
  'no-permission': ['can move only with a restart', 'can move only with a restart'],
};

/** Continues the names of the servers that a retirement leaves to its operator. */
export function describeStayingServers(ban: MoveBan, count: number): string {
  const [one, many] = STATES[ban] ?? ['cannot be moved before the date', 'cannot be moved before the date'];
  return `${count === 1 ? one : many}. ${advise(ban, count === 1 ? 'it' : 'them')}`;
}

function advise(ban: MoveBan, them: string): string {
  switch (ban) {
    case 'locked':
      return `Unlock ${them}, and Nightshift moves ${them}.`;
    case 'not-active':
      return `Return ${them} to one of these states, or delete ${them}.`;
    case 'host-down':
      return `If the hypervisor is dead, power it off and evacuate ${them}.`;
    case 'no-target':
      return `Add room or a matching device in the same availability zone, or check what ties ${them} to the hypervisor, such as a server group.`;
    case 'cold-failed':
      return 'Remove the cause, and repeat the command that planned the retirement.';
    case 'no-permission':
      return 'To allow that, repeat the command with --stop-servers.';
    case 'no-notice':
    case 'no-night':
      return 'Repeat the command with a later date.';
    case 'cold-refused':
    case 'encrypted-volume':
    case 'needs-secret':
    case 'policy-never':
    case 'runs-nightshift':
      return `Move or delete ${them} yourself.`;
  }
}

/** One sentence for each reason why servers are left to the operator. */
export function describeAllStaying(
  servers: readonly Pick<MaintainedServer, 'name' | 'fate' | 'coldFailures'>[],
): string[] {
  const byBan = Map.groupBy(servers, ({ fate }) => (fate.kind === 'left-to-you' ? fate.ban : undefined));
  return [...byBan].flatMap(([ban, alike]) => {
    if (ban === undefined) return [];
    const names = formatList(
      alike.map(({ name }) => plainName(name)),
      NAMED,
    );
    const failure = ban === 'cold-failed' ? alike[0]!.coldFailures?.at(-1) : undefined;
    return `${names} ${describeStayingServers(ban, alike.length)}${failure ? ` The last error: ${endSentence(failure)}` : ''}`;
  });
}

/** Hypervisors with the same finding share an item. Servers that cannot leave are named elsewhere. */
export function describeDataOfHosts(
  data: readonly (readonly [host: string, findings: readonly DataFinding[] | undefined])[],
): ReportSection {
  const found = data.flatMap(([host, findings = []]) =>
    findings.flatMap((finding) =>
      finding.kind === 'servers' ? [] : { host, text: asSentence(describeData(finding)) },
    ),
  );
  const items = Array.from(
    Map.groupBy(found, ({ text }) => text),
    ([text, alike]) => ({
      subject: formatList(
        alike.map(({ host }) => host),
        NAMED,
      ),
      text,
    }),
  );
  return { key: 'data', title: 'Before you switch them off', items };
}
