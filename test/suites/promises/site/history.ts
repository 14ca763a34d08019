/** The events of a story that have taken place, with the time for which each has lasted. */

import type { SimulatedServer } from '../../../../src/simulation/cloud/state.ts';
import type { Versions } from './archive.ts';

export interface Occurrence {
  /** A name from the list of events, or something that a person has done on Nightshift's advice. */
  readonly what: string;
  /** The hypervisor, server, project or kernel that it concerns. */
  readonly subject?: string | undefined;
  readonly from: number;
  /** Infinite until it has ended. */
  until: number;
  /** When it is going to end. Nightshift knows that only if an operator has said so. */
  readonly plannedUntil: number;
}

/** An owner has agreed to a restart. */
interface Answer {
  readonly at: number;
  readonly server: string;
  readonly notBefore: number;
  /** Her address. */
  readonly by: string;
}

export interface RequiredFix {
  readonly name: string;
  readonly from: number;
  readonly dueAt: number;
  readonly wanted: Versions;
  readonly hasMitigation: boolean;
}

/** A maintenance with a date, which Nightshift has accepted. */
export interface PlannedOutage {
  readonly hosts: readonly string[];
  readonly plannedAt: number;
  readonly from: number;
  readonly until: number;
  /** When the power really returns, or the outage is called off. */
  readonly endsAt: number;
}

/** The subject of the event in which the creator of this server leaves its project. */
export function departureOf({ userId, projectId }: SimulatedServer): string {
  return `${userId} from ${projectId}`;
}

export class History {
  readonly outages: PlannedOutage[] = [];
  readonly fixes: RequiredFix[] = [];
  readonly all: Occurrence[] = [];
  /** The advised commands that operators have typed, each with what was wrong with it, if anything. */
  readonly cures: { readonly at: number; readonly command: string; readonly fault: string | undefined }[] =
    [];
  readonly answers: Answer[] = [];
  /** What people have typed or sent to the API, unless it was refused. */
  readonly requests: { readonly at: number; readonly via: 'api' | 'cli'; readonly text: string }[] = [];

  /** The occurrences of these kinds that have lasted into the period. */
  during(kinds: readonly string[], from: number, until = from): Occurrence[] {
    return this.all.filter((one) => kinds.includes(one.what) && one.from <= until && from <= one.until);
  }

  /** When the creator of the server has left its project. Infinite if she has not. */
  leftAt(server: SimulatedServer): number {
    return this.all.find(({ subject }) => subject === departureOf(server))?.from ?? Infinity;
  }

  /** The outage that is planned or in progress on this hypervisor. */
  outageOf(hypervisor: string, at: number): PlannedOutage | undefined {
    return this.outages.find(
      (one) => one.hosts.includes(hypervisor) && one.plannedAt <= at && at <= one.endsAt,
    );
  }

  /** When `ms` have first passed after `from` without any of these kinds. Infinite while one of them lasts. */
  afterQuiet(kinds: readonly string[], from: number, ms: number): number {
    const ends = this.during(kinds, from, from + ms).flatMap(({ until }) => (until > from ? [until] : []));
    const latest = Math.max(from, ...ends);
    return latest === from || latest === Infinity ? latest + ms : this.afterQuiet(kinds, latest, ms);
  }
}
