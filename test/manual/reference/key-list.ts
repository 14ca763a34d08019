/** Describes settings as a Markdown list: a line for each key, with its default or its type in parentheses. */
import { stringify } from 'yaml';
import { code, inline, sentence } from './markdown.ts';
import { alternatives, descriptionOf, isSchema, type Key, type Schema } from './schema-keys.ts';

/** For each description that a page has shown, the parent of its key. */
export type KnownKeys = Map<string, string>;

/** Several keys that were already described below another parent share one line, which names that parent. */
export function keyList(keys: readonly Key[], known: KnownKeys = new Map()): string {
  const lines = keys.map((key) => {
    const steps = key.path.split('.');
    const parent = steps.slice(0, -1).join('.');
    const text = describeKey(key);
    const identity = `${steps.at(-1)}${text}`;
    const original = known.get(identity);
    if (original === undefined) known.set(identity, parent);
    return { name: code(key.path), text, parent, original };
  });
  const groups = Map.groupBy(lines, ({ name, parent, original }) =>
    original ? `${parent} ${original}` : name,
  );
  return [...groups.values()]
    .map((group) => {
      const { text, original } = group[0]!;
      const names = group.map(({ name }) => name).join(', ');
      return `- ${names}${group.length > 1 ? `: As in ${code(original!)}.` : text}`;
    })
    .join('\n');
}

/** Everything that follows the name of a key. */
function describeKey(key: Key): string {
  const whole = sentence(descriptionOf(key.schema));
  const description = onlyTunesTiming(key) ? whole.split(/(?<=\.) (?=[A-Za-z])/)[0]! : whole;
  const hint =
    defaultOf(key.schema) ?? [key.isRequired && 'required', typeOf(key.schema)].filter(Boolean).join(' ');
  const text = [description, listChoices(key.schema, description)].filter(Boolean).join(' ');
  return `${hint && ` (${hint})`}: ${inline(text)}`;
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
