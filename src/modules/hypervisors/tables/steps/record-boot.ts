/** Stores the boot in which a hypervisor was just found. Whoever sees a new one first writes its event. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { StepScope } from '../../../../core/context.ts';
import type { HostEventFacts } from '../host-events.ts';
import { LAST_SEEN, type SeenBoot, type SeenHypervisor } from '../last-seen.ts';
import { OUT_OF_SERVICE } from '../out-of-service.ts';
import { addHostEvent } from './record-events.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

interface ReportedBoot {
  readonly bootId: string;
  readonly running: string;
  readonly bootedAt?: string | undefined;
}

/** `isUp`: its compute service has just been found up. */
export async function recordHostBoot(
  scope: Scope,
  name: string,
  reported: ReportedBoot,
  { isUp = false } = {},
): Promise<void> {
  const rows = scope.table(LAST_SEEN);
  const boot = toSeenBoot(reported, scope.now().getTime());
  await addBootEvent(scope, name, await rows.get(name), boot);
  await rows.update(name, (seen) => seen && { ...seen, boot, up: seen.up || isUp });
}

export function toSeenBoot({ bootId, running, bootedAt }: ReportedBoot, at: EpochMs): SeenBoot {
  return { bootId, kernel: running, bootedAt: bootedAt === undefined ? undefined : Date.parse(bootedAt), at };
}

export async function addBootEvent(
  scope: Pick<Scope, 'table'>,
  name: string,
  { boot: earlier, answer }: Partial<SeenHypervisor> = {},
  { bootId, kernel, bootedAt, at, wasInService }: SeenBoot & Pick<HostEventFacts['booted'], 'wasInService'>,
): Promise<void> {
  const knownId = earlier?.bootId ?? (answer?.need === 'unclear' ? undefined : answer?.bootId);
  if (knownId === bootId) return;
  const knownAt = (earlier ?? answer)?.at ?? (await scope.table(OUT_OF_SERVICE).get(name))?.soundAt;
  const isSince = bootedAt !== undefined && bootedAt > (knownAt ?? Infinity);
  if (knownId === undefined && !isSince) return;
  // The clock of the host may be wrong.
  const event = {
    at: isSince ? Math.min(bootedAt, at) : at,
    code: 'booted',
    facts: { kernel, wasInService },
  } as const;
  await addHostEvent(scope, name, bootId, event);
}
