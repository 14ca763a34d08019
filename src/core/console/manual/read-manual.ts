/** Reads the folder `docs` and the changelog of the installation. Requests only choose from this list, and never name a file. */
import { readdir, readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { once } from '../../../common/once.ts';
import { type ManualPage, parsePage } from './parse-page.ts';
import { CHANGELOG_FILE, manualPath } from './places.ts';
import { indexManual, type SearchManual } from './search.ts';

export interface Manual {
  /** The pages and images, as paths from the root of the project. */
  readonly files: ReadonlySet<string>;
  /** The page or the image that has this address in the console. */
  find(path: string): Promise<ManualPage | Buffer | undefined>;
  readonly openSearch: () => Promise<SearchManual>;
}

/** Symbolic links are left out. So are SVG files, because they can contain scripts. */
export async function readManual(root: string): Promise<Manual> {
  const entries = await readdir(join(root, 'docs'), { recursive: true, withFileTypes: true }).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return [];
      throw error;
    },
  );
  const changelog = (await readdir(root, { withFileTypes: true })).filter(
    ({ name }) => name === CHANGELOG_FILE,
  );
  const files = [...entries, ...changelog]
    .filter((entry) => entry.isFile() && /\.(md|png)$/.test(entry.name))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    .toSorted();
  const read = (file: string): Promise<Buffer> => readFile(join(root, file));
  const pages = new Map(
    files
      .filter((file) => file.endsWith('.md'))
      .map((file) => [file, once(async () => parsePage(file, (await read(file)).toString()))]),
  );
  return {
    files: new Set(files),
    async find(path) {
      const file = files.find((one) => manualPath(one) === path);
      return file === undefined ? undefined : (pages.get(file)?.() ?? read(file));
    },
    openSearch: once(async () => {
      // One at a time, so that the daemon keeps renewing its leases.
      const parsed: ManualPage[] = [];
      // The changelog is left out, because it would answer with what earlier releases did.
      for (const [file, open] of pages) if (file !== CHANGELOG_FILE) parsed.push(await open());
      return indexManual(parsed);
    }),
  };
}
