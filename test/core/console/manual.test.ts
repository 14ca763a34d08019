/** How pages of the manual become markup and results, whatever a page contains. test/manual checks the real pages. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parsePage } from '../../../src/core/console/manual/parse-page.ts';
import { readManual } from '../../../src/core/console/manual/read-manual.ts';
import { renderPage } from '../../../src/core/console/manual/render-page.ts';
import { indexManual } from '../../../src/core/console/manual/search.ts';
import { html } from '../../../src/core/console/parts/html.ts';
import { richText } from '../../../src/core/console/parts/report-lines.ts';

const SERVED = new Set(['docs/README.md', 'docs/concepts.md', 'docs/guides/b.md', 'docs/images/a.png']);

const render = (markdown: string): string =>
  html`${renderPage(parsePage('docs/guides/a.md', `# A\n\n${markdown}`), SERVED)}`.markup;

describe('a page of the manual', () => {
  it.each([
    ['[B](b.md#set-it-up)', '<a href="/manual/guides/b#set-it-up">B</a>'],
    ['[C](../concepts.md)', '<a href="/manual/concepts">C</a>'],
    ['[index](../README.md#jobs)', '<a href="/manual#jobs">index</a>'],
    ['[below](#redis)', '<a href="#redis">below</a>'],
    ['[Nova](https://example.org/?a&b)', '<a href="https://example.org/?a&#38;b" rel="noreferrer">Nova</a>'],
    [
      '![A night](../images/a.png)',
      '<a href="/manual/images/a.png"><img src="/manual/images/a.png" alt="A night"></a>',
    ],
    ['[the templates](../../config/mail/)', 'the templates (<code>config/mail</code>)'],
    ['[`compose.yaml`](../../config/deploy/compose.yaml)', '<code>config/deploy/compose.yaml</code>'],
    ['ops@example.org at https://example.org', 'ops@example.org at https://example.org'],
    ['[a](javascript:alert(1)) [b](//example.org) [c](/sign-out) [d](../../../etc/passwd)', 'a b c d'],
    ['![elsewhere](https://example.org/a.png) ![missing](b.png)', 'elsewhere missing'],
    [
      'a <img src=x onerror=b> \\* `<i>`',
      'a &#60;img src=x onerror=b&#62; * <code data-verbatim>&#60;i&#62;</code>',
    ],
  ])('shows %s as %s', (markdown, markup) => {
    expect(render(markdown)).toBe(`<p>${markup}</p>`);
  });

  it('shows a block of HTML as text, and hides comments', () => {
    expect(render('<!-- generated -->\n\n<script>a()</script>')).toBe('&#60;script&#62;a()&#60;/script&#62;');
  });

  it('keeps the indentation of code, in which a comment is no heading', () => {
    expect(render('```yaml\n# a.yaml\njobs:\n  a: b\n```')).toBe(
      '<pre tabindex="0"><code data-verbatim># a.yaml\njobs:\n  a: b</code></pre>',
    );
  });

  it('gives headings the anchors that they have on GitHub', () => {
    const { sections } = parsePage('docs/a.md', "# A\n## What's `patchWithin`?\n## Redis\n### Redis");
    expect(sections.map(({ anchor }) => anchor)).toEqual(['a', 'whats-patchwithin', 'redis', 'redis-1']);
  });

  it('is linked where a message names it', () => {
    expect(html`${richText('See docs/guides/b.md#redis. Not https://example.org/docs/a.md.')}`.markup).toBe(
      'See <a href="/manual/guides/b#redis">docs/guides/b.md#redis</a>. Not https://example.org/docs/a.md.',
    );
  });
});

describe('the files of the manual', () => {
  function createRoot(): string {
    const root = mkdtempSync(join(tmpdir(), 'nightshift-docs-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    return root;
  }

  it('are only the pages and PNG images that are in the folder docs itself', async () => {
    const root = createRoot();
    mkdirSync(join(root, 'docs'));
    for (const file of ['secret.md', 'docs/a.md', 'docs/a.png', 'docs/a.svg', 'docs/a.yaml'])
      writeFileSync(join(root, file), '# A');
    symlinkSync('../secret.md', join(root, 'docs/link.md'));
    const manual = await readManual(root);

    expect([...manual.files]).toEqual(['docs/a.md', 'docs/a.png']);
    expect(await manual.find('/manual/a')).toMatchObject({ title: 'A' });
    for (const name of ['../secret', '..%2Fsecret', 'link', 'a.svg', 'a.yaml', 'constructor'])
      expect(await manual.find(`/manual/${name}`), name).toBeUndefined();
  });

  it('include the changelog, which the search leaves out', async () => {
    const root = createRoot();
    writeFileSync(join(root, 'CHANGELOG.md'), '# Changelog\nA reboot is faster.');
    const manual = await readManual(root);

    expect(await manual.find('/manual/changelog')).toMatchObject({ title: 'Changelog' });
    expect((await manual.openSearch())('reboot', 5).hits).toEqual([]);
  });

  it('may be missing, as in an image that leaves out documentation', async () => {
    const manual = await readManual(createRoot());
    expect(await manual.find('/manual')).toBeUndefined();
    expect((await manual.openSearch())('reboot', 5).hits).toEqual([]);
  });
});

describe('the search in the manual', async () => {
  const filler = 'Other words follow. '.repeat(30);
  const search = await indexManual([
    parsePage(
      'docs/reference/a.md',
      '# Options\n## Backups\n- `makeRoom`: How many servers may move.\n- Restore it.',
    ),
    parsePage(
      'docs/b.md',
      `# Service\n## Backups\nCopy it.\n\nRestore it.\n## Logs\n${filler}Rotate backups. ${filler}`,
    ),
    parsePage(
      'docs/c.md',
      '# Cloud\n## Devices\n| A | B |\n|---|---|\n| GPUs | stay |\n## Set up\n<!-- Search: provision, node -->',
    ),
  ]);
  const found = (text: string): string[] =>
    search(text, 5).hits.map(({ page, section }) => `${page.title}: ${section.title}`);

  it.each([
    ['backup', ['Service: Backups', 'Options: Backups', 'Service: Logs']],
    ['How do I restore a backup?', ['Service: Backups', 'Options: Backups']],
    ['setup', ['Cloud: Set up']],
    ['provision a compute node', ['Cloud: Set up']],
    ['search', []],
    ['gpu', ['Cloud: Devices']],
    ['makeroom', ['Options: Backups']],
    ['room', ['Options: Backups']],
    ['devi', ['Cloud: Devices']],
    ['the', []],
    ['*(["', []],
    ['constructor __proto__', []],
  ])('ranks headings and guides first, and answers "%s" with %j', (text, sections) => {
    expect(found(text)).toEqual(sections);
  });

  it.each(['GPU zebra', 'dewices'])('says that it has found only something close to "%s"', (text) => {
    expect(search(text, 5)).toMatchObject({ isExact: false, hits: [{ section: { title: 'Devices' } }] });
  });

  it('finds a word by its synonym, and marks that', () => {
    expect(search('VMs', 5).hits.map(({ excerpt }) => excerpt[1])).toEqual(['servers']);
  });

  it('puts a heading with most of the words before a text that has them all by chance', async () => {
    const page = `# A\n## News\nReplace ${filler} a broken ${filler} disk.\n## Replace a disk\nDrain it.`;
    const { hits } = (await indexManual([parsePage('docs/a.md', page)]))('replace a broken disk', 5);

    expect(hits.map(({ section }) => section.title)).toEqual(['Replace a disk', 'News']);
  });

  it('quotes the passage that has the words, and marks them in the form that they have there', () => {
    expect(search('restoring', 1)).toMatchObject({ total: 2, hits: [{ excerpt: ['', 'Restore', ' it.'] }] });
    expect(search('gpu', 1).hits[0]?.excerpt).toEqual(['', 'GPUs', ' · stay']);
  });

  it('shortens a long passage around the match', () => {
    const [before, match, after] = search('rotate', 1).hits[0]!.excerpt;
    expect(`${before}[${match}]${after}`).toMatch(/^… \w.{60,80}\[Rotate\] backups\..{100,170} …$/);
  });
});
