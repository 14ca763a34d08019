/** Bundle file names: the version that they state, and that they never contain a path. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  bundleName,
  fileNameOf,
  versionInName,
} from '../../../../src/modules/ai-factory/bundles/bundle-name.ts';

const PATTERN = 'ai-factory-{version}.tar.gz';

describe('bundle file names', () => {
  it.each([
    ['ai-factory-2.4.0.tar.gz', '2.4.0'],
    ['ai-factory-2.5.0-rc1.tar.gz', '2.5.0-rc1'],
    ['ai-factory-2.4.tar.gz', undefined],
    ['ai-factory-v2.4.0.tar.gz', undefined],
    ['ai-factory-02.4.0.tar.gz', '2.4.0'],
    ['ai-factory-2027.01.1-RC1.tar.gz', '2027.1.1-rc1'],
    ['ai-factory-2.4.0.tar.gz.exe', undefined],
    ['x/ai-factory-2.4.0.tar.gz', undefined],
    ['ai-factory-2.4.0/../x.tar.gz', undefined],
    ['ai-factory-.tar.gz', undefined],
    ['', undefined],
  ])('reads the version in the file name %s as %s', (name, version) => {
    expect(versionInName(PATTERN, name)).toBe(version);
  });

  it('builds a bundle file name from any version, and reads the same version back from it', async () => {
    const n = fc.nat({ max: 9999 });
    await fc.assert(
      fc.property(n, n, n, fc.constantFrom('', '-rc1', '-beta.2'), (a, b, c, end) => {
        const version = `${a}.${b}.${c}${end}`;
        expect(versionInName(PATTERN, bundleName(PATTERN, version))).toBe(version);
      }),
    );
  });

  it('takes the file name from the last segment of a URL path, and never returns a path', () => {
    expect(fileNameOf(new URL('https://x.example/a/b.tar.gz?sig=1'))).toBe('b.tar.gz');
    expect(fileNameOf(new URL('https://x.example/a/..%2fb.tar.gz'))).toBe('');
    expect(fileNameOf(new URL('https://x.example/%ff'))).toBe('');
    expect(fileNameOf(new URL('https://x.example/'))).toBe('');
  });
});
