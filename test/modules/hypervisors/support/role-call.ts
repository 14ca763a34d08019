/** Calls the methods of a host role on a `ConvergedSite`, without a run. */
import type { Context, StepScope } from '../../../../src/context.ts';
import type {
  RoleContext,
  TakenDownHost,
} from '../../../../src/modules/hypervisors/machine/roles/steps/host-role.ts';
import type { ConvergedSite } from '../../../support/converged-site.ts';

export function rebooting(name: string): TakenDownHost {
  return { name, inMaintenance: false };
}

export function inMaintenance(name: string): TakenDownHost {
  return { name, inMaintenance: true };
}

/** A call about hv1. */
export function callOn(
  site: ConvergedSite,
  othersDown: readonly TakenDownHost[] = [],
  more: Partial<StepScope> = {},
): RoleContext {
  const { cloud, machines, world } = site;
  const ctx = { ...world.clients, cloud, host: (name: string) => machines.get(name) ?? cloud.host(name) };
  const { signal } = new AbortController();
  const timers = { after: () => signal, pause: async () => {} };
  const scope = { signal, revoked: signal, timers, log: { info() {}, warn() {} }, ...more };
  return {
    ctx: ctx as unknown as Context<unknown>,
    scope: scope as StepScope,
    settings: world.clients!.hostRoles!,
    name: 'hv1',
    othersDown,
  };
}
