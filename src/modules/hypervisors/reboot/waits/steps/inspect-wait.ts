/** Reads how a wait stands now. It changes nothing, so runs and the daemon share it. */

import { fingerprint } from '../../../../../common/fingerprint.ts';
import { formatCount } from '../../../../../common/format.ts';
import { rootJobOf } from '../../../../../common/run-names.ts';
import { reasonsByName } from '../../../../../common/text/reasons-by-name.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { DAY_MS, HOUR_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { firstStart } from '../../../../../common/time/window.ts';
import { whyNotDisabledAs } from '../../../machine/compute-service/steps/disable-and-enable.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { ObstacleCode } from '../../../names/obstacle.ts';
import { asReason, type Reason } from '../../../names/reason.ts';
import { describeBlockingServers } from '../../../obstacles/servers/describe-servers.ts';
import { DEFAULT_WAIT_DAYS } from '../../../options/reboot-options.ts';
import { readUrgencies } from '../../../outlook/deadlines/steps/read-urgencies.ts';
import { CLAIMS, currentClaim } from '../../../tables/claims.ts';
import { rebootReason } from '../../../tables/disable-reason.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { WAITING_HYPERVISORS } from '../../../tables/waiting-hypervisors.ts';
import { findNeedAgain } from '../../../updates/reboot-need/steps/find-need.ts';
import { nextScheduledTurn } from '../turn-without-window.ts';
import type { Wait, WaitScope } from '../wait-terms.ts';
import { type AwaitedServer, isSomebodyToBeAsked, readConsentStatuses } from './read-consent-statuses.ts';
import { readUnmovableServers } from './unmovable-servers.ts';
import { whyNobodyWasAsked } from './why-nobody-was-asked.ts';

export interface WaitState {
  /** Why the wait has to be given up. */
  readonly end?: Reason<ObstacleCode> | undefined;
  /** What the host has answered, if it was asked. */
  readonly need?: RebootNeed | undefined;
  /** Absent if they were not read, or while a cell is down and hides them. */
  readonly servers?: readonly AwaitedServer[];
  /** All servers that cannot be moved have ended or may be restarted. */
  readonly isReady?: boolean;
  readonly isMailDue?: boolean;
  readonly seen?: string;
}

export async function inspectWait(
  wait: Wait,
  scope: WaitScope,
  { asksHost = false, maxAgeMs = 0 }: { readonly asksHost?: boolean; readonly maxAgeMs?: number } = {},
): Promise<WaitState> {
  const { site, name, row } = wait;
  const lostControl = await whyNotDisabledAs(site.cloud, name, [rebootReason(row.run)]);
  const need =
    asksHost && lostControl?.code !== 'no-reboot-needed' ? await findNeedAgain(site, name, scope) : undefined;
  if (lostControl !== undefined) return { end: lostControl, need };
  if (need?.need === 'no')
    return { end: asReason('no-reboot-needed', joinClauses('a reboot would change nothing now', need.why)) };
  if (row.rebootedBy === 'same run' && (await scope.hasEnded(row.run)))
    return { end: asReason('cancelled', `the run ${row.run} was waiting for it, and has ended`) };

  const unmovable = await readUnmovableServers(wait, scope, maxAgeMs);
  if (unmovable === undefined) return {};
  const servers = await readConsentStatuses(wait, scope, unmovable);
  const isReady = servers.every(({ consent }) => consent.kind === 'agreed');
  const end = isReady
    ? await whyNoTurn(wait, scope)
    : ((await whyHopeless(wait, scope, servers)) ??
      (await whyNobodyWasAsked(wait, scope, servers)) ??
      (asksHost ? await whyRestartIsDue(wait, scope) : undefined));
  const seen = servers.map(({ server, consent, answer, notice }) => [server.id, consent, answer, notice]);
  const isMailDue =
    end === undefined && !isDisarmed(wait) && (await isSomebodyToBeAsked(wait, scope, servers));
  return { end, need, servers, isReady, isMailDue, seen: fingerprint(JSON.stringify(seen)) };
}

/** No reboot would follow a consent, so nobody is asked or reminded. The wait still ends on time. */
function isDisarmed({ site, row }: Wait): boolean {
  return site.scheduleOf?.(rootJobOf(row.run)).armed === false;
}

async function whyHopeless(
  { asking, row }: Wait,
  scope: WaitScope,
  servers: readonly AwaitedServer[],
): Promise<Reason<ObstacleCode> | undefined> {
  const withReasons = (kinds: (kind: AwaitedServer['consent']['kind']) => boolean) =>
    servers.flatMap(({ server, consent }) =>
      consent.kind !== 'agreed' && kinds(consent.kind) ? [{ name: server.name, why: consent.why }] : [],
    );
  const refused = withReasons((kind) => kind === 'refused');
  if (refused.length > 0 && asking?.otherwise !== 'wait')
    return asReason(
      'unexplained',
      reasonsByName((names) => `${names} must not be stopped`, refused),
    );
  const causes = () =>
    describeBlockingServers(servers.map(({ server, cause }) => ({ name: server.name, cause })));
  if (asking === undefined && !servers.some(({ mayEnd }) => mayEnd)) return asReason('unexplained', causes());
  if (!(await isTimeUp(row.until, scope))) return undefined;
  const why = asking
    ? reasonsByName(
        (names) => `the wait ended with ${names} still running and no consent to a restart`,
        withReasons(() => true),
      )
    : joinClauses(`the wait ended with ${formatCount(servers.length, 'server')} still running`, causes());
  return asReason('waited-in-vain', why);
}

/** Waits that began within an hour end together, so that an owner of several of their servers gets one mail. */
async function isTimeUp(until: EpochMs, { table, now }: WaitScope): Promise<boolean> {
  const ends = [...(await table(WAITING_HYPERVISORS).all()).values()].map((other) => other.until);
  return now().getTime() >= Math.max(until, ...ends.filter((end) => end < until + HOUR_MS));
}

/** Rings, a stop or another obstacle may hold a ready hypervisor back for `waitDays` after its first turn, but no claim. */
async function whyNoTurn(
  { site, name, row }: Wait,
  scope: WaitScope,
): Promise<Reason<ObstacleCode> | undefined> {
  const now = scope.now().getTime();
  const claim = currentClaim(Object.fromEntries(await scope.table(CLAIMS).all()), name, now);
  if (claim !== undefined) return asReason('unexplained', `${claim.by} has claimed it`);
  const { waitDays = DEFAULT_WAIT_DAYS } = site.options;
  const [window, readySince] = [site.scheduleOf?.(CAMPAIGN_JOB).window, new Date(row.readySince ?? now)];
  const from =
    nextScheduledTurn(site, row, readySince.getTime()) ??
    ((window && firstStart(window, readySince, 0)) ?? readySince).getTime();
  if (now < from + waitDays * DAY_MS) return undefined;
  const why = `no server was blocking it any more, but no run has rebooted it within ${formatCount(waitDays, 'day')}`;
  return asReason('unexplained', why);
}

/**
 * With `otherwise: restart`, campaigns announce restarts once a hypervisor has a deadline, instead of waiting for consent.
 * A wait that an operator has started goes on regardless.
 */
async function whyRestartIsDue(
  { site, name, row, owners }: Wait,
  scope: WaitScope,
): Promise<Reason<ObstacleCode> | undefined> {
  if (owners?.otherwise !== 'restart' || row.rebootedBy !== 'campaign') return undefined;
  if ((await readUrgencies(site, scope))[name]?.dueAt === undefined) return undefined;
  return asReason(
    'restart-due',
    'it has a deadline now, so the next campaign announces the restart of its servers',
  );
}
