/** The audit's checks of hypervisors: their compute service, drains, capacity and next kernel. */

import { joinClauses } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import { findExcess, formatExcess, formatHowToRaise } from '../../openstack/fleet/above-capacity.ts';
import type { Fleet, Hypervisor } from '../../openstack/fleet/cloud.ts';
import { findRoom } from '../../openstack/fleet/find-room.ts';
import { Verdict } from '../names/verdict.ts';
import { decideDrain } from '../obstacles/servers/drain-policy.ts';
import { currentClaim } from '../tables/claims.ts';
import { describeDisabled } from '../tables/disable-reason.ts';
import { type AuditFinding, createAuditAdvice } from './audit-finding.ts';
import type { AuditInput } from './audit-input.ts';
import { adviseOnDisabled } from './disabled.ts';

export function auditHypervisors(input: AuditInput): AuditFinding[] {
  return [
    ...input.fleet.hypervisors.flatMap((hypervisor) => checkService(input, hypervisor)),
    ...findFailedDrains(input),
    ...findNeverEmptied(input.fleet),
    ...input.fleet.hypervisors.flatMap(checkCapacity),
    ...findUnclearKernels(input),
  ];
}

function checkService(input: AuditInput, hypervisor: Hypervisor): AuditFinding[] {
  const { name, up, disabled } = hypervisor;
  const downFinding: AuditFinding = {
    kind: 'down',
    id: name,
    subject: name,
    why: 'its compute service is not reporting to Nova',
    ...createAuditAdvice({ inspectCommand: `openstack hypervisor show ${name}` }),
  };
  if (disabled === undefined) return up ? [] : [downFinding];
  const why = describeDisabled(disabled);
  const claim = currentClaim(input.claims, name, input.fleetReadAt);
  const advice = adviseOnDisabled({ ...hypervisor, disabled, claim }, input);
  const disabledFinding: AuditFinding = { kind: 'disabled', id: name, subject: name, why, ...advice };
  return up ? [disabledFinding] : [downFinding, disabledFinding];
}

/** Ignores hypervisors that no longer need a reboot, because somebody else may have rebooted them. */
function findFailedDrains({ fleet, needs, reboots }: AuditInput): AuditFinding[] {
  return fleet.hypervisors.flatMap(({ name }): AuditFinding[] => {
    const lastReboot = reboots[name];
    if (lastReboot?.verdict !== Verdict.returnedToService || needs[name]?.need === 'no') return [];
    const { why, at, run } = lastReboot;
    const advice = createAuditAdvice({ inspectCommand: `nightshift show ${run}` });
    return [{ kind: 'undrained', id: name, subject: name, why, since: toIso(at), ...advice }];
  });
}

/** Assumes that every hypervisor is up and enabled: servers without room even then can never leave. */
function findNeverEmptied(fleet: Fleet): AuditFinding[] {
  const fleetInService = {
    ...fleet,
    hypervisors: fleet.hypervisors.map(asInService),
  };
  const serversOn = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  return fleetInService.hypervisors.flatMap((hypervisor): AuditFinding[] => {
    const { name } = hypervisor;
    const guests = (serversOn.get(name) ?? []).filter((server) => decideDrain(server).does === 'live');
    const room = guests.length === 0 ? undefined : findRoom(fleetInService, hypervisor, guests);
    if (room === undefined || room.found) return [];
    const why = joinClauses(
      'its servers would not fit even if every other hypervisor were up and enabled',
      room.why,
    );
    return [{ kind: 'untouchable', id: name, subject: name, why }];
  });
}

function asInService(hypervisor: Hypervisor): Hypervisor {
  const { disabled, ...rest } = hypervisor;
  return disabled === undefined && hypervisor.up ? hypervisor : { ...rest, up: true };
}

function checkCapacity(hypervisor: Hypervisor): AuditFinding[] {
  const excess = findExcess(hypervisor);
  if (excess.length === 0) return [];
  const why = `${formatExcess(excess)}. Before OpenStack 2025.2, no server can be migrated off it. ${formatHowToRaise(excess)}`;
  return [{ kind: 'overfull', id: hypervisor.name, subject: hypervisor.name, why }];
}

function findUnclearKernels({ needs }: AuditInput): AuditFinding[] {
  return Object.entries(needs).flatMap(([name, { need, why }]): AuditFinding[] =>
    need === 'unclear' ? [{ kind: 'kernel', id: name, subject: name, why }] : [],
  );
}
