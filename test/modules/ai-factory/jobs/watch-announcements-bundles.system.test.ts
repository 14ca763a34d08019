/** watch-announcements with the real bundle store and a real HTTPS server. */

import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { asSentence } from '../../../../src/common/text/sentence.ts';
import { isOver } from '../../../../src/core/engine/runs/runs.ts';
import type { Bundles } from '../../../../src/modules/ai-factory/bundles/bundle.ts';
import { openBundles } from '../../../../src/modules/ai-factory/clients/bundles/bundles.ts';
import { RELEASES, type ReleaseRecord } from '../../../../src/modules/ai-factory/releases/release-record.ts';
import { type DeathPoint, eventually, openTestBed, type TestBed } from '../../../support/engine.ts';
import { work } from '../../../support/run-job.ts';
import { bundle, sha256 } from '../clients/bundles/tar-maker.ts';
import { type MirrorServer, startMirror } from '../support/mirror.ts';
import { later, releaseMail, toldAt, WatchedSite, watchOnce } from '../support/release-watch.ts';
import { makeSigners, type Signers } from '../support/signers.ts';

const VERSION = '2.4.0';
const PATH = `/releases/${VERSION}/ai-factory-${VERSION}.tar.gz`;
const ID = 'watch-announcements~20261124T100000Z';

let mirror: MirrorServer;
let signers: Signers;
let testBed: TestBed;
let dir: string;
let opened: (Bundles & { close(): void })[];
beforeAll(async () => {
  [mirror, signers] = await Promise.all([startMirror(), makeSigners()]);
});
afterAll(() => mirror.stop());
beforeEach(async () => {
  testBed = await openTestBed();
  dir = mkdtempSync(join(tmpdir(), 'ns-store-'));
  mirror.files.clear();
  mirror.requests.length = 0;
  opened = [];
});
afterEach(async () => {
  await testBed.close();
  for (const one of opened) one.close();
  rmSync(dir, { recursive: true, force: true });
});

/** The bundle store of a daemon, with all hosts redirected to the test server. */
function store(): Bundles {
  const bundles = openBundles({
    dir,
    channel: {
      products: ['AI Factory'],
      lists: [],
      senders: [],
      hosts: [mirror.host],
      bundle: 'ai-factory-{version}.tar.gz',
      dkim: [],
      ...signers.pinned,
    },
    ca: mirror.ca,
    addresses: { 'downloads.test': '127.0.0.1' },
    reserve: 0,
    pauseMs: () => 0,
  });
  opened.push(bundles);
  return {
    ...bundles,
    obtain: (wish, ...more) =>
      bundles.obtain({ ...wish, url: mirror.url(new URL(wish.url).pathname), signatureUrls: [] }, ...more),
  };
}

async function publish(who: 'team' | 'stranger' = 'team'): Promise<string> {
  const archive = bundle(VERSION);
  const sums = Buffer.from(`${sha256(archive)}  ai-factory-${VERSION}.tar.gz\n`);
  mirror.files.set(PATH, archive);
  mirror.files.set(`/releases/${VERSION}/SHA256SUMS`, sums);
  mirror.files.set(`/releases/${VERSION}/SHA256SUMS.asc`, await signers[who].pgp(sums));
  return sha256(archive);
}

const fetched = () => mirror.requests.filter(({ path }) => path === PATH).length;

async function open(place: string, deathAt?: (point: DeathPoint) => boolean) {
  const site = new WatchedSite(place);
  const living = async (how: { deathAt?: (point: DeathPoint) => boolean } = {}) =>
    site.process(testBed, { takeoverMs: 1500, clients: { bundles: store() }, ...how });
  return { site, first: await living(deathAt && { deathAt }), second: await living() };
}

it('verifies and unpacks a bundle as soon as the mirror has it', async () => {
  const { site, first } = await open('one');
  const sha = sha256(bundle(VERSION));
  site.mails.push(releaseMail(VERSION, { sha }));

  await watchOnce(first);
  const early = (await first.engine.control.rows<ReleaseRecord>(RELEASES)).get(`AI Factory ${VERSION}`);
  await publish();
  site.now = later(1);
  await watchOnce(first);
  await watchOnce(first);

  expect(early).toMatchObject({ state: 'waiting' });
  const known = (await first.engine.control.rows<ReleaseRecord>(RELEASES)).get(`AI Factory ${VERSION}`);
  expect(known).toMatchObject({
    state: 'verified',
    bundle: { sha256: sha, signedBy: expect.stringContaining('PGP') },
  });
  expect(readdirSync(known!.bundle!.path!)).toContain('SHA256SUMS');
  expect(fetched()).toBe(2);
  expect((await toldAt(testBed, 'one')).map(({ subject }) => subject)).toContainEqual(
    expect.stringContaining('AI Factory 2.4.0 is ready to install'),
  );
});

it('does not verify a bundle whose checksum file is signed with an unknown key, and tells operators why', async () => {
  const { site, first } = await open('one');
  const sha = await publish('stranger');
  site.mails.push(releaseMail(VERSION, { sha }));

  await watchOnce(first);

  const known = (await first.engine.control.rows<ReleaseRecord>(RELEASES)).get(`AI Factory ${VERSION}`);
  expect(known?.state).not.toBe('verified');
  const [mail, ...others] = await toldAt(testBed, 'one');
  expect(others).toEqual([]);
  expect(mail?.text).toContain(asSentence(known!.why));
});

it('refuses a bundle that does not match the checksum in its announcement, and deletes its files', async () => {
  const { site, first } = await open('one');
  await publish();
  site.mails.push(releaseMail(VERSION, { sha: 'e'.repeat(64) }));

  await watchOnce(first);

  const known = (await first.engine.control.rows<ReleaseRecord>(RELEASES)).get(`AI Factory ${VERSION}`);
  expect(known).toMatchObject({ state: 'refused' });
  expect(known?.bundle?.path === undefined || !existsSync(known.bundle.path)).toBe(true);
});

it.each([
  ['before begin-step', 1],
  ['after begin-step', 1],
  ['before finish-step', 1],
  ['after finish-step', 1],
] as const)(
  'downloads a bundle only once, even if the daemon crashes around the download step (%s)',
  async (point, times) => {
    const [when, script] = point.split(' ');
    const { site, first, second } = await open(
      'one',
      (at) => at.when === when && at.script === script && at.key === `fetch AI Factory ${VERSION}`,
    );
    const sha = await publish();
    site.mails.push(releaseMail(VERSION, { sha }));
    await first.engine.create({
      job: 'watch-announcements',
      id: ID,
      options: {},
      trigger: { kind: 'cron' },
      acting: true,
    });

    await Promise.race([first.died, first.engine.work(ID)]);
    const run = await eventually('the end of the run', async () => {
      const { run } = await work(second, ID);
      return isOver(run.state) && run;
    });

    expect(run.state).toBe('succeeded');
    expect(
      (await second.engine.control.rows<ReleaseRecord>(RELEASES)).get(`AI Factory ${VERSION}`)?.state,
    ).toBe('verified');
    expect(fetched()).toBe(times);
    expect(await toldAt(testBed, 'one')).toHaveLength(1);
  },
);
