/** Job options of a reboot campaign: how much it does in a night, what holds it back and what stops it. */

import { z } from 'zod';
import { HOLDS, LAYERS } from '../../../common/option-layers.ts';
import type { Settings } from '../../../common/record-type.ts';
import type { Context } from '../../../core/context.ts';
import { customerSettings } from '../../openstack/owners/customer-mails.ts';
import { KERNEL_RELEASE } from '../names/kernel-releases.ts';
import { approvalSettings } from './approval-options.ts';
import { DeadlineOption } from './deadline-option.ts';
import { TextList } from './need-options.ts';
import { rebootSettings } from './reboot-options.ts';
import { ReinstallOption } from './reinstall-option.ts';
import { startLimitSettings } from './start-limit-options.ts';

export const campaignSettings = {
  limit: z.int().positive().default(5).describe('The maximum number of hypervisors to reboot in one run'),
  hosts: TextList.default([]).describe(
    'Limit the campaign to the hypervisors with these hostnames. When going back from a kernel, it limits only the reboots of this run',
  ),
  by: DeadlineOption.optional(),
  reinstall: ReinstallOption.optional(),
  maxFailed: z
    .int()
    .nonnegative()
    .optional()
    .describe(
      'How many hypervisors may fail and stay disabled in one night before all unattended reboots stop. The default is 1 % of the fleet and at least 2, and does not count a failure once 20 later reboots have passed',
    ),
  maxGivenBack: z
    .int()
    .nonnegative()
    .default(3)
    .describe(
      'How many drains in a row may fail without harming any server before the campaign stops. Hypervisors whose drain also failed in an earlier run do not count',
    ),
  maxWaiting: z
    .int()
    .nonnegative()
    .default(1)
    .describe(
      'How many hypervisors may be disabled at the same time while they wait for servers that cannot be migrated',
    ),
  keepDays: z
    .int()
    .positive()
    .optional()
    .describe(
      'How many days the records of past nights and maintenances, and the events of hypervisors, are kept. By default, they are never deleted',
    ),
  ...customerSettings,
  ...startLimitSettings,
  ...approvalSettings,
  breaker: z
    .strictObject({
      failures: z
        .int()
        .positive()
        .optional()
        .describe(
          'How many hypervisors must fail and stay disabled for the breaker to open. The default is four times the default of maxFailed',
        ),
      days: z.number().positive().default(7).describe('Over how many days failures are counted'),
      percent: z
        .number()
        .positive()
        .max(100)
        .optional()
        .describe(
          'The share of failed reboots on one kind of hardware that counts as bad luck, and stops only those hosts. The default is 5 %, and at least 2 hosts',
        ),
    })
    .register(LAYERS, HOLDS)
    .prefault({})
    .describe(
      'The circuit breaker, which stops all campaigns after repeated failures until they are repaired or an operator resets it. It also opens when a night exceeds maxFailed',
    ),
  ...rebootSettings,
};

export type CampaignContext = Context<Settings<typeof campaignSettings>>;

/** What the configuration says about the campaign. A run of another job can have these too. */
export type CampaignSite = Pick<CampaignContext, 'options' | 'armed' | 'window'>;

/** This is no setting of a site, so it is not among `campaignSettings`. */
export const GoBackOption = z
  .strictObject({
    kernel: z
      .string()
      .regex(KERNEL_RELEASE, { error: 'must be a kernel as `uname -r` prints it' })
      .describe('The kernel to reject'),
    reason: z.string().describe('What is wrong with it'),
  })
  .describe(
    'Reject a kernel, and reboot only the hypervisors that run it. The command go-back sets this option',
  );
