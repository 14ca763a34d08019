/** The configuration keys of hypervisors. */

import type { ConfigOf } from '../../core/config/schema.ts';
import type { SchemaContext } from '../../core/config/schema-context.ts';
import { bmcSchema } from './machine/bmc/config.ts';
import { RoleSettingsSchema } from './machine/roles/host-roles.ts';
import { PatchWithinSchema } from './options/patch-within.ts';
import { RequiredFixesSchema } from './options/required-fixes.ts';

export default function configKeys(site: SchemaContext) {
  return {
    bmc: bmcSchema(site)
      .optional()
      .describe(
        'How to reach the management controllers (BMCs) of hypervisors, to reset a host that hangs during a reboot. The first entry that matches a hypervisor is used',
      ),
    patchWithin: PatchWithinSchema.optional().describe(
      'The period within which updates of the kernel, its drivers, QEMU, libvirt and the microcode must be running on every hypervisor and controller, such as 14d',
    ),
    fixes: RequiredFixesSchema.optional().describe(
      'The vulnerabilities against which every hypervisor and controller must be patched, by name, such as CVE-2026-1234',
    ),
    hostRoles: RoleSettingsSchema.optional().describe(
      'Settings for hypervisors that also run Ceph, routers or control plane services. Nightshift detects these roles without any settings',
    ),
  };
}

declare module '../../core/config/schema.ts' {
  interface ModuleConfig extends ConfigOf<typeof configKeys> {}
}
