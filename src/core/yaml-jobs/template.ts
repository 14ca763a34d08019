/**
 * Templates in YAML jobs: `{{ options.version }}`.
 *
 * Own code, because template libraries add loops, filters and leniency, which are unsafe in command lines. A name is either
 * known or an error, and inserted values are never expanded again.
 */

import { PermanentError } from '../../common/errors.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { Json } from '../engine/job.ts';

/** Values by name: `options.version`, `target.name`. */
export type Values = ReadonlyMap<string, Json>;

/** A name in double braces, or a quoted string, with which braces can be passed to another program. */
const TEMPLATE = /\{\{(\s*"(?:[^"\\]|\\.)*"\s*|[^{}"]*)\}\}/g;

/** The names used in the templates of a value, without duplicates. */
export function namesInTemplates(value: unknown): string[] {
  const names = textsIn(value).flatMap((text) =>
    [...text.matchAll(TEMPLATE)].map(([, name]) => name!.trim()),
  );
  return [...new Set(names.filter((name) => literalOf(name) === undefined))];
}

/** The name in a text that is nothing but one template, whose value therefore keeps its type. */
export function soleNameIn(text: string): string | undefined {
  const [whole] = text.matchAll(TEMPLATE);
  return whole?.[0] === text ? whole[1]!.trim() : undefined;
}

/** The used names that start with `prefix` and a dot, without these. */
export function namesUnder(prefix: string, value: unknown): string[] {
  return namesInTemplates(value).flatMap((name) =>
    name.startsWith(`${prefix}.`) ? [name.slice(prefix.length + 1)] : [],
  );
}

/**
 * A value that is known only at run time is missing or unusable, so the step that needs it fails. The message is not
 * journalled, but can be an input of a later step through `{{ steps.NAME.error }}`. Rewording it would break the replay
 * of such runs.
 */
export class UnusableValue extends PermanentError {
  override readonly name = 'UnusableValue';
}

/** A template names an output that this step has not given. */
export class MissingOutput extends UnusableValue {
  readonly step: string;

  constructor(message: string, step: string) {
    super(message);
    this.step = step;
  }
}

/** Whether the text contains opening braces that do not form a template. */
export function isBroken(text: string): boolean {
  return withoutTemplates(text).includes('{{');
}

export function withoutTemplates(text: string): string {
  return text.replaceAll(TEMPLATE, '');
}

/** Fills in all templates in a value. A string that consists of a single template becomes its value, with its type. */
export function fill(value: Json, values: Values): Json {
  if (typeof value === 'string') return fillText(value, values);
  if (Array.isArray(value)) return value.map((item: Json) => fill(item, values));
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, fill(item as Json, values)]));
}

/** Fills in all templates in a string; the result is always a string. */
export function fillString(text: string, values: Values): string {
  return asString(fillText(text, values));
}

/** Like `fillString`, but a text that is only the template of a list becomes one word for each item. */
export function fillWords(text: string, values: Values): string[] {
  const filled = fillText(text, values);
  return Array.isArray(filled) ? filled.map(asString) : [asString(filled)];
}

/** Fills in JSON that is written as text. A value inside a string is escaped, so that it cannot end the string. */
export function fillJsonText(text: string, values: Values): string {
  let [quotes, counted] = [0, 0];
  return text.replaceAll(TEMPLATE, (written, name: string, at: number) => {
    const value = asString(valueOf(name, values));
    quotes += text.slice(counted, at).replaceAll(/\\./gs, '').split('"').length - 1;
    counted = at + written.length;
    return quotes % 2 === 1 ? JSON.stringify(value).slice(1, -1) : value;
  });
}

/** Fills in known names and leaves unknown templates unchanged; for display. */
export function fillKnown(text: string, values: Values): string {
  return text.replaceAll(TEMPLATE, (written, name: string) => asString(known(name, values) ?? written));
}

/** Like `fillKnown` for the words of a command, where the template of a list becomes one word for each item. */
export function fillKnownWords(words: readonly string[], values: Values): string[] {
  return words.flatMap((word) => {
    const value = known(soleNameIn(word) ?? '', values);
    return Array.isArray(value) ? value.map(asString) : fillKnown(word, values);
  });
}

function fillText(text: string, values: Values): Json {
  const sole = soleNameIn(text);
  if (sole !== undefined) return valueOf(sole, values);
  return text.replaceAll(TEMPLATE, (_, name: string) => asString(valueOf(name, values)));
}

function valueOf(name: string, values: Values): Json {
  const value = known(name, values);
  if (value !== undefined) return value;
  const [root, step = ''] = name.trim().split('.');
  const fault = `{{ ${name.trim()} }} has no value`;
  if (root !== 'steps') throw new UnusableValue(joinClauses(fault, 'it is not set for this target'));
  throw new MissingOutput(joinClauses(fault, whyMissing(step, values)), step);
}

function whyMissing(step: string, values: Values): string {
  const outcome = values.get(`steps.${step}.outcome`);
  if (outcome === undefined) return `${step} has not run`;
  if (outcome === 'skipped') return `${step} was skipped`;
  return outcome === 'failed' ? `${step} failed` : `the output of ${step} was not recorded`;
}

function known(name: string, values: Values): Json | undefined {
  return literalOf(name.trim()) ?? values.get(name.trim());
}

/** The value of a quoted string; undefined for a name. */
function literalOf(name: string): string | undefined {
  if (!name.startsWith('"')) return undefined;
  try {
    return JSON.parse(name) as string;
  } catch {
    return undefined;
  }
}

/** A list of strings is joined with commas; other structures become JSON. */
export function asString(value: Json): string {
  if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value.join(',');
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(textsIn) : [];
}
