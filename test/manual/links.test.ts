/**
 * The manual is in one place, and everything that points into it or out of it leads somewhere. That includes the
 * sections that messages, mails, alert rules, examples and the console name.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { describe, expect, test } from 'vitest';
import { memoize } from '../../src/common/memoize.ts';
import { parsePage } from '../../src/core/console/manual/parse-page.ts';

const ROOT = join(import.meta.dirname, '../..');

function filesIn(...folders: string[]): string[] {
  return folders
    .flatMap((folder) => readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => relative(ROOT, join(entry.parentPath, entry.name)));
}

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
const isPage = (file: string): boolean => file.endsWith('.md');
const readProse = (page: string): string => read(page).replace(/^ *```.*?^ *```/gms, '');

const anchors = memoize((page: string) => parsePage(page, read(page)).sections.map(({ anchor }) => anchor));

/** The relative links of a page, as paths from the root of the project. */
function links(page: string): string[] {
  return [...readProse(page).matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)].map(([, target]) =>
    target!.startsWith('#') ? page + target : join(dirname(page), target!),
  );
}

function resolves(target: string): boolean {
  const [path, anchor] = target.split('#') as [string, string?];
  return existsSync(join(ROOT, path)) && (anchor === undefined || anchors(path).includes(anchor));
}

describe('the manual', () => {
  const pages = ['README.md', 'CHANGELOG.md', ...filesIn('docs', '.github', 'src', 'test').filter(isPage)];

  test('finds no link in the manual to a file or heading that does not exist', () => {
    const broken = pages.flatMap((page) =>
      links(page)
        .filter((target) => !resolves(target))
        .map((target) => `${page} links to ${target}`),
    );
    expect(broken).toEqual([]);
  });

  test('no page for operators sends them to the source', () => {
    const forOperators = pages.filter((page) => /^docs\/(?!development\/)/.test(page));
    expect(forOperators.flatMap(links).filter((target) => target.startsWith('src/'))).toEqual([]);
  });

  test('every page of the manual can be reached from the README', () => {
    const reached = new Set(['README.md']);
    for (const page of reached) {
      const targets = links(page).map((target) => target.split('#')[0]!);
      for (const target of targets) if (pages.includes(target)) reached.add(target);
    }
    expect(pages.filter((page) => !reached.has(page))).toEqual([]);
  });

  test('finds every manual page and section that the source, a template or an example names', () => {
    const named = ['Dockerfile', ...pages, ...filesIn('src', 'jobs', 'config')].flatMap((file) =>
      [...read(file).matchAll(/(?<!https?:\S*)\bdocs\/[\w/-]+\.md(#[\w-]+)?/g)].map(([target]) => ({
        file,
        target,
      })),
    );
    expect(named).not.toEqual([]);
    expect(named.filter(({ target }) => !resolves(target))).toEqual([]);
  });

  test('finds no Markdown pages outside docs/, except for READMEs beside code and tests', () => {
    const outside = filesIn('src', 'jobs', 'config', 'test').filter(isPage);
    expect(outside.filter((page) => !/^(src|test)\/(.+\/)?README\.md$/.test(page))).toEqual([]);
  });
});
