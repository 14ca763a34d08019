/** Turns validation errors, such as those of zod, into messages for the person who wrote the value. */
import type { z } from 'zod';
import { didYouMean } from './text/did-you-mean.ts';
import { shorten } from './text/shorten.ts';

/** One error in a value. */
export interface Fault {
  /** The file, if it differs from the one being reported on. */
  readonly file?: string;
  /** Counted from 1; absent if the error is not in a file. */
  readonly line?: number;
  /** Counted from 1. */
  readonly column?: number;
  readonly path: readonly PropertyKey[];
  readonly message: string;
}

/**
 * The errors that a schema found with `zodMessage` as its `error`, with unknown keys listed one by one; empty
 * without an error.
 */
export function issuesOf(error: z.ZodError | undefined): Fault[] {
  return (error?.issues ?? []).flatMap((issue) => {
    const { path, message } = issue;
    if (issue.code === 'unrecognized_keys') {
      const messages = message.split('\n');
      return issue.keys.map((key, i) => ({ path: [...path, key], message: messages[i]! }));
    }
    // The value matches one of several allowed forms, and the error is inside it.
    const inside =
      issue.code === 'invalid_union' ? issue.errors.flat().find((fault) => fault.path.length > 0) : undefined;
    return [inside ? { path: [...path, ...inside.path], message: inside.message } : { path, message }];
  });
}

/** Zod's `error` option: formats an issue. One line for each unknown key. */
export function zodMessage(issue: z.core.$ZodRawIssue): string | undefined {
  switch (issue.code) {
    case 'invalid_type':
      return wrongType(issue.expected, issue.input);
    case 'unrecognized_keys':
      return unknownKeys('key')(issue);
    case 'invalid_value':
      return notOneOf(issue.input, issue.values.map(String));
    case 'too_small':
      return tooSmall(issue);
    case 'too_big':
      return tooBig(issue);
    case 'not_multiple_of':
      return `${quoteValue(issue.input)} is not a multiple of ${issue.divisor}`;
    case 'invalid_format':
      return issue.format === 'regex'
        ? `${quoteValue(issue.input)} does not match ${issue.pattern}`
        : `${quoteValue(issue.input)} is not a valid ${issue.format}`;
    case 'invalid_key':
      return 'is not allowed as a key';
    case 'invalid_union':
      return noneOf(issue.input, issue.errors);
    case 'custom':
    case 'invalid_element':
      return `${quoteValue(issue.input)} is not allowed here`;
  }
}

/** Each suggestion compares a key with all known ones. */
const MAX_SUGGESTIONS = 20;

/** Formats unknown keys of a strict object whose keys have a special name: `unknownKeys('job')`. */
export function unknownKeys(noun: string): (issue: z.core.$ZodRawIssue) => string | undefined {
  return (issue) => {
    if (issue.code !== 'unrecognized_keys') return undefined;
    const known = keysOf(issue.inst);
    return issue.keys
      .map((key, i) => (i < MAX_SUGGESTIONS ? didYouMeanMessage(noun, key, known) : `unknown ${noun}`))
      .join('\n');
  };
}

/** `unknown option, did you mean \`limit\`?`, or the list of known words if none is similar. */
export function didYouMeanMessage(noun: string, word: string, known: readonly string[]): string {
  const meant = didYouMean(word, known);
  if (meant !== undefined) return `unknown ${noun}, did you mean \`${meant}\`?`;
  return known.length === 0
    ? `unknown ${noun}; none are defined`
    : `unknown ${noun}; expected one of: ${known.join(', ')}`;
}

/** The same as sentences, for an error that has no path in a file. */
export function unknownNameMessage(noun: string, name: string, known: readonly string[]): string {
  const meant = didYouMean(name, known);
  const choices = known.length === 0 ? 'None is defined.' : `Choose one of: ${known.join(', ')}`;
  return `There is no ${noun} "${name}". ${meant === undefined ? choices : `Did you mean ${meant}?`}`;
}

/** `windows.nightly.except[0]` */
export function formatPath(path: readonly PropertyKey[]): string {
  return path
    .map((part, i) => (typeof part === 'number' ? `[${part}]` : `${i === 0 ? '' : '.'}${String(part)}`))
    .join('');
}

/** Quotes a value, shortened; passwords in URLs are left out. */
export function quoteValue(value: unknown): string {
  if (value === null) return 'nothing';
  if (Array.isArray(value)) return 'a list';
  if (typeof value === 'object') return 'a mapping';
  if (typeof value !== 'string') return `${value as number | boolean}`;
  const text = value.replaceAll(/\/\/\S*/g, (url) =>
    url.includes('@') ? `//[secret]${url.slice(url.lastIndexOf('@'))}` : url,
  );
  return JSON.stringify(shorten(text, 60));
}

/** Asks for quotes. 9.10 has already become 9.1 here; `YamlFile.asWritten` restores the spelling. */
export function noText(value: unknown): string {
  return `${quoteValue(value)} must be a string; put quotes around the value`;
}

const NOUNS: Readonly<Record<string, string>> = {
  string: 'string',
  number: 'number',
  int: 'whole number',
  array: 'list',
  object: 'mapping (key: value)',
  record: 'mapping (key: value)',
  boolean: 'true or false',
};

function wrongType(expected: string, input: unknown): string {
  if (input === undefined) return 'is missing';
  if (input === null) return 'has no value; add a value or remove the key';
  if (expected === 'boolean') return `${quoteValue(input)} must be true or false`;
  const noun = NOUNS[expected] ?? expected;
  if (expected === 'string' && typeof input !== 'object') return noText(input);
  if (noun.endsWith('number') && typeof input === 'string' && /^-?\d+(?:\.\d+)?$/.test(input))
    return `${quoteValue(input)} is not a ${noun}: remove the quotes`;
  // The value is not quoted: it may be a secret written one level too high.
  return noun.startsWith('mapping') ? `must be a ${noun}` : `${quoteValue(input)} is not a ${noun}`;
}

function withArticle(noun: string): string {
  return noun === NOUNS.boolean ? noun : `a ${noun}`;
}

function noneOf(input: unknown, forms: readonly (readonly z.core.$ZodIssue[])[]): string {
  const wanted = forms.flatMap(([fault]) =>
    fault?.code === 'invalid_type' ? [withArticle(NOUNS[fault.expected] ?? fault.expected)] : [],
  );
  if (input === undefined) return 'is missing';
  return wanted.length < forms.length
    ? `${quoteValue(input)} is not allowed here`
    : `${quoteValue(input)} is not ${wanted.join(' or ')}`;
}

/** Lists the allowed values, and suggests the one that was probably meant. */
export function notOneOf(input: unknown, values: readonly string[]): string {
  if (input === undefined) return 'is missing';
  const meant = typeof input === 'string' ? didYouMean(input, values) : undefined;
  const hint = meant === undefined ? '' : `, did you mean \`${meant}\`?`;
  return values.length === 1
    ? `${quoteValue(input)} is not ${values[0]}`
    : `${quoteValue(input)} is not one of ${values.join(', ')}${hint}`;
}

function tooSmall({
  origin,
  minimum,
  inclusive,
  input,
}: z.core.$ZodRawIssue<z.core.$ZodIssueTooSmall>): string {
  if (origin === 'string' || origin === 'array') {
    const unit = origin === 'string' ? 'characters' : 'entries';
    return minimum === 1 ? 'is empty' : `is too short: it must have at least ${minimum} ${unit}`;
  }
  return `${quoteValue(input)} is too small: it must be ${inclusive === false ? 'more than' : 'at least'} ${minimum}`;
}

function tooBig({ origin, maximum, inclusive, input }: z.core.$ZodRawIssue<z.core.$ZodIssueTooBig>): string {
  if (origin === 'string' || origin === 'array') {
    return `is too long: it can have at most ${maximum} ${origin === 'string' ? 'characters' : 'entries'}`;
  }
  return `${quoteValue(input)} is too large: it must be ${inclusive === false ? 'less than' : 'at most'} ${maximum}`;
}

/** The keys of an object, or of a record whose keys are an enum. */
function keysOf(schema: unknown): string[] {
  const { shape, keyType } =
    (schema as { _zod?: { def?: { shape?: object; keyType?: z.core.$ZodType } } } | undefined)?._zod?.def ??
    {};
  return shape === undefined ? [...(keyType?._zod.values ?? [])].map(String) : Object.keys(shape);
}
