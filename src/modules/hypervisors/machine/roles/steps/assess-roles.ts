/** Detects the roles of hypervisors, and asks them before anything is changed. For use inside a step. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { messageOf } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients, Context } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { type DetectedRole, ROLE_NAMES, type RoleAssessment, type RoleName } from '../../../names/roles.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { parseServices } from '../../probes/service-probe.ts';
import { whyOf } from '../../probes/steps/ask-host.ts';
import type { ClusteredService } from '../clusters/cluster-schema.ts';
import { askRole, askRoleInOutage } from './ask-roles.ts';
import { askServices } from './ask-services.ts';
import type { ProbedHost } from './host-role.ts';
import { ROLES } from './role-list.ts';

/** The options with which a job protects some roles by itself. */
export interface RoleOptions {
  /** The job protects the quorum of these clusters, so their roles are left out. */
  readonly clusters?: Readonly<Record<string, ClusteredService>>;
}

/** The hosts that have a role, with their labels, or why that is unknown. */
type Detection = {
  readonly role: RoleName;
  readonly labels?: ReadonlyMap<string, string>;
  readonly fault?: string;
};

const HOSTS_AT_ONCE = 8;

/** Adds the roles to the need of each host that has answered. Only hosts that need a reboot can be blocked by one. */
export async function assessRoles(
  ctx: Clients,
  scope: CheckScope,
  needs: Readonly<Record<string, RebootNeed>>,
  options: RoleOptions,
): Promise<Record<string, RebootNeed>> {
  const hosts = Object.entries(needs).flatMap(([name, need]) =>
    need.need === 'unclear' ? [] : [{ name, services: need.services ?? [] }],
  );
  const detections = hosts.length === 0 ? [] : await detectRoles(ctx, scope, hosts);
  const detectionFailure = whyRolesAreUnknown(ctx, detections);
  const assess = async (name: string, need: RebootNeed): Promise<RebootNeed> => {
    if (need.need === 'unclear') return need;
    const roles = listRoles(ctx, name, detections).filter(
      (role) => !isProtectedByJob(options, name, role.name),
    );
    const detected = roles.length > 0 ? { ...need, roles } : need;
    if (need.need === 'no') return detected;
    if (detectionFailure !== undefined) return { ...detected, blockedByRole: detectionFailure };
    if (roles.length === 0) return need;
    return { ...need, ...(await askEachRole(ctx, scope, { name, roles })) };
  };
  const assessed = await mapWithLimit(
    Object.entries(needs),
    HOSTS_AT_ONCE,
    async ([name, need]) => [name, await assess(name, need)] as const,
  );
  return Object.fromEntries(assessed);
}

type HostOfSet = ProbedHost & { readonly whyUnknown?: string };

/** Lists the services of a host for `whySetCannotBeSpared`. */
export async function askHostOfSet(ctx: Clients, { signal }: CheckScope, name: string): Promise<HostOfSet> {
  try {
    return { name, services: parseServices(await askServices(ctx, name, signal)) };
  } catch (error) {
    signal.throwIfAborted();
    const whyUnknown = joinClauses(`it is unknown what else runs on ${name}`, messageOf(error));
    return { name, services: [], whyUnknown };
  }
}

/**
 * Why the hosts cannot all be down at once, together with those in `alsoDown`: the first refusal of each role, and of the
 * hosts whose services cannot be listed.
 */
export async function whySetCannotBeSpared(
  ctx: Clients,
  scope: CheckScope,
  { hosts, alsoDown }: { readonly hosts: readonly HostOfSet[]; readonly alsoDown: readonly string[] },
): Promise<string[]> {
  const detections = await detectRoles(ctx, scope, hosts);
  const unknown = hosts.find(({ whyUnknown }) => whyUnknown !== undefined)?.whyUnknown;
  const refusals = [unknown, whyRolesAreUnknown(ctx, detections)];
  for (const { role, labels = new Map<string, string>() } of detections) {
    // Masakari does not need its hosts. It only has to be told in time.
    if (role === 'masakari' || isHandledBySite(ctx, role)) continue;
    const down = [...new Set([...labels.keys(), ...alsoDown])];
    for (const name of labels.keys()) {
      const refusal = await askRoleInOutage(ctx, scope, { name, role }, down);
      if (refusal === undefined) continue;
      const way = `Choose fewer hypervisors, or look after that yourself and add ${role} to hostRoles.handledBySite until the outage is over`;
      refusals.push(joinClauses(`${name} cannot be spared`, refusal.why, refusal.isUnconfigured ? '' : way));
      break;
    }
  }
  return refusals.filter((why) => why !== undefined);
}

/**
 * An orchestrator such as cephadm may have placed a service on the host during its drain. Nothing is prepared for
 * that.
 */
export async function whyNewRole(
  ctx: Context<RoleOptions>,
  { signal }: CheckScope,
  name: string,
  known: readonly RoleName[],
): Promise<string | undefined> {
  const unprepared = ROLE_NAMES.filter(
    (role) =>
      !known.includes(role) && !isHandledBySite(ctx, role) && !isProtectedByJob(ctx.options, name, role),
  );
  try {
    const running = parseServices(await askServices(ctx, name, signal));
    const added = running.find((process) =>
      unprepared.some((role) => ROLES[role].processes?.includes(process)),
    );
    return added && `the service ${added} has started on the host since it was checked`;
  } catch (error) {
    signal.throwIfAborted();
    return whyOf(error);
  }
}

function isProtectedByJob({ clusters = {} }: RoleOptions, host: string, role: RoleName): boolean {
  return Object.values(clusters).some(
    (cluster) => cluster.members.includes(host) && ROLES[role].isServedBy?.(cluster),
  );
}

function detectRoles(ctx: Clients, scope: CheckScope, hosts: readonly ProbedHost[]): Promise<Detection[]> {
  return Promise.all(
    ROLE_NAMES.map(async (role) => {
      try {
        return { role, labels: await ROLES[role].detect(ctx, hosts) };
      } catch (error) {
        scope.signal.throwIfAborted();
        const fault = joinClauses(
          `the hosts of ${ROLES[role].title} cannot be listed`,
          messageOf(error),
          `To skip this check, add ${role} to hostRoles.handledBySite`,
        );
        scope.log.warn(fault);
        return { role, fault };
      }
    }),
  );
}

function listRoles(ctx: Clients, host: string, detections: readonly Detection[]): DetectedRole[] {
  return detections.flatMap(({ role: name, labels }): DetectedRole[] => {
    const label = labels?.get(host);
    if (label === undefined) return [];
    return [isHandledBySite(ctx, name) ? { name, label, leftToSite: 'declared' } : { name, label }];
  });
}

function whyRolesAreUnknown(ctx: Clients, detections: readonly Detection[]): string | undefined {
  return detections.find(({ role, fault }) => fault !== undefined && !isHandledBySite(ctx, role))?.fault;
}

function isHandledBySite({ hostRoles }: Clients, role: RoleName): boolean {
  return hostRoles?.handledBySite.includes(role) ?? false;
}

/** A refusal that the end of another reboot may lift does not block the drain: the run waits before it reboots. */
async function askEachRole(
  ctx: Clients,
  scope: CheckScope,
  { name, roles }: { name: string; roles: readonly DetectedRole[] },
): Promise<RoleAssessment> {
  const reasons: string[] = [];
  for (const role of roles) {
    const refusal = role.leftToSite ? undefined : await askRole(ctx, scope, { name, role: role.name });
    if (refusal !== undefined && !refusal.isOtherRebooting) reasons.push(refusal.why);
  }
  return { roles, blockedByRole: reasons.length > 0 ? joinClauses(...reasons) : undefined };
}
