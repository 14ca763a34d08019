/** The one type that rules use for a point in time, and its conversion from and to what is stored. */

/** Milliseconds since 1970-01-01T00:00Z, as `Date.now()` returns them. */
export type EpochMs = number;

/** The present time, and the time zone in which people read times. */
export interface Present {
  readonly now: EpochMs;
  readonly zone: string;
}

/** The form of an instant in rows, journals and JSON. */
export function toIso(instant: EpochMs): string;
export function toIso(instant: EpochMs | undefined): string | undefined;
export function toIso(instant: EpochMs | undefined): string | undefined {
  return instant === undefined ? undefined : new Date(instant).toISOString();
}

/**
 * Marks the fields of a value that are instants, as in `{ at: true, crashes: { at: true } }`. A list counts as its items.
 * In a record, `*` stands for every key.
 */
export type Instants<Value> = Value extends string | number
  ? true
  : Value extends readonly (infer Item)[]
    ? Instants<Item>
    : Value extends object
      ? { readonly [Field in keyof Value]?: Instants<Value[Field]> }
      : never;

/** `Value`, with `To` instead of `From` in the marked fields. */
type Converted<Value, Marks, From, To> = Marks extends true
  ? Value extends From
    ? To
    : Value
  : Value extends readonly (infer Item)[]
    ? readonly Converted<Item, Marks, From, To>[]
    : {
        readonly [Field in keyof Value]: Field extends keyof Marks
          ? Converted<Value[Field], Marks[Field], From, To>
          : '*' extends keyof Marks
            ? Converted<Value[Field], Marks['*'], From, To>
            : Value[Field];
      };

/** A stored value as the rules see it. */
export type Parsed<Value, Marks> = Converted<Value, Marks, string, EpochMs>;

/** A value of the rules as it is stored. */
export type Formatted<Value, Marks> = Converted<Value, Marks, EpochMs, string>;

/** Parses the ISO strings in the marked fields. Call it where a value is read, so that no rule has to. */
export function parseInstants<Value, const Marks extends object | true>(value: Value, marks: Marks) {
  const parse = (field: unknown) => (typeof field === 'string' ? Date.parse(field) : field);
  return convertMarked(value, marks, parse) as Parsed<Value, Marks>;
}

/** Undoes `parseInstants`, for a value that goes into a row, a journal or JSON. */
export function formatInstants<Value, const Marks extends object | true>(value: Value, marks: Marks) {
  const format = (field: unknown) => (typeof field === 'number' ? toIso(field) : field);
  return convertMarked(value, marks, format) as Formatted<Value, Marks>;
}

function convertMarked(value: unknown, marks: object | true, convert: (field: unknown) => unknown): unknown {
  if (marks === true) return convert(value);
  if (Array.isArray(value)) return value.map((item) => convertMarked(item, marks, convert));
  if (typeof value !== 'object' || value === null) return value;
  const converted: Record<string, unknown> = { ...value };
  for (const [mark, inner] of Object.entries(marks) as [string, object | true][])
    for (const field of mark === '*' ? Object.keys(converted) : [mark])
      if (field in converted) converted[field] = convertMarked(converted[field], inner, convert);
  return converted;
}
