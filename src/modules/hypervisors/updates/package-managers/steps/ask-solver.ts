/** Asks the solver of a host's package manager which of the listed updates it would leave out. */
import type { Host } from '../../../../../core/hosts/host.ts';
import type { HostPackages, PendingUpdate } from '../host-packages.ts';
import { PACKAGE_MANAGERS, packageCommandAsRoot } from '../package-managers.ts';
import { roleOn } from '../package-roles.ts';

/** Sets `skippedFor` of the pending updates. Throws if the host does not answer. */
export async function markSkippedUpdates(
  host: Host,
  packages: HostPackages,
  limits: { readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<HostPackages> {
  const { repositories, isInstalling } = packages;
  const manager = PACKAGE_MANAGERS[packages.manager];
  const { solver, privateLists } = manager;
  if (solver === undefined || repositories.kind === 'unknown') return packages;
  // The solver would wait for the other installation, or sudo would report it as an incident.
  if (isInstalling || repositories.notRefreshed !== undefined) return packages;

  const listSkipped = async (updates: readonly PendingUpdate[], args: readonly string[]) => {
    if (updates.length === 0) return [];
    const lists = repositories.isPrivate ? privateLists.options : [];
    const command = packageCommandAsRoot(manager, [...lists, ...args], { inEnglish: true });
    const { stdout } = await host.run(command, limits);
    return solver.listSkipped(updates, stdout.split('\n'));
  };
  const others = repositories.pending.filter(({ name, isHeld }) => !isHeld && !roleOn(packages, name));
  const skipped = await listSkipped(others, solver.withLocks);
  const broken = await listSkipped(skipped, solver.withoutLocks);
  const pending = repositories.pending.map((update): PendingUpdate => {
    if (!skipped.includes(update)) return update;
    return { ...update, skippedFor: broken.includes(update) ? 'dependency' : 'lock' };
  });
  return { ...packages, repositories: { ...repositories, pending } };
}
