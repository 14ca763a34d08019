/** Lets the modules say which of their deadlines an operator puts at risk. */
import type { EpochMs } from '../../common/time/instant.ts';
import { contributions } from '../module-api/contributions.ts';
import type { RedisActionContext } from './action.ts';

/** With `isPlanned`, it is not in force yet, and its end is unknown. */
export type OperatorStop = { readonly isPlanned?: true } & (
  | { readonly kind: 'freeze' }
  /** The configuration of the context has just taken effect. */
  | { readonly kind: 'reload' }
  | { readonly kind: 'pause'; readonly job: string }
  /** For each server's ID, the time before which it is not to be restarted. */
  | { readonly kind: 'exception'; readonly until: Readonly<Record<string, EpochMs>> }
);

/** Resolves with whole sentences, or with undefined if nothing is at risk. */
export type DescribeEndangered = (
  stop: OperatorStop,
  context: Pick<RedisActionContext, 'engine' | 'config' | 'now' | 'zone'>,
) => Promise<string | undefined>;

/** It never rejects, because the stop must work whatever else is broken. */
export const describeEndangered: DescribeEndangered = async (stop, context) => {
  try {
    const describers = await contributions('endangered');
    const texts = await Promise.all(describers.map((describe) => describe(stop, context)));
    return texts.filter(Boolean).join(' ') || undefined;
  } catch {
    return 'Nightshift could not find out whether this endangers a deadline.';
  }
};

declare module '../module-api/define-module.ts' {
  interface Contributions {
    /** Warns of the deadlines and dates that a freeze, a reload, a pause or an owner's exception puts at risk. */
    readonly endangered: DescribeEndangered;
  }
}
