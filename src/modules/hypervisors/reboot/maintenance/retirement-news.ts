/** What operators are told about a retirement after it has been accepted. Each piece of news is mailed once. */

import { formatDay, formatList } from '../../../../common/format.ts';
import { shortName } from '../../../../common/names.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import {
  type ReportSection,
  type StructuredReport,
  textItems,
  withoutEmptySections,
} from '../../../../core/reports/report.ts';
import { formatText } from '../../../../core/reports/text.ts';
import { formatSet, formatSetIs } from '../../names/maintenance-name.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import { describeServers } from '../../outlook/maintenances/describe-maintenance.ts';
import {
  describeAllStaying,
  describeDataOfHosts,
  describeRetirement,
} from '../../outlook/maintenances/describe-retirement.ts';
import { listServerStates } from '../../outlook/maintenances/maintenance-state.ts';
import { describeDisabled } from '../../tables/disable-reason.ts';
import { listHostsIn, listOpenHosts, type Maintenance, type Outage } from '../../tables/maintenances.ts';
import type { News, Reader } from './news.ts';
import { describeEnabledHosts, describeRisks } from './warnings.ts';

const NAMED = 10;

/** Most of it has been reported before. */
export function listNewsOfRetirement(row: Maintenance, outage: Outage, reader: Reader): News[] {
  return [
    describeRisks(row, outage, reader),
    describeEnabledHosts(row, outage, reader),
    describeObstacles(row, outage, reader) ?? describeReadiness(row) ?? describeEnd(row),
  ].filter((news) => news !== undefined);
}

export function describeRetirementProgress(row: Maintenance, { now, zone }: Reader): StructuredReport {
  const last = describeReadiness(row) ?? describeEnd(row);
  return (
    last?.report ?? {
      headline: formatText(describeRetirement(row, now), zone),
      sections: listWhatIsLeft(row),
    }
  );
}

/** The news that the operator has already read in the preview. */
export function listPreviewedOfRetirement(row: Maintenance, now: EpochMs): string[] {
  return listObstacleKeys(row, row.outage!, now);
}

function listRemaining(row: Maintenance) {
  const going = listGoing(row);
  return listServerStates(row).filter(({ host, end }) => end === undefined && going.includes(host));
}

/** The hosts that are still to be retired. */
function listGoing(row: Maintenance): string[] {
  return listOpenHosts(row).filter(
    (name) => !row.hosts[name]!.askedBack && row.hosts[name]!.stage !== 'ready',
  );
}

/** Operators hear of each obstacle at once, and of all that is left a day before the date and on it. */
function listObstacleKeys(row: Maintenance, { from }: Outage, now: EpochMs): string[] {
  const staying = listRemaining(row).filter(({ state }) => state === 'left-to-you');
  const troubled = listOpenHosts(row).filter((name) => row.hosts[name]!.problem !== undefined);
  const keys = [
    // A repeated command tries failed migrations again.
    ...staying.map(({ id, coldFailures }) => `stays ${id} ${coldFailures ? row.changedAt : ''}`),
    ...troubled.map((name) => `problem of ${name} ${row.changedAt}`),
  ];
  if (now >= from) return listGoing(row).length > 0 ? [...keys, `not ready ${from}`] : keys;
  return now >= from - DAY_MS && keys.length > 0 ? [...keys, `last day before ${from}`] : keys;
}

function describeObstacles(row: Maintenance, outage: Outage, { now, zone }: Reader): News | undefined {
  const keys = listObstacleKeys(row, outage, now);
  if (keys.length === 0) return undefined;
  const subject =
    now < outage.from
      ? `The retirement of ${formatSet(row.name)} needs your help before ${formatDay(outage.from, zone, now)}`
      : `The retirement of ${formatSet(row.name)} is not finished`;
  const progress = { key: 'progress', text: describeRetirement(row, now) };
  return { keys, subject, report: { headline: `${subject}.`, sections: [progress, ...listWhatIsLeft(row)] } };
}

function listWhatIsLeft(row: Maintenance): ReportSection[] {
  const { staying = [], moving = [] } = Object.groupBy(listRemaining(row), ({ state }) =>
    state === 'left-to-you' ? 'staying' : 'moving',
  );
  const problems = listOpenHosts(row).flatMap((name) => {
    const { problem } = row.hosts[name]!;
    return problem === undefined ? [] : { subject: name, text: asSentence(problem) };
  });
  const items = [...textItems(describeAllStaying(staying.map(({ id }) => row.servers[id]!))), ...problems];
  return withoutEmptySections([
    { key: 'attention', state: NEEDS_ATTENTION, items },
    { key: 'servers', text: describeServers(moving) },
  ]);
}

function describeReadiness(row: Maintenance): News | undefined {
  const ready = listHostsIn(row, 'ready').filter((name) => !row.hosts[name]!.askedBack);
  if (ready.length === 0 || listGoing(row).length > 0) return undefined;
  const isWhole = ready.length === Object.keys(row.hosts).length;
  const subject = `${formatSetIs(isWhole ? row.name : ready.map(shortName).join())} retired, and ready to be switched off`;
  const next = {
    text: 'Switch each hypervisor off, and then delete its compute service. The retirement then ends by itself.',
    actions: [
      { label: 'To list the services', command: 'openstack compute service list --service nova-compute' },
    ],
  };
  return {
    keys: ready.map((name) => `ready ${name}`),
    subject,
    report: {
      headline: `${subject}.`,
      sections: withoutEmptySections([
        {
          key: 'evidence',
          text: `Nova, Placement and libvirt show no server on ${formatList(ready, NAMED)}.`,
        },
        describeDataOfHosts(ready.map((name) => [name, row.hosts[name]!.dataLeft])),
        { key: 'next', items: [next] },
      ]),
    },
  };
}

function describeEnd(row: Maintenance): News | undefined {
  if (listOpenHosts(row).length > 0) return undefined;
  const hosts = Object.entries(row.hosts);
  const isCalledOff = hosts.every(([, { askedBack }]) => askedBack);
  const subject = `The retirement of ${formatSet(row.name)} is ${isCalledOff ? 'called off' : 'over'}`;
  const byOutcome = Map.groupBy(hosts, ([, { outcome = '', disabledByOthers }]) => {
    if (disabledByOthers !== undefined) return `It stays ${describeDisabled(disabledByOthers)}.`;
    return asSentence(outcome);
  });
  const items = Array.from(byOutcome, ([text, alike]) => ({
    subject: formatList(
      alike.map(([name]) => name),
      NAMED,
    ),
    text,
  }));
  return {
    keys: ['over'],
    subject,
    report: { headline: `${subject}.`, sections: [{ key: 'hosts', items }] },
  };
}
