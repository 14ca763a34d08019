/** What is checked before each call of a site's TypeScript job to the cloud: the policy `never`, and the guards of the act. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { HARMLESS, type MethodRules, withChecks } from '../../../core/arming/rules.ts';
import type { GuardSiteJob } from '../../../core/installation/site-job-guards.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import { whyRefused } from '../obstacles/may-do.ts';
import { whyUntouchable } from '../obstacles/servers/drain-policy.ts';
import { cloudForRules } from '../options/rule-references.ts';
import { readSiteRules } from '../options/site-rules.ts';
import { readHost } from '../tables/read-host.ts';

type ServerAct = 'move' | 'stop' | 'start';

const guardCloud: GuardSiteJob = (ctx, currentScope) => {
  async function checkHost(act: ServerAct | 'disable' | 'enable', name: string, call: string): Promise<void> {
    const scope = currentScope();
    if (scope === undefined)
      throw new PermanentError(`cannot ${call} outside a step; put the call in ctx.step`);
    const facts = { ...(await readHost(scope, name)), update: undefined, isBootUnchecked: false };
    const why = whyRefused(act, facts, 'script', ctx);
    if (why !== undefined)
      throw new PermanentError(joinClauses(`cannot ${call}, because somebody else holds ${name}`, why), {
        code: 'host-held',
      });
  }

  /** A server that does not exist cannot be changed, and the call itself says what that means. */
  async function checkServer(act: ServerAct, verb: string, id: string, target?: string): Promise<void> {
    const rules = readSiteRules(ctx);
    const server = await cloudForRules(ctx.cloud, rules).server(id);
    if (server === undefined) return;
    const call = `${verb} ${server.name}`;
    const veto = act === 'start' ? undefined : whyUntouchable(server, rules);
    if (veto !== undefined)
      throw new PermanentError(`cannot ${call}, because it ${veto}`, { code: 'policy-never' });
    await checkHost(act, server.hypervisor, call);
    if (target !== undefined) await checkHost(act, target, call);
  }

  const rules: MethodRules<Cloud> = {
    liveMigrate: (id, target) => checkServer('move', 'migrate', id, target),
    coldMigrate: (id, target) => checkServer('move', 'migrate', id, target),
    stop: (id) => checkServer('stop', 'stop', id),
    pause: (id) => checkServer('stop', 'pause', id),
    unrescue: (id) => checkServer('stop', 'unrescue', id),
    deleteServer: (id) => checkServer('stop', 'delete', id),
    start: (id) => checkServer('start', 'start', id),
    unpause: (id) => checkServer('start', 'unpause', id),
    createServer: ({ hypervisor }) => checkHost('start', hypervisor, 'create a server'),
    cordon: (name) => checkHost('disable', name, `disable ${name}`),
    uncordon: (name) => checkHost('enable', name, `enable ${name}`),
    ...UNGUARDED,
  };
  return { cloud: withChecks(ctx.cloud, rules) };
};

export default guardCloud;

const UNGUARDED = {
  // A migration that has begun must be able to end.
  abortMigration: HARMLESS,
  forceComplete: HARMLESS,
  confirmResize: HARMLESS,
  // These change no hypervisor in Nova, and no server but Nightshift's own.
  setOnMaintenance: HARMLESS,
  addRouter: HARMLESS,
  removeRouter: HARMLESS,
  deleteTestServer: HARMLESS,
  // The others only read.
  fleet: HARMLESS,
  trackedFleet: HARMLESS,
  trackedServers: HARMLESS,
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
} as const;
