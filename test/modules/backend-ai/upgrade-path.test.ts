/** Backend.AI upgrade paths follow the manual, use only published releases, and skip no release line. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planUpgradePath } from '../../../src/modules/backend-ai/upgrade-path.ts';

const line = (name: string, ...patches: readonly number[]) => patches.map((patch) => `${name}.${patch}`);
const to = (last: number) => Array.from({ length: last + 1 }, (_, patch) => patch);
/** As in the examples of the manual. */
const MANUAL = [...line('23.03', ...to(11)), ...line('23.09', ...to(10)), ...line('24.03', ...to(5))];
/** As published: with gaps, release candidates, and lines without a leading zero. */
const PUBLISHED = [
  ...line('23.03', ...to(12)),
  ...line('23.09', 0, 1, 2, 3, 4, 5, 6, 8, 10, 11),
  '23.09.9rc1',
  ...line('24.03', 0, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
  ...line('24.09', ...to(14)),
  ...line('24.12', 0, 1),
  ...line('25.1', 0, 1),
  '25.1.2rc1',
  'v25.2.0',
];

/** An exclamation mark marks a release that is entered from another line. */
function wayOf(from: string, wanted: string | undefined, published = MANUAL, shortest = false) {
  const path = planUpgradePath({ from, to: wanted }, published, { shortest });
  return 'refused' in path ? path.refused : path.hops.map((hop) => `${hop.to}${hop.major ? '!' : ''}`);
}

describe('planning the upgrade path', () => {
  it.each<[string, string, readonly string[]]>([
    ['23.09.10', '24.03.0', ['24.03.0!']],
    ['23.09.10', '24.03.5', ['24.03.5!']],
    ['23.09.9', '24.03.0', ['23.09.10', '24.03.0!']],
    ['23.03.11', '24.03.0', ['23.09.0!', ...line('23.09', ...to(10).slice(1)), '24.03.0!']],
    [
      '23.03.0',
      '24.03.0',
      [...line('23.03', ...to(11).slice(1)), '23.09.0!', ...line('23.09', ...to(10).slice(1)), '24.03.0!'],
    ],
    ['24.03.3', '24.03.5', ['24.03.4', '24.03.5']],
    ['24.3.5', '24.03.5', []],
  ])('follows the Backend.AI manual when upgrading from %s to %s', (from, wanted, way) => {
    expect(wayOf(from, wanted)).toEqual(way);
  });

  it.each<[string, string | undefined, boolean, readonly string[]]>([
    ['23.09.10', '24.03.0', false, ['23.09.11', '24.03.0!']],
    ['23.09.6', '24.03.3', false, ['23.09.8', '23.09.10', '23.09.11', '24.03.3!']],
    ['24.09.14', '25.2.0', false, ['24.12.0!', '24.12.1', '25.1.0!', '25.1.1', '25.2.0!']],
    ['23.09.8', undefined, false, ['23.09.10', '23.09.11']],
    ['24.09.13', '25.2.0', true, ['24.09.14', '24.12.1!', '25.1.1!', '25.2.0!']],
  ])(
    'uses only published releases when upgrading from %s to %s (shortest: %s)',
    (from, wanted, shortest, way) => {
      expect(wayOf(from, wanted, PUBLISHED, shortest)).toEqual(way);
    },
  );

  it.each([
    [
      '24.03.5',
      '23.09.10',
      'the installed release 24.03.5 is newer than 23.09.10, and downgrades are not possible',
    ],
    [
      '24.03.5',
      '24.03.1',
      '24.03.1 is not in the package index. The newest release of that series is 24.03.11',
    ],
    [
      '23.09.9',
      '23.09.10',
      '23.09.9 is not in the package index. The newest release of that series is 23.09.11',
    ],
    ['24.03.5', 'latest', 'latest is not a final release. The newest release is 25.2.0'],
    ['23.09.9rc1', '24.03.5', '23.09.9rc1 is not a final release. The newest release is 25.2.0'],
  ])('refuses to plan an upgrade from %s to %s', (from, wanted, why) => {
    expect(wayOf(from, wanted, PUBLISHED)).toBe(why);
  });

  it('never skips a release or a release series, for any set of published releases', async () => {
    const release = fc.record({ line: fc.integer({ min: 1, max: 12 }), patch: fc.nat(12) });
    const names = fc.uniqueArray(release, { minLength: 2, maxLength: 40, selector: nameOf });
    await fc.assert(
      fc.property(names, fc.nat(), fc.nat(), fc.boolean(), (all, one, other, shortest) => {
        const sorted = all.toSorted((a, b) => a.line - b.line || a.patch - b.patch);
        const [from, wanted] = [one % all.length, other % all.length].toSorted((a, b) => a - b);
        const path = planUpgradePath(
          { from: nameOf(sorted[from!]!), to: nameOf(sorted[wanted!]!) },
          all.map(nameOf),
          { shortest },
        );
        const hops = 'refused' in path ? [] : path.hops;

        expect([nameOf(sorted[from!]!), ...hops.map((hop) => hop.to)].at(-1)).toBe(nameOf(sorted[wanted!]!));
        for (const hop of hops) {
          const at = sorted.findIndex((one) => nameOf(one) === hop.from);
          const next = sorted[at + 1]!;
          // The next release, or another one of the next line.
          expect(hop.major ? `25.${next.line}.` : nameOf(next)).toBe(
            hop.major ? hop.to.replace(/\d+$/, '') : hop.to,
          );
          expect(hop.major).toBe(next.line !== sorted[at]!.line);
        }
      }),
    );
  });
});

function nameOf({ line, patch }: { readonly line: number; readonly patch: number }): string {
  return `25.${line}.${patch}`;
}
