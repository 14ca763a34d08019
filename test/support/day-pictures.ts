/** The pictures of what each job produces, and the README's picture of a whole day. All of it is output of the demo. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ParsedMail, simpleParser } from 'mailparser';
import type { Locator, Page } from 'playwright-core';
import { escapeHtml } from '../../src/common/text/escape-html.ts';

export const FONT = 'body { font-family: Inter, system-ui, sans-serif; }';
const STYLE = `${FONT}
  body { margin: 0; color: #16181d; font-size: 15px; line-height: 1.45; }
  .day { display: grid; grid-template-columns: 800px 420px; gap: 20px; padding: 4px 20px 20px; background: #f4f5f7; }
  .day > div { display: flex; flex-direction: column; }
  .day h2 { margin: 16px 0 8px; font-size: 19px; }
  .day img { display: block; width: 100%; }
  .day p { margin: 10px 0 0; overflow-wrap: anywhere; }
  .panel { flex: auto; overflow: hidden; border: 1px solid #dcdfe5; border-radius: 8px; background: white; }
  .mail { padding: 14px 16px; }
  small { display: block; color: #5b6472; }`;

/** `page` shows the last night in the console. `home` is the parent of the demo's folder. */
export async function takeDayPictures(
  page: Page,
  home: string,
  fileOf: (name: string) => string,
): Promise<void> {
  await page.setViewportSize({ width: 1280, height: 3000 });
  await page.addStyleTag({ content: FONT });
  const capture = (part: Locator, name: string) => part.screenshot({ path: fileOf(name) });
  const memory = await capture(page.locator('div:has(> .compare)'), 'defragmentation');
  const timeline = await capture(page.locator('div:has(> .gantt)'), 'timeline');
  const report = await readLastMail(home, /^reboot-hypervisors~.*\.report@/);
  const notice = await readLastMail(home, /^patch-compliance\.alice.*\.first\./);
  const release = await readLastMail(home, /^release\./);

  await page.goto('about:blank');
  const draw = async (name: string, width: number, body: string): Promise<void> => {
    await page.setViewportSize({ width, height: 100 });
    await page.setContent(`<!doctype html><style>${STYLE}</style>${body.replaceAll(home, 'var')}`);
    await page.screenshot({ path: fileOf(name), fullPage: true });
  };
  await draw('owner-mail', 720, drawMail(notice, String(notice.html)));
  await draw(
    'release-mail',
    720,
    drawMail(release, String(release.html).replace(/<h\d[^>]*>These components[^]*/, '')),
  );
  await draw(
    'one-day',
    1280,
    `<div class="day"><div>
      <h2>In the evening, it empties hypervisors</h2>${drawImage(memory)}
      <h2>At night, it drains, updates and reboots them, and survives a kill -9</h2>${drawImage(timeline)}
    </div><div>
      <h2>You get one report</h2>${drawExcerpt(report, [/nothing to do/, /live\s+migrations/])}
      <h2>Owners hear what to patch</h2>${drawExcerpt(notice, [/CVE-/, /sudo/])}
      <h2>A release is fetched and verified</h2>${drawExcerpt(release, [/verified/, /installed\s+version/])}
      <p><small>From "npm run demo", on a simulated cloud. The mails are shortened.</small></p>
    </div></div>`,
  );
}

function readLastMail(home: string, name: RegExp): Promise<ParsedMail> {
  const folder = join(home, 'demo/mail');
  const file = readdirSync(folder)
    .toSorted()
    .findLast((each) => name.test(each));
  if (file === undefined) throw new Error(`The demo has written no mail that matches ${name}.`);
  return simpleParser(readFileSync(join(folder, file)));
}

function drawImage(png: Buffer): string {
  return `<div class="panel"><img src="data:image/png;base64,${png.toString('base64')}"></div>`;
}

function drawMail({ to, subject = '' }: ParsedMail, body: string): string {
  const recipient = escapeHtml([to].flat()[0]!.text);
  return `<div class="panel mail"><small>To ${recipient}</small><b>${escapeHtml(subject)}</b>${body}</div>`;
}

/** Shows the first paragraph that matches each pattern, without its tables and ids. */
function drawExcerpt(mail: ParsedMail, patterns: readonly RegExp[]): string {
  const paragraphs = mail.text!.split('\n\n');
  const chosen = patterns.map((pattern) => {
    const paragraph = paragraphs.find((each) => pattern.test(each));
    if (paragraph === undefined) throw new Error(`The mail "${mail.subject}" does not say ${pattern}.`);
    const prose = paragraph.replace(/\n.*\S {2}[^]*/, '').replace(/\n +ID .*/, '');
    return `<p>${escapeHtml(prose)
      .replace(/^(.*)\n /, '$1<br>')
      .replace(/\n +- /, '<br>')}</p>`;
  });
  return drawMail(mail, [...new Set(chosen)].join(''));
}
