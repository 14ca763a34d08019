/** Parses YAML files with the position of each key, and reports syntax errors in plain words. */
import { type Document, isAlias, isMap, isScalar, isSeq, visit, type YAMLError, YAMLParseError } from 'yaml';
import { messageOf } from '../../common/errors.ts';
import type { Fault } from '../../common/validation-messages.ts';
import {
  parseYamlDocuments,
  withOrdinarySpaces,
  type YamlDocuments,
  YamlLimitError,
} from '../../common/yaml-documents.ts';
import { explainYamlError } from '../../common/yaml-faults.ts';

export interface YamlFile {
  /** The content as plain data; undefined if it is empty or has a syntax error. */
  readonly data: unknown;
  readonly faults: readonly Fault[];
  /** Line of the deepest key of `path` that exists in the file, counted from 1. */
  lineOf(path: readonly PropertyKey[]): number | undefined;
  /** Line and column of that key, both counted from 1. */
  placeOf(path: readonly PropertyKey[]): { readonly line: number; readonly column: number } | undefined;
  /** The fault with its value quoted as the file has it: YAML reads 24.10 as 24.1, and 0644 as 644. */
  asWritten(fault: Fault): Fault;
}

/** About 15,000 hosts. The parser blocks the event loop, and must not cost a daemon its leases. */
const MAX_LENGTH = 1_000_000;
const MAX_TOKENS = 500_000;
const MAX_FAULTS = 100;

export function parseYaml(source: string): YamlFile {
  if (source.length > MAX_LENGTH) return beyondLimit(`has more than ${MAX_LENGTH} characters; split it`);
  // The parser does not take a lone CR for a line end, so a comment would run to the end of the file.
  const text = source.replaceAll(/\r(?!\n)/g, '\n');
  const file = parseText(text);
  if (file.faults.length === 0 || !text.includes('\u00A0')) return file;
  return parseText(withOrdinarySpaces(text));
}

let latest: { readonly source: string; readonly file: WeakRef<YamlFile> } | undefined;

/** A command reads the configuration several times, and it may list thousands of hosts. Do not change the result. */
export function parseConfiguration(source: string): YamlFile {
  const file = (latest?.source === source ? latest.file.deref() : undefined) ?? parseYaml(source);
  latest = { source, file: new WeakRef(file) };
  return file;
}

function beyondLimit(excess: string): YamlFile {
  return unreadable([{ path: [], message: `the file ${excess}` }]);
}

function unreadable(faults: readonly Fault[]): YamlFile {
  return {
    data: undefined,
    faults,
    lineOf: () => undefined,
    placeOf: () => undefined,
    asWritten: (fault) => fault,
  };
}

/** The parser's own check compares each key with all earlier ones, which takes seconds for a large inventory. */
function repeatedKeysIn(document: Document): YAMLError[] {
  const errors: YAMLError[] = [];
  visit(document, {
    Map(_, { items }) {
      const seen = new Set<unknown>();
      for (const { key } of items) {
        if (!isScalar(key) || errors.length === MAX_FAULTS) continue;
        const offset = rangeOf(key) ?? 0;
        if (seen.has(key.value)) errors.push(new YAMLParseError([offset, offset + 1], 'DUPLICATE_KEY', ''));
        seen.add(key.value);
      }
    },
  });
  return errors;
}

function parseText(text: string): YamlFile {
  try {
    return describeFile(text, parseYamlDocuments(text, { uniqueKeys: false, maxTokens: MAX_TOKENS }));
  } catch (error) {
    if (error instanceof YamlLimitError) return beyondLimit(error.message);
    throw error;
  }
}

function describeFile(text: string, { documents, lines }: YamlDocuments): YamlFile {
  const document = documents[0]!;
  const second = documents[1]?.range[0];
  if (second !== undefined) document.errors.push(new YAMLParseError([second, second], 'MULTIPLE_DOCS', ''));
  const placeAt = (offset: number) => {
    const { line, col } = lines.linePos(offset);
    return { line, column: col };
  };
  const unquoted = unquotedTemplatesIn(document)
    .slice(0, MAX_FAULTS)
    .map((offset) => ({
      ...placeAt(offset),
      path: [],
      message: UNQUOTED,
    }));
  const found = [...document.errors, ...repeatedKeysIn(document)];
  const errors = found
    .toSorted((a, b) => a.pos[0] - b.pos[0])
    .map((error) => ({
      ...placeAt(error.pos[0]),
      path: [],
      message: syntaxFault(error, text),
    }));
  const faults = [...unquoted, ...errors];
  // One mistake often causes several errors on its line; the first is the most helpful.
  const first = faults.filter(({ line }, i) => faults.findIndex((fault) => fault.line === line) === i);

  if (unquoted.length > 0 || document.errors.length > 0) return unreadable(first);
  function lineOf(path: readonly PropertyKey[]): number | undefined {
    return placeOf(path)?.line;
  }
  function placeOf(path: readonly PropertyKey[]): { line: number; column: number } | undefined {
    let node: unknown = document.contents;
    let place: { line: number; column: number } | undefined;
    for (const part of path) {
      if (isAlias(node)) node = node.resolve(document);
      const pair = isMap(node) ? node.items.find(({ key }) => keyOf(key) === String(part)) : undefined;
      const item = isSeq(node) ? node.items[Number(part)] : undefined;
      const offset = rangeOf(pair?.key ?? item);
      if (offset === undefined) break;
      place = placeAt(offset);
      node = pair ? pair.value : item;
    }
    return place;
  }
  function asWritten(fault: Fault): Fault {
    const node = fault.path.reduce<unknown>(
      (parent, part) => childOf(parent, part, document),
      document.contents,
    );
    if (!isScalar(node) || node.source === undefined || !['number', 'boolean'].includes(typeof node.value))
      return fault;
    const read = `${String(node.value)} `;
    return fault.message.startsWith(read)
      ? { ...fault, message: `${node.source} ${fault.message.slice(read.length)}` }
      : fault;
  }
  const lookups = { lineOf, placeOf, asWritten };
  try {
    return { data: document.toJS() ?? undefined, faults: first, ...lookups };
  } catch (error) {
    return { data: undefined, faults: [...first, { path: [], message: messageOf(error) }], ...lookups };
  }
}

/** YAML reads `{{ name }}` as a mapping whose key is a mapping, which would pass wherever any value is allowed. */
function unquotedTemplatesIn(document: Document): number[] {
  const offsets: number[] = [];
  visit(document, {
    Map(_, { items: [pair], range }) {
      if (isMap(pair?.key) && range) offsets.push(range[0]);
    },
  });
  return offsets;
}

function childOf(parent: unknown, part: PropertyKey, document: Document): unknown {
  const pair = isMap(parent) ? parent.items.find(({ key }) => keyOf(key) === String(part)) : undefined;
  const child = isSeq(parent) ? parent.items[Number(part)] : pair?.value;
  return isAlias(child) ? child.resolve(document) : child;
}

function keyOf(key: unknown): string {
  return String(isScalar(key) ? key.value : key);
}

function rangeOf(node: unknown): number | undefined {
  return node !== null && typeof node === 'object' && 'range' in node && Array.isArray(node.range)
    ? Number(node.range[0])
    : undefined;
}

const UNQUOTED = 'a value that starts with {{ needs quotes around it';

function syntaxFault(error: YAMLError, text: string): string {
  const word = /^[^\s:]*/.exec(text.slice(error.pos[0]))?.[0];
  if (error.code === 'DUPLICATE_KEY') return `the key \`${word}\` is repeated here`;
  return explainYamlError(error, text) ?? `invalid YAML: ${error.message}`;
}
