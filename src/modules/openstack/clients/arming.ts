/** What partial arming checks before each call to the cloud. */

import {
  type Guard,
  HARMLESS,
  type MethodRules,
  type ModuleArming,
  withChecks,
} from '../../../core/arming/rules.ts';
import { ArmedPart } from '../fleet/armed-part.ts';
import type { Cloud } from '../fleet/cloud.ts';

export default {
  open(ctx, armed) {
    const part = new ArmedPart(ctx.cloud, armed, ctx.runId);
    const rules = {
      cloud: (cloud: Cloud, guard: Guard) => withChecks(cloud, cloudRules(cloud, part, guard)),
      issueLinks: HARMLESS,
      keepMailsDays: HARMLESS,
      ownServer: HARMLESS,
    } as const;
    return { rules, locator: part };
  },
} satisfies ModuleArming;

/** The target of a migration may be any hypervisor, as it is when Nova chooses it. */
function cloudRules(cloud: Cloud, part: ArmedPart, guard: Guard): MethodRules<Cloud> {
  const onServer = (verb: string) => (id: string) =>
    guard.check(`${verb} the server ${id}`, (scope) => part.server(id, scope));
  const onHypervisor = (verb: string) => (name: string) =>
    guard.check(`${verb} ${name}`, (scope) => part.hypervisor(name, scope));
  return {
    liveMigrate: onServer('migrate'),
    abortMigration: onServer('abort the migration of'),
    forceComplete: onServer('force the migration of'),
    coldMigrate: onServer('migrate'),
    confirmResize: onServer('confirm the migration of'),
    unrescue: onServer('unrescue'),
    pause: onServer('pause'),
    unpause: onServer('unpause'),
    stop: onServer('stop'),
    start: onServer('start'),
    deleteServer: onServer('delete'),
    cordon: onHypervisor('disable'),
    uncordon: onHypervisor('enable'),
    createServer: ({ hypervisor }) => onHypervisor('create a server on')(hypervisor),
    async setOnMaintenance({ id }) {
      const host = (await cloud.failoverHosts()).find((known) => known.id === id);
      if (host === undefined) return guard.checkUnplaced('change a host in Masakari');
      return onHypervisor('tell Masakari about')(host.hypervisor);
    },
    addRouter: () => guard.checkUnplaced('move a router'),
    removeRouter: () => guard.checkUnplaced('move a router'),
    fleet: HARMLESS,
    trackedFleet: HARMLESS,
    trackedServers: HARMLESS,
    changedServers: HARMLESS,
    credentialExpiry: HARMLESS,
    hypervisors: HARMLESS,
    hypervisorNames: HARMLESS,
    allServers: HARMLESS,
    serversOn: HARMLESS,
    serverGroups: HARMLESS,
    service: HARMLESS,
    serviceStates: HARMLESS,
    cpuFeatures: HARMLESS,
    address: HARMLESS,
    disableReasons: HARMLESS,
    agents: HARMLESS,
    network: HARMLESS,
    server: HARMLESS,
    hasDirectPort: HARMLESS,
    serversNamed: HARMLESS,
    testServerParts: HARMLESS,
    testServers: HARMLESS,
    // It refuses every server that is not Nightshift's own, and one that has failed is on no hypervisor.
    deleteTestServer: HARMLESS,
    owners: HARMLESS,
    memberships: HARMLESS,
    projectContacts: HARMLESS,
    projectNames: HARMLESS,
    flavorNames: HARMLESS,
    imagesCalled: HARMLESS,
    projects: HARMLESS,
    migrations: HARMLESS,
    openMigrations: HARMLESS,
    evacuations: HARMLESS,
    progress: HARMLESS,
    whyMigrationFailed: HARMLESS,
    whyStartFailed: HARMLESS,
    mayHaveEncryptedVolume: HARMLESS,
    unencryptedVolumes: HARMLESS,
    actions: HARMLESS,
    diagnostics: HARMLESS,
    domainName: HARMLESS,
    inactivePorts: HARMLESS,
    volumesAttachedTwice: HARMLESS,
    allocatedOn: HARMLESS,
    candidates: HARMLESS,
    refusesMigrationsAboveCapacity: HARMLESS,
    inventory: HARMLESS,
    bookings: HARMLESS,
    devices: HARMLESS,
    occupancy: HARMLESS,
    health: HARMLESS,
    remainingFaults: HARMLESS,
    routingAgents: HARMLESS,
    routersOn: HARMLESS,
    externalRouters: HARMLESS,
    agentsOfRouter: HARMLESS,
    failoverHosts: HARMLESS,
    recoveringHosts: HARMLESS,
    failedGuests: HARMLESS,
  };
}
