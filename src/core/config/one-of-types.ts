/** Helpers for settings that select one of several types by their key, as in `{ slack: URL }`. */
import type { z } from 'zod';
import type { ResolveContext } from './secret.ts';

interface HasSchema {
  schema(site: ResolveContext): z.ZodType;
}

type TypeKeys<Types extends Record<string, HasSchema>> = {
  [Name in keyof Types]: z.ZodOptional<ReturnType<Types[Name]['schema']>>;
};

/** One optional key for each type. The caller checks with `exactlyOne` that one of them is given. */
export function typeKeys<Types extends Record<string, HasSchema>>(
  types: Types,
  site: ResolveContext,
): TypeKeys<Types> {
  const keys = Object.entries(types).map(([name, type]) => [name, type.schema(site).optional()]);
  return Object.fromEntries(keys) as TypeKeys<Types>;
}

/** The type that validated settings name, with the value of its key. */
export function chosenType<Type>(
  types: Readonly<Record<string, Type>>,
  given: Readonly<Record<string, unknown>>,
): { readonly type: Type; readonly settings: unknown } {
  const [name, type] = Object.entries(types).find(([key]) => given[key] !== undefined)!;
  return { type, settings: given[name] };
}
