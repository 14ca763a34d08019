/** From announcement to verified bundle and update plan: downloads, retries and reminders over several runs. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { PermanentError } from '../../../../src/common/errors.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { readLabels } from '../../../support/step-labels.ts';
import { openWatch } from '../support/open-watch.ts';
import {
  bundleUrl,
  guideUrl,
  later,
  listMail,
  notesUrl,
  releaseMail,
  shaOf,
  WatchedSite,
  withdrawalMail,
} from '../support/release-watch.ts';

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

it('reads a mail, fetches and verifies its bundle, plans the update, and notifies operators once', async () => {
  const { site, watch, cases, plans, subjects } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0'));
  site.publish('2.4.0');

  const first = await watch();
  const second = await watch();

  expect(first.error).toBeUndefined();
  expect(first.result).toEqual({ mails: 1, news: 1, told: 1, open: 1 });
  expect(second.result).toEqual({ mails: 0, news: 0, told: 0, open: 1 });
  expect(await cases()).toMatchObject({
    'AI Factory 2.4.0': { state: 'verified', bundle: { sha256: shaOf('a') } },
  });
  expect(await plans()).toMatchObject({
    'AI Factory 2.4.0': { format: 'update-plan/1', installed: '2.3.9', verdict: 'update', approval: [] },
  });
  expect(site.fetched.map(({ url, saidBy }) => [url, saidBy])).toEqual([
    [bundleUrl('2.4.0'), 'unsigned mail'],
  ]);
  expect(await subjects()).toEqual([
    expect.stringMatching(/^\[nightshift\] AI Factory 2\.4\.0 is ready to install /),
  ]);
  expect(first.notes).toMatchObject([{ subject: 'release AI Factory 2.4.0', verdict: 'verified' }]);
  expect(first.report?.headline).toBe(
    'Nightshift read 1 announcement, found 1 change and sent 1 mail to operators.',
  );
});

it('downloads a release although more newer ones are promised than bundles are kept', async () => {
  const { site, watch, cases } = await openWatch(testBed);
  const promised = ['2.4.1', '2.4.2', '2.4.3', '2.4.4', '2.4.5'].map((version) =>
    listMail(`AI Factory ${version}`, [`Release notes: ${notesUrl(version)}`], { date: later(1) }),
  );
  site.mails.push(releaseMail('2.4.0'), ...promised);
  site.publish('2.4.0');

  await watch();

  expect(await cases()).toMatchObject({ 'AI Factory 2.4.0': { state: 'verified' } });
});

it('downloads a release although a newer one is announced whose bundle is not on the mirror', async () => {
  const { site, watch, cases } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0'), releaseMail('2.4.1', { date: later(1) }));
  site.publish('2.4.0');

  await watch();

  expect(await cases()).toMatchObject({
    'AI Factory 2.4.0': { state: 'verified' },
    'AI Factory 2.4.1': { state: 'waiting' },
  });
});

it('forwards a mail that waited for weeks while no daemon was running, but not the history of the list', async () => {
  const { site, watch, subjects } = await openWatch(testBed);
  site.mails.push(listMail('Old news', ['Hello.'], { date: later(-24 * 40) }));
  await watch();
  site.mails.push(listMail('New news', ['Hello.'], { date: later(1) }));
  site.now = later(24 * 40);
  await watch();

  expect(await subjects()).toEqual([expect.stringContaining('New news')]);
});

it('reports how many mails it has ignored, without counting those that it forwards', async () => {
  const { site, watch, cases } = await openWatch(testBed);
  site.mails.push(
    '',
    '\0\0 garbage',
    listMail('Re: AI Factory 2.4.0 released', ['Thank you.']),
    releaseMail('2.4.0'),
  );
  site.publish('2.4.0');

  const run = await watch();

  expect(Object.keys(await cases())).toEqual(['AI Factory 2.4.0']);
  expect(run.report?.headline).toContain('read 4 announcements');
  expect(run.report?.headline).toContain('2 announcements were ignored or rejected.');
});

it('retries at the scheduled time if the mirror does not have the bundle yet', async () => {
  const { site, watch, cases, subjects } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0'));

  await watch();
  site.now = later(0.1);
  await watch();
  const waiting = await cases();
  site.publish('2.4.0');
  site.now = later(0.3);
  await watch();

  expect(waiting['AI Factory 2.4.0']).toMatchObject({
    state: 'waiting',
    waiting: { why: 'the mirror does not have it yet', until: later(0.25).toISOString() },
  });
  expect(site.fetched).toHaveLength(2);
  expect((await cases())['AI Factory 2.4.0']).toMatchObject({ state: 'verified' });
  expect(await subjects()).toContainEqual(expect.stringContaining('2.4.0 is ready to install'));
});

it('forwards the announcement at once, and notifies operators once if its bundle is missing for hours', async () => {
  const { site, watch, subjects } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0'));
  for (const hours of [0, 1, 3, 4, 5]) {
    site.now = later(hours);
    await watch();
  }

  expect(site.fetched.length).toBeGreaterThan(3);
  expect(await subjects()).toHaveLength(2);
});

it('does not fail if a bundle cannot be fetched, and records the reason', async () => {
  const { site, watch, cases } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0'));
  site.mirror.set('2.4.0', new PermanentError('its host is not allowed'));

  const run = await watch();
  site.now = later(1);
  await watch();

  expect(run.state).toBe('succeeded');
  expect((await cases())['AI Factory 2.4.0']).toMatchObject({
    state: 'waiting',
    why: 'its host is not allowed',
    waiting: { until: later(6).toISOString() },
  });
  expect(site.fetched).toHaveLength(1);
});

it('continues a slow download in the next run, after reading new announcements', async () => {
  const site = new WatchedSite('one');
  site.isOverAtOnce = true;
  const { watch, cases } = await openWatch(testBed, site);
  site.mails.push(releaseMail('2.4.0'));
  site.publish('2.4.0');

  const run = await watch();
  const slow = await cases();
  site.mails.push(withdrawalMail('2.4.0'));
  await watch();

  expect(run.state).toBe('succeeded');
  expect(slow['AI Factory 2.4.0']).toMatchObject({
    state: 'waiting',
    why: 'the download did not finish within 2 h; the next run will resume it',
  });
  expect((await cases())['AI Factory 2.4.0']).toMatchObject({ state: 'withdrawn' });
  expect(site.fetched).toHaveLength(1);
});

it('if a mail has no bundle link, looks for the link in the release notes once they are published', async () => {
  const { site, watch, cases } = await openWatch(testBed);
  site.mails.push(
    listMail('AI Factory 2.6.0 released', ['AI Factory 2.6.0 is there, see', notesUrl('2.6.0')]),
  );
  site.publish('2.6.0');

  await watch();
  const before = site.fetched.length;
  site.pages.set(notesUrl('2.6.0'), `<a href="${bundleUrl('2.6.0')}">bundle</a> SHA256: ${shaOf('c')}`);
  await watch();

  expect(before).toBe(0);
  expect(site.fetched).toMatchObject([{ url: bundleUrl('2.6.0'), sha256: shaOf('c'), saidBy: 'notes' }]);
  expect((await cases())['AI Factory 2.6.0']).toMatchObject({ state: 'verified' });
});

it('downloads only the releases that the site needs when it reads an old mailing list archive', async () => {
  const { site, watch } = await openWatch(testBed);
  const versions = ['2.3.8', '2.3.9', '2.4.0', '2.4.1', '2.4.2'];
  versions.forEach((version, n) => {
    site.mails.push(releaseMail(version, { date: later(n) }));
    site.publish(version);
  });

  const run = await watch();

  expect(site.fetched.map(({ version }) => version)).toEqual(['2.4.2']);
  expect(run.result).toMatchObject({ mails: 5, told: 5, open: 1 });
});

it('downloads available bundles even if many unavailable bundles are announced', async () => {
  const { site, watch, cases, subjects } = await openWatch(testBed);
  const made = Array.from({ length: 3 }, (_, n) => `9.9.${n}`);
  site.mails.push(...made.map((version) => releaseMail(version, { proven: false })), releaseMail('2.4.0'));
  site.publish('2.4.0');

  await watch();
  await watch();

  expect((await cases())['AI Factory 2.4.0']).toMatchObject({ state: 'verified' });
  expect(await subjects()).toContainEqual(expect.stringContaining('2.4.0: read the vendor'));
});

it('retries a missing bundle at increasing intervals', async () => {
  const { site, watch, cases } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0'));
  const untils: (string | undefined)[] = [];
  for (const hours of [0, 6, 7 * 24]) {
    site.now = later(hours);
    await watch();
    untils.push((await cases())['AI Factory 2.4.0']?.waiting?.until);
  }

  expect(untils).toEqual([0.25, 6.25, 7 * 24 + 7].map((hours) => later(hours).toISOString()));
});

it('sends reminders of a security release until it is installed', async () => {
  const { site, watch, cases, subjects } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0', { security: true }));
  site.publish('2.4.0');
  await watch();
  for (const hours of [1, 47, 49, 50, 98]) {
    site.now = later(hours);
    await watch();
  }
  const reminded = (await subjects()).length;
  site.inventory = { ...site.inventory!, installed: { 'AI Factory': '2.4.0' } };
  site.now = later(200);
  await watch();

  expect(reminded).toBe(3);
  expect(await subjects()).toHaveLength(3);
  expect((await cases())['AI Factory 2.4.0']).toMatchObject({ acted: { installed: '2.4.0' } });
});

it('fails if a bundle cannot be copied to the bastion, still notifies operators, and copies it in the next run', async () => {
  const site = new WatchedSite('one');
  site.delivers = true;
  site.bastion = new PermanentError('the disk of bastion is full');
  const { watch, subjects } = await openWatch(testBed, site);
  site.mails.push(releaseMail('2.4.0'));
  site.publish('2.4.0');

  const failed = await watch();
  const told = await subjects();
  site.bastion = undefined;
  const second = await watch();

  expect(failed).toMatchObject({ state: 'failed', error: 'the disk of bastion is full' });
  expect(told).toHaveLength(1);
  expect(second.state).toBe('succeeded');
  expect(site.delivered).toEqual(['2.4.0', '2.4.0']);
  expect(await subjects()).toEqual(told);
});

it('still plans an AI Factory update if the upgrade guide cannot be read', async () => {
  const { site, living, watch, plans } = await openWatch(testBed);
  site.mails.push(releaseMail('2.4.0'));
  site.publish('2.4.0');
  site.pages.set(guideUrl('2.4.0'), new PermanentError('the server returned HTTP 403'));

  expect(await readLabels(living.engine, (await watch()).id)).toMatchObject({
    'look at the releases': 'Find the bundles to download',
    'look at the guides': 'Find the upgrade guides to read',
    'read the guide of AI Factory 2.4.0': 'Read the upgrade guide of AI Factory 2.4.0',
    'plan and tell': 'Plan the updates and notify operators',
  });
  await watch();
  const doubted = await plans();
  site.pages.set(guideUrl('2.4.0'), 'No manual upgrade steps are required.');
  site.now = later(2);
  await watch();
  await watch();

  expect(doubted['AI Factory 2.4.0']?.approval).toEqual([
    'the upgrade guide could not be read. The server returned HTTP 403',
  ]);
  expect((await plans())['AI Factory 2.4.0']?.approval).toEqual([]);
  expect(site.asked).toEqual([guideUrl('2.4.0'), guideUrl('2.4.0')]);
});
