/** Job options for verifying a hypervisor after its reboot, shared by all jobs that reboot. */

import { z } from 'zod';
import { ADDS_ENTRIES, LAYERS, NARROWS } from '../../../common/option-layers.ts';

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
    .strictObject({
      flavor: z.string().min(1).describe('ID of the flavor of the test server'),
      image: z.string().min(1).describe('ID of the image of the test server'),
      network: z
        .string()
        .min(1)
        .optional()
        .describe('ID of the network of the test server. By default, it has none'),
      timeoutSeconds: z
        .number()
        .positive()
        .default(300)
        .describe('How long the test server may take to start, in seconds'),
    })
    .optional()
    .describe(
      'A test server to start on the hypervisor once it is enabled. If the server does not start, the hypervisor is disabled again',
    ),
  soakMinutes: z
    .number()
    .nonnegative()
    .default(0)
    .describe(
      'How many minutes to monitor a hypervisor after enabling it, before starting on the next hypervisor',
    ),
};
