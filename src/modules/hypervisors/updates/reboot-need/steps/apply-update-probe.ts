/** Combines what the package manager has reported with the exit code of the site's own command, updateProbe. */

import { HIGHEST_ORDINARY_EXIT } from '../../../../../core/hosts/host.ts';
import type { NeedSettings, PackageSettings } from '../../../options/need-options.ts';
import { hasOwnUpdateCommands } from '../../../options/own-update-commands.ts';
import type { UpdateStatus } from '../../../tables/updates.ts';
import type { CheckedPackages } from '../../patched/steps/check-packages.ts';

export function applyUpdateProbe(
  checked: CheckedPackages,
  settings: NeedSettings & PackageSettings,
): UpdateStatus {
  const { updateProbe } = settings;
  const status: UpdateStatus =
    checked.kind === 'known' ? checked.plan.status : { kind: 'unknown', why: checked.why };
  if (updateProbe === undefined) return status;
  const { checks = {} } = checked.kind === 'known' ? checked.host : checked;
  // With the site's own installation, an update that the probe finds is already part of the need for a reboot.
  const exit = hasOwnUpdateCommands(settings) ? 0 : checks[updateProbe];
  return exit === undefined ? status : withProbeExit(status, exit);
}

/** The probe exits with 0 if there is no update. */
function withProbeExit(status: UpdateStatus, exit: number): UpdateStatus {
  if (exit === 0) {
    const isProbeTheOnlyAnswer = status.kind === 'unknown' && !status.isListed;
    return isProbeTheOnlyAnswer ? { kind: 'none', listsAge: 0 } : status;
  }
  const hasProbeFailed = exit > HIGHEST_ORDINARY_EXIT;
  if (status.kind === 'pending') return hasProbeFailed ? status : { ...status, byProbe: true };
  if (hasProbeFailed) return { kind: 'unknown', why: `updateProbe failed (exit ${exit})` };
  return { kind: 'pending', byProbe: true };
}
