/** The stylesheet and scripts, read once and served under their digest so that browsers may keep them. */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { App } from '../http/context.ts';

const read = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8');
const STYLES = [
  'base',
  'frame',
  'content',
  'fleet',
  'charts',
  'map',
  'reports',
  'hosts',
  'forms',
  'phone',
  'output',
  'manual',
];

const ASSETS = {
  'console.css': ['text/css', STYLES.map((name) => read(`browser/${name}.css`)).join('')],
  'console.js': ['text/javascript', read('browser/console.js')],
  'output.js': ['text/javascript', read('browser/output.js')],
  'idiomorph.js': [
    'text/javascript',
    `${read(import.meta.resolve('idiomorph/dist/idiomorph.min.js'))}\nexport { Idiomorph };`,
  ],
  'logo.svg': ['image/svg+xml', read('browser/logo.svg')],
} as const;

const DIGEST = createHash('sha256').update(JSON.stringify(ASSETS)).digest('hex').slice(0, 12);

export function assetPath(name: keyof typeof ASSETS): string {
  return `/assets/${DIGEST}/${name}`;
}

export function addAssetRoutes(app: App): void {
  const options = { config: { open: true }, schema: { hide: true } } as const;
  for (const [name, [type, content]] of Object.entries(ASSETS))
    app.get<{ Params: { digest: string } }>(`/assets/:digest/${name}`, options, ({ params }, reply) => {
      // During an upgrade, the page may have come from a daemon of another version.
      const cache = params.digest === DIGEST ? 'public, max-age=31536000, immutable' : 'no-store';
      reply.headers({ 'cache-control': cache, 'x-content-type-options': 'nosniff' });
      return reply.type(`${type}; charset=utf-8`).send(content);
    });
}
