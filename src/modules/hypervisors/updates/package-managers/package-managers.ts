/** The supported package managers, in the order in which they are looked for, and how their commands become root. */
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
