/** Copies bundles to another machine (the bastion) by SFTP, and verifies their hashes there. */
import { posix } from 'node:path';
import type { SFTPWrapper } from 'ssh2';
import { messageOf } from '../../../../common/errors.ts';
import type { CommandResult } from '../../../../core/hosts/host.ts';
import { loginOf, type SshSettings, sshHosts } from '../../../../core/hosts/ssh/ssh.ts';
import { connect, type SshConnection, unlessAborted } from '../../../../core/hosts/ssh/ssh-connection.ts';
import { routeTo } from '../../../../core/hosts/ssh/ssh-route.ts';
import type { OnProgress } from '../../bundles/bundle.ts';
import type { Delivery } from './bundles.ts';
import { BundleError } from './error.ts';

export interface SftpSettings {
  readonly ssh: SshSettings;
  /** `[user@]host[:port]`. Reached through the jump host, unless it is the jump host. */
  readonly host: string;
  /** Absolute path; created if missing. */
  readonly dir: string;
}

type ArchiveToDeliver = Parameters<Delivery['put']>[0];

/** Hashing a bundle of 50 GiB takes minutes. */
const HASH_MS = 60 * 60_000;
const SHORT_MS = 60_000;
const MODE = 0o640;

/**
 * Opens no connection before the first call. Uploads to `<name>.part`, verifies the hash there, and then renames the file
 * without replacing another. Throws `SshError` and `BundleError`; an operator has to fix those that are not retryable.
 */
export function sftpDelivery({ ssh, host, dir }: SftpSettings): Delivery {
  const login = loginOf(ssh);
  const route = routeTo(host, ssh);
  const hosts = sshHosts(ssh);
  const run = (argv: readonly string[], signal: AbortSignal, timeoutMs = SHORT_MS): Promise<CommandResult> =>
    hosts.host(host).run(argv, { timeoutMs, signal });

  /** Undefined if the file does not exist. */
  async function hashOf(path: string, signal: AbortSignal): Promise<string | undefined> {
    const { exit, stdout, stderr } = await run(['sha256sum', '--', path], signal, HASH_MS);
    const hash = /^\\?([0-9a-f]{64}) /.exec(stdout)?.[1];
    if (exit === 0 && hash !== undefined) return hash;
    if (/No such file/i.test(stderr)) return undefined;
    throw new BundleError(`${host}: cannot read ${path}: ${lastLine(stderr)}`, { retryable: false });
  }

  async function upload(
    archive: ArchiveToDeliver,
    part: string,
    { progress, signal }: TransferOptions,
  ): Promise<void> {
    const connection = await connect(login, route, signal);
    try {
      const sftp = await sftpOn(connection, signal);
      await put(sftp, { archive, part, connection, progress, signal });
    } finally {
      connection.end();
    }
  }

  return {
    host,
    async put(archive, progress, signal) {
      const path = posix.join(dir, archive.name);
      const there = await hashOf(path, signal);
      if (there === archive.sha256) return path;
      if (there !== undefined) {
        const why = `${host} already has a different file at ${path}; it was left unchanged`;
        throw new BundleError(why, { retryable: false });
      }
      const part = `${path}.part`;
      await mustDo(run(['mkdir', '-p', '--', dir], signal), `${host}: cannot create ${dir}`);
      // An earlier upload may have completed just before the process was stopped.
      if ((await hashOf(part, signal)) !== archive.sha256) await upload(archive, part, { progress, signal });
      const arrived = await hashOf(part, signal);
      if (arrived !== archive.sha256) {
        await run(['rm', '-f', '--', part], signal);
        throw new BundleError(
          `${host}: the uploaded copy of ${archive.name} had the wrong checksum and was removed`,
          {
            retryable: true,
          },
        );
      }
      await mustDo(run(['sync', '--', part], signal), `${host}: cannot flush ${part} to disk`);
      // `mv -n` keeps a file that appeared in the meantime, and may exit with 0 all the same, so check the result.
      await mustDo(run(['mv', '-n', '--', part, path], signal), `${host}: cannot rename ${part} to ${path}`);
      if ((await hashOf(path, signal)) === archive.sha256) return path;
      throw new BundleError(`${host} already has a different file at ${path}; it was left unchanged`, {
        retryable: false,
      });
    },
  };
}

interface TransferOptions {
  readonly progress: OnProgress;
  readonly signal: AbortSignal;
}

async function sftpOn({ client, to }: SshConnection, signal: AbortSignal): Promise<SFTPWrapper> {
  const opened = Promise.withResolvers<SFTPWrapper>();
  client.sftp((error, sftp) => (error === undefined ? opened.resolve(sftp) : opened.reject(error)));
  try {
    return await unlessAborted(signal, opened.promise);
  } catch (error) {
    signal.throwIfAborted();
    throw new BundleError(`cannot open an SFTP session on ${to.name}: ${messageOf(error)}`, {
      retryable: false,
      cause: error,
    });
  }
}

async function put(
  sftp: SFTPWrapper,
  work: TransferOptions & {
    readonly archive: ArchiveToDeliver;
    readonly part: string;
    readonly connection: SshConnection;
  },
): Promise<void> {
  const { archive, part, connection, progress, signal } = work;
  const done = Promise.withResolvers<void>();
  const options = { mode: MODE, step: (bytes: number) => progress(bytes, archive.bytes) };
  sftp.fastPut(archive.path, part, options, (error) => (error ? done.reject(error) : done.resolve()));
  // `fastPut` never calls back if the connection breaks.
  const onClose = (): void => done.reject(connection.lost ?? new Error('the connection was closed'));
  connection.client.once('close', onClose);
  try {
    await unlessAborted(signal, done.promise);
  } catch (error) {
    signal.throwIfAborted();
    const why = `the upload of ${archive.name} to ${connection.to.name} failed: ${messageOf(error)}`;
    throw new BundleError(`${why} (check whether the disk on that host is full)`, {
      retryable: true,
      cause: error,
    });
  } finally {
    connection.client.off('close', onClose);
  }
}

async function mustDo(running: Promise<CommandResult>, what: string): Promise<void> {
  const { exit, stderr } = await running;
  if (exit !== 0) throw new BundleError(`${what}: ${lastLine(stderr)}`, { retryable: false });
}

function lastLine(text: string): string {
  return text.trim().split('\n').at(-1)?.slice(0, 200) || 'the command printed no error message';
}
