/** Selection of the hypervisors that a YAML job runs on. */
import { z } from 'zod';
import { type Armed, whyNotArmed } from '../common/dry-run.ts';
import { byName } from '../common/names.ts';
import type { Hypervisor } from '../features/fleet/cloud.ts';
import { Duration } from './schemas.ts';
import { fillString, type Values } from './template.ts';

const Words = z.union([z.string().min(1), z.array(z.string().min(1)).min(1)], {
  error: 'must be a string or a list of strings',
});

const Where = z.strictObject({
  aggregate: Words.optional(),
  zone: Words.optional(),
  /** `*` matches any characters. */
  name: Words.optional(),
  /** Whether its compute service is up. */
  up: z.boolean().optional(),
  /** Whether its compute service is enabled. */
  enabled: z.boolean().optional(),
});

export const Targets = z.strictObject({
  from: z.enum(['hypervisors']),
  where: Where.prefault({}),
  batch: z.int().min(1).default(1),
  maxFailed: z.int().min(0).default(0),
  /** Maximum duration of one target: it starts only if the window stays open that long. */
  takes: Duration.prefault('1m'),
});

export type Targets = z.output<typeof Targets>;

export type Target = { readonly name: string; readonly zone: string };

/** The hypervisors that match the filter: `order` is processed, `held` is not. */
export type TargetSelection = {
  readonly order: readonly Target[];
  readonly held: readonly { readonly name: string; readonly why: string }[];
};

/** Selects the matching hypervisors, sorted by name. Those that the job is not armed for are held. */
export function chooseTargets(
  hypervisors: readonly Hypervisor[],
  {
    where,
    armed,
    values,
  }: { readonly where: Targets['where']; readonly armed: Armed; readonly values: Values },
): TargetSelection {
  const matching = hypervisors
    .filter((hypervisor) => fits(hypervisor, where, values))
    .toSorted((a, b) => byName(a.name, b.name));
  const unarmed = (hypervisor: Hypervisor) => whyNotArmed(armed, hypervisor.aggregates);
  return {
    order: matching
      .filter((hypervisor) => unarmed(hypervisor) === undefined)
      .map(({ name, zone = '' }) => ({ name, zone })),
    held: matching.flatMap((hypervisor) => {
      const why = unarmed(hypervisor);
      return why === undefined ? [] : [{ name: hypervisor.name, why }];
    }),
  };
}

/** `in aggregate general, up`: completes the sentence "No hypervisor is …". */
export function formatWhere(where: Targets['where'], values: Values): string {
  const { aggregate, zone, name, up, enabled } = where;
  const parts = [
    aggregate === undefined ? '' : `in aggregate ${wordsOf(aggregate, values).join(' or ')}`,
    zone === undefined ? '' : `in zone ${wordsOf(zone, values).join(' or ')}`,
    name === undefined ? '' : `called ${wordsOf(name, values).join(' or ')}`,
    up === undefined ? '' : up ? 'up' : 'down',
    enabled === undefined ? '' : enabled ? 'enabled' : 'disabled',
  ];
  return parts.filter((part) => part !== '').join(', ') || 'in this cloud';
}

function fits(
  { name, zone, aggregates, up, disabled }: Hypervisor,
  where: Targets['where'],
  values: Values,
): boolean {
  const among = (wanted: string | readonly string[] | undefined, found: readonly string[]) =>
    wanted === undefined || wordsOf(wanted, values).some((word) => found.includes(word));
  const isCalled =
    where.name === undefined || wordsOf(where.name, values).some((pattern) => globOf(pattern).test(name));
  return (
    among(where.aggregate, aggregates) &&
    among(where.zone, zone === undefined ? [] : [zone]) &&
    isCalled &&
    (where.up === undefined || where.up === up) &&
    (where.enabled === undefined || where.enabled === (disabled === undefined))
  );
}

function wordsOf(words: string | readonly string[], values: Values): string[] {
  return [words].flat().map((word) => fillString(word, values));
}

function globOf(pattern: string): RegExp {
  const literal = pattern.replaceAll(/[.+?^${}()|[\]\\]/g, String.raw`\$&`);
  return RegExp(`^${literal.replaceAll(/\*+/g, '.*')}$`, 'u');
}
