/** A release from an operator's view: a mail file, an internal mirror, the real binary, and a mail about the result. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { bundle } from '../clients/bundles/tar-maker.ts';
import { type MirrorServer, startMirror } from '../support/mirror.ts';
import { ARCHIVE, FOLDER, HOST, openReleaseDay, type ReleaseDay, VERSION } from '../support/release-day.ts';
import { makeSigners, type Signers } from '../support/signers.ts';

const BUNDLE = bundle(VERSION);

let mirror: MirrorServer;
let signers: Signers;
let day: ReleaseDay;
beforeAll(async () => {
  [mirror, signers] = await Promise.all([startMirror(HOST), makeSigners()]);
});
afterAll(() => mirror.stop());

beforeEach(async () => {
  mirror.files.clear();
  mirror.requests.length = 0;
  day = await openReleaseDay({ mirror, signers });
});
afterEach(() => day.site.close());

it('a new release is downloaded, verified and planned, with one mail and one approval request', async () => {
  await day.publish(BUNDLE);
  day.announce(BUNDLE);

  expect(await day.watch()).toMatchObject({ exit: 0 });
  expect(await day.watch()).toMatchObject({ exit: 0 });

  expect((await day.site.nightshift('releases')).out).toMatch(/^2\.4\.0 .* verified /m);
  const told = await day.mails();
  expect(told.map(({ subject }) => subject)).toEqual([
    expect.stringContaining(`AI Factory ${VERSION} is ready to install`),
  ]);
  expect(told[0]?.text).toContain(`nightshift.yaml run update-ai-factory --option release=${VERSION}`);
  expect((await day.site.nightshift('why', 'release', VERSION)).out).toContain(`is signed by PGP`);
  const requests = mirror.requests.map(({ path }) => path);
  expect(requests.filter((path) => path.endsWith(ARCHIVE))).toHaveLength(1);
  expect(readdirSync(join(day.site.dir, 'bundles', VERSION))).toContain(ARCHIVE);
});

it("an operator can download a bundle manually from the site's mirror", async () => {
  await day.publish(BUNDLE);

  const fetched = await day.site.nightshift('bundle', 'fetch', `https://${HOST}${FOLDER}/${ARCHIVE}`);

  expect(fetched).toMatchObject({ exit: 0, out: expect.stringMatching(/^2\.4\.0: verified\n/) });
  expect(readdirSync(join(day.site.dir, 'bundles', VERSION))).toContain(ARCHIVE);
});

it('a bundle that is signed with an unknown key is refused and is not reported as available', async () => {
  await day.publish(BUNDLE, 'stranger');
  day.announce(BUNDLE);

  expect(await day.watch()).toMatchObject({ exit: 0 });

  expect((await day.site.nightshift('releases')).out).toMatch(/^2\.4\.0 .* refused /m);
  expect((await day.mails()).map(({ subject }) => subject)).toEqual([
    expect.stringContaining(`AI Factory ${VERSION} needs attention: its bundle was refused`),
  ]);
});
