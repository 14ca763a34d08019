/** Downloads the required updates of a host, and as many of the others as can be had. For use inside a step. */

import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { StepScope } from '../../../../../core/context.ts';
import type { Host } from '../../../../../core/hosts/host.ts';
import type { PackageManagerName, PendingUpdate } from '../../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS, packageCommandAsRoot } from '../../package-managers/package-managers.ts';
import { firstError } from '../../package-managers/parse-packages.ts';
import type { UpdatePlan } from '../../reboot-need/plan-updates.ts';

type Updates = readonly PendingUpdate[];

interface Download extends Pick<UpdatePlan, 'selected' | 'required'> {
  readonly manager: PackageManagerName;
  readonly timeoutMs: number;
}

type DownloadResult =
  | { readonly kind: 'fetched'; readonly updates: Updates; readonly unfetched?: readonly string[] }
  | { readonly kind: 'failed'; readonly why: string };

interface Failure {
  readonly why: string;
  readonly blamed: Updates;
}

/** Each try may wait for a dead server, perhaps while servers are off. After this time, the untried updates are left out. */
const SEARCH_MS = 5 * MINUTE_MS;

/** What is already in the host's cache is not downloaded again. Throws if the host does not answer. */
export async function fetchUpdates(
  host: Host,
  download: Download,
  { signal, now }: Pick<StepScope, 'signal' | 'now'>,
): Promise<DownloadResult> {
  const { selected, required } = download;
  const tryFetching = (updates: Updates) => tryDownload(host, download, updates, signal);
  const failure = await tryFetching(selected);
  if (failure === undefined) return { kind: 'fetched', updates: selected };

  // New packages come with the updates that depend on them.
  const others = selected.filter((update) => !required.includes(update) && !update.isNew);
  const failureOfRequired = others.length === 0 ? failure : await tryFetching(required);
  if (failureOfRequired !== undefined) return { kind: 'failed', why: failureOfRequired.why };

  const updates = [...required];
  const groups = narrowDown(others, failure);
  const until = now().getTime() + SEARCH_MS;
  for (const group of groups) {
    if (now().getTime() > until) break;
    const failureOfGroup = await tryFetching([...updates, ...group]);
    if (failureOfGroup === undefined) updates.push(...group);
    else groups.push(...narrowDown(group, failureOfGroup));
  }
  const unfetched = others.filter((update) => !updates.includes(update)).map(({ name }) => name);
  return { kind: 'fetched', updates, unfetched };
}

/** The parts of a failed group that are worth a try: all but the blamed updates, or else each half. */
function narrowDown(group: Updates, { blamed }: Failure): Updates[] {
  const rest = group.filter((update) => !blamed.includes(update));
  if (rest.length === 0 || group.length === 1) return [];
  const half = Math.ceil(group.length / 2);
  return rest.length < group.length ? [rest] : [group.slice(0, half), group.slice(half)];
}

async function tryDownload(
  host: Host,
  { manager: name, timeoutMs }: Download,
  updates: Updates,
  signal: AbortSignal,
): Promise<Failure | undefined> {
  // Without names, dnf would download every update.
  if (updates.length === 0) return undefined;
  const manager = PACKAGE_MANAGERS[name];
  const command = packageCommandAsRoot(manager, manager.download(updates), { inEnglish: true });
  const { exit, stdout, stderr } = await host.run(command, { timeoutMs, signal });
  const lines = `${stdout}\n${stderr}`.split('\n');
  const failedWith = (error: string): Failure => ({
    why: `${manager.program} failed with "${error}"`,
    blamed: updates.filter((update) => lines.some((line) => manager.blames(line, update))),
  });
  if (exit !== 0) return failedWith(firstError(lines));
  // dnf succeeds although it has skipped a package.
  const transaction = manager.simulation.parse(exit, lines);
  return transaction.kind === 'unresolvable' ? failedWith(transaction.why) : undefined;
}
