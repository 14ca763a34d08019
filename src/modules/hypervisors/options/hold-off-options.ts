/** Job options for pausing alerts and other systems while a hypervisor reboots. */

import { z } from 'zod';
import { ADDS, ADDS_NAMED, LAYERS } from '../../../common/option-layers.ts';
import { hasAddressPlaceholder, hasHypervisorPlaceholder } from '../names/placeholders.ts';
import { SilenceMatchers, Template, uniqueNames } from './option-schemas.ts';
import { commandWordsSchema } from './site-command.ts';

const SilenceSchema = z.strictObject({
  matchers: SilenceMatchers.refine(
    (matchers) =>
      Object.values(matchers).some(
        (value) => hasHypervisorPlaceholder(value) || hasAddressPlaceholder(value),
      ),
    {
      error:
        'would silence more than one hypervisor: a value must contain {{ hypervisor }}, {{ shortname }} or {{ address }}',
    },
  ).describe(
    'Maps each alert label to a regular expression that must match its whole value. The placeholders {{ hypervisor }}, {{ shortname }} and {{ address }} are replaced with escaped values',
  ),
});

const HoldOffCommandSchema = z.strictObject({
  name: z.string().min(1).describe('A unique name for the command, shown in reports'),
  on: Template.describe('The host on which the commands run'),
  before: commandWordsSchema().describe(
    'Command to run before the reboot. It must be safe to run twice, and must change nothing if it fails',
  ),
  after: commandWordsSchema().describe(
    'Command that undoes the `before` command. It must be safe to run twice',
  ),
  unless: commandWordsSchema()
    .optional()
    .describe(
      'Command that exits with 0 if somebody else has already paused the system. Neither `before` nor `after` runs then',
    ),
  undo: Template.optional().describe(
    'Instructions for undoing the `before` command by hand. The default is an ssh command that runs the `after` command',
  ),
});

export const holdOffSettings = {
  silences: z
    .array(SilenceSchema)
    .register(LAYERS, ADDS)
    .default([])
    .describe(
      'Alerts to silence from the end of the drain until the hypervisor has passed its checks, such as [{ matchers: { instance: "{{ hypervisor }}(:.*)?" } }]',
    ),
  holdOff: z
    .array(HoldOffCommandSchema)
    .superRefine(uniqueNames)
    .register(LAYERS, ADDS_NAMED)
    .default([])
    .describe(
      'Your own commands that pause other systems after the drain and resume them once the hypervisor has passed its checks, such as [{ name: backups, on: backup1, before: [backups, pause], after: [backups, resume] }]',
    ),
};
