/** Drain policy: decides from a server's status, task, lock, devices and its owner's preference how it leaves a hypervisor. */

import { plainName } from '../../../common/names.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';
import type { Fleet, Server } from '../../openstack/fleet/cloud.ts';
import type { ColdTargets } from '../../openstack/fleet/free-devices.ts';
import { findGroupTies, type GroupTies } from '../../openstack/fleet/group-ties.ts';
import type { MigrationRules } from '../../openstack/fleet/migration-compatibility.ts';
import { listMigrationObstacles, VTPM } from '../../openstack/fleet/pinned.ts';
import { type InProject, isInProject } from '../../openstack/fleet/projects.ts';
import { type BlockingFacts, KEEPS_FAILING, type ServerCause, VTPM_SECRET } from '../names/server-cause.ts';
import type { ClusterRule, DrainPreference } from '../options/drain-options.ts';
import { listOwnServers, type OwnServers } from '../options/own-servers.ts';
import { ruleEffectOf } from '../options/rule-references.ts';
import { describeServerCause } from '../state/describe-server-cause.ts';
import { classOf } from './cluster-members.ts';
import { hasVeto, ownPreferenceOf, type StatedPreference, validValuesFor } from './drain-preference.ts';
import type { FailedDepartures } from './failed-departures.ts';

export interface DrainPolicy extends OwnServers {
  /** Preferences of projects, by the name or id of the project. */
  readonly projects: Readonly<Record<string, DrainPreference>>;
  readonly classes: readonly ClusterRule[];
  /** What the site allows in addition to live migration. */
  readonly allow: { readonly cold: boolean; readonly stop: boolean; readonly locked?: boolean };
  /** Patterns of reasons that normally prevent live migration, but not at this site. */
  readonly movable?: readonly string[] | undefined;
  /** With `ask`, owners of servers that cannot be moved are asked to agree to a stop. Such servers are then waited for. */
  readonly owners?: { readonly ask: boolean; readonly noticeHours?: number } | undefined;
  /** Ids of the servers whose live migration keeps failing. They count as ones that cannot be moved. */
  readonly serversThatKeepFailing?: readonly string[] | undefined;
  /** The latest failed migrations, so that operators can be shown Nova's message. */
  readonly failures?: FailedDepartures;
  /** The servers that their group allows on no other hypervisor. */
  readonly tied?: GroupTies | undefined;
  /** Targets for cold migrations of servers with devices. For all others, Nova chooses. */
  readonly coldPlaces?: ColdTargets | undefined;
  /** Who has agreed to have a server stopped and started, by server id. Overrides `allow`. */
  readonly agreed?: Agreements | undefined;
}

export type Agreements = Readonly<Record<string, Agreement>>;

type Agreement = {
  /** `notice`: nobody has agreed, but the restart has been announced as the last resort. */
  readonly by: 'owner' | 'operator' | 'link' | 'notice';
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

/** What a status means for a drain. A cause means that the server blocks it. */
type StatusMeaning = 'runs' | 'paused' | 'at-rest' | 'busy' | ServerCause;

/** Every status of the Compute API, and ORPHANED of `Occupancy`. */
const STATUS_MEANINGS: ReadonlyMap<string, StatusMeaning> = new Map<string, StatusMeaning>([
  ['ACTIVE', 'runs'],
  ['PAUSED', 'paused'],
  ['SHUTOFF', 'at-rest'],
  ['SUSPENDED', 'at-rest'],
  ['SHELVED', 'at-rest'],
  ['SHELVED_OFFLOADED', 'at-rest'],
  ['SOFT_DELETED', 'at-rest'],
  ['DELETED', 'at-rest'],
  ['BUILD', 'busy'],
  ['REBUILD', 'busy'],
  ['REBOOT', 'busy'],
  ['HARD_REBOOT', 'busy'],
  ['PASSWORD', 'busy'],
  ['RESIZE', 'busy'],
  ['REVERT_RESIZE', 'busy'],
  ['MIGRATING', 'busy'],
  ['VERIFY_RESIZE', { code: 'unconfirmed-resize' }],
  ['RESCUE', { code: 'in-rescue' }],
  ['ERROR', { code: 'in-error' }],
  ['UNKNOWN', { code: 'cell-down' }],
  ['ORPHANED', { code: 'orphaned' }],
]);

/** What the policy reads of a server. `metadata`, `projectId`, `name` and `tags` determine the owner's preference. Without them there is none. */
export type PolicySubject = Pick<
  Server,
  'status' | 'task' | 'poweredOff' | 'locked' | 'pinned' | 'pinnedBy' | 'coldMigration'
> &
  Partial<Pick<Server, 'id' | 'metadata' | 'name' | 'tags'> & InProject>;

/**
 * Servers with an unknown status block. A lock counts as the owner's veto, although Nova lets administrators move and
 * stop locked servers. Servers that are not running stay where they are, regardless of the preference.
 */
export function decideDrain(server: PolicySubject, policy: DrainPolicy = LIVE_ONLY): DrainDecision {
  const { status, task } = server;
  const meaning = interpretStatus(server);
  const mightStayOff = whyMightStayOff(server, policy);
  const isAgreed = mightStayOff === undefined && hasAgreed(server, policy);
  if (isCause(meaning) && !isAgreed) return blockedBy(meaning, server, policy);
  if (meaning === 'busy' || task !== undefined)
    return { does: 'waits', cause: { code: 'busy', status, task } };
  if (meaning === 'at-rest') return { does: 'stays' };
  if (isAgreed) return { does: 'stop' };

  const way = chooseWay(server, policy, { isPaused: meaning === 'paused' });
  if (mightStayOff === 'runs-nightshift' && way !== 'live')
    return blockedBy({ code: mightStayOff, tie: findTie(server, policy) }, server, policy);
  if (mightStayOff === 'needs-secret' && isInterruption(way))
    return blockedBy({ code: mightStayOff }, server, policy);
  if (isCause(way)) return blockedBy(way, server, policy);
  const mayIgnoreLock = way === 'live' && policy.allow.locked;
  if (server.locked && !mayIgnoreLock) return blockedBy({ code: 'locked' }, server, policy);
  return { does: way };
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

/** Whether the drain policy asks for an interruption, even if the site does not allow it yet. */
function isInterruption(way: ReturnType<typeof chooseWay>): boolean {
  return isCause(way) ? way.code === 'policy-not-allowed' : way !== 'live';
}

function interpretStatus({ status, poweredOff }: PolicySubject): StatusMeaning {
  // This is only Nova's record. Before a reboot, the host itself must confirm that nothing runs on it.
  const hasNoGuest = status === 'ERROR' && poweredOff === true;
  if (hasNoGuest) return 'at-rest';
  return STATUS_MEANINGS.get(status) ?? { code: 'unknown-status', status };
}

function isCause(value: string | ServerCause): value is ServerCause {
  return typeof value === 'object';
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

function causeOfVeto({ metadata = {}, tags = [] }: PolicySubject, says: string): ServerCause {
  return { code: 'policy-never', says, isSiteRule: ownPreferenceOf({ metadata, tags }) === undefined };
}

/** How a running server leaves, apart from its lock, or why it cannot. A tie is what prevents its live migration. */
function chooseWay(
  server: PolicySubject,
  policy: DrainPolicy,
  { isPaused }: { readonly isPaused: boolean },
): 'live' | 'cold' | 'stop' | ServerCause {
  const stated = preferenceOf(server, policy);
  const { preference, says } = stated ?? { preference: 'live', says: '' };
  const tie = findTie(server, policy);
  // If owners are asked, the tie is reported instead of the preference, because no other preference would remove it.
  const tieToAskAbout = policy.owners?.ask ? tie : undefined;
  switch (preference) {
    case 'live': {
      const mayGoCold = stated === undefined && !isPaused && fallsBackToCold(policy);
      if (tie?.code === 'keeps-failing' && mayGoCold) return 'cold';
      return tie ?? 'live';
    }
    case 'cold':
    case 'stop':
      if (!policy.allow[preference]) {
        if (isAnswerInAdvance(server, policy)) return tie ?? { code: 'policy-needs-notice', says };
        return tieToAskAbout ?? { code: 'policy-not-allowed', way: preference, says };
      }
      if (isPaused) return { code: 'paused', way: preference, says };
      return preference === 'stop' ? 'stop' : (whyNotCold(server, policy, tie) ?? 'cold');
    case 'ask':
      return tieToAskAbout ?? { code: 'policy-ask', says };
    case 'never':
      return causeOfVeto(server, says);
    case undefined:
      return { code: 'policy-invalid', says, valid: validValuesFor({ preference, says }) };
  }
}

/** An owner who has not chosen a cold migration must be notified of it. A site that asks owners waits for their answer instead. */
function fallsBackToCold({ allow, owners }: DrainPolicy): boolean {
  return allow.cold && owners !== undefined && !owners.ask;
}

/** The causes that lie outside the server. */
const CLOUD_FAULTS: ReadonlySet<ServerCause['code']> = new Set(['cell-down', 'orphaned', 'unknown-status']);

function blockedBy(cause: ServerCause, server: PolicySubject, policy: DrainPolicy): DrainDecision {
  const canWait =
    !CLOUD_FAULTS.has(cause.code) && server.task === undefined && !hasVeto(preferenceOf(server, policy));
  const canAsk = canWait && whyMightStayOff(server, policy) === undefined;
  // Unless owners are asked, a wait makes sense only for servers that are likely to be deleted some day.
  const isLikelyToEnd = (cause.code === 'device' || cause.code === 'keeps-failing') && !server.locked;
  return {
    does: 'blocks',
    cause,
    canAsk,
    isAwaited: policy.owners?.ask ? canAsk : canWait && isLikelyToEnd,
  };
}

/** A cold migration is impossible if Nova refuses it, the group allows no target, or no matching device is free. */
function whyNotCold(
  { id = '', coldMigration }: PolicySubject,
  { coldPlaces = {} }: DrainPolicy,
  tie: ServerCause | undefined,
): ServerCause | undefined {
  if (tie?.code === 'group') return tie;
  if (tie?.code !== 'device') return undefined;
  if (coldMigration === 'refused')
    return { ...tie, noColdMigration: 'Nova refuses a cold migration as well' };
  const place = coldPlaces[id];
  return place === undefined || 'to' in place ? undefined : { ...tie, noColdMigration: place.why };
}

/**
 * Returns what ties the server to its hypervisor, whatever its state and its drain policy are: a device, a server
 * group, or a live migration that keeps failing.
 */
export function findTie(server: PolicySubject, policy: DrainPolicy): ServerCause | undefined {
  const { serversThatKeepFailing = [], tied = {} } = policy;
  const { id = '' } = server;
  const devices = listMigrationObstacles(server).filter((obstacle) => appliesAtSite(obstacle, policy));
  if (devices.length > 0) return { code: 'device', devices };
  const tie = tied[id];
  if (tie !== undefined) return { code: 'group', ...tie };
  const keepsFailing = serversThatKeepFailing.includes(id) && appliesAtSite(KEEPS_FAILING, policy);
  return keepsFailing ? { code: 'keeps-failing', message: policy.failures?.[id]?.message } : undefined;
}

/** The policy, with the servers of this fleet that their groups tie to a hypervisor. */
export function withGroupTies(policy: DrainPolicy, fleet: Fleet, reach: MigrationRules): DrainPolicy {
  return { ...policy, tied: findGroupTies(fleet, reach) };
}

/** Whether it is to be migrated cold, and needs a free device like its own on the target. */
export function needsDeviceElsewhere(server: PolicySubject, policy: DrainPolicy): boolean {
  return (
    server.pinned !== undefined &&
    server.coldMigration === undefined &&
    decideDrain(server, policy).does === 'cold'
  );
}

/** An agreement lapses when the owner withdraws it through the preference, or changes the state of the server. */
function hasAgreed(server: PolicySubject, policy: DrainPolicy): boolean {
  const agreement = policy.agreed?.[server.id ?? ''];
  if (agreement === undefined) return false;
  if (agreement.by === 'notice') return !isExemptFromLastResort(server, policy);
  if (!isCoveredByConsent(server, agreement.askedIn)) return false;
  const own = ownPreferenceOf(server);
  const wasGivenByPreference = agreement.by === 'owner';
  return wasGivenByPreference ? own?.preference === 'stop' : !hasVeto(own);
}

/** Permits the restart of these servers as the last resort, for which a notice takes the place of consent. */
export function byNotice(servers: readonly Pick<Server, 'id'>[]): Agreements {
  return Object.fromEntries(servers.map(({ id }) => [id, { by: 'notice' }]));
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
  return policy?.owners?.ask === true && ownPreferenceOf(server)?.preference === 'stop';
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

/** The server's own preference comes before that of its class, and that before its project's. Undefined if there is none. */
export function preferenceOf(
  { name = '', projectId = '', projectName, isProjectNameShared, metadata = {}, tags = [] }: PolicySubject,
  { projects, classes }: DrainPolicy,
): StatedPreference | undefined {
  const own = ownPreferenceOf({ metadata, tags });
  if (own !== undefined) return own;
  const project = { projectId, projectName, isProjectNameShared };
  const serverClass = classOf({ ...project, name, metadata, tags }, classes);
  if (serverClass?.drain !== undefined)
    return { preference: serverClass.drain, says: `class ${serverClass.class}: ${serverClass.drain}` };
  const matching = Object.entries(projects).filter(([key, value]) =>
    isInProject(project, key, ruleEffectOf(value)),
  );
  // An id is more exact than a name, which several projects may share.
  const [, preference] = matching.find(([key]) => key === projectId) ?? matching[0] ?? [];
  return preference && { preference, says: `project ${plainName(projectName ?? projectId)}: ${preference}` };
}
