/** Describes settings as a Markdown list: a line for each key, with its default or its type in parentheses. */
import { stringify } from 'yaml';
import { DEADLINE_FORMATS, FROM_FORMATS } from '../../../src/common/time/parse-deadline.ts';
import { guideFor } from './explained-in-guides.ts';
import { code, inline, sentence } from './markdown.ts';
import { alternatives, descriptionOf, isSchema, type Key, type Schema } from './schema-keys.ts';
import { sharedDescription } from './shared-descriptions.ts';

/** For each description that a page has shown, the parent of its key. */
export type KnownKeys = Map<string, string>;

/** Up to this many characters, repeating the description of one key is kinder than referring to it. */
const SHORT_TEXT = 60;

/**
 * Keys of one parent share a line if they have a shared description, or if they were already described
 * below another parent.
 */
export function keyList(keys: readonly Key[], known: KnownKeys = new Map()): string {
  const lines = keys
    .filter((key) => !onlyIntroduces(key, keys))
    .map((key) => {
      const steps = key.path.split('.');
      const parent = steps.slice(0, -1).join('.');
      const shared = sharedDescription(key.path);
      if (shared !== undefined) return { key, group: `${parent} ${shared}`, shared };
      const identity = `${steps.at(-1)}${describeKey(key, keys)}`;
      const original = known.get(identity);
      if (original === undefined) known.set(identity, parent);
      return { key, group: original ? `${parent} ${original}` : key.path, original };
    });
  return [...Map.groupBy(lines, ({ group }) => group).values()]
    .map((group) => {
      const { key, shared, original } = group[0]!;
      const members = group.map((line) => line.key);
      if (shared !== undefined) return `- ${namesWithHints(members)}: ${shared}`;
      const names = members.map(({ path }) => code(path)).join(', ');
      const text = describeKey(key, keys);
      const refersBack = original && (group.length > 1 || text.length > SHORT_TEXT);
      return `- ${names}${refersBack ? `: As in ${code(original)}.` : text}`;
    })
    .join('\n');
}

const sentencesOf = (key: Key): string[] =>
  sentence(descriptionOf(key.schema)).split(/(?<=\.) (?=[A-Za-z`])/);

/** An optional map inside a setting needs no line if one sentence merely leads to the lines of its own keys. */
const onlyIntroduces = (key: Key, keys: readonly Key[]): boolean =>
  key.path.includes('.') && hintOf(key) === '' && sentencesOf(key).length === 1 && hasParts(key, keys);

const hasParts = (key: Key, keys: readonly Key[]): boolean =>
  keys.some(({ path }) => path.startsWith(`${key.path}.`) || path.startsWith(`${key.path}[].`));

/** A form needs an example of a map or a list. The reference has a line for each of its keys instead. */
const EXAMPLE = /(, such as|\. Example:) [[{].*?[\]}](?=\.( |$))/;

/** A hint that all keys have is given once. */
function namesWithHints(keys: readonly Key[]): string {
  const hasOneHint = new Set(keys.map(hintOf)).size === 1;
  return keys
    .map((key) => code(key.path) + (hasOneHint && key !== keys.at(-1) ? '' : hintOf(key)))
    .join(', ');
}

/** The default of a key or else its type, in parentheses. */
function hintOf(key: Key): string {
  const hint =
    defaultOf(key.schema) ?? [key.isRequired && 'required', typeOf(key.schema)].filter(Boolean).join(' ');
  return hint && ` (${hint})`;
}

/** Everything that follows the name of a key. */
function describeKey(key: Key, keys: readonly Key[]): string {
  const whole = shownSentences(key);
  const description = withoutUnit(key, hasParts(key, keys) ? whole.replace(EXAMPLE, '') : whole);
  const text = inline([description, listChoices(key.schema, description)].filter(Boolean).join(' '));
  return `${hintOf(key)}: ${linkToTimes(text)}${linkToGuide(key)}`;
}

/** The text below the heading of a top-level key. */
export function describeSection(key: Key): string {
  return inline(shownSentences(key)) + linkToGuide(key);
}

function shownSentences(key: Key): string {
  const isCut = linkToGuide(key) !== '' || onlyTunesTiming(key);
  return sentencesOf(key)
    .slice(0, isCut ? 1 : undefined)
    .join(' ');
}

function linkToGuide({ schema }: Key): string {
  const guide = guideFor(descriptionOf(schema));
  return guide === undefined ? '' : ` See [the details](../${guide}).`;
}

function linkToTimes(text: string): string {
  const time = '[a time](commands.md#times)';
  return text
    .replace(`, ${DEADLINE_FORMATS}`, ` or ${time}`)
    .replace(`: ${FROM_FORMATS}`, `, as ${time}`)
    .replace(`: ${DEADLINE_FORMATS}`, `, as ${time}`);
}

/** A form shows a label in place of the name, so a description repeats the unit with which the name ends. */
function withoutUnit({ path }: Key, description: string): string {
  const unit = /(Ms|Seconds|Minutes|MiB|GiB)$/.exec(path)?.[0].replace('Ms', 'milliseconds');
  return unit === undefined ? description : description.replace(new RegExp(`, in ${unit}(?=\\.)`, 'i'), '');
}

/** `job list` has the whole description of a job's own options. Hours and days are a site's policy, not tuning. */
const onlyTunesTiming = ({ path, schema }: Key): boolean =>
  /^\w+(Ms|Seconds|Minutes)$/.test(path) && schema.default !== undefined;

/** Text needs no mention, and neither does a map whose keys have lines of their own. */
function typeOf(schema: Schema): string {
  const names = alternatives(schema).flatMap(({ type, properties, const: only }): string[] => {
    if (typeof only === 'boolean') return [String(only)];
    if (type === 'array') return ['list'];
    if (type === 'object') return properties ? [] : ['map'];
    return [type ?? []].flat().map((name) => (name === 'integer' ? 'number' : name));
  });
  const types = [...new Set(names)];
  // By itself, `false` would read as the default.
  if (types.join() === 'false') return 'map or false';
  return types.join() === 'string' ? '' : types.join(' or ');
}

function listChoices(schema: Schema, description: string): string {
  const isList = isSchema(schema.items);
  const choices = alternatives(isSchema(schema.items) ? schema.items : schema)
    .flatMap((one) => one.enum ?? (typeof one.const === 'string' ? [one.const] : []))
    .map(String);
  const isShown = (choice: string) =>
    description.includes(code(choice)) || [schema.default].flat().includes(choice);
  return choices.every(isShown) ? '' : `${isList ? 'Any' : 'One'} of ${choices.map(code).join(', ')}.`;
}

/** Omits the defaults of maps, because their keys have lines of their own. */
function defaultOf({ default: value }: Schema): string | undefined {
  if (value === undefined || value === '' || isSchema(value)) return undefined;
  if (!Array.isArray(value)) {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    return text.includes('\n') ? 'built in' : code(text);
  }
  if (value.length === 0) return undefined;
  return value.some(isSchema)
    ? 'built in'
    : code(stringify(value, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trim());
}
