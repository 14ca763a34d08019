/** The notifications that operators get for the mails of a list, both as posted and as delivered by a real Mailman 3. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { listReleases } from '../../../../src/modules/ai-factory/actions/releases.ts';
import { releasesIn } from '../../../../src/modules/ai-factory/announcements/merge-announcements.ts';
import { readAnnouncement } from '../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { mailReader } from '../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import { readChannel } from '../../../../src/modules/ai-factory/clients/read-channel.ts';
import { RELEASES, releaseKey } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { later, toldAt, WatchedSite, watchOnce } from '../support/release-watch.ts';
import { caseOf, INVENTORY, unlinked } from '../support/releases.ts';

const LIST = join(import.meta.dirname, '../../../samples/announcements/list');
const CHANNEL = join(LIST, 'channel.yaml');

/** The mails whose path begins like this. */
function samples(prefix: string): string[] {
  const files = globSync(join(LIST, `${prefix}*.eml`)).toSorted();
  if (files.length === 0) throw new Error(`no sample begins with ${prefix}`);
  return files.map((file) => readFileSync(file, 'utf8'));
}

let testBed: TestBed;
let sites = 0;
beforeAll(async () => {
  testBed = await openTestBed();
});
afterAll(() => testBed.close());

async function open(platform: string, { preReleases = false } = {}) {
  sites += 1;
  const site = Object.assign(new WatchedSite(`site${sites}`), { channelFile: CHANNEL, preReleases });
  const install = (lines: Record<string, string>) => {
    site.inventory = { ...INVENTORY, installed: { 'AI Factory': platform, ...lines } };
  };
  install({});
  for (const version of ['4.0.5', '4.1.0', '4.1.1', '4.1.2', '4.2.0-rc1', '5.0.0']) site.publish(version);
  const living = await site.process(testBed);
  const seen = new Set<string>();
  /** Runs the job three days later; returns the subjects of new notifications, without forwarded mails. */
  async function watch(mails: readonly string[] = []): Promise<string[]> {
    site.mails.push(...mails);
    site.now = later(72, site.now);
    expect((await watchOnce(living)).error).toBeUndefined();
    const subjects = (await toldAt(testBed, site.place)).map(({ subject }) =>
      subject.replace('[nightshift] ', ''),
    );
    const added = subjects.filter((subject) => !seen.has(subject));
    for (const subject of added) seen.add(subject);
    return added.filter((subject) => !subject.startsWith('Please read: ')).toSorted();
  }
  return { site, install, watch, control: living.engine.control };
}

const available = (version: string, downtime = ' (no downtime)') =>
  `AI Factory ${version} is ready to install${downtime}`;
/** For a release whose announcement is not the newest mail of the vendor. */
const toApprove = (version: string) => `AI Factory ${version}: read the vendor's later mail first`;
const NODE_OS = 'Security: Node OS 2026.12.1 was announced (with downtime)';
const WINDOW = ' (with downtime)';
const USUAL = 'paas guest-images';

describe('notifications for mails from a real mailing list', () => {
  it.each([
    ['a1 a2', '4.0.2', [available('4.1.0'), available('4.1.1')], [USUAL, USUAL]],
    ['b1 a2', '4.1.0', [NODE_OS, toApprove('4.1.1')], [USUAL, 'node-os']],
    ['b2', '4.1.0', [NODE_OS], ['node-os']],
    ['b4 b3', '4.1.0', [NODE_OS, toApprove('4.1.2')], [USUAL, 'node-os']],
    ['c1 d1 welcome', '4.1.0', ['The announcement list has written about your subscription'], []],
    ['e1', '4.1.0', [available('5.0.0', WINDOW)], [`openstack ${USUAL}`]],
    [
      'e1 a2',
      '4.0.2',
      ['AI Factory 5.0.0: no direct upgrade from 4.0.2', toApprove('4.1.1')],
      [`openstack ${USUAL}`, USUAL],
    ],
    [
      'f1',
      '4.1.0',
      ['Security: Management cluster 1.31.4 was announced (with downtime)'],
      ['management-cluster'],
    ],
    ['f2', '4.1.0', ['Guest images 2026-12-15 was announced (no downtime)'], ['guest-images']],
    ['f3', '4.1.0', [available('4.1.2', '')], [USUAL]],
    ['g1', '4.1.0', [available('4.1.2', '')], [USUAL]],
    ['h1', '4.1.0', [available('4.1.2')], [USUAL]],
    ['h2', '4.1.0', [available('4.1.2')], [USUAL]],
    ['h3', '4.1.0', [`Security: ${available('4.1.2')}`], [USUAL]],
    ['h4', '4.0.2', [available('4.1.0')], [USUAL]],
    [
      'h5',
      '4.1.1',
      ['AI Factory 4.1.1 was withdrawn, but is installed at your site', available('4.1.2')],
      [USUAL],
    ],
    ['m1', '4.1.0', [available('4.1.2')], [USUAL]],
  ])(
    'when the mails %s arrive and version %s is installed, operators get the notifications %j',
    async (mails, installed, subjects, components) => {
      const { watch, control } = await open(installed);
      const heard: string[] = [];
      for (const mail of mails.split(' ')) heard.push(...(await watch(samples(`mailman/${mail}`))));

      const plans = (await listReleases(control)).flatMap(({ updatePlan }) => updatePlan ?? []);
      expect(heard).toEqual(subjects);
      expect(plans.map(({ steps }) => steps.map(({ component }) => component).join(' '))).toEqual(components);
    },
  );

  it('notifies operators of each release series that a mail announces', async () => {
    const { watch } = await open('4.0.2');
    const mails = samples('posted/h1').map((mail) => mail.replaceAll('4.1.1', '4.0.5'));

    expect(await watch(mails)).toEqual([available('4.0.5'), available('4.1.2')]);
  });

  it.each([false, true])(
    'notifies operators of a release candidate only if preReleases is true (preReleases: %s)',
    async (preReleases) => {
      const { site, watch } = await open('4.1.0', { preReleases });

      expect(await watch(samples('mailman/c1'))).toEqual(preReleases ? [available('4.2.0-rc1')] : []);
      expect(site.fetched).toHaveLength(Number(preReleases));
    },
  );

  it('keeps reporting AI Factory releases while it reminds operators of a node OS release that is not installed yet', async () => {
    const { watch, install } = await open('4.1.0');
    install({ 'Node OS': '2026.11.1' });
    await watch(samples('mailman/b4'));
    expect(await watch()).toEqual([expect.stringContaining('Node OS 2026.12.1 is still not installed')]);

    install({ 'Node OS': '2026.12.1', 'Guest images': '7.0.0' });
    expect(await watch(samples('mailman/{e1,f2}'))).toEqual([
      toApprove('5.0.0'),
      expect.stringContaining('Guest images 2026-12-15'),
    ]);
  });

  it('reports a new AI Factory release even if a node OS release was wrongly stored as a newer AI Factory version', async () => {
    const { watch, control } = await open('4.1.0');
    const author = { state: 'signed', why: '' } as const;
    const stored = caseOf(
      unlinked({
        version: '2026.12.1',
        nodeOs: true,
        security: true,
        author,
        date: '2026-12-20T00:00:00.000Z',
      }),
    );
    const value = { ...stored, told: [{ what: 'announced', at: stored.since }] };
    await control.setRow({ table: RELEASES, key: releaseKey(value), value }, { by: 'test', why: 'stored' });

    expect(await watch(samples('mailman/b3'))).toEqual([available('4.1.2')]);
  });
});

describe('mails that passed through Mailman 3', () => {
  async function read(prefix: string, over = {}) {
    const channel = { ...(await readChannel(CHANNEL)), ...over };
    const parse = mailReader(channel);
    const mails = await Promise.all(samples(prefix).map((mail) => parse({ raw: Buffer.from(mail) })));
    return mails
      .flatMap((mail) => releasesIn(readAnnouncement(mail, channel)))
      .map((release) => ({ ...release, subject: '', text: '', also: [] }));
  }

  it.each(['[a-m][0-9]', 'digest-mime', 'digest-plain'])(
    'finds the same releases after Mailman has processed the mails as in the originals (files: %s)',
    async (prefix) => {
      const posted = await read('posted/[a-m]');

      expect(posted).toHaveLength(20);
      expect(await read(`mailman/${prefix}`)).toEqual(posted);
    },
  );

  it.each(['digest-mime', 'digest-plain'])(
    'finds every release in a mailing list digest (%s), except those signed with an unknown key',
    async (prefix) => {
      expect(await read(`mailman/${prefix}`, { pgp: (await readChannel()).pgp })).toHaveLength(18);
    },
  );

  it('finds the bundle link of a multipart mail inside a plain-text digest', async () => {
    expect(await read('posted/p1')).toMatchObject([{ version: '4.1.2', download: true }]);
  });
});
