/** Adds a host's pending updates and open fixes to the need for a reboot that its operating system has reported. */

import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { type BootChange, sortByWeight } from '../../../names/update.ts';
import type { NeedSettings, PackageSettings } from '../../../options/need-options.ts';
import { hasOwnUpdateCommands } from '../../../options/own-update-commands.ts';
import type { KernelHistory } from '../../../tables/bad-kernels.ts';
import {
  type KnownNeed,
  notReadyForReboot,
  type RebootNeed,
  SITE_UPDATE_SIGN,
} from '../../../tables/reboot-need.ts';
import { readKernelHistory } from '../../../tables/steps/kernel-history.ts';
import { KERNEL_UPDATES, UPDATED_HOSTS, type UpdatedHost } from '../../../tables/updates.ts';
import type { FirmDate } from '../../firm-dates/choose-versions.ts';
import { judgeKernelFiles } from '../../firm-dates/kernels-to-keep.ts';
import { giveWay } from '../../firm-dates/steps/give-way.ts';
import { findLeftOut } from '../../install/left-out.ts';
import { whyUpdateWouldFail } from '../../install/steps/foresee-update.ts';
import type { PackageManagerName } from '../../package-managers/host-packages.ts';
import type { Refresh } from '../../package-managers/package-probe.ts';
import { updatedKernel } from '../../patched/boot-kernel.ts';
import { findBootVersions, findImage } from '../../patched/boot-versions.ts';
import { describeUpdates, hasOldLists } from '../../patched/describe-updates.ts';
import { findOldLists } from '../../patched/old-lists.ts';
import {
  type CheckedPackages,
  checkPackages,
  type KnownPackages,
} from '../../patched/steps/check-packages.ts';
import {
  ignoredKernelNeed,
  unpinnedNeed,
  withoutAvoidedKernel,
  withoutWithdrawnKernel,
} from '../../pins/pin-needs.ts';
import { isWayForward, judgeWayBack } from '../../pins/pin-rules.ts';
import { foreseeBoot } from '../boot-change.ts';
import { describeNextBootProblem, findNextBootProblem } from '../next-boot.ts';
import { applyUpdateProbe } from './apply-update-probe.ts';
import { joinBatches } from './join-batches.ts';

type Settings = NeedSettings & PackageSettings;

/** A host that is about to be found due, unless one of the remaining questions shows an obstacle. */
export interface DueHost {
  readonly next: string;
  /** Set if it has updates to install. */
  readonly manager: PackageManagerName | undefined;
}

interface ReportedNeed {
  readonly name: string;
  readonly need: KnownNeed;
  readonly settings: Settings;
  readonly refresh: Refresh;
  /** Set if owners have a date for restarts on it. */
  readonly date?: FirmDate | undefined;
  readonly onDue?: ((host: DueHost) => void) | undefined;
}

const WAS_UPDATED = { code: 'updated', why: 'the host has been updated, and has not booted since' };

export async function addUpdates(
  ctx: Clients,
  scope: CheckScope,
  reported: ReportedNeed,
): Promise<RebootNeed> {
  const { name, settings, refresh, date } = reported;
  const { updateProbe } = settings;
  // If the site's own commands install updates, `need` already includes the result of updateProbe.
  const checks = updateProbe === undefined || hasOwnUpdateCommands(settings) ? [] : [updateProbe];
  const whole = await checkPackages(ctx, scope, {
    name,
    nextKernel: reported.need.next,
    hasReadBootLoader: true,
    settings,
    refresh,
    checks,
  });
  const known = whole.kind === 'known' ? whole : undefined;
  const forDate = date && known && (await giveWay(ctx, scope, { name, settings, checked: known, date }));
  const checked = forDate?.checked ?? whole;
  const plan = checked.kind === 'known' ? checked.plan : undefined;
  const updates = applyUpdateProbe(checked, settings);
  const oldLists = checked.kind === 'known' ? findOldLists(checked.host) : undefined;

  const host = checked.kind === 'known' ? checked.host : undefined;
  const history = host?.history ?? (await readKernelHistory(scope, name));
  const need = {
    ...withoutWithdrawnKernel(withoutAvoidedKernel(reported.need, history), host),
    image: host && findImage(host),
    kernelFiles: known && findKernelFiles(known, settings),
  };
  const update = await scope.table(UPDATED_HOSTS).get(name);
  const updateOfBoot =
    update?.bootId === need.bootId && !history.rejected.includes(update.kernel) ? update : undefined;
  const facts = { need: { ...need, updates, oldLists }, checked, history, updateOfBoot };
  const ofBootLoader =
    (plan?.kernel === undefined ? findWayBackNeed(ctx, facts) : undefined) ?? findBootLoaderNeed(facts);
  if (ofBootLoader !== undefined) return ofBootLoader;

  const signs = [...(plan?.signs ?? [])];
  if (updateOfBoot !== undefined && need.need === 'no' && need.next === need.running) signs.push(WAS_UPDATED);
  if (need.need === 'no' && signs.length === 0) {
    const why = hasOldLists(updates) ? joinClauses(need.why, describeUpdates(updates)) : need.why;
    await joinBatches(ctx, scope, reported, []);
    // It is to get nothing, but what it keeps shows whether it still runs a stopped update.
    const versions = host && plan && findBootVersions(host, plan.selected);
    const brings = versions && { ...versions, previousKernel: need.running, added: [] };
    return { ...need, updates, oldLists, why, brings };
  }
  // A host that cannot get the correction must not stay on the rejected kernel.
  const wayBack = findWayBackNeed(ctx, facts);
  const whyNotReady = whyNotWorthADrain(ctx, checked, settings);
  if (whyNotReady !== undefined) return wayBack ?? notReadyForReboot(whyNotReady);
  reported.onDue?.({ next: need.next, manager: plan?.selected.length ? host?.manager : undefined });
  const whyInVain = await whyUpdateWouldFail(ctx, scope, {
    name,
    settings,
    checked,
    resolves: refresh !== false,
  });
  if (whyInVain !== undefined) return wayBack ?? notReadyForReboot(whyInVain, true);

  const kernelAfterUpdate = await predictKernel(scope, reported, checked, history);
  const goesForward = isWayForward(need.running, kernelAfterUpdate ?? need.next, history) || undefined;
  const ownWhy = goesForward ? `kernel ${need.running} is rejected` : need.why;
  const reportedWhy = need.need === 'yes' ? ownWhy : undefined;
  const due: KnownNeed = {
    ...need,
    need: 'yes',
    why: joinClauses(reportedWhy, ...signs.map(({ why }) => why), forDate?.why),
    signs: [...(need.signs ?? []), ...signs.map(({ code }) => code)],
    updates,
    oldLists,
    leftOut:
      checked.kind === 'known' ? findLeftOut(checked.host, { ...settings, fixes: ctx.fixes }) : undefined,
    kernelAfterUpdate,
    goesForward,
    chosenVersions: forDate?.chosenVersions,
    passedRings: forDate?.passedRings,
  };
  return { ...due, brings: await predictBootChange(ctx, scope, { ...reported, need: due }, checked) };
}

function findKernelFiles({ host, plan }: KnownPackages, settings: Settings): KnownNeed['kernelFiles'] {
  const { missing, obsolete } = judgeKernelFiles(host, plan);
  if (obsolete.length > 0) return 'obsolete';
  return missing === undefined || hasOwnUpdateCommands(settings) ? undefined : 'missing';
}

/** Returns what the next boot brings, with a stand-in for whatever has no version. */
async function predictBootChange(
  ctx: Clients,
  scope: CheckScope,
  reported: ReportedNeed,
  checked: CheckedPackages,
): Promise<BootChange> {
  const { host, plan } = checked.kind === 'known' ? checked : {};
  const { brings, batches } = foreseeBoot({
    ...reported,
    versions: host && plan && findBootVersions(host, plan.selected),
    installsPackages: (plan?.selected.length ?? 0) > 0,
    snapshot: host?.snapshot,
  });
  const joined = await joinBatches(ctx, scope, reported, batches);
  return { ...brings, added: sortByWeight([...brings.added, ...joined]) };
}

interface BootFacts {
  readonly need: KnownNeed;
  readonly checked: CheckedPackages;
  readonly history: KernelHistory;
  readonly updateOfBoot: UpdatedHost | undefined;
}

/** The need of a host whose boot loader goes back. That reboot installs nothing. */
function findWayBackNeed(ctx: Clients, { need, checked, history }: BootFacts): RebootNeed | undefined {
  const goesBack = judgeWayBack(need, history);
  if (goesBack === undefined) return undefined;
  const withoutUpdates =
    checked.kind === 'known'
      ? { ...checked, plan: { ...checked.plan, selected: [], kernel: undefined } }
      : checked;
  const whyNotReady = whyNotWorthADrain(ctx, withoutUpdates, { nextKernel: need.next });
  const why = `the reboot replaces kernel ${need.running} with the older ${need.next}`;
  const versions = checked.kind === 'known' ? findBootVersions(checked.host, []) : { added: [], kept: [] };
  const brings = { ...versions, previousKernel: need.running, isReturn: true } as const;
  return whyNotReady === undefined ? { ...need, why, goesBack, brings } : notReadyForReboot(whyNotReady);
}

/** The need of a host whose boot loader starts a kernel that it should not. No update matters until then. */
function findBootLoaderNeed({ need, checked, history, updateOfBoot }: BootFacts): RebootNeed | undefined {
  const { host, plan } = checked.kind === 'known' ? checked : {};
  if (history.rejected.includes(need.next) && plan?.kernel === undefined)
    return unpinnedNeed(need.next, history.pinFailure);
  const ignored = host?.kernels.find(({ release }) => release === updateOfBoot?.ignoredKernel)?.release;
  if (ignored === undefined || history.bad.includes(ignored)) return undefined;
  // After `grubby --set-default` alone, such a host would name the new kernel and boot the old one.
  return need.next === updateOfBoot?.kernel || need.ignoresGrubby
    ? ignoredKernelNeed(ignored, { ...need, next: updateOfBoot!.kernel })
    : undefined;
}

/** Returns the kernel that should boot after the host's update, or undefined if the host will not be updated. */
async function predictKernel(
  { table }: CheckScope,
  { need, settings }: ReportedNeed,
  checked: CheckedPackages,
  { rejected, pin }: KernelHistory,
): Promise<string | undefined> {
  const { host, plan } = checked.kind === 'known' ? checked : {};
  const hasUpdates = plan !== undefined && plan.selected.length > 0;
  const willRunCommand = settings.update !== undefined && (hasUpdates || settings.updateProbe === undefined);
  // What the site's own commands install is known only from a hypervisor on which they have already run.
  if (willRunCommand || need.signs?.includes(SITE_UPDATE_SIGN)) {
    const learned = (await table(KERNEL_UPDATES).get(need.next)) ?? need.next;
    if (!rejected.includes(learned)) return learned;
    // Some host has to show that they bring a corrected kernel by now. A pinned one already has the rejected kernel.
    return (host && updatedKernel(host)?.release) ?? (pin === undefined ? learned : need.next);
  }
  return hasUpdates ? (plan.kernel ?? need.next) : undefined;
}

function whyNotWorthADrain(
  { fixes }: Clients,
  checked: CheckedPackages,
  settings: Settings,
): string | undefined {
  const { install, before: commandsBefore = [] } = settings;
  if (checked.kind === 'unknown') {
    // A host without apt or dnf can still be rebooted, unless Nightshift has to install its updates.
    return checked.hasNoManager && install === undefined ? undefined : checked.why;
  }
  const { host, plan } = checked;
  // Unreadable repositories prevent an installation, unless the commands in `before` are going to replace them.
  const needsRepositories = install !== undefined && commandsBefore.length === 0;
  if (needsRepositories && host.repositories.kind === 'unknown') return describeUpdates(host.repositories);
  // A running installation is no obstacle if a download precedes the drain, because that waits for the package lock.
  const willDownload = plan.selected.length > 0 && !hasOwnUpdateCommands(settings);
  const waitsForLock = willDownload && host.unfinished.length === 0;
  const newKernel = plan.kernel === undefined ? undefined : updatedKernel(host);
  const problem = findNextBootProblem(waitsForLock ? { ...host, isInstalling: false } : host, {
    fixes,
    newKernel,
  });
  return problem && describeNextBootProblem(problem);
}
