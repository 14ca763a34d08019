/** Puts the kinds of missing room into words: too little capacity, and capacity in the wrong places or on a bad kernel. */

import { formatCount, formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { amounts, NOTHING } from '../../openstack/fleet/resources.ts';
import type { Shortage } from '../../openstack/fleet/shortage.ts';
import { describeStop } from '../names/breakers.ts';
import { formatSet } from '../names/maintenance-name.ts';
import type { ReasonFacts } from '../names/reason.ts';

const SHOWN = 3;

export const ONE_CPU_MODEL =
  'With one CPU model in Nova (cpu_mode = custom), servers can use all CPUs after their next hard reboot.';

/** Capacity that is added fills up again, so this also says what must stay free, and what helps without hardware. */
export function adviseOnShortage({
  outOfService,
  cpu,
  keepFreeMb,
  allowsRestarts,
}: ReasonFacts['capacity-missing']): string {
  const sentences = [
    outOfService.length > 0
      ? 'Return that capacity to service, or add or free capacity there.'
      : 'Add that capacity, or delete, shelve or shrink servers there.',
    keepFreeMb !== undefined &&
      `That helps only this drain. To avoid such shortages, keep ${amounts({ ...NOTHING, ramMb: keepFreeMb })} free there in total.`,
    cpu.length > 0 && ONE_CPU_MODEL,
    !allowsRestarts &&
      'With owners.otherwise: restart, the servers that fit nowhere are restarted when a deadline requires it.',
  ];
  return sentences.filter(Boolean).join(' ');
}

export function describeShortage({
  zone,
  cpu,
  aggregates,
  outside,
  outOfService,
  ...missing
}: Shortage): string {
  const area = zone === undefined ? 'the cloud' : `zone ${zone}`;
  const shortage = `to take its servers, ${area} lacks ${amounts(missing)}${narrowDown({ aggregates, outside, cpu })}`;
  if (outOfService.length === 0) return shortage;
  return `${shortage}, while ${formatList(outOfService, SHOWN)} ${outOfService.length === 1 ? 'is' : 'are'} out of service`;
}

/** Follows the name of a zone or an amount, to say which of its hypervisors are meant. Empty if all are. */
export function narrowDown({
  aggregates = [],
  outside = [],
  cpu = [],
}: Partial<Pick<Shortage, 'aggregates' | 'outside' | 'cpu'>>): string {
  const inAggregates = aggregates.length === 0 ? '' : ` in ${formatList(aggregates)}`;
  const outsideAggregates = outside.length === 0 ? '' : ` outside ${formatList(outside)}`;
  const onCpus = cpu.length === 0 ? '' : ` on CPUs with ${formatList(cpu, SHOWN)}`;
  return inAggregates + outsideAggregates + onCpus;
}

export function describeLostFeatures(features: readonly string[]): string {
  return `the hypervisors that have room lack the CPU ${features.length === 1 ? 'feature' : 'features'} ${formatList(features, SHOWN)}`;
}

export function describeFragmentedRoom({
  servers: [server],
  movesNeeded,
  makeRoom,
}: ReasonFacts['room-in-pieces']): string {
  const problem =
    server === undefined
      ? 'its servers do not all fit at once'
      : `no other hypervisor has ${amounts(server.size)} free for ${server.name}`;
  const help =
    movesNeeded === undefined
      ? 'Nightshift found no other servers whose migration would make room'
      : `Moving ${formatCount(movesNeeded, 'other server')} would make room, but the option makeRoom allows ${makeRoom}`;
  return joinClauses('the free capacity is enough, but it is in pieces', problem, help);
}

export function describeOutageAhead({ outages }: Pick<ReasonFacts['outage-ahead'], 'outages'>): string {
  return `the only hypervisors with room are in the outage of ${formatList(outages.map(formatSet), SHOWN)}, and servers could not leave them again in time`;
}

export function describeClaimedRoom({ claims }: ReasonFacts['room-claimed']): string {
  const hosts = claims.map(({ key, by }) => `${key} (claimed by ${by})`);
  return `its servers need the room on ${formatList(hosts, SHOWN)}`;
}

export function describeNoSafeTarget({
  breakers,
  hypervisors,
  unrepaired,
}: ReasonFacts['no-safe-target']): string {
  const stops = formatList(breakers.map((name) => describeStop(name)));
  return joinClauses(
    'there is no safe target',
    breakers.length > 0
      ? `${stops}, so no server is migrated to ${formatList(hypervisors, SHOWN)}`
      : undefined,
    unrepaired &&
      `No server is migrated to ${formatList(unrepaired, SHOWN)}, which failed, until the checks show a repair`,
  );
}
