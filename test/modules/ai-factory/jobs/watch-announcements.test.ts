/** Announcements that must not be trusted or acted on, and the secrets in them. */
// @module-tag slow

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import watchAnnouncements from '../../../../jobs/watch-announcements.ts';
import { PermanentError } from '../../../../src/common/errors.ts';
import { listReleases } from '../../../../src/modules/ai-factory/actions/releases.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { openWatch } from '../support/open-watch.ts';
import {
  bundleUrl,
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

/** A mail that arrives `hours` after the start, and that nobody has posted to the list. */
function directMail(from: string, subject: string, hours: number): string {
  const date = later(hours).toUTCString();
  return `From: ${from}\nSubject: ${subject}\nDate: ${date}\nMessage-ID: <${hours}@x.example>\n\nHello\n`;
}

describe('a mailing list that is being lost', () => {
  const ROBOT = 'ai-factory-announce-bounces@lists.ai-factory.example';
  const SUBSCRIPTION = '[nightshift] The announcement list has written about your subscription';

  async function subjectsAfter(mails: readonly (readonly [from: string, subject: string, hours: number])[]) {
    const { site, watch } = await openWatch(testBed);
    await watch();
    for (const [from, subject, hours] of mails) {
      site.now = later(hours);
      site.mails.push(directMail(from, subject, hours));
      await watch();
    }
    return (await toldAt(testBed, site.place)).map(({ subject }) => subject).toSorted();
  }

  it("tells operators of the list's robot, but of its monthly reminder only once", async () => {
    const subjects = await subjectsAfter([
      [ROBOT, 'Mailing list memberships reminder', 1],
      [ROBOT, 'Mailing list memberships reminder', 24 * 30],
      [ROBOT, 'You have been unsubscribed', 24 * 35],
    ]);

    expect(subjects).toEqual([SUBSCRIPTION, SUBSCRIPTION]);
  });

  it('tells operators at most once a day of strangers who announce a release, and never of spam', async () => {
    const subjects = await subjectsAfter([
      ['spam@x.example', 'Cheap watches', 1],
      ['news@x.example', 'AI Factory 2.4.0 released', 2],
      ['news@x.example', 'AI Factory 2.4.1 released', 3],
      ['news@x.example', 'AI Factory 2.4.2 released', 4],
      ['spam@x.example', 'Cheap clocks', 27],
    ]);

    expect(subjects).toEqual([
      '[nightshift] The announcement list has 1 untrusted mail',
      '[nightshift] The announcement list has 2 untrusted mails',
    ]);
  });

  it('tells operators once that the vendor has been silent for long, although spam still arrives', async () => {
    const subjects = await subjectsAfter(
      [30, 59, 61, 90].map((day) => ['spam@x.example', 'Hello', 24 * day]),
    );

    expect(subjects).toEqual(
      ['list', 'notes'].map(
        (source) => `[nightshift] Nothing has come from the source ${source} for over 60 days`,
      ),
    );
  });
});

describe('watch-announcements', () => {
  it.each([
    ['OpenStack Nova 31.1.1 security fix for AI Factory 4.1.x', 'It closes CVE-2027-4444.'],
    ['New host OS images 2027.01.2 for AI Factory 4.1', 'The kernel is newer.'],
    ['The registry is moving', 'Change your firewall by Friday.'],
    ['Reminder: AI Factory 2.3.9 reaches its end of life', 'Support ends in May.'],
    ['Vacation', 'Nobody answers tickets in August.'],
  ])(
    'forwards the trusted mail "%s" to operators once, without recording a release',
    async (subject, text) => {
      const { site, watch, cases } = await openWatch(testBed);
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
    const { site, watch, plans } = await openWatch(testBed);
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
    const { site, living, watch, subjects } = await openWatch(testBed);
    const hold = listMail('A problem', ['Please hold off.'], { date: later(1) });
    site.mails.push(releaseMail('2.4.0', { security: true }), hold);
    site.publish('2.4.0');
    await watch();
    site.now = later(100);
    await watch();

    const warning = "[nightshift] Security: AI Factory 2.4.0: read the vendor's later mail first";
    expect((await subjects()).filter((one) => one.includes('2.4.0'))).toEqual([warning, warning]);
    expect(await listReleases(living.engine.control)).toMatchObject([
      { toDo: expect.stringContaining('later mails') },
    ]);
  });

  it.each([
    ['Node OS 2026.12.1: kernel security update on 15 December', 'It ships when the embargo ends.'],
    ['Advance notice: Node OS 2026.12.1', 'Please reserve a window.'],
  ])('keeps a node OS security release open after the mail "%s"', async (subject, text) => {
    const { site, living, watch } = await openWatch(testBed);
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

  it('quotes the announcement to operators, and removes secrets from its links', async () => {
    const { site, watch } = await openWatch(testBed);
    const text = `You must be running 2.3.10 or newer.\n\n${bundleUrl('2.4.0')}?token=s3cret\nSHA256: ${shaOf('a')}`;
    site.mails.push(listMail('AI Factory 2.4.0 released', [text]));
    site.publish('2.4.0');

    await watch();

    const mails = (await toldAt(testBed, site.place)).map((mail) => mail.text).join();
    expect(mails).toContain('> You must be running 2.3.10 or newer.');
    expect(mails).not.toContain('s3cret');
  });

  it('tells operators once of a mail that the list delivered from an unknown sender, and does not act on it', {
    tags: 'quick',
  }, async () => {
    const { site, watch, cases } = await openWatch(testBed);
    const forged = releaseMail('2.4.0').replace('<release@', '<releases@');
    site.mails.push(forged, forged.replace(/^List-Id.*\r\n/m, '').replace('Message-ID: <', '$&spam'));

    await watch();
    await watch();

    const texts = (await toldAt(testBed, site.place)).map((mail) => mail.text);
    expect(await cases()).toEqual({});
    expect(texts).toEqual([expect.stringMatching(/1 untrusted mail .*releases@ai-factory\.example/s)]);
    expect(texts.join()).not.toContain('https://');
  });

  it('reports a withdrawal whether it arrives before or after the announcement, and does not download the withdrawn bundle', {
    tags: 'quick',
  }, async () => {
    const { site, watch, cases, subjects } = await openWatch(testBed);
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

  it('blocks a release when a second checksum is announced for it, and asks an operator to decide', {
    tags: 'quick',
  }, async () => {
    const { site, watch, cases, subjects } = await openWatch(testBed);
    site.mails.push(releaseMail('2.4.0'));
    site.publish('2.4.0');
    await watch();
    site.mails.push(releaseMail('2.4.0', { sha: shaOf('b'), id: 'other' }));
    await watch();

    expect((await cases())['AI Factory 2.4.0']).toMatchObject({ state: 'disputed' });
    expect(site.fetched).toHaveLength(1);
    expect(await subjects()).toHaveLength(2);
  });

  it('does not download an old release whose mail is sent again with a new date', async () => {
    const { site, watch, subjects } = await openWatch(testBed);
    for (const version of ['2.4.1', '2.4.3']) site.publish(version);
    site.mails.push(releaseMail('2.4.3'));
    await watch();
    site.now = later(24);
    site.mails.push(releaseMail('2.4.1', { date: later(24), proven: false }));
    await watch();

    expect(site.fetched.map(({ version }) => version)).toEqual(['2.4.3']);
    expect((await subjects()).filter((one) => one.includes('is ready to install'))).toHaveLength(1);
  });

  it('downloads no more bundles than the `keep` limit, no matter how many unsigned announcements arrive', async () => {
    const { site, watch } = await openWatch(testBed);
    const versions = Array.from({ length: 9 }, (_, n) => `2.4.${n}`);
    for (const version of versions) {
      site.mails.push(releaseMail(version, { proven: false }));
      site.publish(version, { state: 'unverified' });
    }

    await watch();
    await watch();

    expect(site.fetched.map(({ version }) => version)).toEqual(['2.4.8', '2.4.7', '2.4.6']);
  });

  it('never lets a feed entry override an announcement mail', { tags: 'quick' }, async () => {
    const { site, watch, cases } = await openWatch(testBed);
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

  it('fails the run if an announcement source cannot be read, but processes the remaining sources first', async () => {
    const { site, watch, cases, subjects } = await openWatch(testBed);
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
    const { watch, cases, subjects } = await openWatch(testBed, site);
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

  it("keeps secrets out of the run's journal, report and mails", { tags: 'quick' }, async () => {
    const { site, watch, living } = await openWatch(testBed);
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
    const { watch } = await openWatch(testBed);

    const run = await watch({ options: { source: 'lst' } });

    expect(run).toMatchObject({
      state: 'failed',
      error: '`announcements.sources` has no source named lst. Configured sources: list, notes',
    });
  });
});
