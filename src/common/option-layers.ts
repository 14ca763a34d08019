/**
 * Puts one layer of options on another: a job's on the site's, and a schedule's or a run's on the job's. A written value
 * replaces the one below, unless its schema is registered in `LAYERS`, as protections are. Putting the result on the
 * same lower layer again changes nothing, so a preview or a parent can hand its options to a new run.
 */

import { z } from 'zod';
import { isMapping } from './is-mapping.ts';
import { matchesWildcard } from './text/wildcard.ts';

type Options<Value = unknown> = Readonly<Record<string, Value>>;
type Schema = z.core.$ZodType;

interface Layering {
  /** zod does not pass an empty entry on to the copies of a schema. */
  readonly holds?: true;
  /** Gets two valid values, as the schema has parsed them. */
  readonly combine?: (below: never, above: never) => unknown;
}

/** Usage: `z.array(Check).register(LAYERS, ADDS)`. A registered field also survives if the mapping around it is written. */
export const LAYERS = z.registry<Layering>();

/** The value holds until it is written itself. For a mapping with fixed fields, this is true of each field. */
export const HOLDS: Layering = { holds: true };

/** A list gains the items that it lacks. A single item counts as a list. */
export const ADDS: Layering = {
  combine(below: unknown, above: unknown) {
    const added = without([above].flat(), [below].flat());
    return added.length === 0 ? below : [below, added].flat();
  },
};

/** As `ADDS`, for items with unique names. Another item of the same name is numbered, so that both apply. */
export const ADDS_NAMED: Layering = { combine: addNamed };

/** As `ADDS_NAMED`, for a map from names to values. */
export const ADDS_ENTRIES: Layering = { combine: addEntries };

/** A list of patterns for what is allowed keeps those that both layers allow. */
export const NARROWS: Layering = { combine: commonPatterns };

function addEntries(below: Options, above: Options): Options {
  const itemsOf = (map: Options) => Object.entries(map).map(([name, value]) => ({ name, value }));
  return Object.fromEntries(addNamed(itemsOf(below), itemsOf(above)).map(({ name, value }) => [name, value]));
}

/** The patterns of each list that the other list covers. */
export function commonPatterns(below: readonly string[], above: readonly string[]): string[] {
  // A * is repeated so that no row of ? can stand for it.
  const within = (outer: readonly string[]) => (pattern: string) =>
    outer.some((other) => matchesWildcard(pattern.replaceAll('*', '*'.repeat(other.length + 1)), other));
  return [...new Set([...below.filter(within(above)), ...above.filter(within(below))])];
}

/** Compares values of options. The order of keys does not matter, and an undefined field counts as absent. */
export function isSameValue(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, index) => isSameValue(item, b[index]));
  if (!isMapping(a) || !isMapping(b)) return a === b;
  return Object.keys({ ...a, ...b }).every((key) => isSameValue(a[key], b[key]));
}

export function without<Item>(items: readonly Item[], others: readonly Item[]): Item[] {
  return items.filter((item) => !others.some((other) => isSameValue(item, other)));
}

function addNamed<Item extends { readonly name: string }>(below: Item[], above: Item[]): Item[] {
  const all = [...below];
  for (const item of above) {
    const isTaken = (name: string) =>
      all.some((other) => other.name === name && !isSameValue(other, { ...item, name }));
    let { name } = item;
    for (let number = 2; isTaken(name); number += 1) name = `${item.name} (${number})`;
    if (!all.some((other) => other.name === name)) all.push({ ...item, name });
  }
  return all;
}

/**
 * Both layers are as people wrote them, without defaults. A name such as `gate.apiSeconds` changes only that field.
 * Invalid values are passed on, for the schema to report.
 */
export function layerOptions<Value>(
  schema: Schema | undefined,
  below: Options<Value> | undefined,
  above: Options<Value>,
): Record<string, Value> {
  const fields = schema instanceof z.ZodObject ? (schema.shape as Options<Schema>) : {};
  const isPath = (name: string) => !Object.hasOwn(fields, name) && Object.hasOwn(fields, name.split('.')[0]!);
  const written: Record<string, unknown> = Object.fromEntries(
    Object.entries(above).filter(([name]) => !isPath(name)),
  );
  for (const path of Object.keys(above).filter(isPath)) {
    const [name = '', ...keys] = path.split('.');
    written[name] = withValueAt(written[name] ?? below?.[name], keys, above[path]);
  }
  return layerFields(fields, below ?? {}, written) as Record<string, Value>;
}

function withValueAt(whole: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const mapping = isMapping(whole) ? whole : {};
  return { ...mapping, [key]: withValueAt(mapping[key], rest, value) };
}

function layerFields(fields: Options<Schema>, below: Options, above: Options): Options {
  const layered = Object.entries(above).map(([name, value]) => [
    name,
    Object.hasOwn(fields, name) ? layerValue(fields[name]!, below[name], value) : value,
  ]);
  return { ...below, ...Object.fromEntries(layered) };
}

function layerValue(schema: Schema, below: unknown, above: unknown): unknown {
  if (below === undefined || above === undefined) return above ?? below;
  const forms = formsOf(schema);
  const registered = forms.find((form) => LAYERS.get(form) !== undefined);
  const combine = registered && LAYERS.get(registered)?.combine;
  if (registered && combine) {
    const [lower, upper] = [z.safeParse(registered, below), z.safeParse(registered, above)];
    if (!lower.success || !upper.success) return above;
    const combined = combine(lower.data as never, upper.data as never);
    // Permissions and reports compare a run's options with the configured ones as they are written.
    return isSameValue(combined, lower.data) ? below : combined;
  }
  const fields: Options<Schema> | undefined = forms.find((form) => form instanceof z.ZodObject)?.shape;
  if (fields === undefined || !isMapping(below) || !isMapping(above)) return above;
  const holds = (name: string) =>
    registered !== undefined || (fields[name] && formsOf(fields[name]).some((form) => LAYERS.get(form)));
  return layerFields(
    fields,
    Object.fromEntries(Object.entries(below).filter(([name]) => holds(name))),
    above,
  );
}

/** The schema, and those that it wraps or chooses from. */
function formsOf(schema: Schema): Schema[] {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  if (def.type === 'pipe') return [schema, ...formsOf(def.in)];
  if (def.type === 'union') return [schema, ...def.options.flatMap(formsOf)];
  return 'innerType' in def ? [schema, ...formsOf(def.innerType)] : [schema];
}
