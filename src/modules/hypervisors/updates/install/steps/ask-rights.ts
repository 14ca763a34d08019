/** Asks a host whether its SSH user may reboot it and install packages. Changes nothing, and throws if it does not answer. */

import type { Host } from '../../../../../core/hosts/host.ts';
import type { Probe } from '../../../machine/probes/several-probes.ts';
import {
  parseSudo,
  type SudoAnswer,
  type SudoCommand,
  sudoProbe,
} from '../../../machine/probes/sudo-rules.ts';
import type { PackageManagerName } from '../../package-managers/host-packages.ts';
import {
  FIND_MANAGER,
  isPackageManager,
  mayRunAsRoot,
  PACKAGE_MANAGERS,
} from '../../package-managers/package-managers.ts';

const PROBE_MS = 60_000;
const REBOOT: SudoCommand = ['systemctl', 'reboot'];
const MANAGER_PROBE = ['sh', '-c', FIND_MANAGER];

/** What `askRightToReboot` runs. */
export const RIGHT_TO_REBOOT_PROBE = sudoProbe(REBOOT);

/** What `askRightToInstall` runs on a host with this package manager. */
export function listRightToInstallProbes(name: PackageManagerName): Probe[] {
  return [MANAGER_PROBE, sudoProbe([PACKAGE_MANAGERS[name].program, '']), rootProbe(name)];
}

function rootProbe(name: PackageManagerName): Probe {
  return ['sh', '-c', mayRunAsRoot(PACKAGE_MANAGERS[name])];
}

export async function askSudo(host: Host, command: SudoCommand, signal: AbortSignal): Promise<SudoAnswer> {
  return parseSudo(command, await host.run(sudoProbe(command), { signal, timeoutMs: PROBE_MS }));
}

/** Applies to the default of the option `reboot`. A site's own command cannot be tested. */
export function askRightToReboot(host: Host, signal: AbortSignal): Promise<SudoAnswer> {
  return askSudo(host, REBOOT, signal);
}

/** Returns undefined if the host has no supported package manager. */
export async function askRightToInstall(
  host: Host,
  signal: AbortSignal,
): Promise<(SudoAnswer & { readonly program: string }) | undefined> {
  const limits = { signal, timeoutMs: PROBE_MS };
  const found = (await host.run(MANAGER_PROBE, limits)).stdout.trim();
  if (!isPackageManager(found)) return undefined;
  const { program, environment } = PACKAGE_MANAGERS[found];
  const sudo = await askSudo(host, [program, ''], signal);
  const isAllowed = sudo.isAllowed && (await host.run(rootProbe(found), limits)).exit === 0;
  return { program, isAllowed, rule: `${environment.length > 0 ? 'SETENV: ' : ''}${sudo.rule.trim()}` };
}
