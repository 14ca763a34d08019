/** Job options for draining a hypervisor, shared by all jobs that do so. */
import { z } from 'zod';
import { USUAL_CLASSES } from '../cluster-members.ts';
import { DRAIN_PREFERENCES } from '../drain-preference.ts';

const Preference = z.enum(DRAIN_PREFERENCES);

const Class = z.strictObject({
  class: z.string().min(1).describe('The name of the class, which reports show'),
  name: z
    .string()
    .optional()
    .describe('A pattern for the names of servers. * matches any text, and ? matches one character'),
  metadata: z
    .record(z.string(), z.string())
    .optional()
    .describe('The metadata keys that a server must have, each with a pattern for its value'),
  project: z.string().optional().describe('The id of the project that a server must belong to'),
  tag: z.string().optional().describe("A pattern that one of the server's tags must match"),
  oneAtATime: z
    .union([z.literal(true), z.string().min(1)])
    .optional()
    .describe(
      'Which matching servers form a cluster, whose members move one at a time. Use true for all servers of a project, "*" for servers whose names are equal up to the last fixed text of the name pattern, or a metadata key for servers with the same value',
    ),
  drain: Preference.optional().describe('The drain policy for the matching servers'),
});

export const drainSettings = {
  allow: z
    .strictObject({
      cold: z
        .boolean()
        .default(false)
        .describe(
          'Cold-migrate a server if its drain policy is cold. If the option owners is set, also do so after the notice period when its live migration keeps failing',
        ),
      stop: z
        .boolean()
        .default(false)
        .describe('Shut a server down and start it again after the reboot if its drain policy is stop'),
      forceComplete: z
        .boolean()
        .default(false)
        .describe(
          'As a last resort, let Nova pause a server to complete a live migration that makes no progress',
        ),
    })
    .prefault({})
    .describe('What a drain may do in addition to live migration'),
  projects: z
    .record(z.string(), Preference)
    .default({})
    .describe('The drain policy for each project id: live, cold, stop, ask or never'),
  classes: z
    .array(Class)
    .default(() => structuredClone(USUAL_CLASSES) as z.output<typeof Class>[])
    .describe(
      'Rules that give servers a drain policy, or recognise clusters that have no server group. Your rules replace the default rules',
    ),
  movable: z
    .array(z.string().min(1))
    .default([])
    .describe(
      'Patterns for the reasons that do not prevent live migration in your cloud. Examples are "PCI device of class gpu-vf" if that device is live_migratable (Nova 2025.1), and "virtual GPU" (Nova 2024.1)',
    ),
  avoid: z
    .array(z.string())
    .default([])
    .describe(
      'Hypervisors that will be drained soon. Servers are sent to them only if no other hypervisor has room',
    ),
  mbPerSecond: z
    .number()
    .positive()
    .default(100)
    .describe(
      'The assumed speed of live migration in MB per second, for memory and disk together. It is used until the speed has been measured',
    ),
  migrateAtLeastSeconds: z
    .number()
    .positive()
    .default(300)
    .describe('The minimum timeout for a migration for which Nova reports no progress, in seconds'),
  migrateAtMostSeconds: z
    .number()
    .positive()
    .default(4 * 3600)
    .describe('The timeout for a migration that is making progress, in seconds'),
  stalledAfterSeconds: z
    .number()
    .positive()
    .default(150)
    .describe('Abort a live migration that has made no progress for this many seconds'),
  mostRewrites: z
    .number()
    .positive()
    .default(3)
    .describe("Abort a live migration that has copied the server's memory this many times"),
};
