/** Keeps a kernel that is left out from being installed through another package, by asking the package manager what it would bring. */

import type { Host } from '../../../../../core/hosts/host.ts';
import type { HostPackages, PendingUpdate } from '../host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers.ts';
import { runSimulation } from './simulate-transaction.ts';

interface Selection {
  readonly selected: readonly PendingUpdate[];
  /** All updates that are on offer, if the packages list only a part of them. */
  readonly offered?: readonly PendingUpdate[];
}

/**
 * Sets `skippedFor` of the selected updates that would bring a kernel which is not selected. Returns `packages` itself if there
 * are none. It asks the host only if a kernel is left out, and throws if the host does not answer.
 */
export async function markKernelPullers<Packages extends HostPackages>(
  host: Host,
  packages: Packages,
  { selected, offered = listPending(packages) }: Selection,
  signal: AbortSignal,
): Promise<Packages> {
  const { repositories, isInstalling } = packages;
  const kernels = offered.filter((update) => update.kernel !== undefined && !selected.includes(update));
  if (kernels.length === 0 || selected.length === 0 || repositories.kind === 'unknown') return packages;
  const { install, simulation } = PACKAGE_MANAGERS[packages.manager];
  // The solver would wait for the other installation, or sudo would report it as an incident. Nothing can be installed then.
  if (simulation.needsRoot && (isInstalling || repositories.notRefreshed !== undefined)) return packages;

  // Without names, dnf would install every update.
  const simulate = async (updates: readonly PendingUpdate[]) =>
    updates.length === 0 ? [] : (await runSimulation(host, packages, install(updates), signal)).lines;
  const pulls = async (updates: readonly PendingUpdate[]) => pullsIn(await simulate(updates), kernels);
  let kept: readonly PendingUpdate[] = selected.filter(({ isNew }) => !isNew);
  if (!(await pulls(kept))) return packages;
  do {
    const pullers = await findPullers(kept, pulls);
    kept = kept.filter((update) => !pullers.includes(update));
  } while (await pulls(kept));

  const lines = await simulate(kept);
  const isInstalled = (update: PendingUpdate) =>
    update.isNew ? pullsIn(lines, [update]) : kept.includes(update);
  const pending = repositories.pending.map(
    (update): PendingUpdate =>
      selected.includes(update) && !isInstalled(update) ? { ...update, skippedFor: 'kernel' } : update,
  );
  return { ...packages, repositories: { ...repositories, pending } };
}

/** For updates that bring the kernel. Halving them takes few simulations, even among hundreds. */
async function findPullers(
  updates: readonly PendingUpdate[],
  pulls: (updates: readonly PendingUpdate[]) => Promise<boolean>,
): Promise<readonly PendingUpdate[]> {
  if (updates.length === 1) return updates;
  const middle = Math.ceil(updates.length / 2);
  const found: PendingUpdate[] = [];
  for (const half of [updates.slice(0, middle), updates.slice(middle)])
    if (await pulls(half)) found.push(...(await findPullers(half, pulls)));
  return found.length > 0 ? found : updates;
}

export function listPending({ repositories }: HostPackages): readonly PendingUpdate[] {
  return repositories.kind === 'known' ? repositories.pending : [];
}

/** Whether the output of a simulated installation has one of these updates. */
export function pullsIn(output: readonly string[], updates: readonly PendingUpdate[]): boolean {
  const words = output.join(' ').split(/[\s()]+/);
  // apt may print the old version between a name and the new one, and dnf the architecture.
  return updates.some(({ name, version }) =>
    words.some((word, at) => word === name && words.slice(at + 1, at + 3).includes(version ?? '')),
  );
}
