/** Flavor and image properties of a server, and the resources that Placement allocates for them. */

import { z } from 'zod';
import type { ExtraRequest, Resources } from '../fleet/cloud.ts';
import { dedicated, PCPU } from '../fleet/resources.ts';

export const Flavor = z.object({
  original_name: z.string().nullish(),
  vcpus: z.number(),
  /** MiB. */
  ram: z.number(),
  /** GiB. */
  disk: z.number(),
  /** GiB. */
  ephemeral: z.number().default(0),
  /** MiB. Some microversions return `""` instead of 0. */
  swap: z.coerce.number().default(0),
  extra_specs: z.record(z.string(), z.string()).default({}),
});
export type Flavor = z.infer<typeof Flavor>;

/** The properties that affect placement, migration and the boot. */
export const ImageProperties = z.object({
  hw_cpu_policy: z.string().nullish(),
  hw_cpu_realtime_mask: z.string().nullish(),
  hw_tpm_version: z.string().nullish(),
  hw_mem_encryption: z.string().nullish(),
  hw_firmware_type: z.string().nullish(),
});
export type ImageProperties = z.infer<typeof ImageProperties>;

export function usesUefi(image: ImageProperties | undefined): boolean {
  return image?.hw_firmware_type === 'uefi';
}

/** Resources that Placement allocates. A server that boots from a volume has no root disk on its hypervisor. */
export function sizeOfFlavor(
  flavor: Flavor,
  bootsFromVolume: boolean,
  image: ImageProperties = {},
): Resources {
  const rootGb = bootsFromVolume ? 0 : flavor.disk;
  const requested = requestedBy(flavor);
  const pcpus = requested.get(PCPU);
  const pinned = pcpus ? flavor.vcpus : pinnedCpus(flavor, image);
  const emulator = pinned > 0 && flavor.extra_specs['hw:emulator_threads_policy'] === 'isolate' ? 1 : 0;
  return {
    vcpus: requested.get('VCPU') ?? flavor.vcpus - pinned,
    ...dedicated(pcpus ?? pinned + emulator),
    ramMb: requested.get('MEMORY_MB') ?? flavor.ram,
    diskGb: requested.get('DISK_GB') ?? rootGb + flavor.ephemeral + Math.ceil(flavor.swap / 1024),
  };
}

/** Explicitly requested amounts by resource class, summed over all groups: `resources:VGPU`, `resources1:VGPU`. */
export function requestedBy({ extra_specs: specs }: Flavor): ReadonlyMap<string, number> {
  const amounts = new Map<string, number>();
  for (const [key, amount] of Object.entries(specs)) {
    const name = /^resources[\w-]*:(.+)$/.exec(key)?.[1];
    // Nova ignores invalid amounts.
    if (name !== undefined && /^\d+$/.test(amount.trim()))
      amounts.set(name, (amounts.get(name) ?? 0) + Number(amount));
  }
  return amounts;
}

/** The traits that the flavor requires in any group: `trait:X`, `trait1:X`. */
export function traitsRequiredBy({ extra_specs: specs }: Flavor): string[] {
  return Object.entries(specs).flatMap(([key, value]) =>
    value === 'required' ? (/^trait[\w-]*:(.+)$/.exec(key)?.[1] ?? []) : [],
  );
}

/**
 * What the `AggregateInstanceExtraSpecsFilter` compares with the metadata of aggregates: the keys in its scope, and those
 * without a scope. Of its operators, only `<or>` and `s==` name values. A need with another one matches no hypervisor.
 */
export function hostNeedsOf({ extra_specs: specs }: Flavor): string[][] {
  return Object.keys(specs)
    .toSorted()
    .flatMap((spec) => {
      const key = spec.includes(':') ? /^aggregate_instance_extra_specs:(.+)$/.exec(spec)?.[1] : spec;
      if (key === undefined) return [];
      const words = specs[spec]!.trim().split(/\s+/);
      const values =
        words[0] === '<or>' || words[0] === 's=='
          ? words.filter((_, index) => index % 2 === 1)
          : [specs[spec]];
      return [values.map((value) => `${key}=${value}`)];
    });
}

const CLASSES_OF_SIZE = new Set(['VCPU', PCPU, 'MEMORY_MB', 'DISK_GB']);

/** The traits and further resources of the flavor's unnumbered request group; undefined if it has none. */
export function extraRequestOf(flavor: Flavor): ExtraRequest | undefined {
  const specs = Object.entries(flavor.extra_specs).filter(([key]) => /^(trait|resources):/.test(key));
  const traits = specs.flatMap(([key, value]) => {
    const trait = /^trait:(.+)$/.exec(key)?.[1];
    if (trait === undefined || (value !== 'required' && value !== 'forbidden')) return [];
    return value === 'required' ? trait : `!${trait}`;
  });
  const resources = [...requestedBy({ ...flavor, extra_specs: Object.fromEntries(specs) })].filter(
    ([name, amount]) => amount > 0 && !CLASSES_OF_SIZE.has(name),
  );
  if (traits.length + resources.length === 0) return undefined;
  return { resources: Object.fromEntries(resources), traits: traits.toSorted() };
}

/** How many of the guest's CPUs are dedicated. The flavor's policy overrides the image's, but not its real-time mask. */
function pinnedCpus({ vcpus, extra_specs: specs }: Flavor, image: ImageProperties): number {
  const policy = specs['hw:cpu_policy'] || image.hw_cpu_policy;
  if (policy !== 'mixed') return policy === 'dedicated' ? vcpus : 0;
  const mask = specs['hw:cpu_dedicated_mask'] || image.hw_cpu_realtime_mask || specs['hw:cpu_realtime_mask'];
  return mask ? countInMask(mask, vcpus) : vcpus;
}

/** `2-5,^3` selects three CPUs. A mask that begins with an exclusion starts from all of them. */
function countInMask(mask: string, vcpus: number): number {
  const ranges = [...mask.replaceAll(' ', '').matchAll(/(\^?)(\d+)(?:-(\d+))?/g)].map(
    ([, not, first, last = first]) => ({ excludes: not === '^', first: Number(first), last: Number(last) }),
  );
  const isSelected = (cpu: number): boolean => {
    const matches = ranges.filter(({ first, last }) => first <= cpu && cpu <= last);
    return matches.length === 0 ? ranges[0]?.excludes === true : matches.every(({ excludes }) => !excludes);
  };
  return Array.from({ length: vcpus }, (_, cpu) => cpu).filter(isSelected).length;
}
