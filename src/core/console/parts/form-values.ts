/** The values of a form or query string, and references to forms. */

export type FormValues = Readonly<Record<string, string | undefined>>;

/** A form below `/do/`, and what it is about. */
export interface FormLink {
  readonly form: string;
  readonly label: string;
  readonly subject?: FormValues;
  /** The form would refuse this person. */
  readonly notBy?: string | undefined;
}

/** The fields of a parsed query string or form that have exactly one value, which is not blank. */
export function formValuesOf(parsed: unknown): FormValues {
  const entries = Object.entries(parsed ?? {});
  return Object.fromEntries(
    entries.filter(
      (entry): entry is [string, string] => typeof entry[1] === 'string' && entry[1].trim() !== '',
    ),
  );
}
