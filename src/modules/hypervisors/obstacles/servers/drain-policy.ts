/** Decides how a server leaves a hypervisor, from its status, its task, its lock, its devices and its drain policy. */

import { plainName } from '../../../../common/names.ts';
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import type { Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import { findGroupTies, type GroupTies } from '../../../openstack/fleet/group-ties.ts';
import type { MigrationRules } from '../../../openstack/fleet/migration-compatibility.ts';
import { listMigrationObstacles, VTPM } from '../../../openstack/fleet/pinned.ts';
import { type InProject, isInProject } from '../../../openstack/fleet/projects.ts';
import {
  type BlockingFacts,
  DIRECT_PORT,
  KEEPS_FAILING,
  MOVED_WHILE_PAUSED,
  type ServerCause,
  VTPM_SECRET,
} from '../../names/server-cause.ts';
import { strictestOf } from '../../options/drain-options.ts';
import type { DrainRules } from '../../options/drain-rule-layers.ts';
import { listOwnServers, type OwnServers } from '../../options/own-servers.ts';
import { type OwnerRules, ownerRulesOf } from '../../options/owner-options.ts';
import { ruleEffectOf } from '../../options/rule-references.ts';
import type { FailedDepartures } from '../../tables/failed-departures.ts';
import { matchingClasses } from './cluster-members.ts';
import { describeServerCause } from './describe-server-cause.ts';
import { hasVeto, ownPreferenceOf, type StatedPreference, validValuesFor } from './drain-preference.ts';
import { interpretStatus } from './server-status.ts';

/** For each server with a device, by id: the hypervisor with a matching device and room, or why there is none. */
export type ColdTargets = Readonly<Record<string, { readonly to: string } | { readonly why: string }>>;

export interface DrainPolicy extends OwnServers, DrainRules {
  /** `projects` and `classes` by who wrote them, if a job or a run has added to the site's. */
  readonly ruleLayers?: readonly DrainRules[];
  /** What the site allows in addition to live migration. */
  readonly allow: {
    readonly cold: boolean;
    readonly stop: boolean;
    readonly locked?: boolean;
    readonly olderCpu?: boolean;
  };
  /** Patterns of reasons that normally prevent live migration, but not at this site. */
  readonly movable?: readonly string[] | undefined;
  /** With `ask`, owners of servers that cannot be moved are asked to agree to a stop. Such servers are then waited for. */
  readonly owners?:
    | (Pick<OwnerRules, 'ask'> & Partial<Pick<OwnerRules, 'noticeHours' | 'otherwise'>>)
    | false
    | undefined;
  /** Either of these asks for a wait for servers that cannot be moved, as `owners.otherwise: wait` does. */
  readonly wait?: boolean | undefined;
  readonly waitDays?: number | undefined;
  /** Ids of the servers whose live migration keeps failing. They count as ones that cannot be moved. */
  readonly serversThatKeepFailing?: readonly string[] | undefined;
  /** The latest failed migrations, so that operators can be shown Nova's message. */
  readonly failures?: FailedDepartures;
  /** The servers that their group allows on no other hypervisor. */
  readonly groupTies?: GroupTies | undefined;
  /** Targets for cold migrations of servers with devices. For all others, Nova chooses. */
  readonly coldTargets?: ColdTargets | undefined;
  /** Who has agreed to have a server stopped and started, by server id. Overrides `allow`. */
  readonly agreed?: Agreements | undefined;
  /**
   * Ids of the paused servers that can move again, because they will run for a moment before their drain. Only plans
   * assume that. A drain moves such a server once Nova's records show that it has run.
   */
  readonly toUnpause?: readonly string[] | undefined;
  /** The hypervisors that are to be erased. In a plan, no server may stay on them, in whatever state. */
  readonly erased?: readonly string[] | undefined;
}

export type Agreements = Readonly<Record<string, Agreement>>;

type Agreement = {
  /** `notice`: nobody has agreed, but the restart has been announced as the last resort. */
  readonly by: 'owner' | 'operator' | 'link' | 'notice';
  /** For a notice: the restart is a cold migration to this hypervisor with an older CPU, unless Nova refuses that. */
  readonly coldTo?: string | undefined;
  /** For a notice: its hypervisor is retired, so the restart is a cold migration, whatever its CPU, devices and policy. */
  readonly isForGood?: true | undefined;
  /** The state of the server when its owner was asked. Default: running and unlocked. */
  readonly askedIn?: Pick<Server, 'status' | 'locked'> | undefined;
};

/** Default: no preferences, live migration only. */
export const LIVE_ONLY: DrainPolicy = { projects: {}, classes: [], allow: { cold: false, stop: false } };

export type DrainDecision =
  /** Migrate it live. */
  | { readonly does: 'live' }
  /** Migrate it cold, as its owner prefers or because live migration keeps failing: it is down for minutes. */
  | { readonly does: 'cold' }
  /** Stop it, and start it again after the reboot, as its owner prefers. */
  | { readonly does: 'stop' }
  /** It is not running, so a reboot does not affect it. */
  | { readonly does: 'stays' }
  /** An operation is in progress. Check again later. */
  | { readonly does: 'waits'; readonly cause: ServerCause }
  /** It can neither be moved nor stay. */
  | ({ readonly does: 'blocks' } & BlockingFacts);

/** What the policy reads of a server. `metadata`, `projectId`, `name` and `tags` determine the owner's preference. Without them there is none. */
export type PolicySubject = Pick<
  Server,
  | 'status'
  | 'task'
  | 'poweredOff'
  | 'wasMovedWhilePaused'
  | 'isPausedByOwner'
  | 'hasDirectPort'
  | 'locked'
  | 'pinned'
  | 'pinnedBy'
  | 'coldMigration'
> &
  Partial<Pick<Server, 'id' | 'metadata' | 'name' | 'tags' | 'flavor'> & InProject>;

/**
 * A lock counts as the owner's veto, although Nova lets administrators move and stop locked servers. Servers that are not
 * running stay where they are, whatever their drain policy is.
 */
export function decideDrain(server: PolicySubject, policy: DrainPolicy = LIVE_ONLY): DrainDecision {
  const { status, task } = server;
  const meaning = interpretStatus(server);
  const mayStop = whyMightStayOff(server, policy) === undefined && hasAgreed(server, policy);
  if (meaning.kind === 'blocks' && !mayStop) return blockedBy(meaning.cause, server, policy);
  if (meaning.kind === 'busy' || task !== undefined)
    return { does: 'waits', cause: { code: 'busy', status, task } };
  if (meaning.kind === 'at-rest') return { does: 'stays' };
  if (mayStop) return { does: 'stop' };
  return decideOnRunningServer(server, policy, { isPaused: meaning.kind === 'paused' });
}

function decideOnRunningServer(
  server: PolicySubject,
  policy: DrainPolicy,
  { isPaused }: { readonly isPaused: boolean },
): DrainDecision {
  const choice = chooseWay(server, policy, { isPaused });
  const mightStayOff = whyMightStayOff(server, policy);
  if (mightStayOff === 'runs-nightshift' && choice.kind !== 'live')
    return blockedBy({ code: mightStayOff, tie: findTie(server, policy) }, server, policy);
  if (mightStayOff === 'needs-secret' && asksForInterruption(choice))
    return blockedBy({ code: mightStayOff }, server, policy);
  if (choice.kind === 'none') return blockedBy(choice.cause, server, policy);
  const mayIgnoreLock = choice.kind === 'live' && policy.allow.locked;
  if (server.locked && !mayIgnoreLock) return blockedBy({ code: 'locked' }, server, policy);
  return { does: choice.kind };
}

/** Why nobody might be able to start the server again. No drain policy, consent or notice allows it to be interrupted. */
export function whyMightStayOff(
  server: PolicySubject,
  policy: DrainPolicy,
): 'runs-nightshift' | 'needs-secret' | undefined {
  if (listOwnServers(policy).includes(server.id ?? '')) return 'runs-nightshift';
  const needsSecret =
    listMigrationObstacles(server).includes(VTPM) &&
    appliesAtSite(VTPM, policy) &&
    appliesAtSite(VTPM_SECRET, policy);
  return needsSecret ? 'needs-secret' : undefined;
}

function appliesAtSite(obstacle: string, { movable = [] }: DrainPolicy): boolean {
  return !movable.some((pattern) => matchesWildcard(obstacle, pattern));
}

/** This is true even if the site does not allow that interruption yet. */
function asksForInterruption(way: WayOut): boolean {
  return way.kind === 'none' ? way.cause.code === 'policy-not-allowed' : way.kind !== 'live';
}

/** Whether a campaign disables the hypervisor and waits for this server to end, or for its owner to agree to a restart. */
export function isAwaited(server: PolicySubject, policy?: DrainPolicy): boolean {
  const decision = decideDrain(server, policy);
  return decision.does === 'blocks' && decision.isAwaited;
}

/** Why a server that is not running cannot be migrated either; undefined if it can. */
export function whyStoppedStays(server: PolicySubject, policy: DrainPolicy): string | undefined {
  if (server.status !== 'SHUTOFF') return `is ${server.status}, and Nova cannot migrate it in that state`;
  if (server.locked) return 'is locked';
  if (server.coldMigration === 'refused') return 'cannot be live-migrated or cold-migrated';
  const stated = preferenceOf(server, policy);
  return stated?.preference === 'never'
    ? describeServerCause(causeOfVeto(server, stated.says)).problem
    : undefined;
}

/** Why no job may move or stop the server, whatever its state; undefined unless its drain policy says so. */
export function whyUntouchable(server: PolicySubject, rules: DrainRules): string | undefined {
  const stated = preferenceOf(server, { ...LIVE_ONLY, ...rules });
  return stated && hasVeto(stated)
    ? describeServerCause(causeOfVeto(server, stated.says)).problem
    : undefined;
}

function causeOfVeto({ metadata = {}, tags = [] }: PolicySubject, says: string): ServerCause {
  return { code: 'policy-never', says, isSiteRule: ownPreferenceOf({ metadata, tags }) === undefined };
}

type WayOut =
  { readonly kind: 'live' | 'cold' | 'stop' } | { readonly kind: 'none'; readonly cause: ServerCause };

function noWay(cause: ServerCause): WayOut {
  return { kind: 'none', cause };
}

/** How a running server leaves, apart from its lock. */
function chooseWay(
  server: PolicySubject,
  policy: DrainPolicy,
  { isPaused }: { readonly isPaused: boolean },
): WayOut {
  const stated = preferenceOf(server, policy);
  const { preference, says } = stated ?? { preference: 'live', says: '' };
  const tie = findTie(server, policy);
  // If owners are asked, the tie is reported instead of the preference, because no other preference would remove it.
  const tieToAskAbout = ownerRulesOf(policy)?.ask ? tie : undefined;
  switch (preference) {
    case 'live': {
      if (tie === undefined) return { kind: 'live' };
      const mayGoCold = stated === undefined && !isPaused && fallsBackToCold(policy);
      return tie.code === 'keeps-failing' && mayGoCold ? { kind: 'cold' } : noWay(tie);
    }
    case 'cold':
    case 'stop': {
      if (!policy.allow[preference]) {
        if (isAnswerInAdvance(server, policy)) return noWay(tie ?? { code: 'policy-needs-notice', says });
        return noWay(tieToAskAbout ?? { code: 'policy-not-allowed', way: preference, says });
      }
      if (isPaused) return noWay({ code: 'paused', way: preference, says });
      const obstacle = preference === 'cold' ? whyNotCold(server, policy, tie) : undefined;
      return obstacle === undefined ? { kind: preference } : noWay(obstacle);
    }
    case 'ask':
      return noWay(tieToAskAbout ?? { code: 'policy-ask', says });
    case 'never':
      return noWay(causeOfVeto(server, says));
    case undefined:
      return noWay({ code: 'policy-invalid', says, valid: validValuesFor({ preference, says }) });
  }
}

/**
 * A cold migration that the owner has not chosen is a restart without her consent, which the site must have permitted.
 * A site that asks owners waits for their answer instead.
 */
function fallsBackToCold(policy: DrainPolicy): boolean {
  const owners = ownerRulesOf(policy);
  return policy.allow.cold && owners?.otherwise === 'restart' && !owners.ask;
}

/** A hypervisor that waits takes no new servers for days, so it waits only if somebody has asked for that. */
function wantsToWait(policy: DrainPolicy): boolean {
  return policy.wait === true || policy.waitDays !== undefined || ownerRulesOf(policy)?.otherwise === 'wait';
}

/** The causes that lie outside the server. */
const CLOUD_FAULTS: ReadonlySet<ServerCause['code']> = new Set(['cell-down', 'orphaned', 'unknown-status']);

function blockedBy(cause: ServerCause, server: PolicySubject, policy: DrainPolicy): DrainDecision {
  const canWait =
    !CLOUD_FAULTS.has(cause.code) && server.task === undefined && !hasVeto(preferenceOf(server, policy));
  const canAsk = canWait && whyMightStayOff(server, policy) === undefined;
  // Unless owners are asked, a wait makes sense only for servers that are likely to be deleted some day.
  const isLikelyToEnd = endsWithServer(cause) && !server.locked;
  return {
    does: 'blocks',
    cause,
    canAsk,
    isAwaited: ownerRulesOf(policy)?.ask ? canAsk : canWait && isLikelyToEnd && wantsToWait(policy),
  };
}

function endsWithServer({ code }: ServerCause): boolean {
  return code === 'device' || code === 'keeps-failing';
}

/** Whether the server has to go down, and Nightshift neither asks its owner nor waits for it, although it could. */
export function isLeftUnasked(server: BlockingFacts): boolean {
  return endsWithServer(server.cause) && server.canAsk && !server.isAwaited;
}

/** A cold migration is impossible if Nova refuses it, the group allows no target, or no matching device is free. */
function whyNotCold(
  { id = '', coldMigration }: PolicySubject,
  { coldTargets = {} }: DrainPolicy,
  tie: ServerCause | undefined,
): ServerCause | undefined {
  if (tie?.code === 'group') return tie;
  if (tie?.code !== 'device') return undefined;
  if (coldMigration === 'refused')
    return { ...tie, noColdMigration: 'Nova refuses a cold migration as well' };
  const target = coldTargets[id];
  return target === undefined || 'to' in target ? undefined : { ...tie, noColdMigration: target.why };
}

/**
 * Returns what ties the server to its hypervisor, whatever its drain policy is: a device, a server group, or a live
 * migration that would crash it or keeps failing.
 */
export function findTie(server: PolicySubject, policy: DrainPolicy): ServerCause | undefined {
  const { serversThatKeepFailing = [], groupTies = {}, toUnpause = [] } = policy;
  const { id = '' } = server;
  const devices = listMigrationObstacles(server).filter((obstacle) => appliesAtSite(obstacle, policy));
  if (devices.length > 0) return { code: 'device', devices };
  const tie = groupTies[id];
  if (tie !== undefined) return { code: 'group', ...tie };
  if (server.wasMovedWhilePaused && appliesAtSite(MOVED_WHILE_PAUSED, policy) && !toUnpause.includes(id))
    return { code: 'moved-while-paused', ...(!server.isPausedByOwner && { isPausedByOthers: true }) };
  const keepsFailing = serversThatKeepFailing.includes(id) && appliesAtSite(KEEPS_FAILING, policy);
  return keepsFailing ? { code: 'keeps-failing', message: policy.failures?.[id]?.message } : undefined;
}

/** Whether a live migration would tie the server to its new hypervisor. */
export function canMoveOnlyOnce({ status }: PolicySubject, policy: DrainPolicy): boolean {
  return status === 'PAUSED' && appliesAtSite(MOVED_WHILE_PAUSED, policy);
}

/**
 * Whether the server would be live-migrated without one of its network cards, and nobody has accepted that. Its owner gets
 * a notice first, and it moves only for the drain of its own hypervisor.
 */
export function losesNetworkWhileMoving(server: PolicySubject, policy: DrainPolicy): boolean {
  return needsItsPort(server, policy) && decideDrain(server, policy).does === 'live';
}

/** The policy `live` of a class or a project is no consent, because the owner has not chosen it. */
function needsItsPort(server: PolicySubject, policy: DrainPolicy): boolean {
  return (
    server.hasDirectPort === true &&
    appliesAtSite(DIRECT_PORT, policy) &&
    ownPreferenceOf(server)?.preference !== 'live'
  );
}

/** Whether the last resort may unpause the server for a moment, and nothing else would then keep it from moving. */
export function mayUnpauseBriefly(server: PolicySubject, policy: DrainPolicy): boolean {
  if (!server.isPausedByOwner || server.locked || needsItsPort(server, policy)) return false;
  const wayWith = (toUnpause: readonly string[]) => decideDrain(server, { ...policy, toUnpause }).does;
  return wayWith([]) === 'blocks' && wayWith([server.id ?? '']) === 'live';
}

/** The policy, with the servers of this fleet that their groups tie to a hypervisor. */
export function withGroupTies(policy: DrainPolicy, fleet: Fleet, reach: MigrationRules): DrainPolicy {
  return { ...policy, groupTies: findGroupTies(fleet, reach) };
}

/** Whether it is to be migrated cold, and needs a free device like its own on the target. */
export function needsDeviceElsewhere(server: PolicySubject, policy: DrainPolicy): boolean {
  return (
    server.pinned !== undefined &&
    server.coldMigration === undefined &&
    decideDrain(server, policy).does === 'cold'
  );
}

/** An agreement lapses when the owner withdraws it or changes the state of the server, and under the policy `never`. */
function hasAgreed(server: PolicySubject, policy: DrainPolicy): boolean {
  const agreement = policy.agreed?.[server.id ?? ''];
  if (agreement === undefined) return false;
  if (agreement.by === 'notice') return !isExemptFromLastResort(server, policy);
  if (!isCoveredByConsent(server, agreement.askedIn)) return false;
  if (hasVeto(preferenceOf(server, policy))) return false;
  const wasGivenByPreference = agreement.by === 'owner';
  return !wasGivenByPreference || ownPreferenceOf(server)?.preference === 'stop';
}

/** Permits the restart of these servers as the last resort, for which a notice takes the place of consent. */
export function byNotice(servers: readonly { readonly id: string; readonly coldTo?: string }[]): Agreements {
  return Object.fromEntries(
    servers.map(({ id, coldTo }) => [id, { by: 'notice', ...(coldTo && { coldTo }) }]),
  );
}

/** Whether a restart of the server may take it to an older CPU. Any stated drain policy rules that out. */
export function mayLoseCpuFeatures(server: PolicySubject, policy: DrainPolicy): boolean {
  return (
    policy.allow.olderCpu === true &&
    server.pinned === undefined &&
    preferenceOf(server, policy) === undefined
  );
}

/** The older hypervisor on which the server's announced restart is to take place, if that is still allowed. */
export function findOlderTarget(server: PolicySubject, policy: DrainPolicy): string | undefined {
  const isRestarted = decideDrain(server, policy).does === 'stop';
  return isRestarted && mayLoseCpuFeatures(server, policy)
    ? policy.agreed?.[server.id ?? '']?.coldTo
    : undefined;
}

/** Whether the server may leave, or be stopped, in this way now. */
export function allowsWay(
  server: PolicySubject,
  policy: DrainPolicy,
  way: 'live' | 'cold' | 'stop',
): boolean {
  const { does } = decideDrain(server, policy);
  if (does === way) return true;
  const leavesForGood = does === 'stop' && policy.agreed?.[server.id ?? '']?.isForGood === true;
  return way === 'cold' && (leavesForGood || findOlderTarget(server, policy) !== undefined);
}

/** Whether a notice alone can never allow a restart of the server. */
export function isExemptFromLastResort(server: PolicySubject, policy: DrainPolicy): boolean {
  return server.status !== 'ACTIVE' || server.locked || hasVeto(preferenceOf(server, policy));
}

/** Whether the server's drain policy already agrees to a restart. It is still waited for until its notice period is over. */
export function hasAgreedInAdvance(server: PolicySubject, policy: DrainPolicy | undefined): boolean {
  return isAnswerInAdvance(server, policy) && isAwaited(server, policy);
}

/** Where owners are asked, a server's own drain policy `stop` is its owner's answer. */
function isAnswerInAdvance(server: PolicySubject, policy: DrainPolicy | undefined): boolean {
  return ownerRulesOf(policy ?? LIVE_ONLY)?.ask === true && ownPreferenceOf(server)?.preference === 'stop';
}

/**
 * Whether the owner's consent covers the present state of the server. It overrides a lock, a rescue, a pause or a
 * resize only if the server was in that state when its owner was asked.
 */
export function isCoveredByConsent(
  { status, locked }: PolicySubject,
  askedIn: Agreement['askedIn'],
): boolean {
  const isSameStatus = status === 'ACTIVE' || status === 'ERROR' || status === askedIn?.status;
  return isSameStatus && (!locked || askedIn?.locked === true);
}

/** The server's own preference, or else the strictest that the site, the job or the run gives it. Undefined if there is none. */
export function preferenceOf(server: PolicySubject, policy: DrainPolicy): StatedPreference | undefined {
  const { ruleLayers = [policy] } = policy;
  return (
    ownPreferenceOf(server) ?? strictestOf(ruleLayers.flatMap((rules) => findRuleFor(server, rules) ?? []))
  );
}

/**
 * A server's classes come before its project, unless the project has the policy `never`. Any of them can protect the
 * server, but only the first can permit something.
 */
function findRuleFor(
  {
    name = '',
    projectId = '',
    projectName,
    isProjectNameShared,
    metadata = {},
    tags = [],
    flavor,
  }: PolicySubject,
  { projects, classes }: DrainRules,
): StatedPreference | undefined {
  const project = { projectId, projectName, isProjectNameShared };
  const matching = Object.entries(projects).filter(([key, value]) =>
    isInProject(project, key, ruleEffectOf(value)),
  );
  const veto = matching.find(([, value]) => value === 'never');
  // An id is more exact than a name, which several projects may share.
  const [, preference] = veto ?? matching.find(([key]) => key === projectId) ?? matching[0] ?? [];
  const ofClass = strictestOf(
    matchingClasses({ ...project, name, metadata, tags, flavor }, classes).map((rule) => ({
      preference: rule.drain,
      says: `class ${rule.class}: ${rule.drain}`,
    })),
  );
  if (ofClass?.preference !== undefined && preference !== 'never') return ofClass;
  return preference && { preference, says: `project ${plainName(projectName ?? projectId)}: ${preference}` };
}
