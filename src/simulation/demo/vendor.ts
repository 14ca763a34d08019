/** The demo's vendor of AI Factory: a signed release, its download site, and the mail that announces it. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import https from 'node:https';
import { basename, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { stringify } from 'yaml';
import { DAY_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { selfSignedCertificate } from './certificate.ts';
import { ROOT } from './extra-jobs.ts';
import { listenLocally } from './ports.ts';

/** Where the vendor keeps its files. */
interface Folder {
  at(file: string): string;
}

const VERSION = '2.4.0';
const HOST = 'downloads.ai-factory.example';
const LIST = 'ai-factory-announce.lists.ai-factory.example';
const SENDER = 'release@ai-factory.example';
const OWN_MAIL_SERVER = 'mx.example.org';
const ARCHIVE = `ai-factory-${VERSION}.tar.gz`;
const DOWNLOADS = new Set([ARCHIVE, 'SHA256SUMS', 'SHA256SUMS.asc']);
const IMAGE_BYTES = 2 * 1024 * 1024;

const fileOf = (folder: Folder, name: string): string => folder.at(join('vendor', name));

/** Writes the release with a new signing key, the channel file that trusts this key, and an empty mailbox. */
export async function prepareRelease(folder: Folder, before: EpochMs): Promise<void> {
  const { createMessage, generateKey, sign } = await import('openpgp');
  const date = new Date(before - DAY_MS);
  const { privateKey } = await generateKey({ userIDs: [{ email: SENDER }], date, format: 'object' });
  const archive = await packBundle();
  const sums = `${createHash('sha256').update(archive).digest('hex')}  ${ARCHIVE}\n`;
  const message = await createMessage({ binary: new TextEncoder().encode(sums) });
  const { cert, key } = selfSignedCertificate(HOST);
  const files = {
    [ARCHIVE]: archive,
    SHA256SUMS: sums,
    'SHA256SUMS.asc': await sign({ message, signingKeys: privateKey, detached: true, date }),
    'release.asc': privateKey.toPublic().armor(),
    'tls.pem': cert,
    'tls-key.pem': key,
    'channel.yaml': stringify({
      products: ['AI Factory'],
      lists: [LIST],
      senders: [SENDER],
      hosts: [HOST],
      bundle: 'ai-factory-{version}.tar.gz',
      dkim: ['ai-factory.example'],
      ownMx: OWN_MAIL_SERVER,
      pgp: { fingerprints: [privateKey.getFingerprint().toUpperCase()], keys: 'release.asc' },
    }),
  };
  mkdirSync(fileOf(folder, '.'), { recursive: true });
  for (const [name, content] of Object.entries(files)) writeFileSync(fileOf(folder, name), content);
  writeMailbox(folder, '', date.getTime());
}

async function packBundle(): Promise<Buffer> {
  const { pack } = await import('tar-stream');
  const files = Object.entries({ RELEASE: `${VERSION}\n`, 'images/paas.img': randomBytes(IMAGE_BYTES) });
  const sums = files.map(([name, body]) => `${createHash('sha256').update(body).digest('hex')}  ${name}\n`);
  const tar = pack();
  for (const [name, body] of [...files, ['SHA256SUMS', sums.join('')] as const])
    tar.entry({ name: `ai-factory-${VERSION}/${name}` }, body);
  tar.finalize();
  return gzipSync(await buffer(tar), { level: 1 });
}

/** Puts the announcement into the mailbox, unless it is there. */
export function deliverAnnouncement(folder: Folder, at: EpochMs): void {
  if (statSync(fileOf(folder, 'list.mbox')).size > 0) return;
  const mail = `From ${SENDER} Thu Jan  1 00:00:00 1970
Authentication-Results: ${OWN_MAIL_SERVER}; dkim=pass header.d=ai-factory.example
List-Id: <${LIST}>
From: ${SENDER}
Subject: [ai-factory-announce] AI Factory ${VERSION} released
Date: ${new Date(at).toUTCString()}
Message-ID: <${VERSION}@ai-factory.example>

AI Factory ${VERSION} is now available.

https://${HOST}/releases/${VERSION}/${ARCHIVE}

`;
  writeMailbox(folder, mail, at);
}

/** A mailbox is read only after it has been still for a moment, so it needs a time of the simulation. */
function writeMailbox(folder: Folder, text: string, at: EpochMs): void {
  const file = fileOf(folder, 'list.mbox');
  writeFileSync(file, text);
  utimesSync(file, new Date(at), new Date(at));
}

/** Serves the release over HTTPS. `announcements` is the section of the configuration that leads there. */
export async function openDownloadSite(folder: Folder) {
  const read = (name: string): Buffer => readFileSync(fileOf(folder, name));
  const server = https.createServer(
    { cert: read('tls.pem'), key: read('tls-key.pem') },
    ({ url }, response) => {
      const name = basename(url ?? '');
      response.statusCode = DOWNLOADS.has(name) ? 200 : 404;
      response.end(DOWNLOADS.has(name) ? read(name) : 'Not Found');
    },
  );
  const listening = await listenLocally(server);
  const announcements = {
    channel: fileOf(folder, 'channel.yaml'),
    sources: { list: { mbox: fileOf(folder, 'list.mbox') } },
    inventory: join(ROOT, 'config/ai-factory/inventory.example.yaml'),
    mirrors: { addresses: { [HOST]: `127.0.0.1:${listening.port}` }, ca: fileOf(folder, 'tls.pem') },
  };
  return { ...listening, announcements };
}
