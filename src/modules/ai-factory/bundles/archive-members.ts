/** Checks the members of an archive before they are unpacked: only files and folders, each once, within a budget. */
import { ArchiveRefused, type RefusalReason } from './archive-refused.ts';
import { memberPath, quoted } from './member-path.ts';

/** A header from the tar reader. */
export interface MemberHeader {
  readonly name: string;
  /** `file`, `directory`, … */
  readonly type?: string | null | undefined;
  readonly size?: number | undefined;
  readonly mode?: number | undefined;
}

export interface UnpackLimits {
  readonly members: number;
  /** Total unpacked size of all files. */
  readonly bytes: number;
  /** Maximum of unpacked bytes per packed byte, checked from `ratioFrom` unpacked bytes on. */
  readonly ratio: number;
  readonly ratioFrom: number;
}

/**
 * A bundle contains container images and some scripts. Such images compress to a third at best; only empty data
 * compresses to a hundredth. 20,000 members can be written and removed again within seconds.
 */
export const DEFAULT_UNPACK_LIMITS: UnpackLimits = {
  members: 20_000,
  bytes: 64 * 1024 ** 3,
  ratio: 100,
  ratioFrom: 32 * 1024 ** 2,
};

export interface ArchiveMember {
  /** Path below the folder; empty for the folder itself, which already exists. */
  readonly path: string;
  readonly kind: 'file' | 'directory';
  readonly bytes: number;
  readonly executable: boolean;
}

const REFUSED_KINDS: Readonly<Record<string, readonly [RefusalReason, string]>> = {
  link: ['link', 'hard links are not allowed'],
  symlink: ['link', 'symbolic links are not allowed'],
  'character-device': ['device', 'device files are not allowed'],
  'block-device': ['device', 'device files are not allowed'],
  fifo: ['device', 'named pipes are not allowed'],
};
/** Set-user-ID and set-group-ID bits. */
const SETUID = 0o6000;
const EXECUTABLE = 0o111;
/** A folder named like a bundle: nothing beside it belongs to the release. */
const BUNDLE_FOLDER = /-v?\d+\.\d+\.\d+[^/]*$/;

/** Checks the members of one archive, in order. */
export class ArchiveMembers {
  readonly #budget: UnpackLimits;
  /** By path in one Unicode normalization form, because some file systems normalize names. */
  readonly #seen = new Map<string, 'file' | 'directory' | 'implied'>();
  #members = 0;
  #bytes = 0;

  constructor(budget: UnpackLimits = DEFAULT_UNPACK_LIMITS) {
    this.#budget = budget;
  }

  /** Throws `ArchiveRefused`; then nothing from the archive may be kept. */
  admit(header: MemberHeader): ArchiveMember {
    const { name, mode = 0, size = 0 } = header;
    if (++this.#members > this.#budget.members)
      throw new ArchiveRefused(
        'too-many-members',
        `the archive has more than ${this.#budget.members} entries`,
      );
    const path = memberPath(name);
    const kind = kindOf(header);
    if ((mode & SETUID) !== 0)
      throw new ArchiveRefused('setuid', `${quoted(name)}: the setuid and setgid bits are not allowed`);
    this.#bytes += size;
    if (this.#bytes > this.#budget.bytes)
      throw new ArchiveRefused(
        'too-large',
        `the files in the archive exceed the limit of ${this.#budget.bytes} bytes`,
      );
    if (path !== '') this.#enter(path, kind);
    else if (kind === 'file')
      throw new ArchiveRefused('no-name', 'the archive contains a file without a name');
    return { path, kind, bytes: size, executable: kind === 'file' && (mode & EXECUTABLE) !== 0 };
  }

  /**
   * The single top-level folder, or an empty string if the archive is flat. Throws `ArchiveRefused` if it is neither: the
   * folder of a release with something beside it, or several folders and no file.
   */
  root(): string {
    const tops = [...this.#seen].filter(([path]) => !path.includes('/'));
    const files = [...this.#seen.values()].filter((kind) => kind === 'file').length;
    if (files === 0) throw new ArchiveRefused('empty', 'the archive contains no files');
    const [only] = tops;
    if (only !== undefined && tops.length === 1 && only[1] !== 'file') return only[0];
    const folder = tops.find(([path, kind]) => kind !== 'file' && BUNDLE_FOLDER.test(path));
    if (folder !== undefined)
      throw new ArchiveRefused(
        'mixed-roots',
        `the archive has entries outside its release folder ${quoted(folder[0])}`,
      );
    if (tops.every(([, kind]) => kind !== 'file'))
      throw new ArchiveRefused(
        'mixed-roots',
        `the archive has ${tops.length} top-level folders and no top-level file`,
      );
    return '';
  }

  #enter(path: string, kind: 'file' | 'directory'): void {
    const key = path.normalize('NFC');
    const before = this.#seen.get(key);
    if (before === 'implied' && kind === 'file')
      throw new ArchiveRefused(
        'file-as-folder',
        `${quoted(path)}: the archive uses this path for both a file and a folder`,
      );
    if (before !== undefined && before !== 'implied')
      throw new ArchiveRefused('duplicate', `${quoted(path)}: the archive contains this path twice`);
    for (let end = key.indexOf('/'); end !== -1; end = key.indexOf('/', end + 1)) {
      const parent = key.slice(0, end);
      const found = this.#seen.get(parent);
      if (found === 'file')
        throw new ArchiveRefused(
          'file-as-folder',
          `${quoted(path)}: its parent ${quoted(parent)} is a file, not a folder`,
        );
      if (found === undefined) this.#seen.set(parent, 'implied');
    }
    this.#seen.set(key, kind);
  }
}

function kindOf({ name, type, size = 0 }: MemberHeader): 'file' | 'directory' {
  // Old tar formats store folders as files whose names end with a slash, and all programs still accept that.
  const isFolder = type === 'directory' || (type === 'file' && name.endsWith('/'));
  if (isFolder && size > 0)
    throw new ArchiveRefused(
      'ambiguous-header',
      `${quoted(name)}: this entry is a folder, but contains file data`,
    );
  if (isFolder) return 'directory';
  if (type === 'file') return 'file';
  const [reason, why] = REFUSED_KINDS[type ?? ''] ?? [
    'unknown-kind',
    'only regular files and folders are allowed',
  ];
  throw new ArchiveRefused(reason, `${quoted(name)}: ${why}`);
}
