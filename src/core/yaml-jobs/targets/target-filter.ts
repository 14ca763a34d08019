/** Filters for targets. A machine must match at least one plain value in a list, every `&value`, and no `!value`. */
import { z } from 'zod';
import { fillWords, namesInTemplates, type Values, withoutTemplates } from '../template.ts';

const Word = z
  .string()
  .regex(/^[!&]?[^!&]/, { error: 'is empty; if the value starts with ! or &, put quotes around it' });
const Words = z.union([Word, z.array(Word).min(1)], { error: 'must be a string or a list of strings' });
const ByKey = z.record(z.string(), Words);

/** Refuses words that no host can match, such as a regular expression: as an exclusion, it would exclude nothing. */
function wordsWithout(signs: RegExp, advice: string) {
  return Words.superRefine((given, ctx) => {
    for (const word of [given].flat())
      if (signs.test(withoutTemplates(word).replace(/^[!&]/, '')))
        ctx.addIssue({ code: 'custom', message: `${JSON.stringify(word)} cannot match any host: ${advice}` });
  });
}

const HostNames = wordsWithout(/[^\w.:*-]/, 'use a list for several names; the only wildcard is *');
const Labels = wordsWithout(/[\s,*|]/, 'use a list for several values; wildcards work only in `name`');

export const FILTERS = {
  hypervisors: z
    .strictObject({
      aggregate: Words.describe(
        'Selects hypervisors by host aggregate. Prefix an aggregate with ! to exclude it',
      ),
      zone: Words.describe('Selects machines by availability zone. Prefix a zone with ! to exclude it'),
      name: Words.describe('Selects hypervisors by name. * matches any text'),
      up: z.boolean().describe('Selects hypervisors by whether they are up'),
      enabled: z.boolean().describe('Selects hypervisors by whether they are enabled in Nova'),
    })
    .partial(),
  hosts: z
    .strictObject({
      inventory: Words.describe('Selects hosts by the name of the inventory that lists them'),
      group: Labels.describe(
        'Selects hosts by inventory group. Prefix a group with ! to exclude it, or with & to require it',
      ),
      tag: Labels.describe(
        'Selects machines by tag. Prefix a tag with ! to exclude it, or with & to require it',
      ),
      name: HostNames.describe('Selects hosts by name. * matches any text'),
      vars: ByKey.describe('Selects hosts whose inventory variables have these values'),
    })
    .partial(),
  servers: z
    .strictObject({
      project: Words.describe('Selects servers by the name or ID of their project'),
      tag: Words.describe(
        'Selects machines by tag. Prefix a tag with ! to exclude it, or with & to require it',
      ),
      name: Words.describe('Selects servers by name. * matches any text'),
      hypervisor: Words.describe('Selects servers by the name of their hypervisor'),
      aggregate: Words.describe('Selects servers by a host aggregate of their hypervisor'),
      flavor: Words.describe('Selects servers by the name of their flavor'),
      image: Words.describe(
        'Selects servers by the name or ID of their image. A server that boots from a volume has none',
      ),
      status: Words.describe('Selects servers by their status, such as ACTIVE, SHUTOFF or ERROR'),
      metadata: ByKey.describe('Selects servers whose metadata keys have these values'),
    })
    .partial(),
};

export type TargetFilter = z.output<typeof FILTERS.hypervisors> &
  z.output<typeof FILTERS.hosts> &
  z.output<typeof FILTERS.servers>;

const PHRASES = {
  inventory: 'in inventory',
  project: 'in project',
  hypervisor: 'on hypervisor',
  aggregate: 'in aggregate',
  flavor: 'of flavor',
  image: 'built from image',
  status: 'in status',
  zone: 'in zone',
  group: 'in group',
  tag: 'tagged',
  name: 'named',
} as const;
type ListKey = keyof typeof PHRASES;

/** What filters can ask about a machine. `vars` are its variables or its metadata. */
export interface TargetFacts extends Partial<Record<ListKey, readonly string[]>> {
  readonly vars?: Readonly<Record<string, string>>;
  readonly up?: boolean;
  readonly enabled?: boolean;
}

/** One of the conditions of a filter, all of which must hold. */
interface Condition {
  readonly says: string;
  holds(facts: TargetFacts): boolean;
}

/** `says` completes "No host is …", and is empty for a filter that accepts everything. */
export function compileFilter(filter: TargetFilter, values: Values): Condition {
  const { up, enabled, vars, metadata } = filter;
  const conditions: Condition[] = [
    ...(Object.keys(PHRASES) as ListKey[]).flatMap((key) =>
      conditionsOf(filter[key], { phrase: PHRASES[key], values }, (word) => {
        const pattern = key === 'name' ? globOf(word) : undefined;
        return (facts) => (facts[key] ?? []).some((found) => pattern?.test(found) ?? found === word);
      }),
    ),
    ...Object.entries({ ...vars, ...metadata }).flatMap(([key, words]) =>
      conditionsOf(
        words,
        { phrase: `labelled ${key} =`, values },
        (word) => (facts) => facts.vars?.[key] === word,
      ),
    ),
  ];
  if (up !== undefined) conditions.push({ says: up ? 'up' : 'down', holds: (facts) => facts.up === up });
  if (enabled !== undefined)
    conditions.push({ says: enabled ? 'enabled' : 'disabled', holds: (facts) => facts.enabled === enabled });
  return {
    says: conditions.map(({ says }) => says).join(', '),
    holds: (facts) => conditions.every((condition) => condition.holds(facts)),
  };
}

/** The groups, tags and the like that a filter names, except those whose templates have no value yet. */
export function labelsIn(filter: TargetFilter, values: Values): { key: ListKey; word: string }[] {
  return (['inventory', 'group', 'tag', 'aggregate', 'zone', 'project'] as const).flatMap((key) =>
    namedWords(filter[key], values).map((word) => ({ key, word })),
  );
}

type GivenWords = string | readonly string[] | undefined;

/** The values under one key of a filter without their signs, except those whose templates have no value yet. */
export function namedWords(given: GivenWords, values: Values): string[] {
  return [given ?? []]
    .flat()
    .filter((word) => namesInTemplates(word).every((name) => values.has(name)))
    .flatMap((word) => fillWords(word.replace(/^[!&]/, ''), values));
}

/** The values under one key of a filter, of which every match has at least one. Undefined if the key only excludes. */
export function wantedWords(given: GivenWords, values: Values): string[] | undefined {
  const wanted = [given ?? []].flat().filter((word) => !word.startsWith('!'));
  return wanted.length === 0
    ? undefined
    : wanted.flatMap((word) => fillWords(word.replace(/^&/, ''), values));
}

/** Reads the signs before it fills in templates, so that the value of an option cannot invert a filter. */
function conditionsOf(
  given: GivenWords,
  { phrase, values }: { readonly phrase: string; readonly values: Values },
  testFor: (word: string) => Condition['holds'],
): Condition[] {
  const bySign = Object.groupBy([given ?? []].flat(), (word) => /^[!&]/.exec(word)?.[0] ?? '');
  const filled = (sign: string) =>
    (bySign[sign] ?? []).flatMap((word) => fillWords(word.slice(sign.length), values));
  const anyOf = (words: readonly string[]): Condition => {
    const tests = words.map(testFor);
    return {
      says: `${phrase} ${words.join(' or ') || '(empty list)'}`,
      holds: (facts) => tests.some((test) => test(facts)),
    };
  };
  const not = (condition: Condition): Condition => ({
    says: `not ${condition.says}`,
    holds: (facts) => !condition.holds(facts),
  });
  return [
    ...(bySign[''] === undefined ? [] : [anyOf(filled(''))]),
    ...filled('&').map((word) => anyOf([word])),
    ...(filled('!').length === 0 ? [] : [not(anyOf(filled('!')))]),
  ];
}

function globOf(pattern: string): RegExp {
  return RegExp(
    `^${pattern
      .split(/\*+/)
      .map((text) => RegExp.escape(text))
      .join('.*')}$`,
    'u',
  );
}
