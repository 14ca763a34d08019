/** Asks a host whether its SSH user may reboot it and install packages. Changes nothing, and throws if it does not answer. */

import type { Host } from '../../../../../core/hosts/host.ts';
import {
  parseSudo,
  type SudoAnswer,
  type SudoCommand,
  sudoProbe,
} from '../../../machine/probes/sudo-rules.ts';
import {
  FIND_MANAGER,
  isPackageManager,
  PACKAGE_MANAGERS,
  packageCommandAsRoot,
} from '../../package-managers/package-managers.ts';

const PROBE_MS = 60_000;

export async function askSudo(host: Host, command: SudoCommand, signal: AbortSignal): Promise<SudoAnswer> {
  return parseSudo(command, await host.run(sudoProbe(command), { signal, timeoutMs: PROBE_MS }));
}

/** Applies to the default of the option `reboot`. A site's own command cannot be tested. */
export function askRightToReboot(host: Host, signal: AbortSignal): Promise<SudoAnswer> {
  return askSudo(host, ['systemctl', 'reboot'], signal);
}

/**
 * Returns undefined if the host has no supported package manager. Asking that program for its version shows whether
 * sudo also lets the variables through.
 */
export async function askRightToInstall(
  host: Host,
  signal: AbortSignal,
): Promise<(SudoAnswer & { readonly program: string }) | undefined> {
  const limits = { signal, timeoutMs: PROBE_MS };
  const found = (await host.run(['sh', '-c', FIND_MANAGER], limits)).stdout.trim();
  if (!isPackageManager(found)) return undefined;
  const manager = PACKAGE_MANAGERS[found];
  const { program, environment } = manager;
  const sudo = await askSudo(host, [program, ''], signal);
  const isAllowed =
    sudo.isAllowed && (await host.run(packageCommandAsRoot(manager, ['--version']), limits)).exit === 0;
  return { program, isAllowed, rule: `${environment.length > 0 ? 'SETENV: ' : ''}${sudo.rule.trim()}` };
}
