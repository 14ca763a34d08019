/** A new system may give network cards other names and drivers. That is no loss, so it is undone before the comparison. */

import { formatList } from '../../../../common/format.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { HostCheck } from './check.ts';
import type { Card, HostConnections } from './host-connections.ts';
import { checkState, type HostState } from './host-state.ts';

type Cards = NonNullable<HostConnections['cards']>;

/** As `checkState`. The differences keep the old names, under which people may have accepted them. */
export function checkStateOfNewSystem(
  before: HostState,
  after: HostState | { readonly unknown: string },
  accepted: readonly string[],
): readonly HostCheck[] {
  const [old, now] = [before.connections?.cards, 'unknown' in after ? undefined : after.connections];
  if ('unknown' in after || old === undefined || now?.cards === undefined)
    return checkState(before, after, accepted);
  const oldNames = findOldNames(old, now.cards);
  const devices = { ...after.devices, pci: withOldDrivers(before, after, now.cards) };
  const translated = { ...after, devices, connections: withOldNames(now, oldNames) };
  return checkState(before, translated, accepted).map((check) => {
    const words = check.ok ? [] : check.saw.split(/[\s,.]/);
    const renamed = [...oldNames].flatMap(([name, was]) =>
      name !== was && words.includes(was) ? `${was} is now called ${name}` : [],
    );
    return renamed.length === 0 ? check : { ...check, saw: joinClauses(check.saw, formatList(renamed)) };
  });
}

function isSameCard(a: Card, b: Card): boolean {
  if (a.mac !== undefined && b.mac !== undefined) return a.mac === b.mac;
  return a.pci !== undefined && a.pci === b.pci && a.port === b.port;
}

/** By the present name. Another card that has taken over an old name gets one that matches nothing. */
function findOldNames(before: Cards, after: Cards): Map<string, string> {
  return new Map(
    Object.entries(after).map(([name, card]) => {
      const was = Object.keys(before).find((old) => isSameCard(before[old]!, card));
      const isKnown = (before[name]?.pci ?? before[name]?.mac) !== undefined;
      return [name, was ?? (isKnown ? `another ${name}` : name)];
    }),
  );
}

function withOldNames(now: HostConnections, oldNames: ReadonlyMap<string, string>): HostConnections {
  // A VLAN is usually named after its card, as in eno1.100.
  const toOld = (link: string): string => link.replace(/^[^.]+/, (card) => oldNames.get(card) ?? card);
  const rename = <Value>(byLink: Readonly<Record<string, Value>> = {}) =>
    Object.fromEntries(Object.entries(byLink).map(([link, value]) => [toOld(link), value]));
  const addresses = now.addresses?.map((address) => ({ ...address, link: toOld(address.link) }));
  return { ...now, links: rename(now.links), mtus: rename(now.mtus), addresses };
}

/** A card that has a link has a driver. Any other device must keep its own, as a GPU must keep vfio-pci. */
function withOldDrivers(before: HostState, after: HostState, cards: Cards): HostState['devices']['pci'] {
  const pci = { ...after.devices.pci };
  const oldSlots = new Set(Object.values(before.connections?.cards ?? {}).map((card) => card.pci));
  for (const { pci: slot } of Object.values(cards)) {
    const was = slot !== undefined && oldSlots.has(slot) ? before.devices.pci[slot] : undefined;
    if (was !== undefined && was.split(' ')[0] === pci[slot!]?.split(' ')[0]) pci[slot!] = was;
  }
  return pci;
}
