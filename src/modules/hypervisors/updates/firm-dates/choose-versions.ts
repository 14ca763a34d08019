/**
 * A date that owners have is firm, and the version gives way: if the newest versions may not go to a hypervisor in its
 * night, it gets the newest that may. Clocks, verdicts and "patched" still see all that is on offer.
 */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { ChosenVersions } from '../../names/chosen-versions.ts';
import { asKernelVersion } from '../../names/update.ts';
import type { UpdateRules } from '../../options/need-options.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { PassedRings } from '../../tables/passed-versions.ts';
import type { OpenRecord } from '../../tables/security-updates.ts';
import type { InstalledKernel, JudgedHost } from '../package-managers/host-packages.ts';
import { updatedKernel } from '../patched/boot-kernel.ts';
import { listComponents } from '../patched/components.ts';
import { compareKernels } from '../patched/package-versions.ts';
import { isKernelAllowed } from '../patched/update-rules.ts';
import { planUpdates, type UpdatePlan } from '../reboot-need/plan-updates.ts';
import { listOlderKernels, narrowUpdates } from './narrow-updates.ts';

/**
 * `goes`: all hosts of the kind with a date in that night may get the version. `leads`: it is past its first ring, but only
 * some of them may. `untried`: it is not past its first ring.
 */
export type Standing = 'goes' | 'leads' | 'untried' | 'stopped';

export interface FirmDate {
  readonly at: EpochMs;
  /** The earliest date among the hypervisors of its kind. */
  readonly firstOfKind: EpochMs;
  /** The notices cover no later night. */
  readonly isLastNight: boolean;
  /** `passed` is set if only the record of earlier passes shows that. */
  judge(version: string): { readonly standing: Standing; readonly passed?: PassedRings | undefined };
}

export interface DatedHost {
  readonly host: JudgedHost;
  readonly plan: UpdatePlan;
  readonly rules: UpdateRules;
  /** What it has to get, and by when. */
  readonly records: readonly OpenRecord[];
}

/** A restart that leaves something due sooner than this would be followed by another at once. */
const LEAST_REST_MS = 7 * DAY_MS;

/** Undefined if the host gets the newest versions, whether or not it has to wait for them. */
export function chooseVersions(dated: DatedHost, date: FirmDate): ChosenVersions | undefined {
  const { host, plan, rules, records } = dated;
  const { bootId, nextKernel, runningRelease = '', history } = host;
  if (history?.rejected.includes(runningRelease)) return undefined;
  const barred = [...(history?.bad ?? []), ...(history?.withdrawn ?? [])];
  const standingOf = ({ release }: InstalledKernel): Standing =>
    barred.includes(release) || !isKernelAllowed(release, rules)
      ? 'stopped'
      : date.judge(asKernelVersion(release)).standing;
  const newest = updatedKernel(host);
  const kernel = chooseKernel(host, standingOf);
  if (kernel === undefined) return undefined;
  const leftOut = listComponents(host)
    .filter(({ packageNames }) => plan.selected.some(({ name }) => packageNames.includes(name)))
    .filter(({ installed, installable }) => installable !== installed)
    .map(({ name, installable }) => ({ name, ...date.judge(`${name} ${installable}`) }))
    // A kernel that only its ring gets takes the rest of its update along.
    .filter(
      ({ standing }) => standing !== 'goes' && !(standing === 'leads' && standingOf(kernel) === 'leads'),
    );
  const without = leftOut.map(({ name }) => name);
  const skipsKernel = newest !== undefined && kernel.release !== newest.release;
  if (!skipsKernel && without.length === 0) return undefined;

  const chosen = { bootId, kernel: kernel.release, without };
  const narrowed = narrowUpdates(host, chosen);
  const { signs, remedies } = planUpdates(narrowed ?? host, rules);
  if (narrowed === undefined || (signs.length === 0 && nextKernel === runningRelease)) return undefined;
  // A trial takes a few nights, but a stop may last.
  if (skipsKernel && standingOf(newest) === 'stopped') return chosen;

  const lacking = Object.keys(plan.remedies).filter((id) => remedies[id] !== plan.remedies[id]);
  // Waiting beyond the last night of the notices would cost the date altogether.
  if (lacking.length > 0 && !date.isLastNight) return undefined;
  const staysOpen = ({ fix, package: name = '', version = '' }: OpenRecord): boolean => {
    if (fix !== undefined) return lacking.includes(fix);
    return name === KERNEL ? compareKernels(host)(version, kernel.version) > 0 : without.includes(name);
  };
  // Until the first ring is over, nobody knows whether the first hosts of the kind will get the version. If only the later
  // ones were planned with it, they would seem to need a ring of their own, and lose their dates.
  const isUndecided =
    (skipsKernel && standingOf(newest) === 'untried') ||
    leftOut.some(({ standing }) => standing === 'untried');
  const restsUntil = (isUndecided ? date.firstOfKind : date.at) + LEAST_REST_MS;
  const isDueSoon = records.some((record) => staysOpen(record) && record.due < restsUntil);
  return isDueSoon ? undefined : chosen;
}

/** Undefined if any kernel that the host could boot has to wait for its trial. */
function chooseKernel(
  host: JudgedHost,
  standingOf: (kernel: InstalledKernel) => Standing,
): InstalledKernel | undefined {
  const next = host.kernels.find(({ release }) => release === host.nextKernel);
  const running = next?.release === host.runningRelease ? next : undefined;
  const newestFirst = [updatedKernel(host), ...listOlderKernels(host), running ? undefined : next];
  const find = (standing: Standing) => newestFirst.find((one) => one && standingOf(one) === standing);
  return find('goes') ?? find('leads') ?? running;
}
