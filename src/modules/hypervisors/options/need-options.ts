/** Job options for the kernel to boot and the update before it, shared by all jobs that reboot. */

import { z } from 'zod';
import { commonPatterns, LAYERS } from '../../../common/option-layers.ts';
import type { Settings } from '../../../common/record-type.ts';
import { placeholderNames } from '../../../common/text/placeholders.ts';
import type { ChosenVersions } from '../names/chosen-versions.ts';
import type { RequiredFixes } from './required-fixes.ts';
import { longSiteCommand } from './site-command.ts';
import {
  isForOneMachine,
  type PackageSources,
  PreUpdateCommandSchema,
  snapshotSettings,
} from './snapshot-options.ts';

/** The value of the option `nextKernel` that asks the boot loader. Any other value is a shell command. */
export const ASK_BOOT_LOADER = 'auto';

/** A list, or its items as people type them: `6.1.0-28*, 6.1.0-30*`. */
export const TextList = z.union([
  z.array(z.string().min(1)),
  z.string().transform((text) => text.split(',').map((item) => item.trim())),
]);

/** The patterns that both lists allow. An empty list allows every kernel, so lists with nothing in common give `none`. */
function narrowKernels(below: readonly string[], above: readonly string[]): readonly string[] {
  if (below.length === 0 || above.length === 0) return [...below, ...above];
  const common = commonPatterns(below, above);
  return common.length === 0 ? ['none'] : common;
}

export const needSettings = {
  nextKernel: z
    .string()
    .default(ASK_BOOT_LOADER)
    .describe(
      'Shell command that runs on the host and prints the kernel that will boot next. With auto, Nightshift reads it from ostree, grubby or GRUB',
    ),
  setKernel: z
    .array(
      longSiteCommand(z.string().min(1)).refine(isForOneMachine, {
        error: 'must contain {{ machine }}, because each machine gets its own kernel',
      }),
    )
    .refine((commands) => commands.flatMap(({ run }) => run.flatMap(placeholderNames)).includes('kernel'), {
      error: 'must contain {{ kernel }}, which stands for the kernel to boot',
    })
    .optional()
    .describe(
      'Commands that make a machine boot {{ kernel }}, in the form of the option before. `go-back` runs them instead of changing GRUB, and they run again if a newly installed kernel does not boot next. They must be safe to repeat',
    ),
  kernels: TextList.default([])
    .register(LAYERS, { combine: narrowKernels })
    .describe(
      'Kernel versions that a hypervisor may be rebooted into. Use * as a wildcard. An empty list allows every kernel',
    ),
  bootFiles: z
    .boolean()
    .default(true)
    .describe(
      'Do not reboot a hypervisor if the image or modules of its next kernel are missing, or if its initramfs is missing or damaged',
    ),
  bootFreeMb: z
    .number()
    .nonnegative()
    .default(16)
    .describe('Do not reboot a hypervisor that has less than this many MiB free in /boot'),
  install: z
    .enum(['needed', 'all'])
    .optional()
    .describe(
      'Install updates with apt or dnf on each hypervisor after its migrations. `needed` installs the kernel, its drivers, QEMU, libvirt, the microcode and the packages of `fixes`, and `all` adds every other obtainable update, except those of the container engine, Ceph and Open vSwitch. With either value, a pending update of those packages is a reason for a reboot',
    ),
  removeOldKernels: z
    .boolean()
    .default(false)
    .describe(
      'With the option install, remove the kernels that apt calls unneeded, so that /boot does not fill up. The running kernel, the last good one before it and pinned ones stay',
    ),
  update: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Shell command that installs updates, such as packages or firmware. It runs on the host after the drain and before the reboot, in place of the command of the option install',
    ),
  updateProbe: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Shell command that runs on the host and exits with 0 if no update is pending. Otherwise, the host is shown as needing an update. With the option update or before, it is also updated and rebooted',
    ),
  before: z
    .array(
      PreUpdateCommandSchema.refine(isForOneMachine, {
        error: 'must contain {{ machine }}, because hypervisors are updated one at a time',
      }),
    )
    .default([])
    .describe(
      'Commands that make new packages available to a hypervisor after its drain, such as [{ on: aquilon, run: [aq, compile, --hostname, "{{ machine }}"] }]',
    ),
  ...snapshotSettings,
  updateWithinMinutes: z
    .number()
    .positive()
    .default(60)
    .describe('Timeout for installing the updates on a hypervisor, in minutes'),
  maxUptimeDays: z
    .int()
    .positive()
    .optional()
    .describe('Reboot hypervisors that have been up for this many days'),
  firmwareProbe: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Shell command that runs on the host and exits with a code other than 0 if new firmware will be installed at the next reboot',
    ),
};

/** How new packages become available to hypervisors, if commands on another host have to provide them. */
export type PackageSettings = Partial<PackageSources & Settings<typeof snapshotSettings>>;

type ProbeSettings = Omit<Settings<typeof needSettings>, keyof PackageSettings>;

/** Some jobs have only a part of these options. An absent one switches its requirement off. */
export interface NeedSettings extends Partial<ProbeSettings> {
  readonly nextKernel: string;
  readonly chosenVersions?: ChosenVersions | undefined;
  /** The host is asked every few seconds, so its initramfs is not unpacked. Not an option of jobs. */
  readonly isPolling?: boolean;
  /** An update will replace the next kernel, so it is not judged by its version or its drivers. Not an option of jobs. */
  readonly expectsNewKernel?: boolean;
  /** The command that will reboot the host. Absent if nothing is rebooted. */
  readonly reboot?: string;
}

export interface UpdateRules {
  /** What the campaign has chosen in place of the newest versions. */
  readonly chosenVersions?: ChosenVersions | undefined;
  readonly install?: 'needed' | 'all';
  /** The site's own command, which installs in place of Nightshift. */
  readonly update?: string;
  /** Patterns of the kernels that may be booted. An empty list allows all of them. */
  readonly kernels?: readonly string[];
  readonly fixes?: RequiredFixes;
  /** The period of the standing rule, under which updates of drivers must take effect too. */
  readonly patchWithinMs?: number;
}
