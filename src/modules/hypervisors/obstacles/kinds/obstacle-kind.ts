/** Defines what the views need to know about one kind of obstacle. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ReportAction } from '../../../../core/reports/report.ts';
import type { ReportText } from '../../../../core/reports/text.ts';
import type { ReasonFacts } from '../../names/reason.ts';

export interface ObstacleKind<Facts> {
  /** A hypervisor is skipped if a rule or a person leaves it out, and blocked if it cannot be drained or rebooted. */
  readonly label: 'skipped' | 'blocked';
  /** Returns a clause about the machine, such as "its compute service is down". */
  describe(facts: Facts): ReportText;
  advise(facts: Facts, machine: string): Advice;
}

/** A table of kinds by their codes. */
export type ObstacleKinds = { readonly [Code in keyof ReasonFacts]?: ObstacleKind<ReasonFacts[Code]> };

/** After this long, operators are expected to step in, unless an owner has been given a later date. */
export const STEP_IN_AFTER_DAYS = 7;

export interface Advice {
  /** Who can remove the obstacle. It is nobody if the obstacle ends by itself. */
  readonly who: 'operator' | 'owner' | 'nobody';
  /** The owner has been asked, and has until this time. */
  readonly ownerHasUntil?: EpochMs | undefined;
  readonly nextStep: ReportText;
  /** The next step in words that fit several servers. */
  readonly sharedNextStep?: ReportText;
  readonly actions: readonly ReportAction[];
}

export function byOperator(nextStep: ReportText, ...actions: ReportAction[]): Advice {
  return { who: 'operator', nextStep, actions };
}

export function byItself(nextStep: ReportText): Advice {
  return { who: 'nobody', nextStep, actions: [] };
}
