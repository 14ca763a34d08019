/** What the choice of its boot loader means for a machine's need for a reboot. */

import { formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { ReportSection } from '../../../../core/reports/report.ts';
import { followGrubbyCommand, GRUBBY_IS_IGNORED } from '../../machine/next-boot/pin-commands.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { KernelHistory } from '../../tables/bad-kernels.ts';
import type { PinFailure } from '../../tables/last-seen.ts';
import { type KnownNeed, notReadyForReboot, type RebootNeed } from '../../tables/reboot-need.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { findOutdated } from '../patched/outdated-components.ts';

/** For a machine that would boot a rejected kernel. */
export function unpinnedNeed(rejected: string, failure: PinFailure | undefined): RebootNeed {
  const why =
    failure === undefined
      ? `it would boot the rejected kernel ${rejected}. The next campaign pins an older one, unless the host is claimed or its job is not armed for it`
      : joinClauses(`it cannot go back from kernel ${rejected}`, failure.why);
  return notReadyForReboot(why, true, failure?.command);
}

/** For a machine whose boot loader has passed over the kernel that its update has installed. */
export function ignoredKernelNeed(
  kernel: string,
  boot: Pick<KnownNeed, 'next' | 'ignoresGrubby'>,
): RebootNeed {
  const why = `kernel ${kernel} is installed, but the boot loader still starts ${boot.next}`;
  return boot.ignoresGrubby
    ? notReadyForReboot(joinClauses(why, GRUBBY_IS_IGNORED), true, followGrubbyCommand(kernel))
    : notReadyForReboot(`${why}. Make the new kernel its default`, true);
}

/** The package of a rejected kernel keeps asking for a reboot, even if the machine was pinned before it could boot it. */
export function withoutAvoidedKernel(need: KnownNeed, { pin }: KernelHistory): KnownNeed {
  if (!need.signs?.every(isRequestOfPackage) || pin?.kernel !== need.running) return need;
  return { ...need, need: 'no', signs: undefined, why: `kernel ${need.running} is running and boots next` };
}

/** A withdrawn kernel is no reason for a reboot while it is stopped, unless the machine also lacks one that is on offer. */
export function withoutWithdrawnKernel(need: KnownNeed, host: JudgedHost | undefined): KnownNeed {
  const { running, next, signs } = need;
  const { withdrawn = [], bad = [] } = host?.history ?? {};
  if (host === undefined || next === running || !withdrawn.includes(next) || !bad.includes(next)) return need;
  const isOnlyForKernel = signs?.every((code) => code === `kernel:${next}` || isRequestOfPackage(code));
  if (!isOnlyForKernel || findOutdated(host).installed.some(({ name }) => name === KERNEL)) return need;
  const why = `kernel ${running} is running, and the withdrawn kernel ${next} boots next`;
  return { ...need, need: 'no', signs: undefined, why };
}

function isRequestOfPackage(sign: string): boolean {
  return sign.startsWith('reboot-required:') || sign === 'needs-restarting';
}

/** A warning for the dry run, which comes before any of these hosts has kept its old kernel. */
export function ignoredGrubbySection(needs: Readonly<Record<string, RebootNeed>>): ReportSection {
  const names = Object.entries(needs).flatMap(([name, need]) =>
    need.need !== 'unclear' && need.ignoresGrubby ? name : [],
  );
  const item = {
    code: 'grubby-ignored',
    facts: { hypervisors: names },
    text: `${formatList(names.toSorted(byName), 5)} may keep an old kernel after an update. ${GRUBBY_IS_IGNORED}.`,
    actions: [{ label: 'On each host, run', command: followGrubbyCommand() }],
  };
  return { key: 'boot-loaders', title: 'Boot loaders', items: names.length === 0 ? [] : [item] };
}
