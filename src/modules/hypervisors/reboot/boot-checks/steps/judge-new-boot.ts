/** Judges, records and watches a boot that Nightshift has not requested like one of its own reboots. For use inside a step. */

import { formatList } from '../../../../../common/format.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import { failureCause, updateFailureCause } from '../../../harm/breakers/causes.ts';
import type { Reboot } from '../../../harm/breakers/decide-stops.ts';
import { endCause } from '../../../harm/breakers/steps/change-breakers.ts';
import { storeStops } from '../../../harm/breakers/steps/store-stops.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import { type HostBoot, parseBootTime } from '../../../machine/probes/host-boot.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { describeUpdate, describeVersion, listVersions, type Update } from '../../../names/update.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { maintenancesOf } from '../../../tables/maintenances.ts';
import { OUT_OF_SERVICE } from '../../../tables/out-of-service.ts';
import { nextRebootRecord, REBOOTS } from '../../../tables/reboots.ts';
import { addHostEvent } from '../../../tables/steps/record-events.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import { askPackages } from '../../../updates/package-managers/steps/ask-packages.ts';
import { findBootVersions } from '../../../updates/patched/boot-versions.ts';
import { findNeedAgain } from '../../../updates/reboot-need/steps/find-need.ts';
import {
  findBootedUpdate,
  type LastBoot,
  listStoppedNews,
  presumeKept,
  STOPPED_VERSION,
} from '../new-boot.ts';
import type { ExpectedHost } from '../post-reboot-checks.ts';
import { beginWatchingForCrashes, type CheckingScope } from './verify-host.ts';

interface BootedHost {
  readonly name: string;
  readonly expected: ExpectedHost;
  readonly boot: HostBoot;
}

/** Undefined if the host does not list its packages. */
export async function askBootVersions(ctx: Clients, name: string, signal: AbortSignal) {
  const answer = await askPackages(ctx, name, { names: [], checks: [], refresh: false }, signal);
  return answer.kind === 'unknown' ? undefined : findBootVersions(answer.packages, []);
}

/** Fails if the boot has brought a stopped version, unless a person has accepted all differences. */
export async function checkNewBoot(
  ctx: Clients,
  scope: CheckingScope,
  host: BootedHost,
): Promise<HostCheck[]> {
  const { name, expected } = host;
  if (expected.accepted?.includes('*')) return [];
  const update = await readBootedUpdate(ctx, scope, host, await presumeLastBoot(scope, host));
  if (update === undefined) return [];
  // A stop that its own failure has caused would otherwise outlast the repair.
  const ownFailure = updateFailureCause(name, update);
  const breakers = [...(await scope.table(BREAKERS).all())].filter(
    ([, { causes = [] }]) => !causes.some(({ faults }) => faults.includes(ownFailure)),
  );
  const stopped = listStoppedNews(
    Object.fromEntries(breakers),
    update,
    (await scope.table(LAST_SEEN).get(name))?.kind,
  );
  if (stopped.length === 0) return [];
  const saw = `the host has booted ${formatList(stopped.map(describeVersion))}, which is stopped`;
  const isMaintenance = expected.bootId === undefined && (await isInMaintenance(scope, name));
  const way = isMaintenance
    ? `To start its servers on that version anyway, run: nightshift undrain ${name} --accept-changes`
    : '';
  return [{ name: STOPPED_VERSION, ok: false, saw: joinClauses(saw, way) }];
}

/** Call it when the host has passed its checks. Returns false if it has booted nothing new. */
export async function recordNewBoot(
  ctx: Context<RebootSettings>,
  scope: StepScope,
  host: BootedHost,
): Promise<boolean> {
  const { name, expected, boot } = host;
  const update = await readBootedUpdate(ctx, scope, host);
  if (update === undefined) return false;
  await beginWatchingForCrashes(ctx, scope, { name, expected: { ...expected, brings: update.brings }, boot });
  const occasion = (await isInMaintenance(scope, name)) ? 'during a maintenance' : 'while it was disabled';
  const reboot = {
    ...update,
    verdict: Verdict.rebooted,
    why: `it has booted ${describeUpdate(update)} ${occasion}, and passed its checks`,
    at: scope.now().getTime(),
    run: ctx.runId,
  } as const;
  const records = scope.table(REBOOTS);
  records.set(name, nextRebootRecord(await records.get(name), reboot));
  const { at, run, why } = reboot;
  await addHostEvent(scope, name, boot.bootId, { at, run, code: 'passed', facts: { why } });
  for (const cause of [failureCause(name), updateFailureCause(name, update)]) await endCause(scope, cause);
  // Until the next campaign, every view would still count it as due.
  await findNeedAgain(ctx, name, scope);
  return true;
}

/**
 * Stops what these hosts have newly booted, by the rules for failed reboots. They answer, but still fail their checks. One
 * that does not answer accuses nothing, because it may simply have no power.
 */
export async function blameNewBoots(
  ctx: Context<unknown>,
  scope: StepScope,
  hosts: readonly Omit<BootedHost, 'boot'>[],
): Promise<void> {
  const failures: Reboot[] = [];
  for (const host of hosts) {
    const boot = await askBoot(ctx, host.name, scope.signal);
    if ('away' in boot) continue;
    const update = await readBootedUpdate(ctx, scope, { ...host, boot });
    const at = parseBootTime(boot) ?? scope.now().getTime();
    if (update !== undefined)
      failures.push({ ...update, name: host.name, verdict: Verdict.failed, at, run: ctx.runId });
  }
  for (const { name } of failures) await storeStops(ctx, scope, name, failures);
}

async function readBootedUpdate(
  ctx: Clients,
  scope: CheckingScope,
  { name, expected, boot }: BootedHost,
  presumed?: LastBoot,
): Promise<Update | undefined> {
  const last = expected.lastBoot ?? presumed ?? (await readLastSeenBoot(scope, name));
  if (last === undefined || last.bootId === boot.bootId) return undefined;
  const versions = (await askBootVersions(ctx, name, scope.signal))?.kept ?? [];
  const kept = last.kept ?? (await readPresumedKept(scope, { name, boot }, versions));
  return findBootedUpdate({ ...last, kept }, { kernel: boot.running, versions });
}

/** If nobody knows what the host ran before this boot, any kernel counts as new. Undefined if that is known. */
async function presumeLastBoot(
  { table }: CheckingScope,
  { name, boot }: BootedHost,
): Promise<LastBoot | undefined> {
  const row = await table(OUT_OF_SERVICE).get(name);
  const bootedAt = parseBootTime(boot) ?? Infinity;
  if (row?.kernel !== undefined || bootedAt <= (row?.soundAt ?? 0)) return undefined;
  const { answer } = (await table(LAST_SEEN).get(name)) ?? {};
  // A fleet check since this boot says nothing about the one before.
  const isKnown = answer?.running !== undefined && (row === undefined || answer.at < bootedAt);
  return isKnown ? undefined : { bootId: '', kernel: 'unknown' };
}

/** A wait or a reservation records no packages. */
async function readPresumedKept(
  { table }: CheckingScope,
  { name, boot }: Omit<BootedHost, 'expected'>,
  versions: readonly string[],
): Promise<readonly string[]> {
  const { soundAt = 0 } = (await table(OUT_OF_SERVICE).get(name)) ?? {};
  if ((parseBootTime(boot) ?? Infinity) <= soundAt) return versions;
  const earlier = (await table(WATCHED_MACHINES).get(name))?.boot;
  const breakers = Object.fromEntries(await table(BREAKERS).all());
  return presumeKept(versions, breakers, earlier === undefined ? [] : listVersions(earlier));
}

/** For a host that went down before anything was recorded. */
async function readLastSeenBoot({ table }: CheckingScope, name: string): Promise<LastBoot | undefined> {
  // A fleet check may have seen the new boot already.
  const { kernel } = (await table(OUT_OF_SERVICE).get(name)) ?? {};
  if (kernel !== undefined) return { bootId: '', kernel };
  const { answer } = (await table(LAST_SEEN).get(name)) ?? {};
  if (answer?.running === undefined) return undefined;
  return { bootId: answer.need === 'unclear' ? '' : answer.bootId, kernel: answer.running };
}

async function isInMaintenance({ table }: CheckingScope, name: string): Promise<boolean> {
  const rows = (await table(maintenancesOf(name)).all()).values();
  return rows.some(({ hosts }) => !['planned', 'back'].includes(hosts[name]?.stage ?? 'back'));
}
