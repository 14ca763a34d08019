/** The console serves every page of the manual, and every link to it leads to a page and a heading. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { manualPath } from '../../src/core/console/manual/places.ts';
import type { Job } from '../../src/core/engine/job.ts';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { LAST_SEEN } from '../../src/modules/hypervisors/tables/last-seen.ts';
import { ConsoleClient, type FetchedPage } from '../core/console/support/client.ts';
import { KIM } from '../core/engine/support/jobs.ts';
import { openTestServer, READ, type TestServer } from '../core/http/support/server.ts';

const JOBS = [...(await ownJobs())];

let server: TestServer;
let reader: ConsoleClient;
beforeAll(async () => {
  server = await openTestServer({
    jobs: Object.fromEntries(JOBS.map(([name, { job }]) => [name, job as Job])),
  });
  const at = '2026-11-24T23:05:00.000Z';
  const answer = {
    at,
    need: 'yes',
    why: 'new kernel',
    blockedByRole: 'Ceph cannot spare it',
    bootId: 'b',
    running: '6.1.0-18',
    next: '6.1.0-28',
  };
  const value = { at, up: true, aggregates: [], servers: 3, answer, unpatched: { since: at } };
  await server.engine.control.setRow({ table: LAST_SEEN.name, key: 'hv07', value }, KIM);
  reader = await ConsoleClient.signedIn(server.url, READ);
});
afterAll(() => server.close());

const fetched = new Map<string, Promise<FetchedPage>>();
function open(path: string): Promise<FetchedPage> {
  if (!fetched.has(path)) fetched.set(path, reader.open(path));
  return fetched.get(path)!;
}

const idsOf = ({ html }: FetchedPage): string[] => [...html.matchAll(/ id="([^"]*)"/g)].map(([, id]) => id!);

const linksOf = ({ html, path }: FetchedPage): string[] =>
  [...html.matchAll(/<(?:a|img) [^>]*(?:href|src)="(\/manual[^"]*|#[^"]*)"/g)].map(([, href]) =>
    href!.startsWith('#') ? path + href : href!,
  );

async function findBroken(links: readonly string[]): Promise<string[]> {
  const broken: string[] = [];
  for (const link of new Set(links)) {
    const [path = '', anchor] = link.split('#');
    const target = await open(path);
    if (target.status !== 200 || (anchor !== undefined && !idsOf(target).includes(anchor))) broken.push(link);
  }
  return broken;
}

describe('the manual in the console', () => {
  it.each(globSync(['docs/**/*.md', 'CHANGELOG.md'], { cwd: join(import.meta.dirname, '../..') }))(
    'shows %s with working links, images and anchors',
    async (file) => {
      const page = await open(manualPath(file));
      expect(page.status).toBe(200);
      expect(await findBroken(linksOf(page))).toEqual([]);
      expect(idsOf(page)).toEqual([...new Set(idsOf(page))]);
      // The console shows entities and HTML as text, unlike GitHub.
      expect(page.html.replaceAll(/<code[ >].*?<\/code>/gs, '')).not.toMatch(/&#38;\w+;|&#60;(\/|br|!--)/);
    },
  );

  it.each(JOBS.map(([name]) => name))(
    'links the page of the job %s to its guide and its options',
    async (name) => {
      const links = linksOf(await open(`/jobs/${name}`)).filter((link) => link.startsWith('/manual/'));
      expect(links).toEqual([expect.any(String), `/manual/reference/job-options#${name}`]);
      expect(await findBroken(links)).toEqual([]);
    },
  );

  it.each(['/needs', '/hypervisors/hv07'])(
    'links an obstacle on %s to the section about it',
    async (path) => {
      expect(linksOf(await open(path))).toContain('/manual/guides/host-roles');
    },
  );

  it('leads from the upgrade guide to the changelog', async () => {
    expect(linksOf(await open('/manual/guides/upgrade'))).toContain('/manual/changelog');
  });

  it('shows an image instead of offering to save it', async () => {
    const { headers } = await open('/manual/images/night.png');
    expect([headers.get('content-type'), headers.get('content-disposition')]).toEqual(['image/png', null]);
  });

  it.each([
    ['/manual/guides/deplyo', 'Did you mean /manual/guides/deploy?'],
    ['/manual/..%2Fpackage.json', 'The manual has no such page.'],
    ['/manual/..%2F/README', 'The manual has no such page.'],
  ])('says that %s does not exist', async (path, hint) => {
    expect(await open(path)).toMatchObject({ status: 404, text: expect.stringContaining(hint) });
  });

  it('is searched by the search of the console, which leads to the section', async () => {
    const results = await open('/search?q=maintenance+window');

    expect(results.html).toMatch(/<h2>Manual<\/h2>.*<ol class="hits">.*href="\/manual\/.*<mark>window/s);
    expect(results.text).not.toContain('Nothing matches');
  });

  it('is offered by the search of the console, and shows what was typed as text', async () => {
    const results = await (await open('/search?q=%22%3E%3Czzzz%3E')).follow(
      'Search the manual for similar words',
    );
    expect(results.text).toContain('Nothing in the manual matches ""><zzzz>"');
    expect(results.html).not.toContain('<zzzz>');
  });
});
