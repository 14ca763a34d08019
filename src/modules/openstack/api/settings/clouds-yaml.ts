/** Reader for clouds.yaml, secure.yaml and clouds-public.yaml, which it finds and merges as openstacksdk does. */

import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import { codeOf, readingFault } from '../../../../common/errors.ts';
import { isMapping } from '../../../../common/is-mapping.ts';
import { decodeText, withUnixLineEnds } from '../../../../common/text/decode-text.ts';
import { withOrdinarySpaces } from '../../../../common/yaml-documents.ts';
import { explainYamlError } from '../../../../common/yaml-faults.ts';
import type { SettingFaults } from '../faults.ts';

export interface ProcessEnvironment {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly home: string;
}

export type Entry = Readonly<Record<string, unknown>>;

export interface CloudsFile {
  readonly path: string;
  readonly clouds: ReadonlyMap<string, Entry>;
}

/** The variables that name a file instead of the default locations. */
const VARIABLES = { clouds: 'OS_CLIENT_CONFIG_FILE', secure: 'OS_CLIENT_SECURE_FILE' } as const;

/** The first clouds.yaml merged with the first secure.yaml; undefined if there is neither. */
export function readClouds(environment: ProcessEnvironment, faults: SettingFaults): CloudsFile | undefined {
  const [open, secure] = Object.entries(VARIABLES).map(([name, variable]) => {
    const named = environment.env[variable];
    if (!named) return readFirst(name, environment, faults);
    const path = resolve(environment.cwd, named);
    try {
      return readFile(path, faults);
    } catch (error) {
      // openstacksdk would go on to the default locations, where the same name may be another cloud.
      faults.add(variable, `the file ${path} ${readingFault(error)}`);
      return undefined;
    }
  });
  const path = (open ?? secure)?.path;
  if (path === undefined) return undefined;
  const { clouds } = merge(asMap(open?.content), asMap(secure?.content));
  return {
    path,
    clouds: new Map(Object.entries(asMap(clouds)).map(([name, entry]) => [name, asMap(entry)])),
  };
}

/** A profile of clouds-public.yaml; undefined if it has none of this name. */
export function readProfile(
  name: string,
  environment: ProcessEnvironment,
  faults: SettingFaults,
): Entry | undefined {
  const profile = asMap(readFirst('clouds-public', environment, faults)?.content['public-clouds'])[name];
  return isMapping(profile) ? profile : undefined;
}

/** The folders that are searched, in order. */
export function searchPath({ env, cwd, home }: ProcessEnvironment): string[] {
  const bases = [
    env['XDG_CONFIG_HOME'],
    join(home, '.config'),
    ...(env['XDG_CONFIG_DIRS'] || '/etc/xdg').split(':'),
    '/etc',
  ];
  return [...new Set([cwd, ...bases.flatMap((base) => (base ? [resolve(cwd, base, 'openstack')] : []))])];
}

function readFirst(name: string, environment: ProcessEnvironment, faults: SettingFaults) {
  const paths = searchPath(environment).flatMap((folder) =>
    ['yaml', 'yml', 'json'].map((type) => join(folder, `${name}.${type}`)),
  );
  for (const path of paths.filter((path) => existsSync(path))) {
    try {
      return readFile(path, faults);
    } catch (error) {
      if (codeOf(error) === 'EACCES') faults.hints.push(`${path} was skipped: it ${readingFault(error)}`);
      else faults.add(path, readingFault(error));
    }
  }
  return undefined;
}

function readFile(path: string, faults: SettingFaults): { path: string; content: Entry } {
  const text = withOrdinarySpaces(withUnixLineEnds(decodeText(readFileSync(path))));
  return { path, content: parse(path, text, faults) };
}

/** Leaves out the parser's messages, which can quote a password. */
function parse(path: string, text: string, faults: SettingFaults): Entry {
  // As in PyYAML, `<<` merges and the last of two equal keys counts. But the password 0123 is not a number.
  const document = parseDocument(text, {
    schema: 'failsafe',
    customTags: ['null'],
    merge: true,
    uniqueKeys: false,
    logLevel: 'error',
  });
  // The later errors mostly follow from the first.
  const [error] = document.errors.toSorted((a, b) => a.pos[0] - b.pos[0]);
  if (error !== undefined) {
    const cause = explainYamlError(error, text) ?? error.code;
    faults.add(`${path} line ${error.linePos?.[0].line}`, `not valid YAML (${cause})`);
    return {};
  }
  try {
    const content: unknown = document.toJS({ maxAliasCount: 10_000 }) ?? {};
    if (isMapping(content)) return content;
    faults.add(path, 'must be a map with the key clouds');
  } catch {
    faults.add(path, 'has an invalid alias or merge key; put values that begin with * in quotes');
  }
  return {};
}

/** Merges nested maps; `over` wins. */
export function merge(base: Entry, over: Entry): Entry {
  const both = Object.entries(over).map(([key, value]) => {
    const below = base[key];
    return [key, isMapping(below) && isMapping(value) ? merge(below, value) : value] as const;
  });
  return { ...base, ...Object.fromEntries(both) };
}

export function asMap(value: unknown): Entry {
  return isMapping(value) ? value : {};
}
