/**
 * Asks the roles of a hypervisor, such as its Ceph OSDs or its routers, whether it may go down together with the hosts
 * that other runs have taken down.
 */

import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { Json } from '../../../../../core/engine/job.ts';
import { defineTable } from '../../../../../core/engine/table-name.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import type { RoleName } from '../../../names/roles.ts';
import { holdSource, isStillHeld } from '../../../tables/read-holds.ts';
import { DEFAULT_ROLE_SETTINGS } from '../host-roles.ts';
import type { RoleContext, RoleRefusal, TakenDownHost } from './host-role.ts';
import { ROLES } from './role-list.ts';

/** Hypervisors with roles that may be down, by name. A row counts while its host is still held. */
export const HOSTS_TAKEN_DOWN = defineTable<TakenDownRow>('hosts-away');
export type TakenDownRow = {
  readonly run: string;
  readonly roles: readonly RoleName[];
  readonly inMaintenance: boolean;
};

interface RoleSubject {
  readonly name: string;
  readonly role: RoleName;
}

export interface RoleAnswer extends RoleRefusal {
  /** Another host with this role is rebooting, so the answer may change when it is back. */
  readonly isOtherRebooting: boolean;
}

export async function createRoleContext(
  ctx: Clients,
  scope: CheckScope,
  subject: RoleSubject,
): Promise<RoleContext> {
  const settings = ctx.hostRoles ?? DEFAULT_ROLE_SETTINGS;
  return { ctx, scope, settings, name: subject.name, othersDown: await listOthersDown(scope, subject) };
}

/** The other hosts with this role that a run has taken down, or is about to. */
export async function listOthersDown(
  scope: CheckScope,
  { name, role }: RoleSubject,
): Promise<TakenDownHost[]> {
  const othersDown: TakenDownHost[] = [];
  for (const [other, { run, roles, inMaintenance }] of await scope.table(HOSTS_TAKEN_DOWN).all())
    if (other !== name && roles.includes(role) && (await isStillHeld(holdSource(scope), other, run)))
      othersDown.push({ name: other, inMaintenance });
  return othersDown;
}

/** Undefined if the role lets the host go down. A role that cannot be asked refuses. For use inside a step. */
export async function askRole(
  ctx: Clients,
  scope: CheckScope,
  subject: RoleSubject,
  stateBeforePreparation?: Json,
): Promise<RoleAnswer | undefined> {
  const call = await createRoleContext(ctx, scope, subject);
  const refusal = await whyRoleRefuses(subject.role, call, stateBeforePreparation);
  if (refusal === undefined) return undefined;
  // Another host may have gone down while the role was asked.
  const othersDown = [...call.othersDown, ...(await listOthersDown(scope, subject))];
  return { ...refusal, isOtherRebooting: othersDown.some(isRebooting) };
}

/** As `askRole`, for a date at which all hosts in `down` will be down as well. */
export async function askRoleInOutage(
  ctx: Clients,
  scope: CheckScope,
  subject: RoleSubject,
  down: readonly string[],
): Promise<RoleRefusal | undefined> {
  const othersDown = down.flatMap((name) => (name === subject.name ? [] : { name, inMaintenance: true }));
  return whyRoleRefuses(subject.role, { ...(await createRoleContext(ctx, scope, subject)), othersDown });
}

function whyRoleRefuses(name: RoleName, call: RoleContext, state?: Json): Promise<RoleRefusal | undefined> {
  const role = ROLES[name];
  return role.whyNot(call, state).catch((error: unknown): RoleRefusal => {
    call.scope.signal.throwIfAborted();
    return { why: joinClauses(`${role.title} cannot be queried`, messageOf(error)) };
  });
}

function isRebooting({ inMaintenance }: TakenDownHost): boolean {
  return !inMaintenance;
}
