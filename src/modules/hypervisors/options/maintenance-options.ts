/** Job options of a maintenance on demand, and the context in which its steps run. */

import { z } from 'zod';
import { DEADLINE_FORMATS, FROM_FORMATS } from '../../../common/time/parse-deadline.ts';
import type { Context } from '../../../core/context.ts';
import type { Purpose } from '../names/purpose.ts';
import { KeptServices } from './kept-services.ts';
import { Template } from './option-schemas.ts';
import { rebootSettings } from './reboot-options.ts';
import { longSiteCommand } from './site-command.ts';
import type { HypervisorRules } from './site-rules.ts';

/** Other placeholders are left alone, because commands such as `docker ps --format` have their own. */
const Command = longSiteCommand(z.string()).extend({
  on: Template.default('{{ hypervisor }}').describe('The host on which the command runs'),
});

export const MaintenanceOptions = z.strictObject({
  hypervisor: z
    .string()
    .min(1)
    .describe(
      'Full or short hostname of the hypervisor. With `from` or `by`, several hypervisors or aggregates, separated by commas',
    ),
  reason: z
    .string()
    .trim()
    .min(1)
    .max(1000)
    .describe(
      'Why you are draining the hypervisor. Nova and reports show this reason, and owners read it in their notice',
    ),
  from: z
    .string()
    .min(1)
    .optional()
    .describe(
      `When the hypervisors must be ready to be switched off: ${FROM_FORMATS}. By default, the drain begins at once`,
    ),
  until: z
    .string()
    .min(1)
    .optional()
    .describe(
      `When to enable the hypervisor again: ${DEADLINE_FORMATS}. By default, it is enabled when the commands have finished`,
    ),
  by: z
    .string()
    .min(1)
    .optional()
    .describe(`Retire the hypervisors, so that they are empty for good by this time: ${FROM_FORMATS}`),
  commands: z
    .array(Command)
    .default([])
    .describe(
      'Commands to run after the drain, such as [{ run: [fwupdmgr, update], withinMinutes: 30 }]. You can use the placeholders {{ hypervisor }} and {{ shortname }}',
    ),
  remindMinutes: z
    .number()
    .nonnegative()
    .default(60)
    .describe(
      'When to remind operators that the maintenance is about to end, in minutes before its end. 0 turns the reminder off. An outage with `from` has none',
    ),
  stopServers: z
    .boolean()
    .default(false)
    .describe(
      'Allow servers that must be stopped instead of migrated to stay down until the maintenance ends. In an outage, that needs a notice but no consent. In a retirement, it allows cold migrations after a notice',
    ),
  moveStopped: z
    .boolean()
    .optional()
    .describe(
      'Also move stopped servers off the hypervisor, by cold migration. The drain is refused if any server would remain on the hypervisor. By default, they stay. A job or a schedule with `commands` must then say `false`, or its drain is refused',
    ),
  erases: z
    .strictObject({ keeps: KeptServices })
    .optional()
    .describe(
      'Says that the first command erases the disks. The drain is then refused unless the hypervisor is shown to hold no data. It needs `moveStopped`',
    ),
  takeOver: z
    .boolean()
    .default(false)
    .describe(
      'Drain the hypervisor even if an operator has already disabled it. If the drain fails, the hypervisor stays disabled',
    ),
  ignoreLimits: z
    .boolean()
    .default(false)
    .describe(
      'Drain the hypervisor even if a reboot budget is used up. If a person starts the drain, also ignore open circuit breakers. In an outage, shut servers down even if it is too late for the usual notice',
    ),
  outsideWindow: rebootSettings.outsideWindow,
  maintenance: z
    .string()
    .min(1)
    .optional()
    .describe('The ID of the run that has stored a maintenance. This run then only does what is due for it'),
  task: z
    .enum(['host', 'moves'])
    .optional()
    .describe('This run works on one hypervisor of that outage. With `moves`, it also migrates its servers'),
});
export type MaintenanceOrder = z.output<typeof MaintenanceOptions>;

export type MaintenanceContext = Context<MaintenanceOrder & HypervisorRules> & {
  readonly zone: string;
  readonly disableReason: string;
  readonly purpose?: Purpose;
  /** The reason under which an operator had disabled the hypervisor that this maintenance takes over. */
  readonly takenOver: string | undefined;
};
