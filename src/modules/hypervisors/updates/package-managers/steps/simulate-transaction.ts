/** Asks a host's package manager what a command would do, without doing it. Throws if the host does not answer. */
import type { Host } from '../../../../../core/hosts/host.ts';
import type { HostPackages } from '../host-packages.ts';
import type { Transaction } from '../package-manager.ts';
import { PACKAGE_MANAGERS, packageCommandAsRoot } from '../package-managers.ts';
import { PACKAGE_PROBE_MS } from './ask-packages.ts';

/** `args` are those of the real command. It is resolved against the package lists from which the packages were read. */
export async function simulateTransaction(
  host: Host,
  packages: Pick<HostPackages, 'manager' | 'repositories'>,
  args: readonly string[],
  signal: AbortSignal,
): Promise<Transaction> {
  const { exit, lines } = await runSimulation(host, packages, args, signal);
  return PACKAGE_MANAGERS[packages.manager].simulation.parse(exit, lines);
}

export async function runSimulation(
  host: Host,
  { manager: name, repositories }: Pick<HostPackages, 'manager' | 'repositories'>,
  args: readonly string[],
  signal: AbortSignal,
): Promise<{ readonly exit: number; readonly lines: readonly string[] }> {
  const manager = PACKAGE_MANAGERS[name];
  const { needsRoot, adapt } = manager.simulation;
  const isPrivate = repositories.kind === 'known' && repositories.isPrivate;
  const simulated = [...adapt(args), ...(isPrivate ? manager.privateLists.options : [])];
  const command = needsRoot
    ? packageCommandAsRoot(manager, simulated, { inEnglish: true })
    : ['sh', '-c', `LC_ALL=C ${manager.program} "$@"`, manager.program, ...simulated];
  const { exit, stdout, stderr } = await host.run(command, { timeoutMs: PACKAGE_PROBE_MS, signal });
  return { exit, lines: `${stdout}\n${stderr}`.split('\n') };
}
