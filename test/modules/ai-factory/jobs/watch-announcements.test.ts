/** From announcement to verified bundle and update plan, with operators notified once of each outcome. */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import watchAnnouncements from '../../../../jobs/watch-announcements.ts';
import { PermanentError } from '../../../../src/common/errors.ts';
import { listReleases } from '../../../../src/modules/ai-factory/actions/releases.ts';
import { RELEASES, type ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { RELEASE_PLANS, type UpdatePlan } from '../../../../src/modules/ai-factory/update/plan-format.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { readLabels } from '../../../support/step-labels.ts';
import {
  bundleUrl,
  guideUrl,
  later,
  listMail,
  notesUrl,
  releaseMail,
  START,
  shaOf,
  toldAt,
  WatchedSite,
  watchOnce,
  withdrawalMail,
} from '../support/release-watch.ts';
import { INVENTORY } from '../support/releases.ts';

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

async function open(site = new WatchedSite('one')) {
  const living = await site.process(testBed);
  return {
    site,
    living,
    watch: (asked?: Parameters<typeof watchOnce>[1]) => watchOnce(living, asked),
    cases: async () => Object.fromEntries(await living.engine.control.rows<ReleaseRecord>(RELEASES)),
    plans: async () => Object.fromEntries(await living.engine.control.rows<UpdatePlan>(RELEASE_PLANS)),
    subjects: async () => (await toldAt(testBed, site.place)).map(({ subject }) => subject),
  };
}

describe('watch-announcements', () => {
  it('reads a mail, fetches and verifies its bundle, plans the update, and notifies operators once', async () => {
    const { site, watch, cases, plans, subjects } = await open();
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
      expect.stringMatching(/^\[nightshift\] AI Factory 2\.4\.0 is available: verified, /),
    ]);
    expect(first.notes).toMatchObject([{ subject: 'release AI Factory 2.4.0', verdict: 'verified' }]);
    expect(first.report?.headline).toBe(
      'Nightshift read 1 announcement, found 1 change and sent 1 mail to operators.',
    );
  });

  it.each([
    ['OpenStack Nova 31.1.1 security fix for AI Factory 4.1.x', 'It closes CVE-2027-4444.'],
    ['New host OS images 2027.01.2 for AI Factory 4.1', 'The kernel is newer.'],
    ['The registry is moving', 'Change your firewall by Friday.'],
    ['Reminder: AI Factory 2.3.9 reaches its end of life', 'Support ends in May.'],
    ['Vacation', 'Nobody answers tickets in August.'],
  ])(
    'forwards the trusted mail "%s" to operators once, without recording a release',
    async (subject, text) => {
      const { site, watch, cases } = await open();
      site.mails.push(listMail(subject, [text]));

      await watch({ acting: false, by: 'cli' });
      await watch();
      site.now = later(24 * 40);
      await watch();
      site.mails.push(listMail(subject, [text]), listMail(subject, [text], { id: 'cross-post' }));
      await watch();

      expect(await cases()).toEqual({});
      expect((await toldAt(testBed, site.place)).map((mail) => mail.text)).toEqual([
        expect.stringContaining(`> ${text}`),
      ]);
    },
  );

  it.each([
    ['Re: AI Factory 2.4.0 released', 'Please hold off on upgrading.'],
    ['Known issue in AI Factory 2.4.0', 'Do not upgrade sites with Ceph.'],
    ['A problem with what we sent you yesterday', 'Dashboards get lost.'],
    ['Forthcoming AI Factory release 2.4.1', 'It will fix a critical security issue.'],
  ])('after the mail "%s", a release stays planned but needs approval', async (subject, text) => {
    const { site, watch, plans } = await open();
    site.mails.push(releaseMail('2.4.0', { security: true }));
    site.publish('2.4.0');
    await watch();
    const before = (await plans())['AI Factory 2.4.0']?.approval;
    site.mails.push(listMail(subject, [text], { date: later(1) }));
    for (const hours of [2, 5, 100]) {
      site.now = later(hours);
      await watch();
    }

    const texts = (await toldAt(testBed, site.place)).map((mail) => mail.text);
    expect(before).toEqual([]);
    expect((await plans())['AI Factory 2.4.0']?.approval).toEqual([expect.stringContaining(subject)]);
    expect(texts.filter((one) => one.includes(text))).toHaveLength(1);
    expect(texts.filter((one) => one.includes('We are pleased'))).toHaveLength(1);
    expect(texts.filter((one) => one.includes('has not been installed yet'))).toEqual([
      expect.stringMatching(/^AI Factory 2\.4\.0/),
    ]);
  });

  it('does not offer a release in any subject once the vendor has written again', async () => {
    const { site, living, watch, subjects } = await open();
    const hold = listMail('A problem', ['Please hold off.'], { date: later(1) });
    site.mails.push(releaseMail('2.4.0', { security: true }), hold);
    site.publish('2.4.0');
    await watch();
    site.now = later(100);
    await watch();

    const warning =
      "[nightshift] Security: AI Factory 2.4.0 needs a new approval: read the vendor's later mail first";
    expect((await subjects()).filter((one) => one.includes('2.4.0'))).toEqual([warning, warning]);
    expect(await listReleases(living.engine.control)).toMatchObject([
      { toDo: expect.stringContaining('later mails') },
    ]);
  });

  it.each([
    ['Node OS 2026.12.1: kernel security update on 15 December', 'It ships when the embargo ends.'],
    ['Advance notice: Node OS 2026.12.1', 'Please reserve a window.'],
  ])('keeps a node OS security release open after the mail "%s"', async (subject, text) => {
    const { site, living, watch } = await open();
    site.inventory = { ...INVENTORY, installed: { 'AI Factory': '2.3.9', 'Node OS': '2026.11.1' } };
    site.mails.push(
      listMail('Node OS 2026.11.2 released', ['It fixes CVE-2026-1234 in the kernel.']),
      listMail(subject, [text], { date: later(1) }),
    );
    await watch();
    site.now = later(100);
    await watch();

    const releases = await listReleases(living.engine.control);
    expect(releases.map(({ version, supersededBy }) => [version, supersededBy])).toEqual([
      ['2026.12.1', undefined],
      ['2026.11.2', undefined],
    ]);
    expect(releases[1]?.told.map(({ what }) => what)).toEqual(['announced', 'reminder 1']);
  });

  it('downloads a release although more newer ones are promised than bundles are kept', async () => {
    const { site, watch, cases } = await open();
    const promised = ['2.4.1', '2.4.2', '2.4.3', '2.4.4', '2.4.5'].map((version) =>
      listMail(`AI Factory ${version}`, [`Release notes: ${notesUrl(version)}`], { date: later(1) }),
    );
    site.mails.push(releaseMail('2.4.0'), ...promised);
    site.publish('2.4.0');

    await watch();

    expect(await cases()).toMatchObject({ 'AI Factory 2.4.0': { state: 'verified' } });
  });

  it('downloads a release although a newer one is announced whose bundle is not on the mirror', async () => {
    const { site, watch, cases } = await open();
    site.mails.push(releaseMail('2.4.0'), releaseMail('2.4.1', { date: later(1) }));
    site.publish('2.4.0');

    await watch();

    expect(await cases()).toMatchObject({
      'AI Factory 2.4.0': { state: 'verified' },
      'AI Factory 2.4.1': { state: 'waiting' },
    });
  });

  it('forwards a mail that waited for weeks while no daemon was running, but not the history of the list', async () => {
    const { site, watch, subjects } = await open();
    site.mails.push(listMail('Old news', ['Hello.'], { date: later(-24 * 40) }));
    await watch();
    site.mails.push(listMail('New news', ['Hello.'], { date: later(1) }));
    site.now = later(24 * 40);
    await watch();

    expect(await subjects()).toEqual([expect.stringContaining('New news')]);
  });

  it('quotes the announcement to operators, and removes secrets from its links', async () => {
    const { site, watch } = await open();
    const text = `You must be running 2.3.10 or newer.\n\n${bundleUrl('2.4.0')}?token=s3cret\nSHA256: ${shaOf('a')}`;
    site.mails.push(listMail('AI Factory 2.4.0 released', [text]));
    site.publish('2.4.0');

    await watch();

    const mails = (await toldAt(testBed, site.place)).map((mail) => mail.text).join();
    expect(mails).toContain('> You must be running 2.3.10 or newer.');
    expect(mails).not.toContain('s3cret');
  });

  it('reports how many mails it has ignored, without counting those that it forwards', async () => {
    const { site, watch, cases } = await open();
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

  it('tells operators once of a mail that the list delivered from an unknown sender, and does not act on it', async () => {
    const { site, watch, cases } = await open();
    const forged = releaseMail('2.4.0').replace('<release@', '<releases@');
    site.mails.push(forged, forged.replace(/^List-Id.*\r\n/m, '').replace('Message-ID: <', '$&spam'));

    await watch();
    await watch();

    const texts = (await toldAt(testBed, site.place)).map((mail) => mail.text);
    expect(await cases()).toEqual({});
    expect(texts).toEqual([expect.stringMatching(/1 untrusted mail .*releases@ai-factory\.example/s)]);
    expect(texts.join()).not.toContain('https://');
  });

  it('retries at the scheduled time if the mirror does not have the bundle yet', async () => {
    const { site, watch, cases, subjects } = await open();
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
    expect(await subjects()).toContainEqual(expect.stringContaining('2.4.0 is available: verified'));
  });

  it('forwards the announcement at once, and notifies operators once if its bundle is missing for hours', async () => {
    const { site, watch, subjects } = await open();
    site.mails.push(releaseMail('2.4.0'));
    for (const hours of [0, 1, 3, 4, 5]) {
      site.now = later(hours);
      await watch();
    }

    expect(site.fetched.length).toBeGreaterThan(3);
    expect(await subjects()).toHaveLength(2);
  });

  it('does not fail if a bundle cannot be fetched, and records the reason', async () => {
    const { site, watch, cases } = await open();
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
    const { watch, cases } = await open(site);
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
    const { site, watch, cases } = await open();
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

  it('reports a withdrawal whether it arrives before or after the announcement, and does not download the withdrawn bundle', async () => {
    const { site, watch, cases, subjects } = await open();
    site.mails.push(releaseMail('2.4.1'));
    site.publish('2.4.1');
    await watch();
    site.now = later(24);
    site.mails.push(
      withdrawalMail('2.4.1', { date: later(24) }),
      withdrawalMail('2.4.2'),
      releaseMail('2.4.2'),
    );
    await watch();
    await watch();

    expect(await cases()).toMatchObject({
      'AI Factory 2.4.1': { state: 'withdrawn' },
      'AI Factory 2.4.2': { state: 'withdrawn' },
    });
    expect(site.fetched.map(({ version }) => version)).toEqual(['2.4.1']);
    const told = await subjects();
    expect(told.filter((subject) => subject.includes('2.4.1'))).toHaveLength(2);
    expect(told.find((subject) => /2\.4\.1.*withdrawn/i.test(subject))).toBeDefined();
  });

  it('blocks a release when a second checksum is announced for it, and asks an operator to decide', async () => {
    const { site, watch, cases, subjects } = await open();
    site.mails.push(releaseMail('2.4.0'));
    site.publish('2.4.0');
    await watch();
    site.mails.push(releaseMail('2.4.0', { sha: shaOf('b'), id: 'other' }));
    await watch();

    expect((await cases())['AI Factory 2.4.0']).toMatchObject({ state: 'disputed' });
    expect(site.fetched).toHaveLength(1);
    expect(await subjects()).toHaveLength(2);
  });

  it('downloads only the releases that the site needs when it reads an old mailing list archive', async () => {
    const { site, watch } = await open();
    const versions = ['2.3.8', '2.3.9', '2.4.0', '2.4.1', '2.4.2'];
    versions.forEach((version, n) => {
      site.mails.push(releaseMail(version, { date: later(n) }));
      site.publish(version);
    });

    const run = await watch();

    expect(site.fetched.map(({ version }) => version)).toEqual(['2.4.2']);
    expect(run.result).toMatchObject({ mails: 5, told: 5, open: 1 });
  });

  it('does not download an old release whose mail is sent again with a new date', async () => {
    const { site, watch, subjects } = await open();
    for (const version of ['2.4.1', '2.4.3']) site.publish(version);
    site.mails.push(releaseMail('2.4.3'));
    await watch();
    site.now = later(24);
    site.mails.push(releaseMail('2.4.1', { date: later(24), proven: false }));
    await watch();

    expect(site.fetched.map(({ version }) => version)).toEqual(['2.4.3']);
    expect((await subjects()).filter((one) => one.includes('is available'))).toHaveLength(1);
  });

  it('downloads no more bundles than the `keep` limit, no matter how many unsigned announcements arrive', async () => {
    const { site, watch } = await open();
    const versions = Array.from({ length: 9 }, (_, n) => `2.4.${n}`);
    for (const version of versions) {
      site.mails.push(releaseMail(version, { proven: false }));
      site.publish(version, { state: 'unverified' });
    }

    await watch();
    await watch();

    expect(site.fetched.map(({ version }) => version)).toEqual(['2.4.8', '2.4.7', '2.4.6']);
  });

  it('downloads available bundles even if many unavailable bundles are announced', async () => {
    const { site, watch, cases, subjects } = await open();
    const made = Array.from({ length: 3 }, (_, n) => `9.9.${n}`);
    site.mails.push(...made.map((version) => releaseMail(version, { proven: false })), releaseMail('2.4.0'));
    site.publish('2.4.0');

    await watch();
    await watch();

    expect((await cases())['AI Factory 2.4.0']).toMatchObject({ state: 'verified' });
    expect(await subjects()).toContainEqual(expect.stringContaining('2.4.0 needs a new approval'));
  });

  it('retries a missing bundle at increasing intervals', async () => {
    const { site, watch, cases } = await open();
    site.mails.push(releaseMail('2.4.0'));
    const untils: (string | undefined)[] = [];
    for (const hours of [0, 6, 7 * 24]) {
      site.now = later(hours);
      await watch();
      untils.push((await cases())['AI Factory 2.4.0']?.waiting?.until);
    }

    expect(untils).toEqual([0.25, 6.25, 7 * 24 + 7].map((hours) => later(hours).toISOString()));
  });

  it('never lets a feed entry override an announcement mail', async () => {
    const { site, watch, cases } = await open();
    const entry = (version: string) => ({
      id: version,
      title: `AI Factory v${version}`,
      link: notesUrl(version),
      date: START.toISOString(),
      text: 'Closes CVE-2026-1234.',
    });
    site.news.push(entry('2.4.0'), entry('2.5.0'), { ...entry('9.9.9'), title: 'Meet us at the summit' });
    site.mails.push(releaseMail('2.4.0'));
    site.publish('2.4.0');

    await watch();

    expect(await cases()).toMatchObject({
      'AI Factory 2.4.0': { security: false },
      'AI Factory 2.5.0': { state: 'announced', security: true },
    });
    expect(Object.keys(await cases())).toHaveLength(2);
    expect(site.fetched.map(({ version }) => version)).not.toContain('2.5.0');
  });

  it('sends reminders of a security release until it is installed', async () => {
    const { site, watch, cases, subjects } = await open();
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

  it('fails the run if an announcement source cannot be read, but processes the remaining sources first', async () => {
    const { site, watch, cases, subjects } = await open();
    site.perPage = 1;
    site.mails.push(releaseMail('2.4.0'), new PermanentError('the login was refused'));
    site.news.push({ id: 'n', title: 'AI Factory v2.5.0', text: '' });
    site.publish('2.4.0');

    const run = await watch();

    expect(run).toMatchObject({ state: 'failed', failedStep: 'read list 2' });
    expect(run.error).toContain('the login was refused');
    expect(Object.keys(await cases()).toSorted()).toEqual(['AI Factory 2.4.0', 'AI Factory 2.5.0']);
    expect((await cases())['AI Factory 2.4.0']).toMatchObject({ state: 'verified' });
    expect(await subjects()).toHaveLength(1);
  });

  it('a manual dry run processes announcements, but copies no bundles to the bastion and sends no mail', async () => {
    const site = new WatchedSite('one');
    site.delivers = true;
    const { watch, cases, subjects } = await open(site);
    site.mails.push(releaseMail('2.4.0'));
    site.publish('2.4.0');

    const looked = await watch({ acting: false, by: 'cli' });
    const toldOfIt = await subjects();
    const unarmed = await watch({ acting: false });
    const told = await subjects();
    const delivered = [...site.delivered];
    await watch();
    await watch();

    expect([looked.state, unarmed.state]).toEqual(['succeeded', 'succeeded']);
    expect(toldOfIt).toEqual([]);
    expect(told).toHaveLength(1);
    expect(delivered).toEqual([]);
    expect(site.delivered).toEqual(['2.4.0']);
    expect((await cases())['AI Factory 2.4.0']).toMatchObject({ bundle: { delivered: { host: 'bastion' } } });
    expect(site.fetched).toHaveLength(1);
    expect(await subjects()).toHaveLength(1);
  });

  it('fails if a bundle cannot be copied to the bastion, still notifies operators, and copies it in the next run', async () => {
    const site = new WatchedSite('one');
    site.delivers = true;
    site.bastion = new PermanentError('the disk of bastion is full');
    const { watch, subjects } = await open(site);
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
    const { site, living, watch, plans } = await open();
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

  it("keeps secrets out of the run's journal, report and mails", async () => {
    const { site, watch, living } = await open();
    const mail = releaseMail('2.4.0').replace('.tar.gz', '.tar.gz?sp=r&sig=hunter2%3D');
    site.mails.push(mail);
    site.publish('2.4.0');

    const run = await watch();

    expect(site.fetched[0]?.url).toContain('sig=hunter2%3D');
    const redis = testBed.redis.connect();
    const journal = await redis.hgetall(`{one}:run:${run.id}:journal`);
    redis.disconnect();
    expect(JSON.stringify([run, journal, await toldAt(testBed, 'one')])).not.toContain('hunter2');
    expect(JSON.stringify(journal)).toContain('fetch AI Factory 2.4.0');
    expect(living.engine.doubt).toBeUndefined();
  });

  it('fails with an explanation if `announcements` is not configured', async () => {
    const { announcements: _, ...clients } = await new WatchedSite('one').clients();
    const { engine } = await testBed.engine({ 'watch-announcements': watchAnnouncements }, { clients });

    const run = await watchOnce({ engine });

    expect(run).toMatchObject({
      state: 'failed',
      error: expect.stringContaining('`announcements` is not configured'),
    });
  });

  it('lists the configured sources if an unknown source is requested', async () => {
    const { watch } = await open();

    const run = await watch({ options: { source: 'lst' } });

    expect(run).toMatchObject({
      state: 'failed',
      error: '`announcements.sources` has no source named lst. Configured sources: list, notes',
    });
  });
});
