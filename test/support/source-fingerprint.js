/** A hash of the files on which a long suite depends, by which it knows whether its earlier results still apply. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

export const ROOT = join(import.meta.dirname, '..', '..');

/** Files of tests, lists of mutants and pages. All other files count as shared, because suites import each other's helpers. */
const UNSHARED =
  /\.(test|lab|platform|containers)\.ts$|^test\/suites\/mutations\/lists\/|^docs\/|(^|\/)(README|CHANGELOG)\.md$/;

/**
 * @param {string} path from the root of the project
 * @param {RegExp} [ownFiles] the unshared files that the suite reads
 */
export function isDependency(path, ownFiles) {
  return !UNSHARED.test(path) || ownFiles?.test(path) === true;
}

/** @param {RegExp} [ownFiles] */
export function sourceFingerprint(ownFiles) {
  const hash = createHash('sha256');
  const paths = ['src', 'jobs', 'config', 'test', 'docs']
    .flatMap((folder) => readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => relative(ROOT, join(entry.parentPath, entry.name)))
    .concat('package.json', 'package-lock.json', 'Dockerfile', 'README.md', 'CHANGELOG.md')
    .filter((path) => isDependency(path, ownFiles));
  for (const path of paths.toSorted()) hash.update(`${path}\0`).update(readFileSync(join(ROOT, path)));
  return hash.digest('hex').slice(0, 16);
}
