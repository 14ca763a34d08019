/** Conversion of the options of a Rundeck job. Secure options become secrets, and their values are never copied. */
import { OUTSIDE_WINDOW } from '../../core/yaml-jobs/options.ts';
import type { Fields } from './fields.ts';
import { camelCase, claimName } from './names.ts';
import type { ImportNotes } from './notes.ts';

export interface ImportedOption {
  readonly original: string;
  /** Of the option, or of the secret. */
  readonly name: string;
  /** Absent for a secret. */
  readonly declaration?: Readonly<Record<string, unknown>>;
  /** Whether scripts may read it. */
  readonly isExposed: boolean;
  /** Its default and the values that it offers. */
  readonly presets: readonly string[];
  /** Whether its default had quotes, which kept it one word when Rundeck pasted it into a script. */
  readonly wasQuoted?: boolean;
}

const QUOTED = /^"([^"$`\\]+)"$/;

/** `secretName` gives the name of the secret for an option, or for its path in Rundeck's key storage. */
export function convertOptions(
  job: Fields,
  notes: ImportNotes,
  secretName: (option: string, path: string | undefined) => string,
): ImportedOption[] {
  // Old exports have a mapping by name instead of a list.
  const byName = job.child('options');
  const options =
    byName.keys.length > 0
      ? byName.keys.map((name) => [name, byName.child(name)] as const)
      : job
          .children('options')
          .flatMap((option) =>
            option.keys.length === 0 ? [] : [[option.text('name') ?? '', option] as const],
          );
  const taken = new Set([OUTSIDE_WINDOW]);
  return options.map(([original, option]) => {
    if (option.flag('secure')) {
      const path = option.text('storagePath');
      const [name, isExposed] = [secretName(original, path), option.flag('valueExposed') === true];
      option.ignore(...option.keys);
      notes.decisions.add(
        isExposed
          ? `the secure option ${original} is now the secret ${name}; provide its value${path ? ` from ${path}` : ''}, without shell quoting`
          : `the secure option ${original} was used to log in to nodes; Nightshift needs an SSH key and passwordless sudo instead`,
      );
      return { original, name, isExposed, presets: [] };
    }
    const name = claimName(camelCase(original, 'option'), taken);
    notes.converted.add(`option ${original}${name === original ? '' : ` as ${name}`}`);
    const wasQuoted = QUOTED.test(option.text('value') ?? '');
    if (wasQuoted)
      notes.decisions.add(
        `option ${original} is now passed as a single argument, so enter its value without quotes`,
      );
    const presets = [defaultOf(option) ?? [], valuesOf(option)].flat();
    const declaration = declarationOf(original, option, notes);
    return { original, name, isExposed: true, presets, wasQuoted, declaration };
  });
}

function defaultOf(option: Fields): string | undefined {
  return option.text('value')?.replace(QUOTED, '$1');
}

function valuesOf(option: Fields): string[] {
  const values = option.texts('values', option.text('valuesListDelimiter'));
  return QUOTED.test(option.text('value') ?? '')
    ? values.map((value) => value.replace(QUOTED, '$1'))
    : values;
}

function declarationOf(name: string, option: Fields, notes: ImportNotes): Record<string, unknown> {
  option.ignore(
    'name',
    'label',
    'sortValues',
    'sortIndex',
    'valueExposed',
    'hidden',
    'isDate',
    'dateFormat',
    'delimiter',
  );
  if (option.text('type') === 'file')
    notes.missing.add(`option ${name}: file uploads are not supported; pass a path or a URL instead`);
  // A job that has lost a restriction must not run before somebody has restored it.
  if (option.text('valuesUrl'))
    notes[option.flag('enforced') ? 'missing' : 'decisions'].add(
      `option ${name} loaded its allowed values from a URL and now accepts any value; list the allowed values, or add a \`pattern\``,
    );
  const values = valuesOf(option);
  const isEnforced = option.flag('enforced') === true && values.length > 0;
  const delimiter = option.flag('multivalued') ? (option.text('delimiter') ?? ',') : undefined;
  const all = option.flag('multivalueAllSelected') && values.length > 0 ? values.join(delimiter) : undefined;
  const given = defaultOf(option) ?? all;
  const hasVariables = /\$[{(A-Z]/.test(given ?? '');
  if (hasVariables)
    notes.decisions.add(
      `option ${name} is now required, because the variables in its default ${given} would not be expanded`,
    );
  const fallback = option.flag('required') ? undefined : '';
  const value = hasVariables ? undefined : (given ?? fallback);
  const description = option.text('description') ?? option.text('label') ?? '';
  const examples = values.length > 0 && !isEnforced ? `(for example ${values.join(', ')})` : '';
  const about = `${description} ${examples}`.replaceAll(/\s+/g, ' ').trim();
  const common = {
    ...(value === undefined ? { required: true } : { default: value }),
    ...(about && { about }),
  };
  // Java allows a backslash before any punctuation.
  const regex = option.text('regex')?.replaceAll(/\\(.)/g, (escape, sign: string) => {
    if (sign === '-') return '\\x2d';
    return /[_@:,=!#%&~<>'" ;]/.test(sign) ? sign : escape;
  });
  if (isEnforced && delimiter === undefined && value !== '') return { type: 'enum', values, ...common };

  // Several values stay one text with the delimiter, which is what the job's commands expect.
  let pattern = isEnforced
    ? values.map(literal).join('|')
    : (regex ?? (value?.startsWith('-') ? '.*' : undefined));
  if (pattern && delimiter) {
    const item = pattern.replaceAll(/^\^|(?<!\\)\$$/g, '');
    pattern = `(${item})(${literal(delimiter)}(${item}))*`;
  }
  return { type: 'string', ...(pattern && { pattern: value === '' ? `(${pattern})?` : pattern }), ...common };
}

function literal(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}
