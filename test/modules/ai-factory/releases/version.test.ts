/** Parsing, normalisation and consistent ordering of release versions. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  compareVersions,
  formatVersion,
  levelOf,
  parseVersion,
} from '../../../../src/modules/ai-factory/releases/version.ts';

describe('parsing versions', () => {
  it.each([
    ['2.4.0', 'minor'],
    ['v25.1.5', 'patch'],
    ['3.0.0', 'major'],
    ['2.5.0-rc1', 'pre-release'],
    ['3.0.0-beta.2', 'pre-release'],
  ])('classifies the version %s as a %s release', (version, level) => {
    expect(levelOf(version)).toBe(level);
  });

  it.each(['', '2.4', '2.4.0.1', '2.4.0-', '2.4.0 rc1', '02.4.0x', '1234567890.0.0', '２.4.0', '2.4.0-rc/1'])(
    'does not accept %j as a version',
    (text) => {
      expect(parseVersion(text)).toBeUndefined();
      expect(levelOf(text)).toBeUndefined();
    },
  );

  it('normalizes a version to its standard form', () => {
    expect(['v2.04.0', '2.4.0', '2.4.0-RC1'].map((text) => formatVersion(parseVersion(text)!))).toEqual([
      '2.4.0',
      '2.4.0',
      '2.4.0-rc1',
    ]);
  });
});

describe('comparing versions', () => {
  it('compares version parts numerically, and sorts a pre-release before its final release', () => {
    const inOrder = [
      'no version',
      '2.3.9',
      '2.4.0-alpha',
      '2.4.0-alpha.1',
      '2.4.0-beta',
      '2.4.0-rc1',
      '2.4.0-rc2',
      '2.4.0-rc10',
      '2.4.0',
      '2.4.1',
      '2.10.0',
      '10.0.0',
    ];

    expect(inOrder.toReversed().toSorted(compareVersions)).toEqual(inOrder);
  });

  it('the version comparison orders any strings consistently, even invalid versions', async () => {
    const number = fc.integer({ min: 0, max: 3 });
    const version = fc
      .tuple(number, number, number, fc.constantFrom('', '-rc1', '-rc2', '-rc.2', '-1', '-x'))
      .map(([a, b, c, pre]) => `${a}.${b}.${c}${pre}`);
    const text = fc.oneof(version, version, fc.string());

    await fc.assert(
      fc.property(text, text, text, (a, b, c) => {
        expect(Math.sign(compareVersions(a, b))).toBe(0 - Math.sign(compareVersions(b, a)));
        if (compareVersions(a, b) <= 0 && compareVersions(b, c) <= 0)
          expect(compareVersions(a, c)).toBeLessThanOrEqual(0);
      }),
    );
  });
});
