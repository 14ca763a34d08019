/** The guards of the acts on a host: what each looks at, and how its refusal reads. `may-do.ts` says for whom each holds. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { type Breaker, describeOpenBreaker } from '../../../core/breakers/breakers.ts';
import { formatText } from '../../../core/reports/text.ts';
import { ALL_REBOOTS, LIVE_MIGRATION } from '../names/breakers.ts';
import { type Update, withImage } from '../names/update.ts';
import { type Claim, describeClaim } from '../tables/claims.ts';
import type { Maintenance } from '../tables/maintenances.ts';
import type { StoredHost } from '../tables/read-host.ts';
import { findUpdateStop } from '../tables/reboot-breakers.ts';
import { type TimeLimit, whyOverTime } from './time-limit.ts';

export type Refusal =
  | { readonly guard: MaintenanceGuard; readonly row: Maintenance }
  | { readonly guard: 'claim'; readonly claim: Claim }
  | { readonly guard: 'claimedTarget'; readonly target: string; readonly claim: Claim }
  | { readonly guard: 'never'; readonly server: string; readonly veto: string }
  | { readonly guard: StopGuard; readonly name: string; readonly breaker: Breaker }
  | {
      readonly guard: 'window';
      readonly limit: TimeLimit;
      readonly at: EpochMs;
      readonly takesMs?: number | undefined;
    }
  | { readonly guard: 'inService' | 'uncheckedBoot' };

type MaintenanceGuard = 'outage' | 'lateOutage' | 'shutdown' | 'retirement';
type StopGuard = 'stoppedUpdate' | 'stop' | 'brokenMigration';

export type Guard = Refusal['guard'];

/** What is not stored about the host, and so must be stated by every act that a guard holds. */
export interface PresentFacts {
  /** The update for which the act is done. Undefined if it is done for another purpose. */
  readonly update: Update | undefined;
  /** The act is part of a rolling update of a cluster. The stop of any kind of hypervisor holds that, and no image does. */
  readonly isForCluster?: boolean;
  /** The maintenance that the act belongs to. It does not hold against itself. */
  readonly own?: Maintenance | undefined;
  /** The server that is moved or stopped, and what its drain policy says against that now. Undefined if it is gone. */
  readonly server: { readonly name: string; readonly veto: string | undefined } | undefined;
  /** Undefined until the target of a move has been chosen. */
  readonly target: { readonly name: string; readonly claim: Claim | undefined } | undefined;
  readonly limit: TimeLimit;
  /** How long the act takes, if that is known. */
  readonly takesMs?: number | undefined;
  /** Nova may place servers on the host. */
  readonly isInService: boolean;
  /** The host has booted since it was last found sound. */
  readonly isBootUnchecked: boolean;
}

type Facts<Name extends keyof (StoredHost & PresentFacts)> = Pick<StoredHost & PresentFacts, Name>;

/** They are asked in this order. */
export const GUARDS = {
  outage: ({ maintenance, own }: Facts<'maintenance' | 'own'>) => findOther('outage', maintenance, own),
  lateOutage: ({ lateOutage }: Facts<'lateOutage'>) => lateOutage && { guard: 'lateOutage', row: lateOutage },
  shutdown: ({ shutdown, own }: Facts<'shutdown' | 'own'>) => findOther('shutdown', shutdown, own),
  retirement: ({ retirement, own }: Facts<'retirement' | 'own'>) => findOther('retirement', retirement, own),
  claim: ({ claim }: Facts<'claim'>) => claim && { guard: 'claim', claim },
  claimedTarget: ({ target }: Facts<'target'>) =>
    target?.claim && { guard: 'claimedTarget', target: target.name, claim: target.claim },
  never: ({ server }: Facts<'server'>) =>
    server?.veto === undefined ? undefined : { guard: 'never', server: server.name, veto: server.veto },
  stoppedUpdate: (facts: Facts<'update' | 'isForCluster' | 'breakers' | 'image' | 'kind'>) => {
    const { update, breakers } = facts;
    const { image, kind } = facts.isForCluster ? {} : facts;
    return findStop(
      'stoppedUpdate',
      facts,
      update && findUpdateStop(breakers, withImage(update, image), kind),
    );
  },
  stop: (facts: Facts<'breakers'>) => findStop('stop', facts, ALL_REBOOTS),
  brokenMigration: (facts: Facts<'breakers'>) => findStop('brokenMigration', facts, LIVE_MIGRATION),
  window: ({ limit, now, takesMs }: Facts<'limit' | 'now' | 'takesMs'>) =>
    whyOverTime(limit, now, { takesMs }) ? { guard: 'window', limit, at: now, takesMs } : undefined,
  inService: ({ isInService }: Facts<'isInService'>) => (isInService ? { guard: 'inService' } : undefined),
  uncheckedBoot: ({ isBootUnchecked }: Facts<'isBootUnchecked'>) =>
    isBootUnchecked ? { guard: 'uncheckedBoot' } : undefined,
} satisfies Record<Guard, (facts: StoredHost & PresentFacts) => Refusal | undefined>;

/** A drain without a date holds no act. */
function findOther(
  guard: MaintenanceGuard,
  row: Maintenance | undefined,
  own: Maintenance | undefined,
): Refusal | undefined {
  return row?.outage === undefined || row === own ? undefined : { guard, row };
}

function findStop(
  guard: StopGuard,
  { breakers }: Facts<'breakers'>,
  name: string | undefined,
): Refusal | undefined {
  if (name === undefined) return undefined;
  const breaker = breakers[name];
  return breaker?.state === 'open' ? { guard, name, breaker } : undefined;
}

/** It suggests no command, because a failure stores this text, and may outlast the stop. */
export function describeHostRefusal(refusal: Refusal, zone = 'UTC'): string {
  switch (refusal.guard) {
    case 'outage':
    case 'shutdown':
      return `it is closed for the outage of ${refusal.row.name}`;
    case 'lateOutage':
      return `it is about to be closed for the outage of ${refusal.row.name}`;
    case 'retirement':
      return 'it is being retired';
    case 'claim':
      return formatText(describeClaim(refusal.claim), zone);
    case 'claimedTarget':
      return `the target ${refusal.target} is ${formatText(describeClaim(refusal.claim), zone)}`;
    case 'never':
      return `${refusal.server} ${refusal.veto}`;
    case 'stoppedUpdate':
    case 'stop':
    case 'brokenMigration':
      return formatText(describeOpenBreaker(refusal.name, refusal.breaker), zone);
    case 'window':
      return whyOverTime(refusal.limit, refusal.at, { takesMs: refusal.takesMs, zone })!;
    case 'inService':
      return 'the hypervisor was enabled in the meantime, so new servers may be placed on it';
    case 'uncheckedBoot':
      return 'it has been rebooted, and has not been checked since';
  }
}
