/** Flattens a JSON Schema into the list of its keys, each with a type, a default and a description. */
import { stringify } from 'yaml';
import { z } from 'zod';
import { code, sentence, table } from './markdown.ts';

export type Schema = z.core.JSONSchema.BaseSchema;

export interface Key {
  /** For example `feeds.NAME.pakiti.url` or `http.tokens[].name`. */
  readonly path: string;
  readonly schema: Schema;
  readonly isRequired: boolean;
}

export function toJsonSchema(schema: z.ZodType): Schema {
  return z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
}

const isSchema = (value: unknown): value is Schema =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function alternatives(schema: Schema): Schema[] {
  return (schema.anyOf ?? schema.oneOf)?.flatMap(alternatives) ?? [schema];
}

/** All keys below `schema`, each parent before its children. */
export function keysOf(schema: Schema, prefix = ''): Key[] {
  const below = (name: string): string => (prefix === '' ? name : `${prefix}.${name}`);
  const keys = alternatives(schema).flatMap(
    ({ properties = {}, required = [], additionalProperties, items }) => [
      ...Object.entries(properties).flatMap(([name, child]) =>
        isSchema(child)
          ? [
              { path: below(name), schema: child, isRequired: required.includes(name) },
              ...keysOf(child, below(name)),
            ]
          : [],
      ),
      ...(isSchema(additionalProperties) ? keysOf(additionalProperties, below('NAME')) : []),
      ...(isSchema(items) ? keysOf(items, `${prefix}[]`) : []),
    ],
  );
  // A key is required only if there is no other way to write its parent.
  const isOnlyForm = alternatives(schema).filter(({ properties }) => properties).length <= 1;
  return keys
    .filter(({ path }, index) => keys.findIndex((key) => key.path === path) === index)
    .map((key) => (isOnlyForm ? key : { ...key, isRequired: false }));
}

export function descriptionOf(schema: Schema): string {
  return schema.description ?? alternatives(schema).find((one) => one.description)?.description ?? '';
}

function typeOf(schema: Schema): string {
  const names = alternatives(schema).flatMap((one): string[] => {
    const values = one.enum ?? (one.const === undefined ? undefined : [one.const]);
    if (values) return values.map((value) => code(String(value)));
    if (one.type === 'array') return ['list'];
    if (one.type === 'object') return ['map'];
    return [one.type ?? 'any'].flat();
  });
  return [...new Set(names)].join(', ');
}

/** Omits the defaults of maps, because their keys have rows of their own. */
function defaultOf({ schema: { default: value }, isRequired }: Key): string {
  if (isRequired) return 'required';
  if (value === undefined || isSchema(value) || (Array.isArray(value) && value.length === 0)) return '';
  // A script of several lines would not be valid in the single line of a table's cell.
  if (typeof value === 'string' && value.includes('\n')) return 'built in';
  if (Array.isArray(value))
    return value.some(isSchema)
      ? 'built in'
      : code(
          stringify(value, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trim(),
        );
  return value === '' ? '' : code(typeof value === 'string' ? value : JSON.stringify(value));
}

/** For each row that a page has shown, the parent of its key. */
export type KnownKeys = Map<string, string>;

/** Several keys that were already described below another parent share one row, which names that parent. */
export function keyTable(heading: string, keys: readonly Key[], known: KnownKeys = new Map()): string[] {
  const rows = keys.map((key) => {
    const cells = [typeOf(key.schema), defaultOf(key), sentence(descriptionOf(key.schema))];
    const steps = key.path.split('.');
    const parent = steps.slice(0, -1).join('.');
    const row = JSON.stringify([steps.at(-1), ...cells]);
    const original = known.get(row);
    if (original === undefined) known.set(row, parent);
    return { name: code(key.path), cells, parent, original };
  });
  const groups = Map.groupBy(rows, ({ name, parent, original }) =>
    original ? `${parent} ${original}` : name,
  );
  return table(
    [heading, 'Type', 'Default', 'Description'],
    [...groups.values()].map((group) => {
      const { cells, original } = group[0]!;
      const names = group.map(({ name }) => name).join(', ');
      return group.length > 1 ? [names, '', '', `As in ${code(original!)}.`] : [names, ...cells];
    }),
  );
}
