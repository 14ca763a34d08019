/** Job options as people type them, on the command line or in a form, converted to the types that the job expects. */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { asMeant } from '../../common/as-meant.ts';
import { isMapping } from '../../common/is-mapping.ts';
import { parseYamlValue } from '../../common/yaml-documents.ts';
import type { Json } from '../engine/job.ts';
import { ALLOWS_SPACES, optionText, PLAIN_ITEM } from '../reports/options-line.ts';
import { parseValue } from './parse-value.ts';

/** The raw values of each option, in the order given. */
export type RawOptions = Readonly<Record<string, readonly string[]>>;

/** Values with the types that the job expects. A string option keeps its raw text; repeated options become a list. */
export function valuesOf(typed: RawOptions, schema: z.ZodType): Record<string, Json> {
  const { properties = {} } = jsonSchemaOf(schema);
  const entries = Object.entries(typed).map(([name, texts]): [string, Json] => {
    const schemas = schemasAt(properties, name);
    if (texts.length === 1) return [name, valueOf(texts[0]!, schemas)];
    const items = schemas.flatMap(({ items }) => schemasOf(items));
    return [name, texts.map((text) => valueOf(text, items.length === 0 ? schemas : items))];
  });
  return asMeant(schema, Object.fromEntries(entries));
}

const jsonSchemas = new WeakMap<z.ZodType, z.core.JSONSchema.BaseSchema>();

/** The JSON Schema of a job's options. Cached, because converting a large schema takes milliseconds. */
export function jsonSchemaOf(schema: z.ZodType): Readonly<z.core.JSONSchema.BaseSchema> {
  return jsonSchemas.getOrInsertComputed(schema, () =>
    z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }),
  );
}

type OptionSchema = Exclude<z.core.JSONSchema._JSONSchema, boolean>;

/** The schemas that an option may match; empty for an unknown option. */
function schemasOf(property: unknown): readonly OptionSchema[] {
  if (typeof property !== 'object' || property === null || Array.isArray(property)) return [];
  const schema = property as OptionSchema;
  return schema.anyOf === undefined ? [schema] : schema.anyOf.flatMap(schemasOf);
}

/** As `schemasOf`, for an option or one of its fields, such as `gate.apiSeconds`. */
function schemasAt(properties: Readonly<Record<string, unknown>>, path: string): readonly OptionSchema[] {
  if (Object.hasOwn(properties, path)) return schemasOf(properties[path]);
  const [name = '', ...keys] = path.split('.');
  return keys.reduce(
    (outer, key) => outer.flatMap((one) => schemasOf(one.properties?.[key] ?? one.additionalProperties)),
    schemasOf(properties[name]),
  );
}

/** Longer values stay text, because a webhook could otherwise keep the YAML parser busy for seconds. */
const MAX_PARSED = 16_000;

/** The parsed value, or the raw text where the option allows a string and the parsed value does not match. */
function valueOf(typed: string, schemas: readonly OptionSchema[]): Json {
  const strings = schemas.filter(({ type }) => type === 'string');
  const others = schemas.filter(({ type }) => type !== 'string' && type !== 'null');
  const isFreeText = strings.some((schema) => schema.enum === undefined && schema.const === undefined);
  if ((isFreeText && others.length === 0) || typed.length > MAX_PARSED) return typed;
  const items = typed.split(',').map((item) => item.trim());
  const allowsSpaces = schemas.some((schema) => schema[ALLOWS_SPACES] === true);
  const isPlain = (item: string): boolean => PLAIN_ITEM.test(allowsSpaces ? item.replaceAll(' ', '') : item);
  if (isOnlyList(schemas) && items.every(isPlain)) return items;
  const value = (schemas.some(isListOfStrings) ? parseStrings(typed) : undefined) ?? parseValue(typed);
  const matches =
    typeof value === 'string' || strings.length === 0 || others.some((schema) => fits(value, schema));
  return matches ? value : typed;
}

function fits(value: Json, { type }: OptionSchema): boolean {
  if (type === undefined) return true;
  if (Array.isArray(value)) return type === 'array';
  return type === typeof value || (type === 'integer' && typeof value === 'number');
}

/** Whether the option takes nothing but a list of strings, so that commas can only separate its items. */
function isOnlyList(schemas: readonly OptionSchema[]): boolean {
  return schemas.length > 0 && schemas.every(isListOfStrings);
}

/** The text that `valuesOf` reads as this value of the option with that JSON Schema. */
export function typedAs(value: unknown, property: unknown): string {
  return Array.isArray(value) && !isOnlyList(schemasOf(property)) ? JSON.stringify(value) : optionText(value);
}

/** The values from which the items of a list must be chosen; empty if there are no such values. */
export function allowedItems(property: unknown): string[] {
  return schemasOf(property)
    .flatMap(({ items }) => schemasOf(items))
    .flatMap((item) => item.enum?.map(optionText) ?? []);
}

/** Whether every value of the option but `false` is a mapping or has mappings in it, and so must be typed as YAML. */
export function needsYaml(property: unknown): boolean {
  const schemas = schemasOf(property).filter((schema) => schema.const !== false);
  const isNested = ({ type, items }: OptionSchema): boolean =>
    type === 'object' || (type === 'array' && needsYaml(items));
  return schemas.length > 0 && schemas.every(isNested);
}

function isListOfStrings({ type, items }: OptionSchema): boolean {
  const schemas = schemasOf(items);
  return type === 'array' && schemas.length > 0 && schemas.every((schema) => schema.type === 'string');
}

/** `[9.10, yes]` as strings; undefined if it is not a list of them. */
function parseStrings(typed: string): string[] | undefined {
  const value = parseYamlValue(typed, { schema: 'failsafe' });
  return Array.isArray(value) && value.every((item) => typeof item === 'string') ? value : undefined;
}

/** The options that differ from the job's defaults. */
export function nonDefaultOptions(options: Json, schema: z.ZodType | undefined): Json {
  const whole = schema?.safeParse(options);
  if (schema === undefined || !isMapping(options) || !isMapping(whole?.data)) return options;
  const effective = whole.data;
  const names = Object.keys(options).filter((name) => {
    const { [name]: _, ...others } = options;
    const without = schema.safeParse(others).data;
    return !isMapping(without) || !isDeepStrictEqual(without[name], effective[name]);
  });
  return Object.fromEntries(names.map((name) => [name, options[name]]));
}
