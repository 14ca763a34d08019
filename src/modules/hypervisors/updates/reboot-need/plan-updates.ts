/** Decides what to install on a host, and which of its updates and open fixes call for a reboot. */

import type { RebootSign } from '../../machine/probes/external-signs.ts';
import { CONTAINER_QEMU } from '../../names/update.ts';
import type { UpdateRules } from '../../options/need-options.ts';
import type { RequiredFixes } from '../../options/required-fixes.ts';
import type { CheckedHost } from '../../tables/fix-evidence.ts';
import { type FixVerdict, isProtected, type Remedy } from '../../tables/fix-verdict.ts';
import type { UpdateStatus } from '../../tables/updates.ts';
import type { JudgedHost, PendingUpdate } from '../package-managers/host-packages.ts';
import type { PackageQuestion } from '../package-managers/package-probe.ts';
import { isKernelPinned, updatedKernel } from '../patched/boot-kernel.ts';
import { judgeWithEvidence } from '../patched/kept-evidence.ts';
import { findOutdated } from '../patched/outdated-components.ts';
import { summarizeUpdates } from '../patched/summarize-updates.ts';
import { chooseRemedy, selectRequired, selectUpdates } from '../patched/update-rules.ts';
import { isWayForward, judgeWayBack } from '../pins/pin-rules.ts';
import { listPackageNames } from '../required-fixes/judge-fix.ts';
import { findDriverSigns, findUpdateSigns } from './update-signs.ts';

/** What a host must be asked so that these fixes can be judged. */
export function buildPackageQuestion(fixes: RequiredFixes = {}): PackageQuestion {
  const requiredFixes = Object.values(fixes);
  const names = requiredFixes.flatMap(listPackageNames);
  const checks = requiredFixes.flatMap(({ mitigation }) => mitigation?.check ?? []);
  return { names: [...new Set(names)], checks: [...new Set(checks)], refresh: false };
}

export interface UpdatePlan {
  /** The reasons for a reboot. */
  readonly signs: readonly RebootSign[];
  readonly status: UpdateStatus;
  readonly verdicts: Readonly<Record<string, FixVerdict>>;
  /** The fixes that a reboot is meant to meet. */
  readonly remedies: Readonly<Record<string, Remedy>>;
  readonly selected: readonly PendingUpdate[];
  /** The selected updates that must not be left out. */
  readonly required: readonly PendingUpdate[];
  /** The kernel that boots after the installation, if that brings a new one. */
  readonly kernel: string | undefined;
}

const REMEDY_PHRASES: Readonly<Record<Remedy, string>> = {
  reboot: 'is installed but not active',
  install: 'can be installed',
  snapshot: 'may be in the selected snapshot',
  mitigate: 'cannot be installed, but its mitigation can be applied',
};

/** `earlier` is the stored result of the host's previous check. */
export function planUpdates(host: JudgedHost, rules: UpdateRules, earlier?: CheckedHost): UpdatePlan {
  const { history, runningRelease: running = '', nextKernel: next } = host;
  const wanted = selectUpdates(host, rules);
  const newestKernel = updatedKernel(host)?.release;
  const newKernel = wanted.some((update) => update.kernel === newestKernel) ? newestKernel : undefined;
  // A newer kernel would end the pin, and reach the host without its rings.
  const goesBack =
    history && !isWayForward(running, newKernel, history) && judgeWayBack({ running, next }, history);
  const [selected, kernel] = goesBack ? [[], undefined] : [wanted, newKernel];
  const hasStandingRule = rules.patchWithinMs !== undefined;
  const lacking = findOutdated(host);
  // Without the standing rule, a new image is reported, but only a required fix drains a host for it.
  const image = hasStandingRule ? undefined : lacking.installed.find(({ name }) => name === CONTAINER_QEMU);
  const outdated = { ...lacking, installed: lacking.installed.filter((component) => component !== image) };
  const signs: RebootSign[] = [];
  // The standing rule also needs a boot for updates that somebody else has installed.
  if (rules.install !== undefined || hasStandingRule)
    signs.push(...findUpdateSigns(outdated, selected, kernel));
  if (hasStandingRule) signs.push(...findDriverSigns(outdated, selected));

  const { verdicts, remedies, openFixes } = judgeFixes(host, rules, earlier);
  for (const [id, remedy] of Object.entries(remedies))
    signs.push({ code: `fix:${id}:${remedy}`, why: `the fix for ${id} ${REMEDY_PHRASES[remedy]}` });
  const wantsNewestKernel = hasStandingRule || selected.some((update) => update.kernel !== undefined);
  const pinnedKernel = wantsNewestKernel ? findPinnedKernel(host) : undefined;
  return {
    signs,
    status: summarizeUpdates(
      host,
      { outdated, openFixes, pinnedKernel, containerQemu: image?.installed },
      rules,
    ),
    verdicts,
    remedies,
    selected,
    required: goesBack ? [] : selectRequired(host, rules),
    kernel,
  };
}

function judgeFixes(host: JudgedHost, rules: UpdateRules, earlier: CheckedHost | undefined) {
  const verdicts: Record<string, FixVerdict> = {};
  const remedies: Record<string, Remedy> = {};
  const openFixes: string[] = [];
  for (const [id, fix] of Object.entries(rules.fixes ?? {})) {
    const verdict = judgeWithEvidence(id, fix, host, earlier);
    verdicts[id] = verdict;
    if (!isProtected(verdict.state)) openFixes.push(id);
    const remedy = chooseRemedy(fix, verdict, rules);
    if (remedy !== undefined) remedies[id] = remedy;
  }
  return { verdicts, remedies, openFixes };
}

/** A pinned boot loader is reported only if it starts a packaged kernel. */
function findPinnedKernel(host: JudgedHost): string | undefined {
  const isPackaged = host.kernels.some(({ release }) => release === host.nextKernel);
  return isPackaged && isKernelPinned(host) ? host.nextKernel : undefined;
}
