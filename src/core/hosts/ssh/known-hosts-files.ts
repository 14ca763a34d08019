/**
 * Finds the lines about a host in known_hosts files. A hashed line must be hashed again for each name, which takes
 * seconds for a fleet. So each name is looked up once for each content of a file, in slices that let leases be renewed.
 */

import { readFile } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { codeOf } from '../../../common/errors.ts';
import { memoize } from '../../../common/memoize.ts';
import { decodeKeyFile } from '../../config/read-key-file.ts';
import { type KnownHost, type LookupNames, linesAbout, parseKnownHosts } from './known-hosts.ts';

type FindLines = (name: string) => Promise<KnownHost[]>;

interface ParsedFile {
  readonly bytes: Buffer;
  readonly findKeys: FindLines;
  /** Revocations and authorities. */
  readonly findMarked: FindLines;
}

/** So many hashed lines take a few milliseconds. */
const LINES_PER_SLICE = 200;

const parsedFiles = new Map<string, ParsedFile>();

/** Reads the files anew, so that a changed or revoked key counts at once. The lines keep their order. */
export async function readLinesAbout(files: readonly string[], names: LookupNames): Promise<KnownHost[]> {
  const byFile = files.map(async (file) => {
    const { findKeys, findMarked } = await readParsed(file);
    const marked = await Promise.all([...names.exact, ...names.portless].map(findMarked));
    const keys = await findDecidingKeys(findKeys, names);
    return [...new Set([...marked.flat(), ...keys])].toSorted((a, b) => a.line - b.line);
  });
  return (await Promise.all(byFile)).flat();
}

/** The first exact name that is listed decides, so the keys of the later names are not needed. */
async function findDecidingKeys(findKeys: FindLines, { exact, portless }: LookupNames): Promise<KnownHost[]> {
  for (const name of exact) {
    const keys = await findKeys(name);
    if (keys.length > 0) return keys;
  }
  return (await Promise.all(portless.map(findKeys))).flat();
}

async function readParsed(file: string): Promise<ParsedFile> {
  const bytes = await readFile(file).catch((error: unknown) => {
    // A missing file counts as empty. The error for the unknown key then says how to create it.
    if (codeOf(error) === 'ENOENT') return Buffer.alloc(0);
    throw error;
  });
  const earlier = parsedFiles.get(file);
  if (earlier?.bytes.equals(bytes)) return earlier;
  const text = decodeKeyFile(file, bytes);
  const { keys = [], marked = [] } = Object.groupBy(parseKnownHosts(text, file), ({ marker }) =>
    marker === undefined ? 'keys' : 'marked',
  );
  const parsed: ParsedFile = { bytes, findKeys: createSearch(keys), findMarked: createSearch(marked) };
  parsedFiles.set(file, parsed);
  return parsed;
}

/** A hashed line lists only one name, so it is left out of the searches for others once that name is known. */
function createSearch(lines: readonly KnownHost[]): FindLines {
  const open = new Set(lines);
  return memoize(async (name) => {
    const found = await findInSlices([...open], name);
    for (const line of found) if (line.hosts.startsWith('|')) open.delete(line);
    return found;
  });
}

async function findInSlices(lines: readonly KnownHost[], name: string): Promise<KnownHost[]> {
  const found: KnownHost[] = [];
  for (let at = 0; at < lines.length; at += LINES_PER_SLICE) {
    if (at > 0) await nextTurn();
    found.push(...linesAbout(lines.slice(at, at + LINES_PER_SLICE), { exact: [name], portless: [] }));
  }
  return found;
}
