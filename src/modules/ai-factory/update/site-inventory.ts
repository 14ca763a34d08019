/** Schema of the site inventory: installed versions, nodes, and notice periods. */
import { z } from 'zod';
import { graceFault } from '../../../common/time/working-time.ts';
import { formatVersion, levelOf, parseVersion } from '../releases/version.ts';
import { isDated, lineOf } from '../releases/version-lines.ts';

const Words = z.string().min(1).max(500);
const NodeName = z.string().regex(/^[A-Za-z0-9][\w.-]{0,252}$/);
const Notice = z.string().superRefine((given, ctx) => {
  const message = graceFault(given);
  if (message !== undefined) ctx.addIssue({ code: 'custom', message });
});

export const SiteInventorySchema = z.strictObject({
  site: Words.optional(),
  /** Product or version line → installed version, such as `2.3.9`; for a line without numbers, a day. */
  installed: z.record(Words, z.string()).superRefine((installed, ctx) => {
    for (const [product, given] of Object.entries(installed)) {
      if (levelOf(given) !== undefined || (lineOf({ product }) !== undefined && isDated(given))) continue;
      ctx.addIssue({
        code: 'custom',
        path: [product],
        message: `${JSON.stringify(given)} is not a valid version. Expected a version such as 2.4.0`,
      });
    }
  }),
  /** Group → names of its nodes, if their operating system is provisioned. */
  nodes: z.record(Words, z.array(NodeName).max(10_000)).default({}),
  /** Time to provision one node, in minutes, including moving its servers away. */
  minutesPerNode: z.int().min(1).max(10_000).optional(),
  /** People to notify, such as `tenants` or `operators` → notice period, and addresses. */
  tell: z
    .record(
      z.string().regex(/^[a-z][a-z0-9-]{0,60}$/),
      z.strictObject({ before: Notice, at: z.array(Words).default([]) }),
    )
    .default({}),
});
export type SiteInventory = z.output<typeof SiteInventorySchema>;

/** The installed version of a product in its normalized form, by any of its names; undefined if unknown. */
export function installedOf(
  inventory: SiteInventory | undefined,
  names: readonly string[],
): string | undefined {
  const wanted = new Set(names.map((name) => name.toLowerCase()));
  const known = Object.entries(inventory?.installed ?? {}).find(([name]) => wanted.has(name.toLowerCase()));
  const parsed = parseVersion(known?.[1] ?? '');
  return parsed === undefined ? known?.[1] : formatVersion(parsed);
}

/** All nodes whose operating system is provisioned, each once. */
export function nodesOf(inventory: SiteInventory | undefined): readonly string[] {
  return [...new Set(Object.values(inventory?.nodes ?? {}).flat())];
}
