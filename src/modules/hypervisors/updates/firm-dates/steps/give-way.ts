/** Chooses the versions of a hypervisor with a date, and checks that exactly those can be installed. For use inside a step. */

import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { listNewVersions } from '../../../names/update.ts';
import type { NeedSettings, PackageSettings } from '../../../options/need-options.ts';
import { hasOwnUpdateCommands } from '../../../options/own-update-commands.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import type { KnownNeed } from '../../../tables/reboot-need.ts';
import { whyUpdateWouldFail } from '../../install/steps/foresee-update.ts';
import { PACKAGE_MANAGERS } from '../../package-managers/package-managers.ts';
import { roleOn } from '../../package-managers/package-roles.ts';
import { listPending, pullsIn } from '../../package-managers/steps/kernel-pullers.ts';
import { runSimulation } from '../../package-managers/steps/simulate-transaction.ts';
import { findBootVersions } from '../../patched/boot-versions.ts';
import { type KnownPackages, updateRulesOf, withChosenVersions } from '../../patched/steps/check-packages.ts';
import { chooseVersions, type FirmDate } from '../choose-versions.ts';
import { describeLeftForLater } from '../narrow-updates.ts';

interface DatedCheck {
  readonly name: string;
  readonly settings: NeedSettings & PackageSettings;
  readonly checked: KnownPackages;
  readonly date: FirmDate;
}

interface GivenWay extends Pick<KnownNeed, 'chosenVersions' | 'passedRings'> {
  readonly checked: KnownPackages;
  readonly why: string;
}

/** Undefined if the host gets the newest versions, also because older ones cannot be had. */
export async function giveWay(
  ctx: Clients,
  scope: CheckScope,
  { name, settings, checked: whole, date }: DatedCheck,
): Promise<GivenWay | undefined> {
  if (settings.install === undefined || hasOwnUpdateCommands(settings)) return undefined;
  const rules = updateRulesOf(ctx, settings);
  const { records = [] } = (await scope.table(FIX_EVIDENCE).get(name)) ?? {};
  const chosenVersions = chooseVersions({ ...whole, rules, records }, date);
  const asked = { host: ctx.host(name), signal: scope.signal };
  const checked = chosenVersions && (await withChosenVersions(asked, whole, chosenVersions, rules));
  if (chosenVersions === undefined || checked === undefined) return undefined;
  const { host, plan } = checked;
  if (await whyUpdateWouldFail(ctx, scope, { name, settings, checked, resolves: false })) return undefined;
  if (plan.selected.length > 0) {
    const { install, simulation } = PACKAGE_MANAGERS[host.manager];
    const { exit, lines } = await runSimulation(ctx.host(name), host, install(plan.selected), scope.signal);
    const leftOut = listPending(whole.host).filter(
      (update) => roleOn(host, update.name) !== undefined && !listPending(host).includes(update),
    );
    if (simulation.parse(exit, lines).kind !== 'resolved' || pullsIn(lines, leftOut)) return undefined;
  }

  const brings = { ...findBootVersions(host, plan.selected), previousKernel: host.runningRelease ?? '' };
  const passed = listNewVersions({ kernel: chosenVersions.kernel, brings }).flatMap((version) => {
    const rings = date.judge(version).passed;
    return rings === undefined ? [] : [[version, rings] as const];
  });
  const passedRings = passed.length > 0 ? Object.fromEntries(passed) : undefined;
  return { checked, chosenVersions, passedRings, why: describeLeftForLater(whole.host, chosenVersions) };
}
