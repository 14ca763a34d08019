/** The description and the options of the job upgrade-osism. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { ThenReboot, ThenRollServices } from '../../src/modules/hypervisors/options/after-update-options.ts';
import { customerSettings } from '../../src/modules/openstack/owners/customer-mails.ts';
import { ADVISORY_ID } from '../../src/modules/osism/fix.ts';
import { Role } from '../../src/modules/osism/osism.ts';
import { osismSettings } from '../../src/modules/osism/osism-options.ts';

const Options = z.strictObject({
  services: z
    .array(Role)
    .default([])
    .describe(
      'Replace only the containers of these services, for example [nova] for a security fix. By default, the job upgrades the whole cloud',
    ),
  advisory: z
    .string()
    .refine(
      (text) => ADVISORY_ID.test(text) || /^https?:\/\/\S+$/.test(text),
      'must be an advisory ID such as OSSA-2026-002, or a URL',
    )
    .optional()
    .describe(
      'Install the fix from this OSISM security advisory. Give its ID, such as OSSA-2026-002, or its URL',
    ),
  syncConfiguration: z
    .boolean()
    .default(false)
    .describe(
      'Update the configuration repository on the OSISM manager before installing a fix that was selected with the option `services` or `advisory`',
    ),
  limit: z
    .string()
    .min(1)
    .optional()
    .describe('The Ansible hosts or groups to update, such as compute, or all:!cmp7 to leave out one node'),
  from: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Start the upgrade at this OSISM role or named command, for example nova, and skip all earlier commands',
    ),
  thenReboot: ThenReboot,
  thenRollServices: ThenRollServices,
  ...customerSettings,
  ...osismSettings,
});

export default declareJob({
  title: 'Upgrade OSISM',
  summary: 'Upgrade a cloud that OSISM manages, or replace the containers of a few services',
  version: 9,
  holdsIfDisarmed: true,
  options: Options,
  layout: {
    common: ['services', 'advisory', 'limit', 'thenReboot', 'thenRollServices'],
    subjects: {
      'Where the upgrade starts': ['syncConfiguration', 'from'],
      'Mails to customers': ['customers', 'noticeHours'],
      Timing: ['commandMinutes', 'commandWithinHours', 'pollSeconds', 'outsideWindow'],
    },
  },
});
