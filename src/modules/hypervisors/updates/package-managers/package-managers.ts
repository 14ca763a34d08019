/** The supported package managers, in the order in which they are looked for, and how their commands become root. */
import { shellQuote } from '../../../../common/text/shell-quote.ts';
import { apt } from './apt.ts';
import { dnf } from './dnf.ts';
import type { PackageManagerName } from './host-packages.ts';
import type { PackageManager } from './package-manager.ts';

export const PACKAGE_MANAGERS: Readonly<Record<PackageManagerName, PackageManager>> = { apt, dnf };

/** Shell script that prints the name of the host's package manager. */
export const FIND_MANAGER = Object.entries(PACKAGE_MANAGERS)
  .map(([name, { isThere }]) => `if ${isThere}; then echo ${name}; exit; fi`)
  .join('\n');

export function isPackageManager(name: string | undefined): name is PackageManagerName {
  return name !== undefined && Object.hasOwn(PACKAGE_MANAGERS, name);
}

/**
 * Shell condition: the package manager can be run as root. Asking it for its version shows whether sudo also lets the
 * variables through. `sudo -l` comes first, because sudo reports a refused command as an incident.
 */
export function mayRunAsRoot(manager: PackageManager): string {
  const version = packageCommandAsRoot(manager, ['--version']).map(shellQuote).join(' ');
  return `[ "$(id -u)" = 0 ] || { sudo -n -l ${manager.program} && ${version}; } >/dev/null 2>&1`;
}

/** The command line that runs the package manager as root. sudo refuses instead of asking for a password. */
export function packageCommandAsRoot(
  { program, environment }: PackageManager,
  args: readonly string[],
  { inEnglish = false } = {},
): string[] {
  const command = [...environment, program, '"$@"'].join(' ');
  // sudo keeps the locale of its caller, which needs no `SETENV`.
  const locale = inEnglish ? 'LC_ALL=C ' : '';
  const script = `if [ "$(id -u)" = 0 ]; then ${locale}${command}; else ${locale}sudo -n ${command}; fi`;
  return ['sh', '-c', script, program, ...args];
}
