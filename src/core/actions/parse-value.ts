/** Parses the values of command-line options. */
import { parseYamlValue } from '../../common/yaml-documents.ts';
import type { Json } from '../engine/job.ts';

/** Parses YAML: 2 is a number, true a boolean, [a, b] a list. Anything else is a string, with or without quotes. */
export function parseValue(typed: string): Json {
  const value = (parseYamlValue(typed) ?? typed) as Json;
  return typeof value === 'string' && !/^(["']).*\1$/s.test(typed) ? typed : value;
}

export function parseCount(typed: string): number {
  if (/^[1-9]\d{0,5}$/.test(typed)) return Number(typed);
  throw new Error('Must be an integer >= 1.');
}
