/** Job options for package snapshots, shared by the jobs that reboot hypervisors and clustered machines. */
import { z } from 'zod';
import { isForOneMachine, selectsSnapshot } from '../package-snapshot.ts';

const NonEmpty = z.string().min(1);

export const OfferCommand = z
  .strictObject({
    on: NonEmpty.describe('Host that runs the command'),
    run: z.array(NonEmpty).min(1).describe('The command and its arguments, as a list'),
    withinMinutes: z.number().positive().default(60).describe('Timeout for the command, in minutes'),
  })
  .refine((command) => !selectsSnapshot(command) || isForOneMachine(command), {
    path: ['run'],
    error:
      'must contain {{ machine }} if it contains {{ snapshot }}, because a snapshot is selected for one machine at a time',
  });

/** It becomes part of commands, so it can be neither a flag nor shell syntax. YAML reads 20261201 as a number. */
const Snapshot = z.preprocess(
  (name) => (Number.isInteger(name) ? String(name) : name),
  z.string().regex(/^\w[\w.:+/-]*$/, { error: 'must be a name such as 20261201 or prod/2026-12-01' }),
);

export const snapshotSettings = {
  snapshotProbe: NonEmpty.optional().describe(
    'Shell command that runs on a machine and prints the package snapshot that the machine is locked to',
  ),
  snapshot: Snapshot.optional().describe(
    'Package snapshot that all machines should use. The commands in `before` that contain {{ snapshot }} switch a machine to it',
  ),
  allowOlderSnapshot: z
    .boolean()
    .default(false)
    .describe(
      'Switch to the snapshot even if a machine is on a newer or unknown snapshot. This may downgrade packages',
    ),
};
