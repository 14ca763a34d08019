/** Permissions of the state directory and its folders, and the error when a file is in the way. */
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { prepareStateDirectory } from '../../../src/core/installation/state-directory.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'ns-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

const modeOf = (path: string): string => (statSync(join(dir, path)).mode & 0o7777).toString(8);

it.each([
  { kind: 'of an earlier version', before: '755', after: '700' },
  { kind: 'that everybody shares', before: '1777', after: '1777' },
  { kind: 'with a heartbeat file', before: '755', after: '755', beat: 'beat' },
])(
  'for a state directory $kind, restricts access to the subfolders and leaves the directory itself with mode $after',
  ({ before, after, beat }) => {
    mkdirSync(join(dir, 'redis'), { mode: 0o755 });
    chmodSync(dir, before);
    const heartbeat = { file: beat && join(dir, beat), everySeconds: 60 };

    prepareStateDirectory({ stateDir: dir, file: undefined, heartbeat });

    expect([modeOf('.'), modeOf('redis')]).toEqual([after, '700']);
  },
);

it.each(['.', 'logs', 'logs/state'])(
  'if a file prevents the state directory %s from being created, the error names that file',
  (path) => {
    writeFileSync(join(dir, 'logs'), '');

    expect(() => prepareStateDirectory({ stateDir: join(dir, path), file: undefined })).toThrow(
      `cannot write to ${dir}/logs (not a directory)`,
    );
  },
);
