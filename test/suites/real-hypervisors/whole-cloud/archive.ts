/** The security archive from which the machines get their packages. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { note } from '../../lab/support/diary.ts';
import { labDir } from '../../lab/support/lab.ts';

/** Each has a kernel, and the second also has a new QEMU. They are the folders that `bin/make-files` creates. */
const SETS = { 'what is installed': '0', 'a new kernel and QEMU': '1', 'a new kernel': '2' };
const FOLDER = join(labDir, 'archive');
const SUITE = '/dists/bookworm-security';
const INDEX = 'main/binary-amd64/Packages';

export interface Offer {
  /** As `uname -r` prints it. */
  readonly kernel: string;
  readonly kernelVersion: string;
  /** The version of QEMU's source package. */
  readonly qemu: string | undefined;
  readonly publishedAt: number;
}

export async function openArchive() {
  const indexes = new Map<string, string>();
  const server = createServer(({ url = '' }, response) => {
    const index = indexes.get(url);
    const file = join(FOLDER, decodeURIComponent(url));
    if (index !== undefined) return void response.end(index);
    if (!url.endsWith('.deb') || !existsSync(file)) return void response.writeHead(404).end();
    createReadStream(file).pipe(response.writeHead(200, { 'content-length': statSync(file).size }));
  });
  await once(server.listen(80, '192.0.2.1'), 'listening');

  function publish(set: keyof typeof SETS): Offer {
    const added = readFileSync(join(FOLDER, SETS[set], 'Packages'), 'utf8');
    const packages = (indexes.get(`${SUITE}/${INDEX}`) ?? '') + added;
    indexes.set(`${SUITE}/${INDEX}`, packages).set(`${SUITE}/Release`, describeRelease(packages));
    note(`the archive offers ${set}`);
    const [, kernel = '', kernelVersion = ''] =
      /^Package: linux-image-(\d\S+)\n(?:.+\n)*?Version: (\S+)/m.exec(added) ?? [];
    const qemu = /^Package: qemu-system-data\n(?:.+\n)*?Version: (\S+)/m.exec(added)?.[1];
    return { kernel, kernelVersion, qemu, publishedAt: Date.now() };
  }

  return { publish, close: () => void server.close() };
}

function describeRelease(packages: string): string {
  return `Origin: Debian
Label: Debian-Security
Codename: bookworm-security
Suite: oldstable-security
Date: ${new Date().toUTCString()}
Architectures: amd64
Components: main
SHA256:
 ${createHash('sha256').update(packages).digest('hex')} ${Buffer.byteLength(packages)} ${INDEX}
`;
}
