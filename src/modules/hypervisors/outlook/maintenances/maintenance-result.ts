/** The result of a maintenance that is over: what has become of its hypervisors and servers. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { joinSentences, type ReportText, reportText } from '../../../../core/reports/text.ts';
import { maintenanceNoun } from '../../names/work.ts';
import {
  type FinishedMaintenance,
  type HostResult,
  type ServerResult,
  wasCalledOff,
} from '../../tables/finished-maintenances.ts';

export type HostEnd = 'back' | 'removed' | 'left-disabled' | 'called-off' | 'given-up';
export type ServerFate = 'failed' | 'left-off' | 'started' | 'moved' | 'deleted';

export function judgeHostEnd(row: FinishedMaintenance, host: HostResult): HostEnd {
  if (host.stage !== 'back') return 'given-up';
  if (wasCalledOff(row, host)) return 'called-off';
  if (row.outage?.isFinal) return 'removed';
  return host.disabledByOthers === undefined ? 'back' : 'left-disabled';
}

export function judgeServerEnd({ end }: ServerResult): ServerFate {
  if (end === undefined || end.kind === 'left') return 'left-off';
  return end.kind === 'running' ? 'started' : end.kind;
}

const NAMED = 3;

/** Each continues the names or the number of its subjects. `@` stands for "was" or "were". */
const HOST_PHRASES = [
  ['back', '@ returned to service'],
  ['removed', '@ removed from Nova'],
  ['left-disabled', '@ left disabled'],
] as const;
const SERVER_PHRASES = [
  ['failed', 'did not start'],
  ['left-off', '@ not started'],
  ['started', 'went off and @ started again'],
  ['moved', '@ moved'],
] as const;

export function describeResult(row: FinishedMaintenance): ReportText {
  const hosts = Object.groupBy(Object.keys(row.hosts), (name) => judgeHostEnd(row, row.hosts[name]!));
  const servers = Object.groupBy(Object.values(row.servers), judgeServerEnd);
  const isCalledOff = hosts['called-off']?.length === Object.keys(row.hosts).length;
  const asPlanned = isCalledOff ? 'was called off' : 'ended';
  const how = row.givenUp === undefined ? asPlanned : 'was given up';
  return joinSentences([
    reportText`The ${maintenanceNoun(row)} ${how} on ${{ at: row.endedAt }}.`,
    row.givenUp === undefined ? '' : asSentence(row.givenUp),
    ...HOST_PHRASES.map(([end, phrase]) => describeGroup(hosts[end], 'hypervisor', phrase)),
    ...SERVER_PHRASES.map(([fate, phrase]) =>
      describeGroup(
        servers[fate]?.map(({ name }) => plainName(name)),
        'server',
        phrase,
      ),
    ),
  ]);
}

function describeGroup(names: readonly string[] | undefined, noun: string, phrase: string): string {
  if (names === undefined) return '';
  const subject = names.length > NAMED ? formatCount(names.length, noun) : formatList(names);
  return `${subject} ${phrase.replace('@', names.length === 1 ? 'was' : 'were')}.`;
}
