/** Accepted archive member paths never lead out of the target folder, on any system. */
import { posix, win32 } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ArchiveMembers } from '../../../../src/modules/ai-factory/bundles/archive-members.ts';
import { ArchiveRefused } from '../../../../src/modules/ai-factory/bundles/archive-refused.ts';
import { memberPath, quoted } from '../../../../src/modules/ai-factory/bundles/member-path.ts';
import { upTo } from '../../../support/property-runs.ts';

/** Names built from typical parts of malicious names. */
const part = fc.oneof(
  fc.constantFrom(
    '..',
    '.',
    '',
    '/',
    '\\',
    'C:',
    '-',
    '~',
    '\0',
    '\n',
    '\u202e',
    '\ufffd',
    'a',
    'b',
    ' ',
    '%2e',
    'ü',
  ),
  fc.string({ unit: 'grapheme', maxLength: 6 }),
);
const name = fc
  .tuple(fc.array(part, { maxLength: 8 }), fc.constantFrom('', '/'))
  .map(([parts, sign]) => parts.join(sign));

function pathOf(name: string): string | undefined {
  try {
    return memberPath(name);
  } catch (error) {
    if (error instanceof ArchiveRefused) return undefined;
    throw error;
  }
}

describe('the path of an archive entry', () => {
  it('accepts an archive path that is 100 levels deep', () => {
    expect(memberPath(`${'a/'.repeat(99)}b`)).toHaveLength(199);
    expect(() => memberPath(`${'a/'.repeat(100)}b`)).toThrow('more than 100 levels');
  });

  it('never accepts an archive path that escapes the target folder on any operating system', async () => {
    await fc.assert(
      fc.property(name, (name) => {
        const path = pathOf(name);
        if (path === undefined) return;
        expect(posix.resolve('/safe/folder', path)).toBe(
          path === '' ? '/safe/folder' : `/safe/folder/${path}`,
        );
        expect(win32.resolve('D:\\safe\\folder', path)).toMatch(/^D:\\safe\\folder(?:\\|$)/);
      }),
      { numRuns: upTo(3000) },
    );
  });

  it('normalizing an archive path twice gives the same result as normalizing it once', async () => {
    await fc.assert(
      fc.property(name, (name) => {
        const path = pathOf(name);
        if (path !== undefined && path !== '') expect(memberPath(path)).toBe(path);
      }),
    );
  });

  it.each([
    ['./', ''],
    ['.', ''],
    ['a/', 'a'],
    ['./a/b', 'a/b'],
    ['a b/c.d', 'a b/c.d'],
    ['..a/b..', '..a/b..'],
  ])('normalizes the archive path %j to %j', (name, path) => {
    expect(memberPath(name)).toBe(path);
  });

  it('displays an archive path without control characters', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary' }), (name) => {
        expect(quoted(name)).not.toMatch(/[\p{Cc}\p{Cf}\u2028\u2029]/u);
      }),
    );
  });
});

describe('the entries of an archive', () => {
  it('accepts archive entries only if their paths are unique and no file is also used as a folder', async () => {
    const header = fc.record({
      name: fc.stringMatching(/^(?:[ab]\/){0,3}[abc]$/),
      type: fc.constantFrom('file' as const, 'directory' as const),
    });
    await fc.assert(
      fc.property(fc.array(header, { maxLength: 8 }), (headers) => {
        const members = new ArchiveMembers();
        const files = new Set<string>();
        const all: string[] = [];
        for (const header of headers) {
          try {
            const { path, kind } = members.admit(header);
            all.push(path);
            if (kind === 'file') files.add(path);
          } catch (error) {
            expect(error).toBeInstanceOf(ArchiveRefused);
          }
        }
        expect(new Set(all).size).toBe(all.length);
        for (const path of all) for (const file of files) expect(path.startsWith(`${file}/`)).toBe(false);
      }),
    );
  });
});
