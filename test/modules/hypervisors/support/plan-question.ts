/** The planner's input for a small cloud. */
import type { RebootPlanInput } from '../../../../src/modules/hypervisors/planner/reboot-plan.ts';
import type { Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { NOTHING, plus } from '../../../../src/modules/openstack/fleet/resources.ts';
import { hypervisor, needsReboot, server, size } from '../../../support/builders.ts';
import { PLAIN_SITE } from '../../../support/plan-input.ts';

export const OLD = { traits: ['HW_CPU_X86_AVX2'] };
export const NEW = { traits: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F'] };
export const POLICY = {
  projects: {},
  classes: [{ class: 'db', name: '*', tag: 'db', oneAtATime: true }],
  allow: { cold: true, stop: true },
} as const;

export interface Site extends Partial<RebootPlanInput> {
  readonly hosts?: Record<string, Partial<Hypervisor>>;
  readonly servers?: Record<string, Partial<Server>>;
  readonly groups?: RebootPlanInput['fleet']['groups'];
}

/** `load`: for each hypervisor of 128 GiB, the GiB of its servers by name. */
export function question(load: Record<string, Record<string, number>>, site: Site = {}): RebootPlanInput {
  const { hosts = {}, servers: changes = {}, groups = [], ...more } = site;
  const servers = Object.entries(load).flatMap(([host, guests]) =>
    Object.entries(guests).map(([name, gib]) => server(name, host, { size: size(gib), ...changes[name] })),
  );
  const hypervisors = Object.keys(load).map((name) => {
    const sizes = servers.filter((one) => one.hypervisor === name).map((one) => one.size);
    return hypervisor(name, { used: sizes.reduce(plus, NOTHING), ...hosts[name] });
  });
  return {
    ...PLAIN_SITE,
    fleet: { takenAt: '2026-11-24T22:00:00Z', hypervisors, servers, groups },
    needs: Object.fromEntries(hypervisors.map(({ name }) => [name, needsReboot()])),
    armed: true,
    limit: 100,
    waiting: {},
    maxWaiting: 1,
    policy: POLICY,
    ...more,
  };
}
