/**
 * Plans the `before` commands, which "offer" packages: they make new packages available to the machines of clustered
 * services. Also detects services that restart unexpectedly.
 *
 * A package may restart the service that it updates. A command that contains `{{ machine }}` runs for one machine at a
 * time, so at most one member is down. Any other command affects all machines at once.
 */

import { formatList } from '../../common/format.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import { defineTable } from '../../core/engine/table-name.ts';
import type { PackageSources, PreUpdateCommand } from '../hypervisors/options/snapshot-options.ts';
import {
  offersFor,
  selectedSnapshot,
  whyDowngrade,
} from '../hypervisors/updates/snapshots/package-snapshot.ts';
import type { LockedSnapshots } from './package-snapshots.ts';
import type { ClusterState } from './rolling.ts';
import type { HeldMachine } from './rolling-order.ts';

/** The machines that have not installed the packages that they were offered, by name. */
export const LATE_MACHINES = defineTable<LateRow>('machines-without-packages');

/** `due`: when it should have them, ISO 8601. `snapshot`: the one that was selected for it. */
export type LateRow = { readonly due: string; readonly snapshot?: string };

export type LateMachine = HeldMachine & { readonly overdue: boolean };

/** Invocation IDs by machine and unit; they change with every start. Units that were not running are left out. */
export type UnitInvocations = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** If this many machines are late, the packages themselves are probably faulty. */
const MAX_LATE = 2;

/** For each of these machines, its commands as text, or why it is offered nothing. */
export function planOffers(
  settings: PackageSources,
  machines: readonly string[],
  { locked, late }: { readonly locked: LockedSnapshots; readonly late: readonly HeldMachine[] },
): { readonly offers: Readonly<Record<string, string>>; readonly withheld: readonly HeldMachine[] } {
  const snapshot = selectedSnapshot(settings);
  const lateNames = late.map(({ name }) => name);
  const whyWithheld = (name: string) => {
    if (late.length >= MAX_LATE && !lateNames.includes(name))
      return `it gets no new packages until ${formatList(lateNames)} have installed their packages`;
    if (snapshot === undefined || settings.allowOlderSnapshot) return undefined;
    const why = whyDowngrade(locked[name]!, snapshot);
    return why && `${why}. To select ${snapshot} anyway, add --option allowOlderSnapshot=true`;
  };
  const offers: Record<string, string> = {};
  const withheld: HeldMachine[] = [];
  for (const name of machines) {
    const commands = offersFor(settings, name);
    if (commands.length === 0) continue;
    const why = whyWithheld(name);
    if (why === undefined) offers[name] = formatOffers(commands);
    else withheld.push({ name, why });
  }
  return { offers, withheld };
}

/** `aq compile ctl1 on aquilon` */
export function formatOffers(offers: readonly PreUpdateCommand[]): string {
  return offers.map(({ on, run }) => `${asTyped(run)} on ${on}`).join(', then ');
}

export function listInvocations({ members }: ClusterState): UnitInvocations {
  const starts: Record<string, Record<string, string>> = {};
  for (const service of Object.values(members))
    for (const [machine, { units }] of Object.entries(service))
      for (const { name, invocation, off } of units)
        if (off === undefined) (starts[machine] ??= {})[name] = invocation;
  return starts;
}

/** Units that have restarted or stopped since. Units of machines that do not answer are left out. */
export function restartedSince(starts: UnitInvocations, { members }: ClusterState): readonly HeldMachine[] {
  const restarted = Object.values(members).flatMap((service) =>
    Object.entries(service).flatMap(([name, { units }]) =>
      units.flatMap((unit) => {
        const before = starts[name]?.[unit.name];
        if (before === undefined || unit.off === 'reloading') return [];
        if (unit.off !== undefined) return [{ name, why: `${unit.name} is ${unit.off}` }];
        return before === unit.invocation ? [] : [{ name, why: `${unit.name} was restarted` }];
      }),
    ),
  );
  // A unit may belong to several clusters.
  return [...new Map(restarted.map((one) => [`${one.name} ${one.why}`, one])).values()];
}
