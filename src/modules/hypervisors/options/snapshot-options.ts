/** Job options for snapshots of package repositories, shared by the jobs that reboot hypervisors and clustered machines. */

import { z } from 'zod';
import { placeholderNames } from '../../../common/text/placeholders.ts';
import { type LongSiteCommand, longSiteCommand } from './site-command.ts';

const NonEmpty = z.string().min(1);

/** A command of the option `before`, which makes new packages available to a machine. */
export const PreUpdateCommandSchema = longSiteCommand(NonEmpty).refine(
  (command) => !selectsSnapshot(command) || isForOneMachine(command),
  {
    path: ['run'],
    error:
      'must contain {{ machine }} if it contains {{ snapshot }}, because a snapshot is selected for one machine at a time',
  },
);

/** The name becomes part of commands, so it can be neither a flag nor shell syntax. YAML reads 20261201 as a number. */
const Snapshot = z.preprocess(
  (name) => (Number.isInteger(name) ? String(name) : name),
  z.string().regex(/^\w[\w.:+/-]*$/, { error: 'must be a name such as 20261201 or prod/2026-12-01' }),
);

export const snapshotSettings = {
  snapshotProbe: NonEmpty.optional().describe(
    'Shell command that runs on a machine and prints which snapshot of the package repositories the machine is pinned to',
  ),
  snapshot: Snapshot.optional().describe(
    'The snapshot of the package repositories that all machines should use. A machine is switched to it by the commands in the option `before` that contain {{ snapshot }}',
  ),
  allowOlderSnapshot: z
    .boolean()
    .default(false)
    .describe(
      'Switch a machine to the configured package snapshot even if it uses a newer or unknown snapshot. This may downgrade packages',
    ),
};

export type PreUpdateCommand = LongSiteCommand;

export interface PackageSources {
  readonly before: readonly PreUpdateCommand[];
  /** The package snapshot that all machines should be on. */
  readonly snapshot?: string | undefined;
  readonly allowOlderSnapshot?: boolean;
}

export function isForOneMachine({ on, run }: Pick<PreUpdateCommand, 'on' | 'run'>): boolean {
  return [on, ...run].flatMap(placeholderNames).includes('machine');
}

export function selectsSnapshot({ run }: Pick<PreUpdateCommand, 'run'>): boolean {
  return run.flatMap(placeholderNames).includes('snapshot');
}
