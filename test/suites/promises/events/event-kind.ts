/** What every entry in the list of events has. */
import type { RandomState } from '../../../../src/common/random.ts';
import { drawInt } from '../../../../src/simulation/cloud/random.ts';
import type { SimulatedHypervisor } from '../../../../src/simulation/cloud/state.ts';
import type { Site } from '../site/site.ts';

export interface EventKind {
  /** It happens while a campaign is likely to be at work. Other events happen by day. */
  readonly isAtNight?: true;
  /** It is so short that it mostly waits for work, which it would otherwise miss. */
  readonly passes?: true;
  /** It offers new versions, and so begins a round of reboots. */
  readonly beginsRound?: true;
  /** The shortest and the longest time after which it ends by itself. Default: it is over at once. */
  readonly hours?: readonly [number, number];
  /** It is skipped while the daemon is off. */
  readonly needsDaemon?: true;
  /** Returns undefined if the event is impossible at this site or moment. */
  begin(site: Site, turn: Turn): Begun | undefined | Promise<Begun | undefined>;
}

export interface Turn {
  /** Each event has dice of its own, so that it stays the same when other events are left out. */
  readonly dice: RandomState;
  /** When it will end. */
  readonly until: number;
  /** The hypervisors that it is aimed at. Otherwise the dice choose. */
  readonly hosts?: readonly SimulatedHypervisor[];
}

export interface Begun {
  readonly subject?: string;
  /** What happens between its beginning and its end. */
  readonly steps?: readonly { readonly at: number; take(): unknown }[];
  end?(): unknown;
}

export function chooseFrom<T>(dice: RandomState, list: readonly T[]): T | undefined {
  return list[drawInt(dice, list.length)];
}

export function chooseHost({ dice, hosts }: Turn, list: readonly SimulatedHypervisor[]): SimulatedHypervisor {
  return hosts?.[0] ?? chooseFrom(dice, list)!;
}

/** As operators type it. */
export function typedTime(time: number): string {
  return new Date(time).toISOString().slice(0, 16);
}

export function typedDay(time: number): string {
  return typedTime(time).slice(0, 10);
}
