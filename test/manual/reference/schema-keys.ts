/** Flattens a JSON Schema into the list of its keys, each with its own schema. */
import { z } from 'zod';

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

export const isSchema = (value: unknown): value is Schema =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export function alternatives(schema: Schema): Schema[] {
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
