/**
 * Rewrites what a person has typed into what a schema expects, wherever it has only one meaning: one value in place of a
 * list, and another spelling of a fixed word. It changes nothing that the schema accepts, and leaves all errors to it.
 */

import type { z } from 'zod';
import { isMapping } from './is-mapping.ts';
import { DAY_NAMES, indexOfName, withIsoDate } from './time/spellings.ts';

type Schema = z.core.$ZodType;
type Definition = z.core.$ZodTypes['_zod']['def'];

export function asMeant<Value>(schema: Schema, value: Value): Value {
  return rewrite(definitionOf(schema), value) as Value;
}

/** What reads the input first. A schema with a fallback accepts everything, so it is not looked into. */
function definitionOf(schema: Schema): Definition {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  if (def.type === 'pipe') return definitionOf(def.in);
  return 'innerType' in def && def.type !== 'catch' ? definitionOf(def.innerType) : def;
}

function rewrite(def: Definition, value: unknown): unknown {
  if (def.type === 'array') {
    const list = isOneItem(definitionOf(def.element), value) ? [value] : value;
    return Array.isArray(list) ? list.map((item) => asMeant(def.element, item)) : value;
  }
  if (def.type === 'enum' && typeof value === 'string') return findWord(Object.values(def.entries), value);
  if (!isMapping(value)) return value;
  const mapping = def.type === 'union' ? findForm(def.options.map(definitionOf), Object.keys(value)) : def;
  if (mapping?.type !== 'object' && mapping?.type !== 'record') return value;
  const entries = Object.entries(value).map(([key, item]) => {
    if (mapping.type === 'record') return [key, asMeant(mapping.valueType, item)];
    return [key, Object.hasOwn(mapping.shape, key) ? asMeant(mapping.shape[key]!, item) : item];
  });
  return Object.fromEntries(entries);
}

/** A text with commas, spaces or brackets may be several items, a command line or a template. */
function isOneItem({ type }: Definition, value: unknown): boolean {
  if (type === 'object') return isMapping(value) && Object.keys(value).length > 0;
  if (type === 'number') return typeof value === 'number';
  const takesText = type === 'string' || type === 'enum' || type === 'union';
  return takesText && typeof value === 'string' && /^[^\s,;[{]+$/.test(withIsoDate(value));
}

/** `Mon` and `monday` both mean `mon`. */
function findWord(words: readonly (string | number)[], typed: string): string | number {
  const weekday = DAY_NAMES[indexOfName(typed, DAY_NAMES)]?.slice(0, 3);
  const meant = words.filter(
    (word) => word === weekday || String(word).toLowerCase() === typed.toLowerCase(),
  );
  return meant.length === 1 ? meant[0]! : typed;
}

const NO_MAPPINGS = new Set(['string', 'number', 'boolean', 'literal', 'enum', 'null', 'array']);

/** The only form of a union that could accept a mapping with these keys. */
function findForm(forms: readonly Definition[], keys: readonly string[]): Definition | undefined {
  const possible = forms.filter((form) =>
    form.type === 'object' && form.catchall?._zod.def.type === 'never'
      ? keys.every((key) => Object.hasOwn(form.shape, key))
      : !NO_MAPPINGS.has(form.type),
  );
  return possible.length === 1 ? possible[0] : undefined;
}
