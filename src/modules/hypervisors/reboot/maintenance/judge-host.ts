/** Decides what follows from the present state of a host in maintenance. Runs and the daemon's watch share it. */

import { formatCount, formatList } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { findNextStartTry } from '../../drain/stop-and-start/start-tries.ts';
import { type DataFinding, describeData, isKeepable } from '../../names/data-finding.ts';
import { maintenanceNoun } from '../../names/work.ts';
import type { Claim } from '../../tables/claims.ts';
import { describeDisabled, isDisabledBy } from '../../tables/disable-reason.ts';
import {
  isRetirement,
  listMaintainedServers,
  listServersKeptOff,
  type MaintainedHost,
  type Maintenance,
  type ServerUpdate,
} from '../../tables/maintenances.ts';
import { findLateTime, findReturnTime, isUntouched } from './due.ts';
import { describeRecovery } from './maintenance-report.ts';
import { isSame } from './merge-rows.ts';

/** A host that boots later than this may be under repair. */
const RETURNS_BY_ITSELF_MS = 2 * HOUR_MS;

export type HostFinding = {
  /** Its reason in Nova, or null if it is enabled or removed. Absent if Nova does not answer. */
  readonly disabled?: string | null | undefined;
  /** The claim that holds its return. */
  readonly claim?: Claim | undefined;
  /** The servers that run before their host has returned, each with the end of its downtime. */
  readonly running?: Readonly<Record<string, EpochMs>> | undefined;
  /** Neither Nova nor SSH gets an answer. */
  readonly isDark?: true | undefined;
} & (
  | { readonly kind: 'unknown' | 'removed' }
  /** Of a retiring host: Nova still has a use for it, or lists no server on it any more. */
  | { readonly kind: 'in-use' }
  | { readonly kind: 'vacated'; readonly data: readonly DataFinding[] }
  | { readonly kind: 'empty'; readonly wasOff?: true | undefined }
  | { readonly kind: 'occupied' | 'away'; readonly why: string }
  /** `failsSince` is its boot, if it reports to Nova and its own checks fail. */
  | {
      readonly kind: 'broken';
      readonly why: string;
      readonly isVersionStopped?: true | undefined;
      readonly failsSince?: EpochMs | undefined;
    }
  | { readonly kind: 'sound'; readonly bootedAt: EpochMs | undefined }
);

export type HostVerdict =
  | { readonly kind: 'update'; readonly update: Partial<MaintainedHost> }
  /** It is checked, and then returned to service. */
  | { readonly kind: 'check' }
  /** The maintenance lets go of it without checks. */
  | { readonly kind: 'release'; readonly why: string };

/** Undefined if there is no news. */
export function judgeHost(
  row: Maintenance,
  name: string,
  finding: HostFinding,
  now: EpochMs,
): HostVerdict | undefined {
  const verdict = withClaim(row, name, finding, now);
  if (verdict?.kind !== 'update') return verdict;
  const before: Readonly<Record<string, unknown>> = row.hosts[name]!;
  return Object.entries(verdict.update).some(([field, value]) => !isSame(before[field], value))
    ? verdict
    : undefined;
}

/** A late host may stay out for days, so the row follows its servers meanwhile. The return of any other host records them. */
export function followServers(
  row: Maintenance,
  name: string,
  { running = {}, isDark }: HostFinding,
): ServerUpdate[] {
  if (row.outage === undefined || row.hosts[name]?.stage !== 'late') return [];
  return listMaintainedServers(row).flatMap(({ id, host, end }): ServerUpdate[] => {
    if (host !== name) return [];
    if (isDark && end?.kind === 'running') return [[id, { end: undefined }]];
    const at = running[id];
    return end === undefined && at !== undefined ? [[id, { end: { kind: 'running', at } }]] : [];
  });
}

/** The row follows the claim even before the end, so that every view and reminder has the true date. */
function withClaim(
  row: Maintenance,
  name: string,
  finding: HostFinding,
  now: EpochMs,
): HostVerdict | undefined {
  const { claimedUntil, waitsForOperator } = row.hosts[name]!;
  const { claim } = finding;
  const isDue = findReturnTime(row, name, now) !== undefined && !waitsForOperator;
  if (claim === undefined && claimedUntil !== undefined) {
    const afresh = { stage: 'returning', problem: undefined, failedStartAt: undefined } as const;
    const isReturning = isDue && !isUntouched(row.hosts[name]!);
    return update({ claimedUntil: undefined, claimEndedAt: now, ...(isReturning && afresh) });
  }
  const verdict = decide(row, name, finding, now);
  if (claim === undefined || (verdict !== undefined && verdict.kind !== 'update')) return verdict;
  return update({ ...verdict?.update, claimedUntil: claim.until });
}

/** A claimed host needs attention only if it keeps servers off. */
function holdForClaim(row: Maintenance, name: string, { by, reason }: Claim): HostVerdict {
  const off = listServersKeptOff(row, name);
  const isOverdue = ['returning', 'late'].includes(row.hosts[name]!.stage);
  if (off.length === 0) return update(isOverdue ? { stage: 'ready', problem: undefined } : {});
  const stay = `${formatList(off, 3)} ${off.length === 1 ? 'stays' : 'stay'} off until the claim ends`;
  return update({ stage: 'late', problem: joinClauses(quoteReason(`it is claimed by ${by}`, reason), stay) });
}

function decide(row: Maintenance, name: string, finding: HostFinding, now: EpochMs): HostVerdict | undefined {
  const host = row.hosts[name]!;
  const { outage } = row;
  if (finding.kind === 'removed') return { kind: 'release', why: 'it has been removed from Nova' };
  const { disabled, claim } = finding;
  const isEnabledEarly =
    outage === undefined && disabled === null && listServersKeptOff(row, name).length > 0;
  if (claim !== undefined && isEnabledEarly) return holdForClaim(row, name, claim);
  if (outage === undefined && disabled !== undefined && !isDisabledBy(row.run, disabled ?? undefined))
    return judgeTakenOver(row, name, disabled, now);
  const since = findReturnTime(row, name, now);
  if (since === undefined && isRetirement(row)) return judgeRetiring(host, finding);
  if (since === undefined) return host.waitsForOperator ? undefined : judgeReadiness(row, host, finding);
  if (outage !== undefined && isUntouched(host) && now < outage.stopAt && disabled !== undefined)
    return { kind: 'release', why: `the ${maintenanceNoun(row)} was called off` };
  if (host.waitsForOperator) return judgeWaitingHost(name, host, finding);
  if (claim !== undefined) return holdForClaim(row, name, claim);
  if (!mayTryStarts(row, host, now)) return undefined;
  // Without a date, the checks themselves wait for the host, and their failure is left to a person.
  if (outage === undefined && disabled !== undefined) return { kind: 'check' };

  if (finding.kind === 'broken' && finding.isVersionStopped)
    return update({ stage: 'late', problem: finding.why });
  const stage = now < findLateTime(host, since) && host.stage !== 'late' ? 'returning' : 'late';
  if (finding.kind !== 'sound')
    return update({ stage, problem: 'why' in finding ? finding.why : 'OpenStack does not answer' });
  const expectedAt = Math.max(since, outage?.firstBootAt ?? since);
  const isInTime = (finding.bootedAt ?? since) <= expectedAt + RETURNS_BY_ITSELF_MS;
  if (isInTime || host.askedBack?.isUndated) return { kind: 'check' };
  const problem = describeRecovery(name, { wasAway: true });
  return update({ stage: 'late', problem, waitsForOperator: true, checks: 'passed' });
}

function update(fields: Partial<MaintainedHost>): HostVerdict {
  return { kind: 'update', update: fields };
}

/** No server starts while somebody else keeps the host disabled, because they may be about to switch it off. */
function judgeTakenOver(
  row: Maintenance,
  name: string,
  disabled: string | null,
  now: EpochMs,
): HostVerdict | undefined {
  const state = disabled === null ? 'enabled in the meantime' : describeDisabled(disabled);
  const off = listMaintainedServers(row).filter(({ end }) => end === undefined || end.kind === 'failed');
  const host = row.hosts[name]!;
  if (disabled === null || off.length === 0) {
    // A precaution that could not be undone is tried again only on request.
    const isStuck = host.hasFailedUndo === true && host.askedBack === undefined;
    const why = joinClauses('the checks were skipped', `the hypervisor was ${state}`);
    return mayTryStarts(row, host, now) && !isStuck ? { kind: 'release', why } : undefined;
  }
  const servers = formatList(
    off.map((server) => server.name),
    3,
  );
  const problem = joinClauses(
    `the hypervisor was ${state}`,
    `Once ${name} is enabled, Nightshift starts ${formatCount(off.length, 'server')} again: ${servers}`,
  );
  return update({ stage: 'not-ready', problem, waitsForOperator: true, askedBack: undefined });
}

function mayTryStarts(row: Maintenance, host: MaintainedHost, now: EpochMs): boolean {
  const { failedStartAt, advancedAt = row.advancedAt } = host;
  return (
    failedStartAt === undefined || (findNextStartTry(failedStartAt, advancedAt ?? now) ?? Infinity) <= now
  );
}

function judgeReadiness(
  row: Maintenance,
  host: MaintainedHost,
  finding: HostFinding,
): HostVerdict | undefined {
  if (finding.kind !== 'empty' && finding.kind !== 'occupied') return undefined;
  const isUnfinished = row.outage !== undefined && (isUntouched(host) || host.advancingRun !== undefined);
  const refusal = isUnfinished && !isUntouched(host) ? undefined : host.refusal;
  const whys = [refusal, host.commandFailure, finding.kind === 'occupied' ? finding.why : undefined];
  // The stage belongs to the host's own run, which has yet to end.
  if (isUnfinished) return update({ problem: joinClauses('its shutdown has not finished', ...whys) });
  const problem = joinClauses(...whys) || undefined;
  // Whoever has been warned of a started server should see why, even after it has stopped again.
  if (row.outage === undefined && host.stage === 'not-ready' && !host.needsLook) return undefined;
  const wasOff = (finding.kind === 'empty' && finding.wasOff) || host.wasOff;
  return update({
    stage: problem === undefined ? 'ready' : 'not-ready',
    problem,
    needsLook: undefined,
    wasOff,
  });
}

/** The data of Ceph or a database is reported, but is not for a retirement to move. No answer means that it is not ready. */
function judgeRetiring({ refusal }: MaintainedHost, finding: HostFinding): HostVerdict | undefined {
  if (finding.kind === 'in-use') return update({ stage: 'draining', problem: refusal, dataLeft: undefined });
  if (finding.kind !== 'vacated') return undefined;
  const { ofServices, ofServers } = Object.groupBy(finding.data, (found) =>
    isKeepable(found) ? 'ofServices' : 'ofServers',
  );
  const problem = ofServers && joinClauses(...ofServers.map(describeData));
  return update({ stage: problem ? 'draining' : 'ready', problem, refusal: undefined, dataLeft: ofServices });
}

/** Somebody may still be working on the host, so even a sound one waits for a person. */
function judgeWaitingHost(name: string, host: MaintainedHost, finding: HostFinding): HostVerdict | undefined {
  const { checks } = host;
  if (checks === undefined || (finding.kind === 'away' && checks === 'unanswered')) return undefined;
  if (finding.kind === 'sound' && checks !== 'passed')
    return update({
      checks: 'passed',
      problem: describeRecovery(name, { wasAway: checks === 'unanswered' }),
    });
  // A host that was too late fails some checks while it boots.
  const next = checks === 'passed' ? 'failed' : checks;
  return 'why' in finding ? update({ checks: next, problem: finding.why }) : undefined;
}
