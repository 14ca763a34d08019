/**
 * Presses every button that the console offers, through its preview and its confirmation. None may end in a refusal, and
 * a run that a button starts must work on exactly the machines that its preview has named.
 */
import { DomUtils, parseDocument } from 'htmlparser2';
import { expect, onTestFinished } from 'vitest';
import type { RunRecord } from '../../../../src/core/engine/runs/runs.ts';
import { readColumn } from '../../../../src/core/reports/sheet.ts';
import { OPERATE } from '../../http/support/server.ts';
import { ConsoleClient, type FetchedPage } from './client.ts';
import { type DaySite, openDaySite } from './day-site.ts';

interface Button {
  /** Buttons with the same name do the same, so one of them is pressed. */
  readonly name: string;
  readonly press: () => Promise<FetchedPage>;
}

export interface SiteState {
  readonly isWindowOpen: boolean;
  readonly prepare?: (site: DaySite) => Promise<unknown>;
  /** Some of what must have been pressed, so that a crawl that finds nothing fails. */
  readonly presses: readonly string[];
}

/** Buttons that undo the one before come first, and those that end the state under test come last. */
const ORDER = [
  'Change the end',
  'Undrain',
  'End the outage',
  'Call off',
  'Unclaim',
  'Cancel',
  'Retry',
  'Drain',
  'Reboot',
  '',
  'Resume',
  'Dismiss',
  'Go back',
  'Reset',
  'Undo the rejection',
  'Thaw',
  'Freeze',
];
const REFUSAL = /Nothing (was|has) (changed|started|done)|cannot|could not|Please correct/;

export async function pressEveryButton({ isWindowOpen, prepare, presses }: SiteState): Promise<void> {
  const site = await openDaySite({ isWindowOpen });
  onTestFinished(() => site.close());
  await prepare?.(site);
  const kim = await ConsoleClient.signedIn(site.url, OPERATE);
  const [tried, pressed] = [new Set<string>(), [] as string[]];

  for (;;) {
    const buttons = (await findButtons(kim)).filter(({ name }) => !tried.has(name));
    const [button] = buttons.toSorted((a, b) => rankOf(a) - rankOf(b));
    if (button === undefined) break;
    tried.add(button.name);
    // Each outage is called off again, because it would keep later buttons from its hypervisor.
    if (button.name.startsWith('Plan an outage'))
      for (const name of tried) if (name.startsWith('Call off')) tried.delete(name);
    pressed.push(await pressToTheEnd(site, kim, button));
    for (const { id } of await site.engine.runs.open()) await site.settled(id);
  }

  expect(pressed, pressed.join('\n')).toEqual(expect.arrayContaining([...presses]));
  expect(site.cloud.violations).toEqual([]);
}

function rankOf({ name }: Button): number {
  const rank = ORDER.findIndex((word) => word !== '' && name.startsWith(word));
  return rank === -1 ? ORDER.indexOf('') : rank;
}

/** Visits each kind of page: every hypervisor and job, and the latest run of each job. */
async function findButtons(kim: ConsoleClient): Promise<Button[]> {
  const paths = new Map(
    ['/', '/hypervisors', '/jobs', '/runs?mode=real', '/settings'].map((path) => [path, path]),
  );
  const buttons: Button[] = [];
  for (const path of paths.values()) {
    const page = await kim.open(path);
    expect(page.status, path).toBe(200);
    const document = parseDocument(page.html);
    for (const link of DomUtils.getElementsByTagName('a', document)) {
      const [{ href = '' }, label] = [link.attribs, DomUtils.textContent(link).trim()];
      if (href.startsWith('/do/') || /^\/jobs\/.*\?/.test(href))
        buttons.push({ name: nameOf(label, href), press: () => kim.open(href) });
      const kind = /^\/(hypervisors|jobs|runs)\/[^/?#]+$/.test(href) ? withoutIds(href) : undefined;
      if (kind !== undefined && !paths.has(kind)) paths.set(kind, href);
    }
    for (const form of DomUtils.getElementsByTagName('form', document)) {
      const { action = '' } = form.attribs;
      if (!action.startsWith('/do/')) continue;
      const label = DomUtils.textContent(DomUtils.getElementsByTagName('button', form)[0]!);
      const name = path.startsWith('/hypervisors/')
        ? nameOf(label, `?host=${path.split('/')[2]}`)
        : nameOf(label, action);
      buttons.push({ name, press: () => page.press(label, entriesFor(page)) });
    }
  }
  return buttons;
}

function nameOf(label: string, href: string): string {
  const subjects = [...new URL(href, 'http://console').searchParams].filter(([name]) => name !== 'back');
  // A report offers to resume a run in the words of its own sentence.
  const verb = href.startsWith('/do/resume') ? 'Resume' : label.replace('…', '');
  const name = [verb, ...subjects.slice(0, 1).map(([, value]) => value)].join(' ');
  // Each run that is left waiting must be cancelled, so these buttons are told apart by their run.
  return name.startsWith('Cancel') ? name : withoutIds(name);
}

function withoutIds(text: string): string {
  return text.replaceAll(/~\d[^~\s]*|-\d{8}[^~\s]*/g, '');
}

/** What a person types into the required fields of a page. */
function entriesFor({ html, text }: FetchedPage): Record<string, string> {
  const empty = DomUtils.getElementsByTagName('input', parseDocument(html)).filter(
    ({ attribs }) => ('required' in attribs || attribs.name === 'options.until') && !attribs.value,
  );
  const typed = /Type (\S+) to confirm/.exec(text)?.[1] ?? '';
  const known: Record<string, string> = {
    typed,
    'options.hypervisor': 'hv4',
    'options.until': '1d',
    names: 'hv4',
    from: '3d',
    until: '4d',
    at: '5d',
  };
  return Object.fromEntries(empty.map(({ attribs: { name = '' } }) => [name, known[name] ?? 'a test']));
}

/** Returns the name of the button, with the Start that has followed it. */
async function pressToTheEnd(site: DaySite, kim: ConsoleClient, button: Button): Promise<string> {
  const before = site.worked();
  const expectNoRefusal = (page: FetchedPage): FetchedPage => {
    const outcome = DomUtils.getElementById('outcome', parseDocument(page.html));
    expect(page.status, `${button.name}: ${page.text}`).toBe(200);
    expect(outcome ? DomUtils.textContent(outcome) : '', button.name).not.toMatch(REFUSAL);
    return page;
  };
  const confirm = async (page: FetchedPage): Promise<FetchedPage> => {
    const [, label] = /<button class="first">([^<]+)</.exec(page.html.replace(/.*<main/s, '')) ?? [];
    return expectNoRefusal(await page.press(label ?? 'Preview', entriesFor(page)));
  };
  let page = expectNoRefusal(await button.press());
  if (
    (page.path.startsWith('/do/') && previewOf(page) === null) ||
    /^\/jobs\/.*\?(again|options)/.test(page.path)
  )
    page = await confirm(page);
  let name = withoutIds(button.name);
  let preview: RunRecord | undefined;
  if (previewOf(page) !== null) {
    expect((await site.settled(previewOf(page)!)).error, name).toBeUndefined();
    page = await kim.open(page.path);
    const [, start] = /name="start"[^>]*>([^<]+)…/.exec(page.html) ?? [];
    if (start === undefined) return `${name} > no start`;
    name += ` > ${start}`;
    page = expectNoRefusal(await page.press(`${start}…`));
    expect(page.path, `${name}: ${page.text}`).toMatch(/^\/do\/start/);
    preview = await site.settled(previewOf(page)!);
    page = await confirm(page);
  }
  if (!page.path.startsWith('/runs/') || !/has started/.test(page.text)) return name;

  const run = await site.settled(decodeURIComponent(page.path.slice('/runs/'.length)));
  expect(run.error, name).toBeUndefined();
  if (preview !== undefined) expect(run.options, name).toEqual(preview.options);
  const worked = site.worked();
  for (const machine of before) worked.splice(worked.indexOf(machine), 1);
  const isFrozen = (await site.engine.control.mode()).mode !== '';
  const isForLater = isFrozen || 'from' in (run.options as object);
  if (isForLater) expect(worked, name).toEqual([]);
  else if (!name.startsWith('Go back') && !name.includes('again'))
    expect(new Set(worked), name).toEqual(new Set(machinesOf(preview ?? run)));
  if (!isForLater && !name.startsWith('Go back')) expect(worked, name).not.toEqual([]);
  return name;
}

function previewOf({ path }: FetchedPage): string | null {
  return new URL(path, 'http://console').searchParams.get('preview');
}

function machinesOf({ options, report }: RunRecord): unknown[] {
  const { hypervisor, onlyHosts } = options as { hypervisor?: string; onlyHosts?: string[] };
  if (hypervisor !== undefined) return [hypervisor];
  return onlyHosts ?? ['hypervisor', 'host'].flatMap((noun) => readColumn(report!.sheet!, noun));
}
