/** The options of the job `roll-services`. */

import { z } from 'zod';
import { ClusterSchema } from '../hypervisors/machine/roles/clusters/cluster-schema.ts';
import { needSettings } from '../hypervisors/options/need-options.ts';
import { rebootSettings } from '../hypervisors/options/reboot-options.ts';
import {
  isForOneMachine,
  PreUpdateCommandSchema,
  selectsSnapshot,
  snapshotSettings,
} from '../hypervisors/options/snapshot-options.ts';

const NonEmpty = z.string().min(1);

const { kernels, bootFiles, bootFreeMb, removeOldKernels, updateProbe, updateWithinMinutes } = needSettings;
const { nextKernel, reboot, outsideWindow } = rebootSettings;

export const RollOptions = z
  .strictObject({
    clusters: z
      .record(NonEmpty, ClusterSchema)
      .refine((clusters) => Object.keys(clusters).length > 0, { error: 'must contain at least one cluster' })
      .describe(
        'The clustered services to update, by name. Example: { galera: { kind: galera, units: [mariadb], members: [ctl1, ctl2, ctl3] } }',
      ),
    before: z
      .array(PreUpdateCommandSchema)
      .default([])
      .describe(
        'Commands that make new packages available to the machines. Example: [{ on: aquilon, run: [aq, compile, --hostname, "{{ machine }}"] }]. A command that contains {{ machine }} runs for one machine at a time. Any other command runs once for all machines, and service restarts are blocked until the packages are installed',
      ),
    ...snapshotSettings,
    install: needSettings.install.describe(
      'Install updates with apt or dnf. `all` installs every pending update, and `needed` only those of the kernel, its drivers, QEMU, libvirt and the microcode',
    ),
    removeOldKernels,
    update: NonEmpty.optional().describe(
      'Shell command that installs the package updates on a machine. Omit it if your machines install updates automatically',
    ),
    updateProbe,
    updateWithinMinutes,
    startWithinSeconds: z
      .number()
      .nonnegative()
      .default(30)
      .describe(
        'How many seconds to wait for a machine to start installing its new packages. After that, the run continues with the other machines',
      ),
    restartsOnly: z
      .boolean()
      .default(false)
      .describe('Only restart systemd units, and never reboot a machine'),
    nextKernel,
    kernels,
    bootFiles,
    bootFreeMb,
    reboot,
    backWithinMinutes: z
      .number()
      .positive()
      .default(30)
      .describe('How many minutes to wait for the clusters to become healthy. After that, the run fails'),
    settleMinutes: z
      .number()
      .nonnegative()
      .default(2)
      .describe('How many minutes to pause before updating the next machine'),
    pollSeconds: z
      .number()
      .positive()
      .default(10)
      .describe('How many seconds to wait between health checks of the clustered services'),
    outsideWindow,
  })
  .refine(({ install, before }) => install === undefined || before.length === 0, {
    path: ['install'],
    error: 'cannot be combined with `before`; use `update` and `updateProbe` instead',
  })
  .refine(
    ({ install, update, updateProbe }) => update === undefined || (updateProbe ?? install) !== undefined,
    {
      path: ['updateProbe'],
      error: 'is required with `update`, so that Nightshift can tell which machines need the update',
    },
  )
  .refine(
    ({ before, snapshot, snapshotProbe }) =>
      snapshotProbe !== undefined || (snapshot === undefined && !before.some(selectsSnapshot)),
    {
      path: ['snapshotProbe'],
      error: 'is required to select a snapshot, so that Nightshift can tell which snapshot a machine uses',
    },
  )
  .refine(({ before, updateProbe }) => updateProbe !== undefined || !before.some(isForOneMachine), {
    path: ['updateProbe'],
    error:
      'is required when a `before` command contains {{ machine }}, so that Nightshift can tell when a machine has installed its packages',
  });

export type RollSettings = z.output<typeof RollOptions>;
