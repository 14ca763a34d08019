/** A hypervisor's need for a reboot from all sources: the host itself, its packages, its uptime and the requests of people. */

import { shortName } from '../../../../../common/names.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { isFulfilled } from '../../../machine/probes/external-signs.ts';
import { parseBootTime } from '../../../machine/probes/host-boot.ts';
import { reviewLostArguments } from '../../../machine/probes/steps/lost-arguments.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { causeOf } from '../../../obstacles/unchecked.ts';
import type { NeedSettings, PackageSettings } from '../../../options/need-options.ts';
import { overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { withAnswer } from '../../../tables/merge-last-seen.ts';
import { isDueForNewSystem, type KnownNeed, type RebootNeed } from '../../../tables/reboot-need.ts';
import { REBOOT_REQUESTS, type RebootRequest } from '../../../tables/reboot-requests.ts';
import { MISSED_DRIVERS } from '../../../tables/updates.ts';
import type { FirmDate } from '../../firm-dates/choose-versions.ts';
import type { Refresh } from '../../package-managers/package-probe.ts';
import { beginCheck } from '../../patched/steps/record-evidence.ts';
import { addUpdates, type DueHost } from './add-updates.ts';
import { askNeed } from './ask-need.ts';

interface NeedCheck {
  readonly settings: NeedSettings & PackageSettings;
  /** The time of a reboot that this run has verified, which counts even if the host's clock is wrong. */
  readonly rebootedAt?: Date;
  readonly refresh?: Refresh;
  readonly date?: FirmDate | undefined;
  readonly onDue?: (host: DueHost) => void;
}

/**
 * Asks the host inside a step. It also deletes the requests that a boot has fulfilled, and records the evidence for
 * required fixes.
 */
export async function findNeed(
  ctx: Clients,
  name: string,
  scope: CheckScope,
  { settings, rebootedAt, refresh = false, date, onDue }: NeedCheck,
): Promise<RebootNeed> {
  const { signal, table, now } = scope;
  const openRequests = await readOpenRequests(scope, name, rebootedAt);
  const externalReasons = {
    requests: [...openRequests.values()],
    maxUptimeDays: settings.maxUptimeDays,
    now: now().getTime(),
  };
  const check = await beginCheck(ctx, scope, name);
  // The boot is kept so that views still know the kernel of a host that has answered, but is not ready for its reboot.
  let boot: Pick<KnownNeed, 'running' | 'bootedAt'> | undefined;
  const onAnswer = (reported: KnownNeed): Promise<RebootNeed> => {
    boot = { running: reported.running, bootedAt: reported.bootedAt };
    return addUpdates(ctx, scope, { name, need: reported, settings, refresh, date, onDue });
  };
  const need = await askNeed(ctx, name, settings, {
    signal,
    externalReasons,
    packages: settings,
    addOtherReasons: onAnswer,
  });
  const hasAnswered = boot !== undefined;
  if (!hasAnswered) check.recordFailure({ kind: 'no-answer', detail: causeOf(need) });
  if (hasAnswered) await reviewLostArguments(ctx, scope, name);
  const isRepaired = need.need !== 'unclear' && (await table(MISSED_DRIVERS).get(name)) !== undefined;
  if (isRepaired && settings.bootFiles) table(MISSED_DRIVERS).delete(name);
  for (const [key, request] of openRequests)
    if (need.need !== 'unclear' && isFulfilled(request, parseBootTime(need)))
      table(REBOOT_REQUESTS).delete(key);
  return need.need === 'unclear' ? { ...need, ...boot } : need;
}

/** A request may name the hypervisor in full or up to the first dot. Those from before `rebootedAt` are deleted. */
async function readOpenRequests(
  { table }: CheckScope,
  name: string,
  rebootedAt: Date | undefined,
): Promise<Map<string, RebootRequest>> {
  const openRequests = new Map<string, RebootRequest>();
  for (const key of new Set([name, shortName(name)])) {
    const request = await table(REBOOT_REQUESTS).get(key);
    if (request === undefined) continue;
    if (rebootedAt !== undefined && request.since <= rebootedAt.getTime()) table(REBOOT_REQUESTS).delete(key);
    else openRequests.set(key, request);
  }
  return openRequests;
}

type RunOnOneHost = Clients & { readonly options: NeedSettings & PackageSettings };

/** Asks the one hypervisor on which a run works. If it needs no reboot any more, or somebody's help, every view learns that. */
export async function findNeedAgain(
  ctx: RunOnOneHost,
  name: string,
  scope: CheckScope,
  refresh?: Refresh,
): Promise<RebootNeed> {
  const at = scope.now().getTime();
  const need = await findNeed(ctx, name, scope, { settings: ctx.options, refresh });
  const isNews = need.need === 'no' || (need.need === 'unclear' && need.isLasting);
  if (isNews) await recordNeed(ctx, scope, { name, need, at });
  return need;
}

interface Answer {
  readonly name: string;
  readonly need: RebootNeed;
  readonly at: EpochMs;
  /** The site patches with this run's job, so its options count as the site's. */
  readonly replacesCampaign?: boolean;
}

/** Stores what one hypervisor has answered outside a fleet check, unless a newer answer is stored. */
export async function recordNeed(
  ctx: RunOnOneHost,
  { table }: CheckScope,
  { name, need, at, replacesCampaign }: Answer,
): Promise<void> {
  const seen = await table(LAST_SEEN).get(name);
  if (seen === undefined || (seen.answer?.at ?? 0) > at) return;
  const { answer, roles } = seen;
  const hasBooted =
    need.need === 'no' && answer !== undefined && answer.need !== 'unclear' && answer.bootId !== need.bootId;
  // Only a campaign asks for the system, so this answer does not show that the host is no longer due for a new one.
  if (need.need === 'no' && !hasBooted && isDueForNewSystem(answer)) return;
  // A run with other options than the site's may judge the need differently, so it stores its answer only after a boot.
  if (hasBooted || replacesCampaign || !overridesSiteOptions(ctx, ctx.options, 'need'))
    table(LAST_SEEN).set(name, withAnswer(seen, need.need === 'no' ? { ...need, roles } : need, at));
}
