/** Updates of the stored list of hypervisors. They are committed with the step that made the observation. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { StepScope } from '../../../../core/context.ts';
import type { Fleet } from '../../../openstack/fleet/cloud.ts';
import { BATCHES } from '../batches.ts';
import { LAST_SEEN, type SeenHypervisor } from '../last-seen.ts';
import { type FleetCheck, mergeFleetCheck } from '../merge-last-seen.ts';
import { HYPERVISOR_LOADS, SERVER_LISTS } from '../servers.ts';
import { addBootEvent, toSeenBoot } from './record-boot.ts';
import { addHostEvent } from './record-events.ts';

export async function recordFleetCheck(scope: StepScope, check: FleetCheck): Promise<void> {
  const { table, now } = scope;
  const rows = table(LAST_SEEN);
  const before = await rows.all();
  const after = mergeFleetCheck(before, check, now().getTime());
  for (const name of before.keys().filter((one) => !after.has(one))) await forgetHost(scope, name, check.at);
  for (const [name, seen] of after) {
    const isNewest = seen.answer?.at === check.at && (seen.boot?.at ?? 0) <= check.at;
    rows.set(name, isNewest ? await recordAnswer(scope, name, before.get(name), seen) : seen);
  }
}

/** The hypervisor has left Nova. Only its history stays. */
export async function forgetHost(scope: Pick<StepScope, 'table'>, name: string, at: EpochMs): Promise<void> {
  const { table } = scope;
  // A maintenance and a check of the fleet may both find that out.
  if (!(await table(LAST_SEEN).get(name)) && !(await table(HYPERVISOR_LOADS).get(name))) return;
  table(LAST_SEEN).delete(name);
  table(BATCHES).delete(name);
  table(HYPERVISOR_LOADS).delete(name);
  if ((await table(SERVER_LISTS).get(name))?.length === 0) table(SERVER_LISTS).delete(name);
  await addHostEvent(scope, name, at, { at, code: 'left-nova', facts: {} });
}

/** Writes the events for what is new in the answer of a host, and returns its row with the boot that it has reported. */
async function recordAnswer(
  scope: StepScope,
  name: string,
  before: SeenHypervisor | undefined,
  seen: SeenHypervisor,
): Promise<SeenHypervisor> {
  const answer = seen.answer!;
  const { at, need, why } = answer;
  const earlier = before?.answer?.need;
  const isNewNeed = need === 'yes' && seen.unpatched?.since === at;
  if (isNewNeed || (need === 'unclear') !== (earlier === 'unclear'))
    await addHostEvent(scope, name, at, {
      at,
      code: 'checked',
      facts: { hasAnswered: need !== 'unclear', why },
    });
  if (answer.need === 'unclear') return seen;
  const boot = toSeenBoot(answer, at);
  const wasInService = [before, seen].every(
    (row) => row?.disabled === undefined && (row?.switchedAt ?? 0) < (boot.bootedAt ?? 0),
  );
  await addBootEvent(scope, name, before, { ...boot, wasInService: wasInService || undefined });
  return { ...seen, boot };
}

/** Records what a run has done to a hypervisor, or has seen of it. `disabled: undefined` means that the run has enabled it. */
export async function recordHypervisorChange(
  { table }: Pick<StepScope, 'table'>,
  name: string,
  change: Partial<
    Pick<SeenHypervisor, 'up' | 'disabled' | 'switchedAt' | 'drainedSince' | 'updatesAfterReboot' | 'system'>
  >,
): Promise<void> {
  const seen = await table(LAST_SEEN).get(name);
  if (seen !== undefined) table(LAST_SEEN).set(name, { ...seen, ...change });
}

/**
 * Remembers the kinds before a reboot can change what a hypervisor shows. A trial is judged by the rows of all
 * hypervisors, so those that no fleet check has asked get theirs here. Pass a fleet that this step has read.
 */
export async function recordKinds({ table, since, now }: StepScope, fleet: Fleet): Promise<void> {
  const rows = table(LAST_SEEN);
  const before = await rows.all();
  const after = mergeFleetCheck(before, { fleet, needs: {}, at: since.getTime() }, now().getTime());
  for (const [name, { answer }] of before) if (answer === undefined && !after.has(name)) rows.delete(name);
  for (const [name, seen] of after) {
    const stored = before.get(name);
    const { kind, hardware, up, disabled } = seen;
    if (stored?.answer === undefined && (up !== stored?.up || disabled !== stored.disabled))
      rows.set(name, seen);
    else if (kind !== stored?.kind) rows.set(name, { ...seen, ...stored, kind, hardware });
  }
}
