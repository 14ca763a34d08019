/** Job options for draining, rebooting and verifying a hypervisor, shared by all jobs that do so. */
import { z } from 'zod';
import type { Settings } from '../../../common/record-type.ts';
import { roomSettings } from './capacity-options.ts';
import { drainSettings } from './drain-options.ts';
import { healthCheckSettings } from './health-options.ts';
import { holdOffSettings } from './hold-off-options.ts';
import { needSettings } from './need-options.ts';
import { ownerSettings } from './owner-options.ts';
import { ParallelSchema } from './parallel-options.ts';
import { verificationSettings } from './verification-options.ts';

/** Reboots a host as root, or as a user who may reboot it by sudo. */
export const REBOOT_COMMAND =
  'if [ "$(id -u)" = 0 ]; then systemctl reboot; else sudo -n systemctl reboot; fi';

/** Lists the domains with the host's own virsh. This is the default of the option `listDomains`. */
export const LIST_DOMAINS = `
command -v virsh >/dev/null 2>&1 || exit 127
if [ "$(id -u)" = 0 ]; then virsh list --name; else sudo -n virsh list --name; fi`;

export const rebootSettings = {
  ...needSettings,
  listDomains: z
    .string()
    .default(LIST_DOMAINS)
    .describe(
      'Shell command that runs on the host and prints the active libvirt domains. By default, Nightshift looks for libvirt on the host, in containers, in a snap and in a Kubernetes pod',
    ),
  listAllDomains: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Shell command that runs on the host and prints all libvirt domains, including stopped ones. Set it if you have set listDomains',
    ),
  reboot: z.string().default(REBOOT_COMMAND).describe('Shell command that runs on the host and reboots it'),
  gate: healthCheckSettings,
  ...drainSettings,
  ...ownerSettings,
  ...roomSettings,
  makeRoom: z
    .int()
    .nonnegative()
    .default(0)
    .describe(
      'How many servers of other hypervisors may be live-migrated before a drain, if its own servers fit nowhere otherwise',
    ),
  ...holdOffSettings,
  stopWithinSeconds: z
    .number()
    .positive()
    .default(300)
    .describe(
      'How long the host may take to shut down after the reboot request, in seconds. nova-compute 2026.1 alone takes 160 seconds to stop',
    ),
  backWithinMinutes: z
    .number()
    .positive()
    .default(30)
    .describe('How long the host may take from the reboot request until all checks pass, in minutes'),
  resetIfHung: z
    .boolean()
    .default(false)
    .describe(
      'Reset a hypervisor once through its BMC if it does not come back from the reboot. Requires `bmc` in the configuration',
    ),
  ...verificationSettings,
  waitDays: z
    .number()
    .positive()
    .optional()
    .describe(
      'Disable a hypervisor for up to this many days, until its servers that cannot be migrated are deleted or stopped. After that, it is returned to service without a reboot. With `owners.otherwise: wait` or `wait`, the default is 7',
    ),
  waitPollSeconds: z
    .number()
    .positive()
    .default(300)
    .describe('How often to check on the servers that a hypervisor is waiting for, in seconds'),
  outsideWindow: z.boolean().default(false).describe('Make changes even if the maintenance window is closed'),
  parallelEmpty: z
    .strictObject({
      atOnce: z.int().positive().default(1).describe('Maximum number of empty hypervisors rebooted at once'),
      perZone: z
        .int()
        .positive()
        .default(1)
        .describe('Maximum number of empty hypervisors rebooted at once in one availability zone'),
      perRack: z
        .int()
        .positive()
        .default(1)
        .describe('Maximum number of empty hypervisors rebooted at once in one rack'),
    })
    .prefault({})
    .describe(
      'Limits for rebooting several empty hypervisors at once. For hypervisors with running servers, see the option parallel',
    ),
  parallel: ParallelSchema.prefault({}).describe(
    'Limits for simultaneous drains and migrations, such as { hypervisors: 4, perZone: 2, perRack: 1, servers: 2, links: [{ prefix: rack-, migrations: 4 }] }. By default, drains and migrations run one at a time',
  ),
  pollMs: z
    .int()
    .positive()
    .default(2000)
    .describe('How often to check on operations that are in progress, in milliseconds'),
};

export type RebootSettings = Settings<typeof rebootSettings>;
export type ParallelEmpty = RebootSettings['parallelEmpty'];

/** The schema has no such default, because a written `waitDays` is also a request to wait. */
export const DEFAULT_WAIT_DAYS = 7;
