/** Job options for verifying a hypervisor after its reboot, shared by all jobs that reboot. */

import { z } from 'zod';
import { ADDS_ENTRIES, LAYERS, NARROWS } from '../../../common/option-layers.ts';

/** How long a test server may take to boot, unless the site has set `canary.timeoutSeconds`. */
export const BOOT_SECONDS = 600;

const Canary = z.strictObject({
  flavor: z
    .string()
    .min(1)
    .optional()
    .describe(
      'ID of the flavor of the test server. By default, it is a small public one that fits the image',
    ),
  image: z
    .string()
    .min(1)
    .optional()
    .describe('ID of the image of the test server. By default, it is a small public one of each firmware'),
  network: z
    .string()
    .min(1)
    .optional()
    .describe('ID of the network of the test server. By default, it has none'),
  timeoutSeconds: z
    .number()
    .positive()
    .default(BOOT_SECONDS)
    .describe('How long the test server may take to boot, in seconds'),
});

export const verificationSettings = {
  backWithin: z
    .record(z.string(), z.number().positive())
    .default({})
    .describe(
      'How many minutes each hardware model may take to come back from a reboot, such as { "PowerEdge*": 20, default: 30 }. Use the model names that the firmware reports. This overrides backWithinMinutes',
    ),
  devices: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Shell command that runs on the host and prints one line for each device that must still be present after the reboot, such as nvidia-smi -L',
    ),
  acceptDifferences: z
    .array(z.string().min(1))
    .register(LAYERS, NARROWS)
    .default([])
    .describe(
      'Changes to a hypervisor that the post-reboot checks do not count as a failure. Use the names that a failed check shows, such as ["unit:smartd.service", "driver:*"]',
    ),
  checks: z
    .record(z.string(), z.string().min(1))
    .register(LAYERS, ADDS_ENTRIES)
    .default({})
    .describe(
      'Your own checks after the reboot. Maps a name to a shell command that runs on the host and must exit with 0',
    ),
  canary: z
    .union([Canary, z.literal(false)])
    .optional()
    .describe(
      'By default, the first hypervisors with an update start a test server from a public image. If you describe that server here, every hypervisor starts it, and is disabled again if it cannot build it. false turns the test off',
    ),
  soakMinutes: z
    .number()
    .nonnegative()
    .default(0)
    .describe(
      'How many minutes to monitor a hypervisor after enabling it, before starting on the next hypervisor',
    ),
};
