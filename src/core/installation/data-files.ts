/** Reads and writes the data files that users name on the command line, with or without compression. */
import { access, constants, readFile, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { gunzip, gzipSync } from 'node:zlib';
import { DataFileError } from '../../common/data-file.ts';
import { messageOf, readingFault } from '../../common/errors.ts';
import { decodeText } from '../../common/text/decode-text.ts';
import { UserError } from '../../common/user-error.ts';

/** Magic number of gzip files. */
const GZIP = [0x1f, 0x8b];

/** Node cannot hold a much longer text. */
const MAX_MIB = 500;
const MAX_BYTES = MAX_MIB * 2 ** 20;
const TOO_LARGE = `is larger than ${MAX_MIB} MiB`;

/** The text of a file. Throws `DataFileError` if it cannot be read. */
export async function readDataFile(path: string): Promise<string> {
  const { size } = await stat(path).catch((error: unknown) => refuse(readingFault(error)));
  if (size > MAX_BYTES) refuse(TOO_LARGE);
  const bytes = await readFile(path).catch((error: unknown) => refuse(readingFault(error)));
  // The size of a pipe is not known in advance.
  if (bytes.length > MAX_BYTES) refuse(TOO_LARGE);
  if (!GZIP.every((byte, i) => bytes[i] === byte)) return decode(bytes);
  const unpacked = await promisify(gunzip)(bytes, { maxOutputLength: MAX_BYTES }).catch(
    (error: NodeJS.ErrnoException) =>
      refuse(
        error.code === 'ERR_BUFFER_TOO_LARGE'
          ? `${TOO_LARGE} when it is decompressed`
          : `cannot be decompressed: ${messageOf(error)}`,
      ),
  );
  return decode(unpacked);

  function decode(content: Uint8Array): string {
    try {
      return decodeText(content);
    } catch (error) {
      return refuse(readingFault(error));
    }
  }

  function refuse(why: string): never {
    throw new DataFileError(path, [{ path: [], message: `the file ${why}` }]);
  }
}

/**
 * Returns a function that writes data as one line of JSON, compressed if the name ends in .gz. Throws `UserError` at
 * once if the file cannot be written or may not be replaced, because producing the data may take minutes.
 */
export async function dataFileAt(
  path: string,
  { mayReplace }: { readonly mayReplace: boolean },
): Promise<(data: object) => Promise<void>> {
  const existing = await stat(path).catch(() => undefined);
  if (existing?.isDirectory()) throw new UserError(`${path} cannot be written: it is a folder`);
  if (existing !== undefined && !mayReplace)
    throw new UserError(`${path} already exists; use --force to replace it`);
  await access(existing === undefined ? dirname(path) : path, constants.W_OK).catch(refuse);
  return async (data) => {
    const text = `${JSON.stringify(data)}\n`;
    const bytes = path.endsWith('.gz') ? gzipSync(text) : text;
    await writeFile(path, bytes, { flag: mayReplace ? 'w' : 'wx' }).catch(refuse);
  };

  function refuse(error: NodeJS.ErrnoException): never {
    const why = error.code === 'ENOENT' ? 'the folder does not exist' : messageOf(error);
    throw new UserError(`${path} cannot be written: ${why}`);
  }
}
