/** Job options for the health check of the cloud before each hypervisor. */

import { z } from 'zod';
import { ADDS, ADDS_NAMED, HOLDS, LAYERS } from '../../../common/option-layers.ts';
import { Matchers, uniqueNames } from './option-schemas.ts';
import { siteCommand } from './site-command.ts';

const Text = z.string().min(1);

const Count = z.union([z.int().nonnegative(), z.literal(false)], {
  error: 'must be a whole number, or false',
});

const Query = z
  .strictObject({
    name: Text.describe('The name of the health check, as shown in reports'),
    query: Text.describe(
      'An instant query. It must return at least one series, and every value must be within the limits',
    ),
    below: z.number().optional().describe('The result must be below this number'),
    above: z.number().optional().describe('The result must be above this number'),
  })
  .refine(({ below, above }) => below !== undefined || above !== undefined, {
    error: 'needs `below` or `above`',
  });

const Command = siteCommand().extend({
  name: Text.describe('The name of the health check, as shown in reports'),
  withinSeconds: z
    .number()
    .positive()
    .default(30)
    .describe('How long the health check command may take, in seconds'),
});

const Alerts = z.strictObject({
  matchers: Matchers.describe('The label names and values that select the alerts'),
});

export const healthCheckSettings = z
  .strictObject({
    errorServers: Count.optional().describe(
      'How many more servers may be in the ERROR state than at the start of the run. The default is the `maxFailed` of reboot-hypervisors. `false` turns the check off',
    ),
    services: Count.default(4).describe(
      'How many more Nova services and Neutron agents may be down than at the start of the run. `false` turns the check off',
    ),
    apiSeconds: z
      .union([z.number().positive(), z.literal(false)], { error: 'must be a number of seconds, or false' })
      .default(10)
      .describe(
        'How quickly the Nova and Neutron APIs must respond, in seconds. `false` turns the check off',
      ),
    prometheus: z
      .array(Query)
      .superRefine(uniqueNames)
      .register(LAYERS, ADDS_NAMED)
      .default([])
      .describe('Prometheus queries to use as health checks'),
    commands: z
      .array(Command)
      .superRefine(uniqueNames)
      .register(LAYERS, ADDS_NAMED)
      .default([])
      .describe(
        'Your own health check commands, which must exit with 0 before the next hypervisor is drained. If one fails, its last line of output is shown as the reason',
      ),
    alerts: z
      .union([Alerts, z.array(Alerts).min(1)])
      .register(LAYERS, ADDS)
      .optional()
      .describe(
        'The health check fails while an alert with these labels is firing in Alertmanager. In a list, each entry selects further alerts',
      ),
    patienceMinutes: z
      .number()
      .nonnegative()
      .default(10)
      .describe('How many minutes a check may keep failing before the campaign stops'),
  })
  .register(LAYERS, HOLDS)
  .prefault({})
  .describe(
    'The health checks that must pass before work on each hypervisor starts. By default, they cover servers in ERROR, Nova services, Neutron agents and API latency. You can add Prometheus queries, commands and alerts',
  );
