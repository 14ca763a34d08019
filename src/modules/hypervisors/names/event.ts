/** What the histories of hypervisors and servers have in common: an event is a code with its facts. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { Purpose } from './purpose.ts';

export type Origin = {
  readonly at: EpochMs;
  readonly run?: string | undefined;
  /** The person who has asked for it. */
  readonly by?: string | undefined;
  /** Absent if the event is no part of any work, as a crash is not. */
  readonly purpose?: Purpose | undefined;
};

/** `Facts` has the facts of each code. */
export type EventOf<Facts, Code extends keyof Facts = keyof Facts> = {
  [One in Code]: Origin & { readonly code: One; readonly facts: Facts[One] };
}[Code];

/** The note of a run about the subject. */
export type NotedFacts = {
  readonly verdict: string;
  readonly code?: string | undefined;
  readonly why: string;
};
