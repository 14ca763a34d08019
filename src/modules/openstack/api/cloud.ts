/** Client for an OpenStack cloud: Nova, Placement, Neutron and Keystone. Implements the `Cloud` port. */

import type { SendHttpRequest } from '../../../core/http-client/client.ts';
import type { Cloud, Fleet } from '../fleet/cloud.ts';
import { listActions, readWhyActionFailed } from './actions.ts';
import { readAgents } from './agents.ts';
import { openAttachments } from './attachments.ts';
import { listCandidates } from './candidates.ts';
import { readCredentialExpiry } from './credential-expiry.ts';
import { listDevices } from './devices.ts';
import { listServersWithDirectPorts } from './direct-ports.ts';
import { listUnencryptedVolumes, mayHaveEncryptedVolume } from './encrypted-volumes.ts';
import { OpenStackError } from './error.ts';
import { openFleetReader } from './fleet.ts';
import { listServerGroups } from './groups.ts';
import { listInactivePorts, readDiagnostics, readDomainName } from './guest-signs.ts';
import { readCloudHealth, readRemainingFaults } from './health.ts';
import {
  listAllNodes,
  needNode,
  needService,
  needServices,
  readDisableReasons,
  readServiceStates,
  searchNodes,
  serviceHostOf,
  setService,
  toComputeService,
} from './hypervisors.ts';
import { listFailedGuests, listFailoverHosts, listRecoveringHosts, setOnMaintenance } from './masakari.ts';
import { readMemberships } from './memberships.ts';
import { abort, forceComplete, listMigrations, listOpenMigrations, readProgress } from './migrations.ts';
import { readNetwork } from './network.ts';
import { readCpuFeatures, readNodes } from './nodes.ts';
import { readOccupancy } from './occupancy.ts';
import { readOwners, readProjectContacts, readProjectNames } from './owners.ts';
import { listBookings, listProvidersOf, readInventory } from './placement.ts';
import { openProjectReader } from './projects.ts';
import {
  addRouter,
  listAgentsOfRouter,
  listExternalRouters,
  listRoutersOn,
  listRoutingAgents,
  listRoutingAgentsOn,
  removeRouter,
} from './routers.ts';
import { findImages, listFlavorNames, queryServers } from './search.ts';
import {
  confirmResize,
  requestColdMigration,
  requestServerPause,
  requestServerStart,
  requestServerStop,
  requestServerUnpause,
  unrescueServer,
} from './server-actions.ts';
import {
  listServerRows,
  listServersNamed,
  listServersOfOwnProject,
  openServerReader,
  patternOfName,
  requestDeletion,
  requestLiveMigration,
  requestServer,
  toServer,
} from './servers.ts';
import { openSession } from './session.ts';
import type { OpenStackSettings } from './settings/settings.ts';
import {
  deleteTestServer,
  listTestServerParts,
  listTestServers,
  withoutTestServers,
} from './test-servers.ts';
import { listVolumesAttachedTwice } from './volumes.ts';

/** Nova's limit, in characters. */
const LONGEST_REASON = 255;
/** The newest microversion of Nova 2025.1 and 2025.2. */
const NEWEST_IN_2025 = '2.100';

/**
 * Sends no request before the first call, and can be shared. `exchange` replaces the network, for example with a
 * simulated cloud in the same process.
 */
export function openStackCloud(settings: OpenStackSettings, exchange?: SendHttpRequest): Cloud {
  const session = openSession(settings, exchange);
  const readRow = openServerReader(session);
  const readAttachments = openAttachments(session);
  const fleetReader = openFleetReader(session, readAttachments);

  return {
    fleet: async () => withoutTests(await fleetReader.fleet()),
    trackedFleet: async (fresh) => withoutTests(await fleetReader.trackedFleet(fresh)),
    trackedServers: async () => withoutTestServers(session, await fleetReader.trackedServers()),
    async changedServers(withinMs) {
      const { servers, deleted } = await fleetReader.changedServers(withinMs);
      return { servers: await withoutTestServers(session, servers), deleted };
    },
    hypervisors: async () => (await readNodes(session, await needServices(session))).hypervisors,
    credentialExpiry: () => readCredentialExpiry(session),
    serverGroups: () => listServerGroups(session),

    async hypervisorNames(part) {
      const nodes = await (part === undefined ? listAllNodes(session) : searchNodes(session, part));
      return nodes.flatMap(({ name, isBareMetal }) => (isBareMetal ? [] : [name]));
    },

    allServers: async (query = {}) => withoutTestServers(session, await queryServers(session, query)),
    flavorNames: () => listFlavorNames(session),
    imagesCalled: (reference) => findImages(session, reference),

    async serversOn(hypervisor) {
      const rows = await listServerRows(session, { host: (await needService(session, hypervisor)).host });
      const attachments = await readAttachments(rows);
      return rows.map((row) => toServer(row, attachments.get(row.id)));
    },

    service: async (hypervisor) => toComputeService(await needService(session, hypervisor)),
    serviceStates: (hypervisors, options) => readServiceStates(session, hypervisors, options),
    address: async (hypervisor) => (await needNode(session, hypervisor)).address,
    network: () => readNetwork(session),
    agents: (hypervisor) => readAgents(session, hypervisor),

    async cordon(hypervisor, reason) {
      if (reason.length < 1 || reason.length > LONGEST_REASON) throw badReason(hypervisor, reason);
      await setService(session, (await needService(session, hypervisor)).id, reason);
    },

    async uncordon(hypervisor) {
      await setService(session, (await needService(session, hypervisor)).id);
    },

    async server(id) {
      const row = await readRow(id);
      return row && toServer(row, (await readAttachments([row])).get(id));
    },

    hasDirectPort: async (id) => (await listServersWithDirectPorts(session, { device_id: id })).length > 0,
    serversNamed: (name) => listServersNamed(session, name),
    testServerParts: () => listTestServerParts(session),
    testServers: () => listTestServers(session),
    deleteTestServer: (id) => deleteTestServer(session, id),
    owners: (servers) => readOwners(session, servers),
    memberships: (creators, options) => readMemberships(session, creators, options),
    projectContacts: (ids) => readProjectContacts(session, ids),
    projectNames: (ids) => readProjectNames(session, ids),
    projects: openProjectReader(session, fleetReader.trackedServers),
    deleteServer: (id) => requestDeletion(session, id),

    async createServer(request) {
      const namesakes = await listServersOfOwnProject(session, patternOfName(request.name));
      const made = namesakes.find(({ name }) => name === request.name);
      if (made !== undefined) return made.id;
      return requestServer(session, request, await needService(session, request.hypervisor));
    },

    async liveMigrate(serverId, target) {
      await requestLiveMigration(session, serverId, await hostOf(target));
    },

    async coldMigrate(serverId, target) {
      await requestColdMigration(session, serverId, await hostOf(target));
    },

    confirmResize: (serverId) => confirmResize(session, serverId),
    unrescue: (serverId) => unrescueServer(session, serverId),
    pause: (serverId) => requestServerPause(session, serverId),
    unpause: (serverId) => requestServerUnpause(session, serverId),
    stop: (serverId) => requestServerStop(session, serverId),
    start: (serverId) => requestServerStart(session, serverId),
    actions: (serverId) => listActions(session, serverId),
    forceComplete: (serverId, migrationId) => forceComplete(session, serverId, migrationId),

    migrations: (serverId) => listMigrations(session, { instance_uuid: serverId }),
    openMigrations: () => listOpenMigrations(session),
    evacuations: () => listMigrations(session, { migration_type: 'evacuation' }),
    progress: (serverId, migrationId) => readProgress(session, serverId, migrationId),
    mayHaveEncryptedVolume: (serverId) => mayHaveEncryptedVolume(session, serverId),
    unencryptedVolumes: (ids) => listUnencryptedVolumes(session, ids),
    whyMigrationFailed: (serverId) => readWhyActionFailed(session, serverId, ['live-migration', 'migrate']),
    whyStartFailed: (serverId) => readWhyActionFailed(session, serverId, ['start']),
    abortMigration: (serverId, migrationId) => abort(session, serverId, migrationId),
    diagnostics: (serverId) => readDiagnostics(session, serverId),
    domainName: (serverId) => readDomainName(session, serverId),
    inactivePorts: (serverId) => listInactivePorts(session, serverId),
    volumesAttachedTwice: (serverId) => listVolumesAttachedTwice(session, serverId),
    allocatedOn: (consumer) => listProvidersOf(session, consumer),
    candidates: (shapes) => listCandidates(session, shapes),
    refusesMigrationsAboveCapacity: async () => !(await session.novaOffers(NEWEST_IN_2025)),
    cpuFeatures: (hypervisor) => readCpuFeatures(session, hypervisor),
    inventory: (hypervisor) => readInventory(session, hypervisor),
    bookings: () => listBookings(session),
    devices: () => listDevices(session),
    disableReasons: () => readDisableReasons(session),
    occupancy: (hypervisor) => readOccupancy(session, hypervisor),
    health: () => readCloudHealth(session),
    remainingFaults: (faults) => readRemainingFaults(session, faults),

    routingAgents: (host) =>
      host === undefined ? listRoutingAgents(session) : listRoutingAgentsOn(session, host),
    routersOn: (agentId) => listRoutersOn(session, agentId),
    externalRouters: () => listExternalRouters(session),
    agentsOfRouter: (routerId) => listAgentsOfRouter(session, routerId),
    addRouter: (routerId, agentId) => addRouter(session, routerId, agentId),
    removeRouter: (routerId, agentId) => removeRouter(session, routerId, agentId),
    failoverHosts: () => listFailoverHosts(session),
    recoveringHosts: (segmentId) => listRecoveringHosts(session, segmentId),
    failedGuests: (since) => listFailedGuests(session, since),
    setOnMaintenance: (host, onMaintenance) => setOnMaintenance(session, host, onMaintenance),
  };

  async function withoutTests(fleet: Fleet): Promise<Fleet> {
    return { ...fleet, servers: await withoutTestServers(session, fleet.servers) };
  }

  async function hostOf(target: string | undefined): Promise<string | null> {
    return target === undefined ? null : serviceHostOf(session, target);
  }
}

function badReason(hypervisor: string, reason: string): OpenStackError {
  return new OpenStackError(
    `The reason to disable ${hypervisor} has ${reason.length} characters; Nova accepts 1 to ${LONGEST_REASON}`,
    { retryable: false },
  );
}
