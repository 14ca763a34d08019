/** The configuration key `clouds`: which entries of clouds.yaml Nightshift uses. */

import { z } from 'zod';
import type { ConfigOf } from '../../core/config/schema.ts';
import type { SchemaContext } from '../../core/config/schema-context.ts';
import { file, Word } from '../../core/config/schema-parts.ts';

export default function configKeys(site: SchemaContext) {
  return {
    clouds: cloudsSchema(site)
      .default({})
      .describe(
        'OpenStack clouds. If you list several, Nightshift manages the one named `main`. The default is the cloud from the OS_* variables or clouds.yaml',
      ),
  };
}

declare module '../../core/config/schema.ts' {
  interface ModuleConfig extends ConfigOf<typeof configKeys> {}
}

function cloudsSchema(site: SchemaContext) {
  const cloud = z.strictObject({
    cloud: Word.describe('Name of the cloud in clouds.yaml'),
    file: file(site)
      .optional()
      .describe('Path of clouds.yaml. Default: the locations that the `openstack` client searches'),
  });
  return z.record(z.string(), cloud).superRefine((clouds, ctx) => {
    if (Object.keys(clouds).length < 2 || 'main' in clouds) return;
    ctx.addIssue({
      code: 'custom',
      message: 'if you configure several clouds, name the one that Nightshift manages `main`',
    });
  });
}
