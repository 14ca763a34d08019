/** Finds out which programs some tests or benchmarks use, so that nothing else is installed for them. */
import { readFileSync, statSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

const TESTS = resolve(import.meta.dirname, '..');
/** It names every program. */
const LIST = join(import.meta.dirname, 'machine.js');

/**
 * A program counts as used if its word is in one of the files, or in a file of the tests that they import or name.
 *
 * @template {{ readonly word: RegExp }} Program
 * @param {readonly Program[]} programs
 * @param {readonly string[]} files
 */
export function usedBy(programs, files) {
  const reached = new Set(files.map((file) => resolve(file)));
  /** @type {string[]} */
  const texts = [];
  for (const file of reached) {
    const text = readFileSync(file, 'utf8');
    texts.push(text.replaceAll(/^\s*(?:\/\/|\/\*|\*).*/gm, ''));
    for (const [, name = ''] of text.matchAll(/'([\w./-]{1,200})'/g)) {
      const path = resolve(dirname(file), name);
      if (path !== LIST && !relative(TESTS, path).startsWith('..') && isFile(path)) reached.add(path);
    }
  }
  return programs.filter(({ word }) => texts.some((text) => word.test(text)));
}

/** @param {string} path */
function isFile(path) {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}
