/** Compatibility of hypervisors for migration, by CPU features, QEMU version, cell and isolated aggregates. */

import { formatList } from '../../../common/format.ts';
import { memoizeWeakly } from '../../../common/memoize.ts';
import type { CpuInfo, Hypervisor, Server } from './cloud.ts';
import type { HostTypeRules } from './host-types.ts';

export interface MigrationRules extends HostTypeRules {
  /** Live-migrate only to CPUs that have all features of the current one. */
  readonly cpuDirection: boolean;
  /** Prefixes of aggregates that stand for cells, which guests never leave. */
  readonly cellPrefixes: readonly string[];
  /** Whether guests may use volumes in another zone. If not, they stay in their zone. */
  readonly crossAzAttach: boolean;
  /** Aggregates that guests neither enter nor leave. Default: none. */
  readonly isolatedAggregates?: readonly string[];
  /** Also rule out the targets of `mayFailOnCpu`, because the guests can wait for others or get room made. */
  readonly avoidsCpuRisk?: boolean;
  /** Features of `cpu_info` that count like traits, because a migration has failed for lack of them. */
  readonly bindingFeatures?: readonly string[] | undefined;
  /** Set by `whenCold`. */
  readonly isCold?: true;
}

/** No restrictions except the guest's own zone. */
export const ANYWHERE: MigrationRules = { cpuDirection: false, cellPrefixes: [], crossAzAttach: true };

/** The rules for cold migration: the guest boots again, and uses whatever CPU and QEMU it finds. */
export function whenCold(rules: MigrationRules): MigrationRules {
  return { ...rules, cpuDirection: false, isCold: true };
}

/** Prefix of the traits for CPU features. */
export const CPU_TRAIT = 'HW_CPU_X86_';
const MAX_NAMED_FEATURES = 3;

type HostTraits = Pick<Hypervisor, 'traits' | 'aggregates' | 'version' | 'cpuInfo'>;

/** Whether guests can move between these hypervisors. A CPU whose traits are unknown counts as compatible. */
export function canMigrateTo(from: HostTraits, to: HostTraits, rules: MigrationRules): boolean {
  const { avoidsCpuRisk, cellPrefixes, isolatedAggregates, isCold } = rules;
  return (
    (isCold || !hasOlderQemu(to, from)) &&
    !hasNewerCpu(from, to, rules) &&
    !(avoidsCpuRisk && mayFailOnCpu(from, to, rules)) &&
    sharesCell(from, to, cellPrefixes) &&
    isolationBetween(from, to, isolatedAggregates) === undefined
  );
}

/**
 * Whether `to` lacks a feature in the `cpu_info` of `from`. Unless the site gives its guests a custom model, such a move
 * fails. With `skip_cpu_compare_on_dest`, Nova does not notice that beforehand, and tries no other target.
 */
export function mayFailOnCpu(from: HostTraits, to: HostTraits, { cpuDirection }: MigrationRules): boolean {
  if (!cpuDirection || from.cpuInfo === undefined || to.cpuInfo === undefined) return false;
  return compareWith(featuresOf(from.cpuInfo))(featuresOf(to.cpuInfo));
}

/** Whether Nova or Placement shows that `to` lacks a CPU feature of `from`, whatever the site's rules. */
export function lacksAnyFeature(from: HostTraits, to: HostTraits): boolean {
  return lacksCpuTrait(from, to) || mayFailOnCpu(from, to, { ...ANYWHERE, cpuDirection: true });
}

const featuresOf = memoizeWeakly(({ features }: CpuInfo): Cpu => new Set(features));

/** Nova refuses a live migration to an older QEMU. False if either version is unknown. */
export function hasOlderQemu({ version }: HostTraits, than: HostTraits): boolean {
  return version !== undefined && than.version !== undefined && version < than.version;
}

/** Turns Nova's version number 7002015 into `QEMU 7.2.15`. */
export function formatQemu(version = 0): string {
  return `QEMU ${Math.floor(version / 1e6)}.${Math.floor(version / 1000) % 1000}.${version % 1000}`;
}

/** The zone that the server must stay in, if any. Where Nova does not report it, it is that of its hypervisor. */
export function requiredZone(
  { zone }: Pick<Server, 'zone'>,
  from: Pick<Hypervisor, 'zone'>,
  { crossAzAttach }: MigrationRules,
): string | undefined {
  const isZoneReported = zone !== undefined;
  if (!isZoneReported || !crossAzAttach) return from.zone;
  // Nova reports null for a server that may leave its zone.
  return zone ?? undefined;
}

/** Whether `host` has a CPU feature that `other` lacks, so that its guests cannot be live-migrated there. */
export function hasNewerCpu(host: HostTraits, other: HostTraits, rules: MigrationRules): boolean {
  if (!rules.cpuDirection) return false;
  return (
    lacksCpuTrait(host, other) ||
    rules.bindingFeatures?.some((feature) => lacksFeature(host, other, feature)) === true
  );
}

/** Why guests of `from` cannot move to these hypervisors although they have room. Completes "…, but". */
export function whyIncompatible(
  from: HostTraits,
  destinations: readonly (HostTraits & { readonly name: string })[],
  rules: MigrationRules,
): string {
  const withOlderCpu = destinations.find((to) => hasNewerCpu(from, to, rules));
  if (withOlderCpu !== undefined)
    return `the CPU of ${withOlderCpu.name} lacks ${formatList(listMissingFeatures(from, withOlderCpu, rules), MAX_NAMED_FEATURES)}, which the servers to be migrated may be using`;
  const withOlderQemu = destinations.find((to) => !rules.isCold && hasOlderQemu(to, from));
  if (withOlderQemu !== undefined)
    return `Nova refuses live migrations from ${formatQemu(from.version)} to ${formatQemu(withOlderQemu.version)} on ${withOlderQemu.name}`;
  const [isolated] = destinations.flatMap((to) => isolationBetween(from, to, rules.isolatedAggregates) ?? []);
  if (isolated !== undefined) return `servers cannot move into or out of the isolated aggregate ${isolated}`;
  return `they are not in ${formatList(cellsOf(from, rules.cellPrefixes))}, and servers cannot leave their cell`;
}

/** The CPU features that keep the guests of `from` off `to`: `AVX512F`, `rdseed` … */
export function listMissingFeatures(from: HostTraits, to: HostTraits, rules: MigrationRules): string[] {
  if (!hasNewerCpu(from, to, rules)) return [];
  const features = rules.bindingFeatures?.filter((feature) => lacksFeature(from, to, feature)) ?? [];
  return [...cpuOf(from).difference(cpuOf(to)), ...features];
}

/** Whether the `cpu_info` of `from` has the feature, and that of `to` is known to lack it. */
export function lacksFeature(
  { cpuInfo: from }: HostTraits,
  { cpuInfo: to }: HostTraits,
  feature: string,
): boolean {
  if (from === undefined || to === undefined || to.features.length === 0) return false;
  return featuresOf(from).has(feature) && !featuresOf(to).has(feature);
}

type Cpu = ReadonlySet<string>;

/** A cloud has few kinds of CPU, and plans ask about all pairs of hypervisors. */
const compareWith = memoizeWeakly((needed: Cpu) =>
  memoizeWeakly((available: Cpu) => available.size > 0 && !needed.isSubsetOf(available)),
);

function lacksCpuTrait(from: HostTraits, to: HostTraits): boolean {
  const needed = cpuOf(from);
  const available = cpuOf(to);
  return needed !== available && compareWith(needed)(available);
}

/** Identical CPUs share one set. */
const sharedCpus = new Map<string, WeakRef<Cpu>>();

const findCpu = memoizeWeakly((traits: HostTraits['traits']): Cpu => {
  const features = traits.flatMap((trait) =>
    trait.startsWith(CPU_TRAIT) ? [trait.slice(CPU_TRAIT.length)] : [],
  );
  const key = features.toSorted().join(' ');
  const cpu = sharedCpus.get(key)?.deref() ?? new Set(features);
  sharedCpus.set(key, new WeakRef(cpu));
  return cpu;
});

/** The features of its CPU; empty if they are unknown. */
export function cpuOf({ traits }: HostTraits): Cpu {
  return findCpu(traits);
}

/** An isolated aggregate that only one of the two is in. */
function isolationBetween(
  from: HostTraits,
  to: HostTraits,
  isolated?: readonly string[],
): string | undefined {
  return isolated?.find((name) => from.aggregates.includes(name) !== to.aggregates.includes(name));
}

/** The traits that the server's flavor requires and `to` lacks. Those that `from` lacks too belong to a device. */
export function missingTraits(
  { requiredTraits = [] }: Pick<Server, 'requiredTraits'>,
  { from, to }: { readonly from: HostTraits; readonly to: HostTraits },
): string[] {
  return requiredTraits.filter((trait) => from.traits.includes(trait) && !to.traits.includes(trait));
}

/** The cells and isolated aggregates of a hypervisor, which its servers cannot leave. */
export function enclosuresOf(
  { aggregates }: HostTraits,
  { cellPrefixes, isolatedAggregates = [] }: MigrationRules,
): string[] {
  return aggregates.filter(
    (name) => isolatedAggregates.includes(name) || cellPrefixes.some((prefix) => name.startsWith(prefix)),
  );
}

function sharesCell(from: HostTraits, to: HostTraits, prefixes: readonly string[]): boolean {
  if (prefixes.length === 0) return true;
  const cells = cellsOf(from, prefixes);
  return cells.length === 0 || cellsOf(to, prefixes).some((cell) => cells.includes(cell));
}

function cellsOf({ aggregates }: HostTraits, prefixes: readonly string[]): string[] {
  return aggregates.filter((name) => prefixes.some((prefix) => name.startsWith(prefix)));
}
