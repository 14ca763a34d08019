/** The one type that rules use for a point in time, and its conversion from and to what is stored. */

/** Milliseconds since 1970-01-01T00:00Z, as `Date.now()` returns them. */
export type EpochMs = number;

/** The present time, and the time zone in which people read times. */
export interface Present {
  readonly now: EpochMs;
  readonly zone: string;
}

/** The form of an instant in rows, journals and JSON. */
export function toIso(instant: EpochMs): string {
  return new Date(instant).toISOString();
}

/** A row whose fields `Key` have been parsed. A field that is optional or null in the row stays so. */
export type WithInstants<Row, Key extends keyof Row> = {
  readonly [Field in keyof Row]: Field extends Key ? EpochMs | Exclude<Row[Field], string> : Row[Field];
};

/** Parses the ISO strings in the given fields. Call it where the row is read, so that no rule has to. */
export function withInstants<Row extends { readonly [Field in Key]?: string | null }, Key extends keyof Row>(
  row: Row,
  ...keys: readonly Key[]
): WithInstants<Row, Key> {
  const parsed: Record<PropertyKey, unknown> = { ...row };
  for (const key of keys) {
    const text = row[key];
    if (typeof text === 'string') parsed[key] = Date.parse(text);
  }
  return parsed as WithInstants<Row, Key>;
}
