/**
 * `npm run screenshots`: starts the demo, waits for its night, and writes the manual's pictures to
 * docs/images. It needs Debian's Chromium and takes a few minutes. Install fonts-inter to get the same typeface.
 */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { chromium, type Page } from 'playwright-core';
import { failServiceCheck } from './simulation/demo/failed-check.ts';
import { FONT, takeDayPictures } from './support/day-pictures.ts';

const ROOT = join(import.meta.dirname, '..');
const WIDTH = 1280;
const fileOf = (name: string): string => join(ROOT, 'docs/images', `${name}.png`);

interface Picture {
  /** The links that lead to its page from the start page. */
  readonly links: readonly string[];
  /** It ends below the card with this title. */
  readonly lastCard: string;
}

const PICTURES: Readonly<Record<string, Picture>> = {
  tonight: { links: [], lastCard: 'Night of' },
  night: { links: ['View the night'], lastCard: 'Not rebooted' },
  reboot: { links: ['View the night', 'hv02'], lastCard: 'Migrations' },
  hypervisors: { links: ['Hypervisors'], lastCard: 'Zone az2' },
};
const FAILED_RUN: Picture = { links: ['History', 'Check services'], lastCard: 'Hosts' };

/** Resolves when the night is over. The demo keeps running after that only on a terminal, which `script` provides. */
async function playDemo(cleanup: AsyncDisposableStack): Promise<{ baseURL: string; home: string }> {
  const home = mkdtempSync(join(tmpdir(), 'nightshift-screenshots-'));
  cleanup.defer(() => rmSync(home, { recursive: true, force: true }));
  const command = 'stty cols 300 rows 50; exec "$NODE" src/nightshift.js demo';
  const demo = spawn('script', ['-qec', command, '/dev/null'], {
    cwd: ROOT,
    env: { ...process.env, NODE: process.execPath, NIGHTSHIFT_DEMO_IN: home },
  });
  const ended = once(demo, 'close');
  cleanup.defer(async () => {
    if (demo.exitCode === null) demo.stdin.write('\u0003');
    await ended;
  });
  let output = '';
  const url = Promise.withResolvers<string>();
  demo.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += stripVTControlCharacters(text);
    if (output.includes('/api/v1/jobs/')) url.resolve(/http:\/\/[\d.:]+/.exec(output)?.[0] ?? '');
  });
  const address = await Promise.race([
    url.promise,
    ended.then(() => Promise.reject(new Error(`The demo ended early:\n${output}`))),
  ]);
  return { baseURL: address, home };
}

async function takePicture(page: Page, name: string, { links, lastCard }: Picture): Promise<void> {
  await page.goto('/');
  for (const link of links) await page.getByRole('link', { name: link, exact: true }).first().click();
  const card = page.locator('.card', {
    has: page.getByRole('heading', { name: new RegExp(`^${lastCard}`) }),
  });
  await card.waitFor();
  await page.addStyleTag({ content: FONT });
  await page.evaluate('scrollTo(0, 0)');
  const { y, height } = (await card.boundingBox())!;
  await page.setViewportSize({ width: WIDTH, height: Math.ceil(y + height) + 20 });
  await page.mouse.move(0, 0);
  await page.screenshot({ path: fileOf(name) });
  console.log(`Wrote docs/images/${name}.png`);
}

await using cleanup = new AsyncDisposableStack();
console.log('Playing a night in the demo. This takes a few minutes.');
const { baseURL, home: demoHome } = await playDemo(cleanup);
const browser = await chromium.launch({
  executablePath: '/usr/bin/chromium',
  args: ['--disable-lcd-text', '--disable-background-networking'],
});
cleanup.defer(() => browser.close());
const page = await browser.newPage({ baseURL, viewport: { width: WIDTH, height: 800 }, bypassCSP: true });
await page.goto('/sign-in');
await page.getByRole('button', { name: 'Sign in' }).click();
await page.locator('#content').waitFor();
for (const [name, picture] of Object.entries(PICTURES)) await takePicture(page, name, picture);
await page.goto('/');
await page.getByRole('link', { name: 'View the night' }).click();
await page.locator('.gantt').waitFor();
await takeDayPictures(page, demoHome, fileOf);
// This comes last, so that the other pictures show the demo as a visitor finds it.
await failServiceCheck(demoHome, (args) =>
  spawnSync(process.execPath, ['src/nightshift.js', ...args], { cwd: ROOT }),
);
await takePicture(page, 'hosts', FAILED_RUN);
