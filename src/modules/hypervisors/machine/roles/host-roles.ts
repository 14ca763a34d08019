/** The roles that a hypervisor can have besides running servers, and the site's settings for them. */

import { z } from 'zod';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { type DetectedRole, formatRoles, ROLE_NAMES } from '../../names/roles.ts';

const Word = z.string().min(1);

/** The section `hostRoles` of the configuration. */
export const RoleSettingsSchema = z.strictObject({
  handledBySite: z
    .array(z.enum(ROLE_NAMES))
    .default([])
    .describe(
      'Roles that Nightshift neither checks nor prepares for a reboot. List a role if it can safely go down or if your own commands handle it',
    ),
  recoverWithinMinutes: z
    .number()
    .positive()
    .default(60)
    .describe(
      'How many minutes the roles may take to recover after a reboot. If they take longer, the hypervisor stays disabled',
    ),
  ceph: z
    .strictObject({
      on: z
        .array(Word)
        .default([])
        .describe(
          'Machines that have the Ceph admin key, on which Nightshift runs the ceph command over SSH. By default, it runs on the hypervisor itself',
        ),
      command: z
        .array(Word)
        .min(1)
        .optional()
        .describe(
          'The ceph command and its leading arguments, as a list. By default, Nightshift uses ceph or cephadm shell -- ceph, with sudo unless the SSH user is root',
        ),
    })
    .prefault({})
    .describe('How to run the ceph command'),
  routers: z
    .strictObject({
      move: z
        .boolean()
        .default(false)
        .describe(
          'Before a reboot, move routers that have no other working L3 agent to another host. This briefly interrupts their traffic',
        ),
    })
    .prefault({})
    .describe('How to handle Neutron routers on a hypervisor'),
  masakari: z
    .strictObject({
      monitorSeconds: z
        .number()
        .nonnegative()
        .default(60)
        .describe(
          'The monitoring_interval of the Masakari host monitor, in seconds. Nightshift waits this long after a reboot before it ends the maintenance in Masakari',
        ),
    })
    .prefault({})
    .describe('How to handle hosts that Masakari monitors'),
});
export type RoleSettings = z.output<typeof RoleSettingsSchema>;

export const DEFAULT_ROLE_SETTINGS = RoleSettingsSchema.parse({});

/** Adds the roles of a hypervisor to a sentence about it. */
export function withRoles({
  why,
  roles = [],
}: {
  readonly why: string;
  readonly roles?: readonly DetectedRole[];
}): string {
  return roles.length === 0 ? why : joinClauses(why, `Host roles: ${formatRoles(roles)}`);
}
