/** A newcomer follows the vendor's documented mail, which has no signature, and completes the channel file by trial. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { bundle, sha256 } from '../clients/bundles/tar-maker.ts';
import { startMirror } from '../support/mirror.ts';
import { ARCHIVE, FOLDER, HOST, openReleaseDay, VERSION } from '../support/release-day.ts';
import { listMail } from '../support/release-watch.ts';
import { makeSigners } from '../support/signers.ts';

it('a rejected mail is read again, and an unsigned checksum is accepted, once the channel file says so', async () => {
  const [mirror, signers] = await Promise.all([startMirror(HOST), makeSigners()]);
  onTestFinished(() => mirror.stop());
  const day = await openReleaseDay({ mirror, signers });
  onTestFinished(() => day.site.close());
  const archive = bundle(VERSION);
  const url = `https://${HOST}${FOLDER}/${ARCHIVE}`;
  mirror.files.set(`${FOLDER}/${ARCHIVE}`, archive);
  mirror.files.set(`${FOLDER}/${ARCHIVE}.sha256`, Buffer.from(`${sha256(archive)}\n`));
  const links = [`Release package: ${url}?sig=abc`, `Checksum: ${url}.sha256?sig=def`];
  day.site.write(
    'drop/release.eml',
    listMail(`AI Factory v${VERSION} released`, links, { date: new Date() }),
  );
  const channel = readFileSync(join(day.site.dir, 'channel.yaml'), 'utf8');
  const dryRunWith = async (text: string) => {
    day.site.write('channel.yaml', text);
    return (await day.site.nightshift('run', 'watch-announcements')).out.replaceAll(/\s+/g, ' ');
  };

  expect(await dryRunWith(channel.replace('release@', 'other@'))).toContain('not listed under `senders`');

  const second = await dryRunWith(channel);
  expect(second).toContain('no trusted signature');
  expect(second).not.toContain('has not been downloaded');

  day.site.write('channel.yaml', `${channel}acceptUnsignedChecksum: true\n`);
  expect(await day.watch()).toMatchObject({ exit: 0 });
  expect(await day.mails()).toMatchObject([
    {
      subject: expect.stringContaining(`${VERSION} is ready to install`),
      text: expect.stringMatching(/This\s+is\s+not\s+a\s+signature/),
    },
  ]);
  expect(mirror.requests.filter(({ path }) => path.endsWith(ARCHIVE))).toHaveLength(1);
});
