/** Asks the guards before each call of a site's TypeScript job to the cloud or to a BMC. */

import { PermanentError } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { HARMLESS, type MethodRules, withChecks } from '../../../core/arming/rules.ts';
import type { StepScope } from '../../../core/context.ts';
import { isNamedByPerson } from '../../../core/engine/runs/attended.ts';
import type { GuardSiteJob } from '../../../core/installation/site-job-guards.ts';
import type { Cloud } from '../../openstack/fleet/cloud.ts';
import {
  isBarred,
  keepEnabled,
  listBarredTargets,
  listClaimed,
  noSafeTarget,
} from '../drain/targets/avoided-targets.ts';
import { readBars } from '../drain/targets/steps/record-arrivals.ts';
import type { Bmc } from '../machine/bmc/bmc.ts';
import type { Who } from '../names/hypervisor-work.ts';
import { describeNoSafeTarget } from '../obstacles/describe-room.ts';
import { describeHostRefusal, type Guard, type PresentFacts } from '../obstacles/guards.ts';
import { findRefusal } from '../obstacles/may-do.ts';
import { readTarget, readVeto } from '../obstacles/steps/ask-guards.ts';
import { timeLimitOf } from '../obstacles/time-limit.ts';
import { readHost } from '../tables/read-host.ts';
import { readUnrepaired } from '../tables/steps/read-unrepaired.ts';

type ServerAct = 'move' | 'stop' | 'start';
type Move = { readonly to?: string | undefined; readonly isCold?: true };

/** The codes by which a job can tell the refusals apart. */
const CODES: Record<Guard, string> = {
  outage: 'host-held',
  lateOutage: 'host-held',
  shutdown: 'host-held',
  retirement: 'host-held',
  claim: 'host-held',
  claimedTarget: 'host-held',
  inService: 'host-held',
  uncheckedBoot: 'host-held',
  never: 'policy-never',
  stoppedUpdate: 'breaker-open',
  stop: 'breaker-open',
  brokenMigration: 'breaker-open',
  window: 'outside-window',
};

const guardCalls: GuardSiteJob = (ctx, currentScope) => {
  function scopeOf(call: string): StepScope {
    const scope = currentScope();
    if (scope === undefined)
      throw new PermanentError(`cannot ${call} outside a step; put the call in ctx.step`);
    return scope;
  }

  async function checkHost(
    act: ServerAct | 'disable' | 'enable' | 'reset',
    name: string,
    call: string,
    { server, to, isCold }: Partial<Pick<PresentFacts, 'server'>> & Move = {},
  ): Promise<void> {
    const scope = scopeOf(call);
    const facts = {
      ...(await readHost(scope, name)),
      server,
      target: await readTarget(scope, to),
      update: undefined,
      limit: timeLimitOf(ctx),
      isBootUnchecked: act === 'enable' && (await readUnrepaired(scope)).includes(name),
    };
    const callers: Who[] = [isNamedByPerson(ctx, name) ? 'person' : 'unattended'];
    if (isCold) callers.push('test');
    const refusal = findRefusal(act, facts, callers);
    if (refusal === undefined) return;
    const [why, code] = [describeHostRefusal(refusal, ctx.zone), CODES[refusal.guard]];
    if (refusal.guard === 'never')
      throw new PermanentError(`cannot ${call}, because it ${refusal.veto}`, { code });
    const isHeld = code === 'host-held' && refusal.guard !== 'uncheckedBoot';
    const holder = refusal.guard === 'claimedTarget' ? refusal.target : name;
    const what = isHeld ? `cannot ${call}, because somebody else holds ${holder}` : `cannot ${call}`;
    throw new PermanentError(joinClauses(what, why), { code });
  }

  /** Nova's scheduler knows neither claims nor stops, so it may choose only while all enabled hypervisors will do. */
  async function checkTargets(from: string, to: string | undefined, call: string): Promise<void> {
    const bars = await readBars(scopeOf(call));
    if (to === undefined ? listBarredTargets(bars, from).length === 0 : !isBarred(bars, from, to)) return;
    const hosts = (await ctx.cloud.hypervisors()).filter(({ name, up }) => up && name === (to ?? name));
    const barred = keepEnabled(
      hosts.map(({ name }) => name),
      hosts,
    ).filter((name) => name !== from && isBarred(bars, from, name));
    if (barred.length === 0) return;
    const code = listClaimed(bars, from, hosts).length > 0 ? 'host-held' : 'breaker-open';
    const why =
      to === undefined
        ? `Nova might choose ${formatList(barred, 3)}, which must get no server now. Name a target`
        : describeNoSafeTarget(noSafeTarget(bars, from, hosts).facts);
    throw new PermanentError(joinClauses(`cannot ${call}`, why), { code });
  }

  /** A server that does not exist cannot be changed, and the call itself says what that means. */
  async function checkServer(act: ServerAct, verb: string, id: string, move: Move = {}): Promise<void> {
    const found = await ctx.cloud.server(id);
    if (found === undefined) return;
    const call = `${verb} ${found.name}`;
    await checkHost(act, found.hypervisor, call, { ...move, server: await readVeto(ctx, id, found) });
    if (act === 'move') await checkTargets(found.hypervisor, move.to, call);
  }

  const rules: MethodRules<Cloud> = {
    liveMigrate: (id, to) => checkServer('move', 'migrate', id, { to }),
    coldMigrate: (id, to) => checkServer('move', 'migrate', id, { to, isCold: true }),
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
  const bmc = (name: string): Bmc | undefined => {
    const own = ctx.bmc?.(name);
    const reset = () => checkHost('reset', name, `reset ${name}`);
    return own && withChecks(own, { address: HARMLESS, status: HARMLESS, reset });
  };
  return { cloud: withChecks(ctx.cloud, rules), ...(ctx.bmc && { bmc }) };
};

export default guardCalls;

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
