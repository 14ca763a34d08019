/** The files of `test:platforms`, each with what the table in their README says that it needs. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const FOLDER = join(import.meta.dirname, '..', 'suites', 'platforms');

/** `needs` is undefined if the table lacks the file. A row also covers longer names, unless they have their own. */
export function listPlatforms() {
  const rows = readFileSync(join(FOLDER, 'README.md'), 'utf8').matchAll(/^\| (`.+?) \|.*\|.*\|(.*)\|$/gm);
  const listed = [...rows].flatMap(([, names = '', needs = '']) =>
    names.split(', ').map((name) => ({ name: withoutMarkup(name), needs: withoutMarkup(needs) })),
  );
  const longestFirst = listed.toSorted((a, b) => b.name.length - a.name.length);
  return readdirSync(FOLDER)
    .filter((file) => file.endsWith('.platform.ts'))
    .map((file) => ({
      name: file.replace('.platform.ts', ''),
      path: join('test', 'suites', 'platforms', file),
      needs: longestFirst.find(({ name }) => file.startsWith(name))?.needs,
    }));
}

/** @param {string} markdown */
function withoutMarkup(markdown) {
  return markdown.replaceAll(/\]\(.*?\)|[`[]/g, '').trim();
}
