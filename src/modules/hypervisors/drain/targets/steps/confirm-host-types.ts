/** Remembers which host types and CPU features bind servers. Only a failed migration shows that, so one must do for a whole round. */

import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { defineConvertedTable } from '../../../../../core/engine/table-name.ts';
import { listTies } from '../../../../openstack/fleet/host-types.ts';
import type { GuestMove } from '../../steps/guest.ts';
import type { AvoidedTargets } from '../avoided-targets.ts';

/** When Nova last refused to let a server leave it, by the name of the host type. A CPU feature has its name after `FEATURE`. */
const REFUSALS = defineConvertedTable<{ readonly at: EpochMs }>('host-type-refusals', {
  instants: { at: true },
});

const FEATURE = 'CPU feature ';

/** Long enough for a round. Afterwards one migration tests the type again, because the site may have dropped its filter. */
const CONFIRMED_FOR_MS = 14 * DAY_MS;

type Scope = Pick<StepScope, 'table' | 'now'>;

export async function readConfirmedTies({
  table,
  now,
}: Scope): Promise<Pick<AvoidedTargets, 'confirmedHostTypes' | 'bindingFeatures'>> {
  const refusals = [...(await table(REFUSALS).all())];
  const names = refusals.flatMap(([name, { at }]) => (now().getTime() - at < CONFIRMED_FOR_MS ? name : []));
  const { types = [], features } = Object.groupBy(names, (name) =>
    name.startsWith(FEATURE) ? 'features' : 'types',
  );
  return { confirmedHostTypes: types, bindingFeatures: features?.map((name) => name.slice(FEATURE.length)) };
}

export function confirmCpuFeature({ table, now }: Scope, feature: string): void {
  table(REFUSALS).set(FEATURE + feature, { at: now().getTime() });
}

/** Call it after Nova has refused to migrate the guest. It does nothing if the planned target was of the guest's type. */
export async function confirmHostType(
  { cloud }: Context<unknown>,
  { table, now, log }: Scope & Pick<StepScope, 'log'>,
  { guest, from }: GuestMove,
): Promise<void> {
  const server = guest.target === null ? undefined : await cloud.server(guest.id);
  if (server === undefined) return;
  const { hypervisors } = await cloud.trackedFleet();
  const [source, target] = [from, guest.target].map((name) => hypervisors.find((host) => host.name === name));
  const type = source && target && listTies(server, source).find(({ includes }) => !includes(target));
  if (type === undefined) return;
  table(REFUSALS).set(type.name, { at: now().getTime() });
  log.info(
    `Nova keeps ${guest.name} on hypervisors with ${type.name}, so plans now do the same for all such servers.`,
  );
}
