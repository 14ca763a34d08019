/** Judges, records and watches a boot that Nightshift has not requested like one of its own reboots. For use inside a step. */

import { formatList } from '../../../../../common/format.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import type { HostBoot } from '../../../machine/probes/host-boot.ts';
import { describeUpdate, describeVersion, type Update } from '../../../names/update.ts';
import { Verdict } from '../../../names/verdict.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { nextRebootRecord, REBOOTS } from '../../../tables/reboots.ts';
import { askPackages } from '../../../updates/package-managers/steps/ask-packages.ts';
import { findBootVersions } from '../../../updates/patched/boot-versions.ts';
import { findNeedAgain } from '../../../updates/reboot-need/steps/find-need.ts';
import { findBootedUpdate, type LastBoot, listStoppedNews } from '../new-boot.ts';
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
  const update = expected.accepted?.includes('*') ? undefined : await readBootedUpdate(ctx, scope, host);
  if (update === undefined) return [];
  const breakers = Object.fromEntries(await scope.table(BREAKERS).all());
  const stopped = listStoppedNews(breakers, update, (await scope.table(LAST_SEEN).get(name))?.kind);
  if (stopped.length === 0) return [];
  const saw = `the host has booted ${formatList(stopped.map(describeVersion))}, which is stopped`;
  return [{ name: 'stopped version', ok: false, saw }];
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
  const reboot = {
    ...update,
    verdict: Verdict.rebooted,
    why: `it has booted ${describeUpdate(update)} during a maintenance, and passed its checks`,
    at: scope.now().getTime(),
    run: ctx.runId,
  } as const;
  const records = scope.table(REBOOTS);
  records.set(name, nextRebootRecord(await records.get(name), reboot));
  // Until the next campaign, every view would still count it as due.
  await findNeedAgain(ctx, name, scope);
  return true;
}

async function readBootedUpdate(
  ctx: Clients,
  scope: CheckingScope,
  { name, expected, boot }: BootedHost,
): Promise<Update | undefined> {
  const last = expected.lastBoot ?? (await readLastSeenBoot(scope, name));
  if (last === undefined || last.bootId === boot.bootId) return undefined;
  const versions = await askBootVersions(ctx, name, scope.signal);
  return findBootedUpdate(last, { kernel: boot.running, versions: versions?.kept });
}

/** For a host that went down before anything was recorded. */
async function readLastSeenBoot({ table }: CheckingScope, name: string): Promise<LastBoot | undefined> {
  const { answer } = (await table(LAST_SEEN).get(name)) ?? {};
  if (answer?.running === undefined) return undefined;
  return { bootId: answer.need === 'unclear' ? '' : answer.bootId, kernel: answer.running };
}
