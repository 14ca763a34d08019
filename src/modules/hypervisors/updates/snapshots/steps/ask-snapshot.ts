/** Whether a machine is on the package snapshot that its job selects. */
import { z } from 'zod';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Host } from '../../../../../core/hosts/host.ts';
import type { PackageSettings } from '../../../options/need-options.ts';
import { PreUpdateCommandSchema, snapshotSettings } from '../../../options/snapshot-options.ts';
import type { SnapshotStatus } from '../../package-managers/host-packages.ts';
import {
  type HostSnapshot,
  isNewerSnapshot,
  parseSnapshot,
  selectedSnapshot,
  whyDowngrade,
  whyNotOn,
} from '../package-snapshot.ts';

const PROBE_MS = 60_000;

/**
 * Returns undefined if the host is on the selected snapshot, or if none is selected. `refused` means that selecting
 * the snapshot might downgrade the host.
 */
export async function askSnapshot(
  host: Host,
  { before = [], snapshot, snapshotProbe, allowOlderSnapshot }: PackageSettings,
  signal: AbortSignal,
): Promise<{ readonly why: string; readonly refused: boolean } | undefined> {
  const wanted = selectedSnapshot({ before, snapshot });
  if (wanted === undefined || snapshotProbe === undefined) return undefined;
  const current = await askHostSnapshot(host, snapshotProbe, signal);
  const downgrade = allowOlderSnapshot ? undefined : whyDowngrade(current, wanted);
  if (downgrade !== undefined)
    return {
      why: joinClauses(downgrade, `To select ${wanted} anyway, add --option allowOlderSnapshot=true`),
      refused: true,
    };
  const why = whyNotOn(current, wanted);
  return why === undefined ? undefined : { why, refused: false };
}

const Selection = z.object({ before: z.array(PreUpdateCommandSchema).default([]), ...snapshotSettings });

/**
 * `configured` are the options of the job that updates the machine, as the site has written them, so that a run which
 * tries out another snapshot sets no deadline. Returns undefined if they select none.
 */
export async function askSnapshotStatus(
  host: Host,
  configured: unknown,
  signal: AbortSignal,
): Promise<SnapshotStatus | undefined> {
  const { data: selection } = Selection.safeParse(configured);
  const selected = selection && selectedSnapshot(selection);
  if (selected === undefined || selection?.snapshotProbe === undefined) return undefined;
  const current = await askHostSnapshot(host, selection.snapshotProbe, signal).catch(() => undefined);
  signal.throwIfAborted();
  if (current === undefined || 'unknown' in current) return { kind: 'unknown', selected };
  const isReached = current.name === selected || isNewerSnapshot(current.name, selected);
  return { kind: isReached ? 'reached' : 'behind', selected };
}

async function askHostSnapshot(
  host: Host,
  snapshotProbe: string,
  signal: AbortSignal,
): Promise<HostSnapshot> {
  return parseSnapshot(await host.run(['sh', '-c', snapshotProbe], { timeoutMs: PROBE_MS, signal }));
}
