/**
 * Finds the lines about a host in known_hosts files. A hashed line must be hashed again for each name, which takes
 * seconds for a fleet. So each name is looked up once for each content of a file, in slices that let leases be renewed.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { codeOf } from '../../../common/errors.ts';
import { memoize } from '../../../common/memoize.ts';
import { readKeyFile } from '../../config/read-key-file.ts';
import { type KnownHost, type LookupNames, linesAbout, parseKnownHosts } from './known-hosts.ts';

interface ParsedFile {
  readonly text: string;
  readonly find: (name: string) => Promise<KnownHost[]>;
}

/** So many hashed lines take a few milliseconds. */
const LINES_PER_SLICE = 200;

const parsedFiles = new Map<string, ParsedFile>();

/** Reads the files anew, so that a changed or revoked key counts at once. The lines keep their order. */
export async function readLinesAbout(files: readonly string[], names: LookupNames): Promise<KnownHost[]> {
  const byFile = files.map(async (file) => {
    const { find } = await readParsed(file);
    const found = await Promise.all([...names.exact, ...names.portless].map(find));
    return [...new Set(found.flat())].toSorted((a, b) => a.line - b.line);
  });
  return (await Promise.all(byFile)).flat();
}

async function readParsed(file: string): Promise<ParsedFile> {
  const text = await readKeyFile(file).catch((error: unknown) => {
    // A missing file counts as empty. The error for the unknown key then says how to create it.
    if (codeOf(error) === 'ENOENT') return '';
    throw error;
  });
  const earlier = parsedFiles.get(file);
  if (earlier?.text === text) return earlier;
  const lines = parseKnownHosts(text, file);
  const parsed: ParsedFile = { text, find: memoize((name) => findInSlices(lines, name)) };
  parsedFiles.set(file, parsed);
  return parsed;
}

async function findInSlices(lines: readonly KnownHost[], name: string): Promise<KnownHost[]> {
  const found: KnownHost[] = [];
  for (let at = 0; at < lines.length; at += LINES_PER_SLICE) {
    if (at > 0) await nextTurn();
    found.push(...linesAbout(lines.slice(at, at + LINES_PER_SLICE), { exact: [name], portless: [] }));
  }
  return found;
}
