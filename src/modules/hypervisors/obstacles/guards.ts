/** The guards of the acts on a host: what each looks at, and how its refusal reads. `may-do.ts` says for whom each holds. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { type SiteWindow, whyNotBack } from '../../../common/time/window.ts';
import { type Breaker, describeOpenBreaker } from '../../../core/breakers/breakers.ts';
import { formatText } from '../../../core/reports/text.ts';
import { ALL_REBOOTS, LIVE_MIGRATION } from '../names/breakers.ts';
import { type Update, withImage } from '../names/update.ts';
import { type Claim, describeClaim } from '../tables/claims.ts';
import type { HostFacts } from '../tables/read-host.ts';
import { findUpdateStop } from '../tables/reboot-breakers.ts';

export type Refusal =
  | { readonly guard: 'outage' | 'lateOutage'; readonly name: string }
  | { readonly guard: 'claim'; readonly claim: Claim }
  | { readonly guard: StopGuard; readonly name: string; readonly breaker: Breaker }
  | { readonly guard: 'window'; readonly window: SiteWindow; readonly at: EpochMs }
  | { readonly guard: 'inService' | 'uncheckedBoot' };

type StopGuard = 'stoppedUpdate' | 'stop' | 'brokenMigration';

export type Guard = Refusal['guard'];

/** What is not stored, and so must be stated by every act that a guard holds. */
export interface PresentFacts {
  /** The update for which the act is done. Undefined if it is done for another purpose. */
  readonly update: Update | undefined;
  /** Undefined if the work may be done at any time. */
  readonly window: SiteWindow | undefined;
  /** Nova may place servers on the host. */
  readonly isInService: boolean;
  /** The host has booted since it was last found sound. */
  readonly isBootUnchecked: boolean;
}

type With<Fact extends keyof PresentFacts> = HostFacts & Pick<PresentFacts, Fact>;

/** They are asked in this order. */
export const GUARDS = {
  outage: ({ maintenance }: HostFacts) => maintenance?.outage && { guard: 'outage', name: maintenance.name },
  lateOutage: ({ lateOutage }: HostFacts) => lateOutage && { guard: 'lateOutage', name: lateOutage.name },
  claim: ({ claim }: HostFacts) => claim && { guard: 'claim', claim },
  stoppedUpdate: (facts: With<'update'>) => {
    const { update, breakers, image, kind } = facts;
    return findStop(
      'stoppedUpdate',
      facts,
      update && findUpdateStop(breakers, withImage(update, image), kind),
    );
  },
  stop: (facts: HostFacts) => findStop('stop', facts, ALL_REBOOTS),
  brokenMigration: (facts: HostFacts) => findStop('brokenMigration', facts, LIVE_MIGRATION),
  window: ({ window, now }: With<'window'>) =>
    window && whyNotBack(window, now, 0) ? { guard: 'window', window, at: now } : undefined,
  inService: ({ isInService }: With<'isInService'>) => (isInService ? { guard: 'inService' } : undefined),
  uncheckedBoot: ({ isBootUnchecked }: With<'isBootUnchecked'>) =>
    isBootUnchecked ? { guard: 'uncheckedBoot' } : undefined,
} satisfies Record<Guard, (facts: HostFacts & PresentFacts) => Refusal | undefined>;

function findStop(guard: StopGuard, { breakers }: HostFacts, name: string | undefined): Refusal | undefined {
  if (name === undefined) return undefined;
  const breaker = breakers[name];
  return breaker?.state === 'open' ? { guard, name, breaker } : undefined;
}

/** It suggests no command, because a failure stores this text, and may outlast the stop. */
export function describeHostRefusal(refusal: Refusal, zone = 'UTC'): string {
  switch (refusal.guard) {
    case 'outage':
      return `it is closed for the outage of ${refusal.name}`;
    case 'lateOutage':
      return `it is about to be closed for the outage of ${refusal.name}`;
    case 'claim':
      return formatText(describeClaim(refusal.claim), zone);
    case 'stoppedUpdate':
    case 'stop':
    case 'brokenMigration':
      return formatText(describeOpenBreaker(refusal.name, refusal.breaker), zone);
    case 'window':
      return whyNotBack(refusal.window, refusal.at, 0)!;
    case 'inService':
      return 'the hypervisor was enabled in the meantime, so new servers may be placed on it';
    case 'uncheckedBoot':
      return 'it has been rebooted, and has not been checked since';
  }
}
